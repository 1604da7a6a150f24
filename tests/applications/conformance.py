"""Compares the library with AWS's tables, with PKCS #11 2.40, and with Python's cryptography.

The argument is `strict` on a cluster with a type, `sdk3` with that token, and otherwise `lenient`.
"""

import hashlib
import hmac
import sys
from ctypes import addressof, create_string_buffer

from calls import ACTION_PROHIBITED, ACTIVE, ARGUMENTS_BAD, DATA_LEN_RANGE, DESTROYABLE, INCONSISTENT, MECHANISM_INVALID
from calls import NOT_INITIALIZED, PARAM_INVALID, SIGNATURE_INVALID, TOO_SMALL, TYPE_INVALID, VALUE_INVALID
from calls import H, KEY, OTHER, address, aes, call, entry, find, make, open_session, output, pair, read, rsa_key, secret
from calls import session, sign, slot, template, words
from cryptography.hazmat.primitives import hashes, keywrap
from cryptography.hazmat.primitives.asymmetric import ec, padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf import kbkdf
from pkcs11 import Attribute as A, KeyType, Mechanism as M, ObjectClass

MODE = sys.argv[1]
ENCRYPTED_DATA_LEN_RANGE, NOT_PARALLEL, KEY_HANDLE_INVALID = 0x41, 0x51, 0x60
UNWRAPPING_KEY_HANDLE_INVALID, WRAPPED_KEY_INVALID, WRAPPING_KEY_HANDLE_INVALID = 0xF0, 0x110, 0x113
P224, ED25519 = bytes.fromhex("06052b81040021"), bytes.fromhex("06032b6570")


def if_strict(code):
    return code if MODE == "strict" else 0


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
    private = rsa_key()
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
        ("KEY_WRAP_NO_PAD", b"\xa7" * 8, PARAM_INVALID),
        ("KEY_WRAP_ZERO_PAD", b"\xa6" * 8, PARAM_INVALID),
        ("KEY_WRAP_ZERO_PAD", b"\xa6\x59\x59\xa6", if_strict(PARAM_INVALID)),
        ("GCM", gcm, PARAM_INVALID),
        ("GCM", words(address(bytes(12)), 12, 96, 0, 0, 128), if_strict(PARAM_INVALID)),
        ("GCM", words(0, 0, 0, 0, 0, 128), 0),
    ]:
        output("WrapKey", entry(H[f"CKM_CLOUDHSM_AES_{name}"], iv), key, aes({A.VALUE: OTHER}), expect=expect)


def test_the_bits_alone_give_the_length_of_an_iv():
    iv = create_string_buffer(12)
    call("EncryptInit", session, entry(M.AES_GCM, words(addressof(iv), 0, 96, 0, 0, 128)), aes({A.ENCRYPT: True}))
    encrypted = output("Encrypt", b"data", 4)
    assert AESGCM(KEY).decrypt(iv.raw, encrypted, None) == b"data"


def test_ed25519ph_gives_the_signature_of_rfc_8032():
    seed = "833fe62409237b9d62ec77587520911e9a759cec1d19755b7da901b96dca3d42"
    expected = "98a70222f0b8121aa9d30f813d683f809e462b469c7ff87639499bb94e6dae41"
    expected += "31f85042463c2a355a2003d062adf5aaa10b8c61e636062aaad11c2a26083406"
    wrapped = keywrap.aes_key_wrap_with_padding(KEY, bytes.fromhex("302e020100300506032b657004220420" + seed))
    unwrap = entry(H["CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD"]), aes({A.UNWRAP: True}), wrapped, len(wrapped)
    key = make("UnwrapKey", *unwrap, *template({A.CLASS: ObjectClass.PRIVATE_KEY, A.KEY_TYPE: KeyType.EC, A.SIGN: True}))
    call("SignInit", session, entry(H["CKM_CLOUDHSM_EDDSA"], words(1, 0, 0)), key)
    assert output("Sign", b"abc", 3).hex() == expected


def test_only_ed25519ph_takes_long_messages_and_parts():
    # AWS's tables allow these flags, although they have no effect.
    public, private = pair(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: ED25519, A.VERIFY: True, A.WRAP: True}, {A.SIGN: True, A.DECRYPT: True})
    prehash, message = entry(H["CKM_CLOUDHSM_EDDSA"], words(1, 0, 0)), bytes(100_000)
    call("SignInit", session, prehash, private)
    for part in message[:7], message[7:]:
        call("SignUpdate", session, part, len(part))
    signature = output("SignFinal")
    call("VerifyInit", session, prehash, public)
    call("VerifyUpdate", session, message, len(message))
    call("VerifyFinal", session, signature, 64)
    call("SignInit", session, entry(H["CKM_CLOUDHSM_EDDSA"]), private)
    output("Sign", message, 16_001, expect=DATA_LEN_RANGE)
    call("SignInit", session, entry(H["CKM_CLOUDHSM_EDDSA"]), private)
    call("SignUpdate", session, b"a", 1, expect=MECHANISM_INVALID)


def test_p224_signs_with_every_hash():
    public, private = pair(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: P224, A.VERIFY: True}, {A.SIGN: True})
    assert read(private, A.EC_PARAMS) == P224
    theirs = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP224R1(), read(public, A.EC_POINT)[2:])
    for mechanism, function, data in [
        (M.ECDSA_SHA1, hashes.SHA1(), b"data"),
        (M.ECDSA_SHA224, hashes.SHA224(), b"data"),
        (M.ECDSA_SHA512, hashes.SHA512(), b"data"),
        (M.ECDSA, hashes.SHA256(), hashlib.sha256(b"data").digest()),
    ]:
        signature = sign(mechanism, private, data)
        r, s = (int.from_bytes(half, "big") for half in (signature[:28], signature[28:]))
        theirs.verify(utils.encode_dss_signature(r, s), b"data", ec.ECDSA(function))
        call("VerifyInit", session, entry(mechanism), public)
        call("Verify", session, data, len(data), signature, 56)


def test_every_key_says_whether_it_was_always_sensitive():
    generated = make("GenerateKey", entry(M.AES_KEY_GEN), *template({A.VALUE_LEN: 16}))
    keys = generated, aes({}), *pair(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: P224}, {})
    assert b"".join(read(key, A.ALWAYS_SENSITIVE) for key in keys) == b"\1\0\0\1"


def test_the_return_values_of_the_standard():
    key = aes({A.DECRYPT: True, A.WRAP: True, A.UNWRAP: True})
    for mechanism in entry(M.AES_ECB), entry(M.AES_CBC, bytes(16)), entry(M.AES_CTR, words(1) + bytes(16)):
        call("DecryptInit", session, mechanism, key)
        output("Decrypt", bytes(33), 33, expect=ENCRYPTED_DATA_LEN_RANGE)
    call("GetFunctionStatus", session, expect=NOT_PARALLEL)
    call("CancelFunction", session, expect=NOT_PARALLEL)
    wrap, new = entry(H["CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD"]), secret(KeyType.AES, {})
    output("WrapKey", wrap, 9999, key, expect=WRAPPING_KEY_HANDLE_INVALID)
    output("WrapKey", wrap, key, 9999, expect=KEY_HANDLE_INVALID)
    make("UnwrapKey", wrap, 9999, bytes(40), 40, *new, expect=UNWRAPPING_KEY_HANDLE_INVALID)
    make("UnwrapKey", wrap, key, bytes(40), 40, *new, expect=WRAPPED_KEY_INVALID)
    for given in range(1, 15):
        call("Initialize", words(*(given >> bit & 1 for bit in range(4)), 2, 0), expect=ARGUMENTS_BAD)


for name, test in list(globals().items()):
    if name.startswith("test_"):
        test()
