"""Deletes keys in four threads, and traces each deletion to a login in the audit logs of the HSMs in the arguments."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

from pkcs11 import Attribute as A

from calls import aes, call, open_session

THREADS, KEYS_OF_THREAD = 4, 10
together = Barrier(THREADS)


def delete(keys):
    session = open_session()
    for key in keys:
        together.wait(timeout=300)
        call("DestroyObject", session, key)


keys_by_thread = [[aes({A.TOKEN: True}) for _ in range(KEYS_OF_THREAD)] for _ in range(THREADS)]
with ThreadPoolExecutor(THREADS) as threads:
    list(threads.map(delete, keys_by_thread))

for hsm in sys.argv[1:]:
    # The command also verifies the hash chain.
    log = subprocess.check_output(["hsmd", "audit", hsm, "--json"], text=True)
    logged_in, deleting_sessions = set(), set()
    for record in map(json.loads, log.splitlines()):
        # Session 0 is the replication between HSMs, which logs in for each round.
        if record["session"] == 0:
            continue
        if record["command"] == "CN_LOGIN" and record["user"] == "app":
            assert record["session"] not in logged_in, record
            logged_in.add(record["session"])
        if record["command"] == "CN_DESTROY_OBJECT":
            assert record["session"] in logged_in, record
            assert record["user"] is None and record["key"] is not None, record
            deleting_sessions.add(record["session"])
    assert len(deleting_sessions) > 1, "the threads have shared one connection, so none has joined the login"
