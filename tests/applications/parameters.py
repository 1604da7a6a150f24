"""Goes through every mechanism that the library lists.

A mechanism does exactly what its flags say, and every field of its parameter changes the result or is refused. Only
a digest ignores its parameter. A new mechanism fails here until `fields` and `KEYS` know it.
"""

import hashlib
import os
from ctypes import byref, c_ulong

from calls import H, MECHANISM_INVALID, PARAM_INVALID, Refused, address, call, entry, make, output, pair, read
from calls import rsa_keys, secret, session, slot, template, words
from pkcs11 import Attribute as A, KeyType, Mechanism as M, MechanismFlag as F

NAMES = {int(m): m.name for m in M} | {value: name[4:] for name, value in H.items() if name.startswith("CKM_")}
NAMES[0x1054] = "RSA_AES_KEY_WRAP"
# The length of each hash function, and its mechanism and mask.
HASHES = {"SHA1": (20, M.SHA_1, 1), "SHA224": (28, M.SHA224, 5), "SHA256": (32, M.SHA256, 2)}
HASHES |= {"SHA384": (48, M.SHA384, 3), "SHA512": (64, M.SHA512, 4)}
P256, ED25519 = bytes.fromhex("06082a8648ce3d030107"), bytes.fromhex("06032b6570")
USES = dict.fromkeys([A.SIGN, A.VERIFY, A.ENCRYPT, A.DECRYPT, A.WRAP, A.UNWRAP, A.DERIVE], True)
HMAC_KEY = secret(KeyType.GENERIC_SECRET, {A.SIGN: True})
DATA = bytes(range(32))


def imported(key_type, length, uses):
    return (make("CreateObject", *secret(key_type, {A.VALUE: os.urandom(length), **uses})),) * 2


def generated(mechanism, shape, more):
    return pair(mechanism, {**shape, A.VERIFY: True}, {A.SIGN: True, **more})


EC, OTHER, THIRD = (generated(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: P256}, {A.DERIVE: True}) for _ in range(3))
GENERIC = imported(KeyType.GENERIC_SECRET, 32, {A.SIGN: True, A.VERIFY: True, A.DERIVE: True})
# By a part of the mechanism's name: the public and the private key.
KEYS = {
    "RSA": rsa_keys(),
    "EDDSA": generated(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: ED25519}, {}),
    "ML_DSA": generated(H["CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN"], {H["CKA_CLOUDHSM_PARAMETER_SET"]: 1}, {}),
    "DES3": imported(KeyType.DES3, 24, USES),
    "AES": imported(KeyType.AES, 32, USES),
    "ECD": EC,
    "": GENERIC,
}
SHAPES = {
    "RSA": {A.MODULUS_BITS: 2048, A.PUBLIC_EXPONENT: b"\1\0\1"},
    "ML_DSA": {H["CKA_CLOUDHSM_PARAMETER_SET"]: 1},
    "EC_KEY": {A.EC_PARAMS: P256},
    "DES3": {},
    "": {A.VALUE_LEN: 32},
}


def by_name(table, name):
    return next(value for part, value in table.items() if part in name)


def fields(name, iv):
    """Returns the fields of a parameter in their order, each with a value that works and then the other values.

    A list is a structure behind a pointer, and a `str` is an array within the structure. No field means no parameter.
    """
    size, hash_, mask = HASHES.get(name.split("_")[0], HASHES["SHA256"])
    other = HASHES["SHA1" if hash_ != M.SHA_1 else "SHA256"]
    hashes = [(hash_, other[1]), (mask, other[2])]
    oaep = [*hashes, (1, 2), (b"label",), (0, 5)]
    if "PSS" in name:
        return [*hashes, (size, size - 1)]
    if "OAEP" in name:
        return oaep
    if name == "RSA_AES_KEY_WRAP":
        return [(256, 128), oaep]
    if "GCM" in name:
        head = [(iv, b"twelve bytes", 0), (12, 16)] if name == "AES_GCM" else [(0, b"twelve bytes"), (12, 16)]
        return [*head, (96, 128), (b"one", b"two"), (3, 2), (128, 96)]
    if "CBC" in name:
        block = 8 if "DES3" in name else 16
        return [("a" * block, "b" * block, "a" * (block + 1))]
    if "CTR" in name:
        return [(32, 1), ("a" * 16, "b" * 16)]
    if "EDDSA" in name:
        return [(1, 0, 2), (0, 7), (b"context",)]
    if "ECDH" in name:
        points = [read(keys[0], A.EC_POINT)[2:] for keys in (OTHER, THIRD)]
        return [(H["CKD_CLOUDHSM_X963_SHA256_KDF"], 2, 1), (3, 2), (b"one", b"two"), (65, 64), tuple(points)]
    if "KDF" in name:
        counter = [(H["CK_SP800_108_ITERATION_VARIABLE"], 3), [(32, 16)], (8, 4)]
        length = [(H["CK_SP800_108_DKM_LENGTH"], 3), [(1, 2), (32, 16)], (16, 8)]
        label = [(H["CK_SP800_108_BYTE_ARRAY"], 9), (b"one", b"two"), (3, 2)]
        return [(M.SHA256_HMAC, M.SHA512_HMAC), (3, 2), counter + length + label]
    return []


def variants(structure):
    """Yields the structure as it works, and then once for each other value of each field."""
    chosen = [next(variants(field)) if isinstance(field, list) else field[0] for field in structure]
    yield chosen
    for at, field in enumerate(structure):
        for other in list(variants(field))[1:] if isinstance(field, list) else field[1:]:
            yield [*chosen[:at], other, *chosen[at + 1 :]]


def packed(values):
    def one(value):
        if isinstance(value, str):
            return value.encode()
        return words(value if isinstance(value, int) else address(packed(value) if isinstance(value, list) else value))

    return b"".join(map(one, values))


def fingerprint(key):
    call("SignInit", session, entry(M.SHA256_HMAC), key)
    return output("Sign", b"a", 1)


def run(verb, mechanism, key, data):
    call(f"{verb}Init", session, mechanism, *([] if verb == "Digest" else [key]))
    return output(verb, data, len(data))


def verify(mechanism, key, data, signature):
    call("VerifyInit", session, mechanism, key)
    call("Verify", session, data, len(data), signature, len(signature))


def operations(name):
    """Returns for each flag its function, and the reverse function if it has one."""
    public, private = by_name(KEYS, name)
    data, shape = DATA * 2 if "EXT_MU" in name else DATA, by_name(SHAPES, name)
    short = secret(KeyType.GENERIC_SECRET, {A.VALUE_LEN: 16, A.SIGN: True})
    return {
        F.SIGN: (lambda m: run("Sign", m, private, data), lambda m, out: verify(m, public, data, out)),
        F.ENCRYPT: (lambda m: run("Encrypt", m, public, data), lambda m, out: run("Decrypt", m, private, out)),
        F.WRAP: (
            lambda m: output("WrapKey", m, public, GENERIC[0]),
            lambda m, out: fingerprint(make("UnwrapKey", m, private, out, len(out), *HMAC_KEY)),
        ),
        F.DIGEST: (lambda m: run("Digest", m, None, data), None),
        F.DERIVE: (lambda m: fingerprint(make("DeriveKey", m, private, *short)), None),
        F.GENERATE: (lambda m: make("GenerateKey", m, *template(shape)), None),
        F.GENERATE_KEY_PAIR: (lambda m: make("GenerateKeyPair", m, *template(shape), None, 0, byref(c_ulong())), None),
    }


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except Refused as refusal:
        return refusal


def check(kind, name, forward, reverse):
    """Returns the number of changed parameters that were tried."""

    def mechanisms():
        # Encryption writes to the IV buffer.
        every = list(variants(fields(name, address(bytes(12)))))
        return [entry(kind, packed(values)) for values in every] + ([] if every[0] else [entry(kind, b"8 bytes!")])

    right, *changed = mechanisms()
    result = forward(right)
    original = reverse and reverse(right, result)
    for number, other in enumerate(changed, 1):
        case = f"{name}, variant {number}"
        fresh = mechanisms()
        if not fields(name, 0):
            assert attempt(forward, other) == Refused(PARAM_INVALID), case
        other_result = attempt(forward, fresh[number])
        if not reverse:
            assert other_result != result, case
            continue
        # Random padding changes every result, so the reverse function decides.
        assert isinstance(other_result, Refused) or attempt(reverse, fresh[0], other_result) != original, case
        assert attempt(reverse, other, result) != original, f"{case}, reverse"
    return len(changed)


def check_digest(kind, name):
    """PowerDNS 4.7 leaves the parameter uninitialized, so its pointer may lead nowhere."""
    expected = hashlib.new(name.replace("_", ""), DATA).digest()
    for mechanism in entry(kind), entry(kind, b"8 bytes!"), words(kind, 1, 2**40):
        assert run("Digest", mechanism, None, DATA) == expected, name


listed, count, info, tried = (c_ulong * 99)(), c_ulong(99), (c_ulong * 3)(), 0
call("GetMechanismList", slot, listed, byref(count))
for kind in listed[: count.value]:
    call("GetMechanismInfo", slot, kind, info)
    name = NAMES[kind]
    for flag, (forward, reverse) in operations(name).items():
        if info[2] & flag and flag == F.DIGEST:
            check_digest(kind, name)
        elif info[2] & flag:
            tried += check(kind, name, forward, reverse)
        else:
            mechanism = entry(kind, packed(next(variants(fields(name, address(bytes(12)))))))
            assert attempt(forward, mechanism) == Refused(MECHANISM_INVALID), f"{name} lacks {flag!r}"
print(f"{count.value} mechanisms, {tried} parameters")
