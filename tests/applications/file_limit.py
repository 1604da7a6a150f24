"""Generates and deletes token keys in more threads than the limit on open files leaves connections for.

Prints the number of threads in which a call has failed.
"""

import os
import resource
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

from pkcs11 import Attribute as A
from pkcs11 import Mechanism

from calls import Refused, call, entry, make, open_session, template

THREADS, ROUNDS, DEVICE_ERROR = 20, 3, 0x30
together = Barrier(THREADS)


def has_failed(session):
    together.wait(timeout=300)
    try:
        for _ in range(ROUNDS):
            attributes = template({A.TOKEN: True, A.VALUE_LEN: 32, A.ENCRYPT: True})
            key = make("GenerateKey", entry(Mechanism.AES_KEY_GEN), *attributes, on=session)
            call("DestroyObject", session, key)
    except Refused as refused:
        assert refused.code == DEVICE_ERROR, refused
        return True
    return False


sessions = [open_session() for _ in range(THREADS)]
_, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
limit = len(os.listdir("/proc/self/fd")) + int(os.environ["SPARE_FILES"])
resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard_limit))
with ThreadPoolExecutor(THREADS) as threads:
    print(sum(threads.map(has_failed, sessions)))
