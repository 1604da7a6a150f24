"""Calls the library by its exported names, with the numbers of its header. Importing it opens a session and logs in."""

import os
import re
import struct
from ctypes import CDLL, addressof, byref, c_ulong, create_string_buffer
from dataclasses import dataclass

from cryptography.hazmat.primitives import serialization
from pkcs11 import Attribute as A, KeyType, ObjectClass

PROJECT = os.environ["PROJECT"]
with open(f"{PROJECT}/crates/pkcs11/include/cloudhsm_pkcs11_vendor_defs.h") as header:
    H = {name: int(value, 0) for name, value in re.findall(r"#define (\w+) (\w+)UL", header.read())}
ARGUMENTS_BAD, TYPE_INVALID, VALUE_INVALID, ACTION_PROHIBITED, DATA_LEN_RANGE = 0x07, 0x12, 0x13, 0x1B, 0x21
MECHANISM_INVALID, PARAM_INVALID, ACTIVE, NOT_INITIALIZED, SIGNATURE_INVALID = 0x70, 0x71, 0x90, 0x91, 0xC0
INCONSISTENT, TOO_SMALL, DESTROYABLE = 0xD1, 0x150, 0x172
library, kept = CDLL(os.environ["PKCS11_MODULE_PATH"]), []


@dataclass
class Refused(Exception):
    """An unexpected return value."""

    code: int


def call(name, *arguments, expect=0):
    code = getattr(library, f"C_{name}")(*(c_ulong(a) if isinstance(a, int) else a for a in arguments))
    if code != expect:
        raise Refused(code)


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


def rsa_key():
    with open(f"{PROJECT}/tests/keys/rsa-2048.pem", "rb") as file:
        return serialization.load_pem_private_key(file.read(), None)


def rsa_keys():
    """Imports both halves, with every usage."""
    numbers = rsa_key().private_numbers()
    both = {A.KEY_TYPE: KeyType.RSA, A.MODULUS: numbers.public_numbers.n.to_bytes(256, "big"), A.PUBLIC_EXPONENT: b"\1\0\1"}
    public = {A.CLASS: ObjectClass.PUBLIC_KEY, A.VERIFY: True, A.ENCRYPT: True, A.WRAP: True}
    private = {A.CLASS: ObjectClass.PRIVATE_KEY, A.SIGN: True, A.DECRYPT: True, A.UNWRAP: True}
    private[A.PRIVATE_EXPONENT] = numbers.d.to_bytes(256, "big")
    return [make("CreateObject", *template(both | half)) for half in (public, private)]


def open_session():
    return make("OpenSession", 6, None, None, on=slot.value)


KEY, OTHER, PIN, slot = bytes(range(32)), bytes(range(1, 33)), os.environ["CLOUDHSM_PIN"].encode(), c_ulong()
call("Logout", 1, expect=0x190)
call("Initialize", None)
call("GetSlotList", 1, byref(slot), byref(c_ulong(1)))
session = open_session()
call("Login", session, 1, PIN, len(PIN))
