"""Imports keys that HSMs refuse. Prints the cause that the log must have for each."""

from calls import ARGUMENTS_BAD, KEY, VALUE_INVALID, make, rsa_key, template
from cryptography.hazmat.primitives.asymmetric import rsa
from pkcs11 import Attribute as A, KeyType, ObjectClass


def secret(key_type, value):
    return {A.CLASS: ObjectClass.SECRET_KEY, A.KEY_TYPE: key_type, A.VALUE: value}


def rsa_halves(key):
    numbers, size = key.private_numbers(), key.key_size // 8
    both = {A.KEY_TYPE: KeyType.RSA, A.MODULUS: numbers.public_numbers.n.to_bytes(size, "big"), A.PUBLIC_EXPONENT: b"\1\0\1"}
    private = {A.CLASS: ObjectClass.PRIVATE_KEY, A.PRIVATE_EXPONENT: numbers.d.to_bytes(size, "big")}
    return both | {A.CLASS: ObjectClass.PUBLIC_KEY}, both | private


P256 = {A.KEY_TYPE: KeyType.EC, A.EC_PARAMS: bytes.fromhex("06082a8648ce3d030107")}
PUBLIC, _ = rsa_halves(rsa_key())
CASES = [
    *((secret(KeyType.AES, bytes(size)), f"an AES key of {size} bytes") for size in (15, 65, 20_000, 200_000)),
    *((secret(KeyType.DES3, value), "three different parts") for value in (KEY[:16], KEY[:16] + KEY[:8])),
    (secret(KeyType.GENERIC_SECRET, bytes(3585)), "a generic secret of 3585 bytes"),
    *((half, "an RSA key of 1024 bits") for half in rsa_halves(rsa.generate_private_key(65537, 1024))),
    (PUBLIC | {A.PUBLIC_EXPONENT: b"\3"}, "public exponent"),
    (P256 | {A.CLASS: ObjectClass.PUBLIC_KEY, A.EC_POINT: b"\4\x41\4" + KEY * 2}, "malformed"),
    (P256 | {A.CLASS: ObjectClass.PRIVATE_KEY, A.VALUE: b"\xff" * 32}, "malformed"),
]

for values, cause in CASES:
    make("CreateObject", *template(values), expect=VALUE_INVALID)
    print(cause)

for values in (PUBLIC, secret(KeyType.AES, KEY)):
    make("CreateObject", *template(values | {A.LABEL: b"a" * 129}), expect=ARGUMENTS_BAD)
    print("CKA_LABEL")
