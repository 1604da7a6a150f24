"""Calls the library by its exported names, with the numbers of its header, and compares with Python's cryptography.

The argument is `strict` on a cluster with a type, `sdk3` with that token, and otherwise `lenient`.
"""

import hashlib
import hmac
import os
import re
import struct
import sys
from ctypes import CDLL, addressof, byref, c_ulong, create_string_buffer

from cryptography.hazmat.primitives import hashes, keywrap, serialization
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.kdf import kbkdf
from pkcs11 import Attribute as A, KeyType, Mechanism as M, ObjectClass

MODE, PROJECT = sys.argv[1], os.environ["PROJECT"]
with open(f"{PROJECT}/crates/pkcs11/include/cloudhsm_pkcs11_vendor_defs.h") as header:
    H = {name: int(value, 0) for name, value in re.findall(r"#define (\w+) (\w+)UL", header.read())}
ARGUMENTS_BAD, TYPE_INVALID, VALUE_INVALID, ACTION_PROHIBITED, DATA_LEN_RANGE = 0x07, 0x12, 0x13, 0x1B, 0x21
MECHANISM_INVALID, PARAM_INVALID, ACTIVE, NOT_INITIALIZED, SIGNATURE_INVALID = 0x70, 0x71, 0x90, 0x91, 0xC0
INCONSISTENT, TOO_SMALL, DESTROYABLE = 0xD1, 0x150, 0x172
library, kept = CDLL(os.environ["PKCS11_MODULE_PATH"]), []


def if_strict(code):
    return code if MODE == "strict" else 0


def call(name, *arguments, expect=0):
    code = getattr(library, f"C_{name}")(*(c_ulong(a) if isinstance(a, int) else a for a in arguments))
    assert code == expect, f"C_{name} returned {code:#x}, not {expect:#x}"


def words(*numbers):
    return struct.pack(f"{len(numbers)}L", *numbers)


def address(data):
    kept.append(create_string_buffer(data))
    return addressof(kept[-1])


def entry(kind, value=b""):
    """CK_ATTRIBUTE, CK_MECHANISM and CK_PRF_DATA_PARAM have one layout."""
    value = bytes([value]) if isinstance(value, bool) else words(value) if isinstance(value, int) else value
    return words(kind, address(value) if value else 0, len(value))


def template(values):
    return b"".join(entry(*pair) for pair in values.items()), len(values)


def make(name, *arguments, on=None, expect=0):
    key = c_ulong()
    call(name, on or session, *arguments, byref(key), expect=expect)
    return key.value


def output(name, *arguments, room=8192, expect=0):
    out, length = create_string_buffer(room), c_ulong(room)
    call(name, session, *arguments, out, byref(length), expect=expect)
    return out.raw[: length.value]


def read(key, kind, expect=0):
    asked = create_string_buffer(entry(kind, bytes(4096)))
    call("GetAttributeValue", session, key, asked, 1, expect=expect)
    return kept[-1].raw[: struct.unpack_from("3L", asked)[2]]


def find(values):
    found, count = (c_ulong * 9)(), c_ulong()
    call("FindObjectsInit", session, *template(values))
    call("FindObjects", session, found, 9, byref(count))
    call("FindObjectsFinal", session)
    return found[: count.value]


def secret(key_type, more):
    return template({A.CLASS: ObjectClass.SECRET_KEY, A.KEY_TYPE: key_type, **more})


def aes(more, **options):
    return make("CreateObject", *secret(KeyType.AES, {A.VALUE: KEY, **more}), **options)


def pair(mechanism, public, private, expect=0):
    first = c_ulong()
    second = make("GenerateKeyPair", entry(mechanism), *template(public), *template(private), byref(first), expect=expect)
    return first.value, second


def sign(mechanism, key, data):
    call("SignInit", session, entry(mechanism), key)
    return output("Sign", data, len(data))


def open_session():
    return make("OpenSession", 6, None, None, on=slot.value)


def test_the_token_and_its_key_wraps():
    info, is_sdk3 = create_string_buffer(256), MODE == "sdk3"
    call("GetTokenInfo", slot, info)
    assert (slot.value, info.raw[:32].strip()) == ((1, b"cavium") if is_sdk3 else (0x2000000000000001, b"hsm1"))
    key, refused = aes({A.WRAP: True}), 0 if is_sdk3 else MECHANISM_INVALID
    for mechanism, expected in [
        (0x2109, keywrap.aes_key_wrap(KEY, OTHER + b"\x08" * 8)),
        (0x210A, keywrap.aes_key_wrap_with_padding(KEY, OTHER)),
    ]:
        assert output("WrapKey", entry(mechanism), key, aes({A.VALUE: OTHER}), expect=refused) == expected or refused


def test_a_32_bit_counter_runs_until_it_overflows():
    key, block = aes({A.ENCRYPT: True}), b"nonce and iv\xff\xff\xff\xfe"
    for length, expect in [(32, 0), (33, DATA_LEN_RANGE)]:
        call("EncryptInit", session, entry(M.AES_CTR, words(32) + block), key)
        encrypted = output("Encrypt", bytes(length), length, expect=expect)
        assert expect or encrypted == Cipher(algorithms.AES(KEY), modes.CTR(block)).encryptor().update(bytes(32))


def test_the_kdf_separates_label_and_context_and_takes_an_aes_key():
    counter, length = entry(H["SP800_108_COUNTER_FORMAT"], 32), entry(H["SP800_108_DKM_FORMAT"], words(1, 32))
    label, context = entry(H["SP800_108_PRF_LABEL"], b"label"), entry(H["SP800_108_PRF_CONTEXT"], b"context")
    before = kbkdf.CounterLocation.BeforeFixed
    nist = kbkdf.KBKDFHMAC(hashes.SHA256(), kbkdf.Mode.CounterMode, 32, 4, 4, before, b"label", b"context", None)
    earlier = hmac.digest(KEY, b"\0\0\0\1labelcontext\0\0\1\0", "sha256")
    for parts, expected in [
        ([counter, length, context, label], nist.derive(KEY)),
        ([counter, entry(H["SP800_108_BYTE_ARRAY"], b"labelcontext"), length], earlier),
    ]:
        kdf = entry(H["CKM_CLOUDHSM_SP800_108_COUNTER_KDF"], words(M.SHA256_HMAC, len(parts), address(b"".join(parts))))
        key = make("DeriveKey", kdf, aes({A.DERIVE: True}), *secret(KeyType.GENERIC_SECRET, {A.VALUE_LEN: 32, A.SIGN: True}))
        assert sign(M.SHA256_HMAC, key, b"data") == hmac.digest(expected, b"data", "sha256")


def test_an_rsa_key_needs_no_primes():
    with open(f"{PROJECT}/tests/keys/rsa-2048.pem", "rb") as file:
        private = serialization.load_pem_private_key(file.read(), None)
    public, d = private.public_key().public_numbers(), private.private_numbers().d
    values = {A.CLASS: ObjectClass.PRIVATE_KEY, A.KEY_TYPE: KeyType.RSA, A.SIGN: True}
    values |= {A.MODULUS: public.n.to_bytes(257, "big"), A.PUBLIC_EXPONENT: public.e.to_bytes(3, "big")}
    make("CreateObject", *template({**values, A.PRIVATE_EXPONENT: (d + 2).to_bytes(256, "big")}), expect=VALUE_INVALID)
    key = make("CreateObject", *template({**values, A.PRIVATE_EXPONENT: d.to_bytes(256, "big")}))
    assert sign(M.SHA256_RSA_PKCS, key, b"data") == private.sign(b"data", padding.PKCS1v15(), hashes.SHA256())


def test_ml_dsa_signs_a_message_or_its_mu():
    generate, chosen = H["CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN"], H["CKA_CLOUDHSM_PARAMETER_SET"]
    pair(generate, {chosen: 1, A.ENCRYPT: True}, {}, expect=INCONSISTENT)
    for number, length in [(1, 2420), (2, 3309), (3, 4627)] if MODE == "lenient" else []:
        public, private = pair(generate, {chosen: number, A.VERIFY: True}, {chosen: number, A.SIGN: True})
        assert (read(private, chosen), read(public, A.KEY_TYPE)) == (words(number), words(H["CKK_ML_DSA"]))
        mu = hashlib.shake_256(hashlib.shake_256(read(public, A.VALUE)).digest(64) + b"\0\0data").digest(64)
        for mechanism, data, expect in [("ML_DSA", b"data", 0), ("EXT_MU_ML_DSA", mu, 0), ("ML_DSA", mu, SIGNATURE_INVALID)]:
            signature = sign(H[f"CKM_CLOUDHSM_{mechanism}"], private, data)
            call("VerifyInit", session, entry(H["CKM_CLOUDHSM_ML_DSA"]), public)
            call("Verify", session, b"data", 4, signature, length, expect=expect)


def test_an_unmodifiable_key_is_read_and_found_as_one():
    keys = [aes({A.LABEL: b"frozen", A.TOKEN: True, A.MODIFIABLE: modifiable}) for modifiable in (False, True)]
    assert [read(key, A.MODIFIABLE) for key in keys] == [b"\0", b"\1"]
    assert find({A.LABEL: b"frozen", A.MODIFIABLE: False}) == keys[:1]
    for key in keys:
        call("DestroyObject", session, key)


def test_an_indestructible_session_key_ends_with_its_session():
    other = open_session()
    call("DestroyObject", session, aes({DESTROYABLE: False, A.MODIFIABLE: False}, on=other), expect=ACTION_PROHIBITED)
    # The caller checks that no key is logged as staying behind.
    call("CloseSession", other)


def test_attributes_that_do_not_apply():
    make("CreateObject", *secret(KeyType.GENERIC_SECRET, {A.VALUE: KEY, A.ENCRYPT: False, A.WRAP: False}))
    make("CreateObject", *secret(KeyType.GENERIC_SECRET, {A.VALUE: KEY, A.ENCRYPT: True}), expect=INCONSISTENT)
    aes({0x7654: True}, expect=TYPE_INVALID)
    aes({A.SENSITIVE: False}, expect=VALUE_INVALID)
    curve = {A.EC_PARAMS: bytes.fromhex("06082a8648ce3d030107")}
    pair(M.EC_KEY_PAIR_GEN, {**curve, A.SIGN: False}, {}, expect=if_strict(INCONSISTENT))
    read(pair(M.EC_KEY_PAIR_GEN, curve, {})[1], A.VERIFY, expect=if_strict(TYPE_INVALID))
    unwrap = entry(H["CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD"]), aes({A.UNWRAP: True}), keywrap.aes_key_wrap(KEY, KEY), 40
    make("UnwrapKey", *unwrap, *secret(KeyType.AES, {A.VALUE_LEN: 32}), expect=TYPE_INVALID)
    make("UnwrapKey", *unwrap, *secret(KeyType.AES, {}))


def test_only_a_short_buffer_keeps_an_operation():
    call("DigestInit", session, entry(M.SHA256))
    output("Digest", b"a", 1, room=1, expect=TOO_SMALL)
    output("Digest", None, 1, expect=ARGUMENTS_BAD)
    output("Digest", b"a", 1, expect=NOT_INITIALIZED)
    call("DigestInit", session, entry(M.SHA256))
    call("DigestUpdate", session, b"a", 1)
    output("Digest", b"b", 1, expect=if_strict(ACTIVE))
    call("DigestInit", session, entry(M.SHA256))
    assert output("Digest", b"a", 1) == hashlib.sha256(b"a").digest()


def test_a_callers_iv():
    key = aes({A.WRAP: True})
    gcm = words(address(b"twelve bytes"), 12, 96, 0, 0, 128)
    for name, iv, expect in [
        ("KEY_WRAP_NO_PAD", b"\xa6" * 8, 0),
        ("KEY_WRAP_NO_PAD", b"\xa7" * 8, if_strict(PARAM_INVALID)),
        ("KEY_WRAP_ZERO_PAD", b"\xa6" * 8, if_strict(PARAM_INVALID)),
        ("GCM", gcm, if_strict(PARAM_INVALID)),
        ("GCM", words(0, 0, 0, 0, 0, 128), 0),
    ]:
        output("WrapKey", entry(H[f"CKM_CLOUDHSM_AES_{name}"], iv), key, aes({A.VALUE: OTHER}), expect=expect)


KEY, OTHER, PIN, slot = bytes(range(32)), bytes(range(1, 33)), os.environ["CLOUDHSM_PIN"].encode(), c_ulong()
call("Logout", 1, expect=0x190)
call("Initialize", None)
call("GetSlotList", 1, byref(slot), byref(c_ulong(1)))
session = open_session()
call("Login", session, 1, PIN, len(PIN))
for name, test in list(globals().items()):
    if name.startswith("test_"):
        test()
