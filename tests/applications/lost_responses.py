"""Creates session keys on the only HSM, which loses a response. Each call must return a key that works."""

import subprocess
from collections.abc import Callable

from pkcs11 import Attribute as A, KeyType, Mechanism as M, ObjectClass

from calls import H, OTHER, aes, call, entry, make, output, pair, read, session, template

P256 = bytes.fromhex("06082a8648ce3d030107")
KEY_WRAP_NO_PAD = H["CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD"]
LABEL = {A.LABEL: b"new"}

# The unwrapping key must outlive the connection.
wrapping = aes({A.TOKEN: True, A.WRAP: True, A.UNWRAP: True})
wrapped = output("WrapKey", entry(KEY_WRAP_NO_PAD), wrapping, aes({A.VALUE: OTHER, A.EXTRACTABLE: True}))
unwrapped = template({A.CLASS: ObjectClass.SECRET_KEY, A.KEY_TYPE: KeyType.AES, **LABEL})

creations: list[Callable[[], int]] = [
    lambda: make("GenerateKey", entry(M.AES_KEY_GEN), *template({A.VALUE_LEN: 32, **LABEL})),
    lambda: pair(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: P256}, LABEL)[1],
    lambda: make("UnwrapKey", entry(KEY_WRAP_NO_PAD), wrapping, wrapped, len(wrapped), *unwrapped),
    lambda: aes(LABEL),
]
for create in creations:
    fault = "server 0 loses an answer after 0"
    subprocess.run(["hsmd", "fault", fault], check=True)
    key = create()
    subprocess.run(["hsmd", "fault", "--fired", fault], check=True)
    assert read(key, A.LABEL) == b"new"
    call("DestroyObject", session, key)
