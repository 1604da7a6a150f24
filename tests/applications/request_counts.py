"""Counts the requests and connections that the library needs, from the metrics at the URL in the first argument."""

import os
import re
import struct
import sys
import time
from collections import Counter
from contextlib import contextmanager, suppress
from ctypes import create_string_buffer
from urllib.request import ProxyHandler, build_opener

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from pkcs11 import Attribute as A, Mechanism as M

from calls import KEY, PIN, aes, call, entry, find, output, read, session, words


def requests():
    metrics = build_opener(ProxyHandler({})).open(sys.argv[1]).read().decode()
    counts = Counter()
    for operation, count in re.findall(r'^hsmd_requests_total\{.*operation="(\w+)".* (\d+)$', metrics, re.M):
        counts[operation] += int(count)
    return counts


@contextmanager
def sends(**expected):
    find({})
    before = requests()
    yield
    sent = requests() - before
    # On a very slow machine, the list of members may reach its maximum age.
    if time.monotonic() - START > 25:
        del sent["ListMembers"]
    assert sent == expected, sent


def sockets():
    targets = set()
    for file in os.listdir("/proc/self/fd"):
        with suppress(FileNotFoundError):
            targets.add(os.readlink(f"/proc/self/fd/{file}"))
    return {target for target in targets if target.startswith("socket:")}


def length(key, kind):
    asked = create_string_buffer(words(kind, 0, 0))
    call("GetAttributeValue", session, key, asked, 1)
    return struct.unpack_from("3L", asked)[2]


START = time.monotonic()
with sends(ImportKey=1):
    key = aes({A.LABEL: b"only_in_memory", A.ENCRYPT: True, A.DECRYPT: True})
    call("EncryptInit", session, entry(M.AES_CBC, bytes(16)), key)

data = os.urandom(1 << 20)
with sends(Encrypt=1, EncryptMore=16):
    encrypted = output("Encrypt", data, len(data), room=len(data))
assert encrypted == Cipher(algorithms.AES(KEY), modes.CBC(bytes(16))).encryptor().update(data)
with sends(Decrypt=1, DecryptMore=16):
    call("DecryptInit", session, entry(M.AES_CBC, bytes(16)), key)
    assert output("Decrypt", encrypted, len(data), room=len(data)) == data

with sends(GenerateRandom=1):
    time.sleep(0.4)
    call("GenerateRandom", session, create_string_buffer(16), 16)

# The value is read again if it follows its length after more than 100 ms, as it may on a loaded machine.
for _ in range(20):
    before = requests()
    start = time.monotonic()
    assert length(key, A.LABEL) == len(read(key, A.LABEL))
    assert length(key, A.ID) == length(key, A.ID) == 0
    may_be_late = time.monotonic() - start >= 0.1
    assert (requests() - before)["InspectKey"] in ((2, 3, 4) if may_be_late else (2,))
with sends(InspectKey=5):
    read(key, A.LABEL)
    read(key, A.LABEL)
    length(key, A.LABEL)
    read(key, A.ID)
    read(key, A.LABEL)

aes({A.LABEL: b"also_on_disk", A.TOKEN: True})
# A logout closes the links of an HSM that is slow to respond.
kept = 0
for _ in range(20):
    before = sockets()
    call("Logout", session)
    call("Login", session, 1, PIN, len(PIN))
    kept += sockets() == before
assert kept > 0
assert find({A.LABEL: b"only_in_memory"}) == []
