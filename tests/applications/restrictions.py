"""Violates each restriction, beside its nearest allowed neighbour.

Each line of the output is one violation: the rule's name, and the return value if it was rejected.
"""

import base64
import os
import subprocess
from contextlib import contextmanager

from calls import H, Refused, address, aes, call, entry, make, output, pair, read, rsa_keys, secret, session, sign
from calls import template, words
from pkcs11 import Attribute as A, KeyType, Mechanism as M, ObjectClass


@contextmanager
def violating(rule):
    try:
        yield
        print(rule, "allowed")
    except Refused as refusal:
        print(rule, hex(refusal.code))
    except subprocess.CalledProcessError:
        print(rule, "failed")


def run(line, **environment):
    subprocess.run(line.split(), check=True, capture_output=True, env={**os.environ, **environment})


def imported(key_type, length, *uses):
    return make("CreateObject", *secret(key_type, {A.VALUE: os.urandom(length), **dict.fromkeys(uses, True)}))


def crypt(verb, mechanism, key, data):
    call(f"{verb}Init", session, mechanism, key)
    return output(verb, data, len(data), room=len(data) + 256)


des = imported(KeyType.DES3, 24, A.ENCRYPT, A.DECRYPT)
crypt("Decrypt", entry(M.DES3_ECB), des, bytes(8))
with violating("TripleDesGeneration"):
    make("GenerateKey", entry(M.DES3_KEY_GEN), None, 0)
with violating("TripleDesEncryption"):
    crypt("Encrypt", entry(M.DES3_ECB), des, bytes(8))

key = aes({A.ID: b"1", A.ENCRYPT: True, A.DERIVE: True, A.WRAP: True})
public, private = rsa_keys()
oaep, pkcs1 = entry(M.RSA_PKCS_OAEP, words(M.SHA_1, 1, 1, 0, 0)), entry(M.RSA_PKCS)
crypt("Encrypt", oaep, public, b"data")
output("WrapKey", oaep, public, key)
sign(M.SHA256_RSA_PKCS, private, b"data")
padded = crypt("Encrypt", entry(M.RSA_X_509), public, b"\0\2" + b"\1" * 221 + bytes(33))
with violating("RsaPkcs1Encryption"):
    crypt("Encrypt", pkcs1, public, b"data")
with violating("RsaPkcs1Encryption"):
    output("WrapKey", pkcs1, public, key)
with violating("RsaPkcs1Encryption"):
    crypt("Decrypt", pkcs1, private, padded)
with violating("RsaPkcs1Encryption"):
    make("UnwrapKey", pkcs1, private, padded, 256, *secret(KeyType.AES, {}))

P384 = {A.EC_PARAMS: bytes.fromhex("06052b81040022")}
verifier, signer = pair(M.EC_KEY_PAIR_GEN, {**P384, A.TOKEN: True}, {A.SIGN: True, A.TOKEN: True, A.LABEL: b"ec"})
sign(M.ECDSA_SHA384, signer, b"data")
sign(M.ECDSA, signer, bytes(20))
with violating("WeakEcdsaHash"):
    sign(M.ECDSA_SHA256, signer, b"data")
with violating("WeakEcdsaHash"):
    run("cloudhsm-cli crypto sign ecdsa --hash-function sha256 --key-filter attr.label=ec --data ZGF0YQ==")
with violating("Ed25519"):
    pair(M.EC_KEY_PAIR_GEN, {A.EC_PARAMS: bytes.fromhex("06032b6570")}, {})

mac_key = imported(KeyType.GENERIC_SECRET, 800, A.SIGN)
with violating("GenericSecretSize"):
    imported(KeyType.GENERIC_SECRET, 801)
gcm, cbc = entry(H["CKM_CLOUDHSM_AES_GCM"], words(0, 0, 0, 0, 0, 128)), entry(M.AES_CBC, bytes(16))
crypt("Encrypt", gcm, key, bytes(16_224))
with violating("GcmDataSize"):
    crypt("Encrypt", gcm, key, bytes(16_225))
crypt("Encrypt", cbc, key, bytes(16_272))
crypt("Encrypt", entry(M.AES_CBC_PAD, bytes(16)), key, bytes(100_000))
with violating("CbcDataSize"):
    crypt("Encrypt", cbc, key, bytes(16_288))
sign(M.SHA256_HMAC, mac_key, bytes(16_288))
with violating("HmacDataSize"):
    sign(M.SHA256_HMAC, mac_key, bytes(16_289))

with violating("MlDsa"):
    pair(H["CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN"], {H["CKA_CLOUDHSM_PARAMETER_SET"]: 1}, {})
with violating("DuplicateKeyId"):
    aes({A.ID: b"1"})
with violating("FixedAttribute"):
    run("cloudhsm-cli key set-attribute --filter attr.label=ec --name id --value 0x02")
run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.crt -subj /CN=ca")
with open("ca.crt") as file:
    pem = file.read()
for rule, size in ("TrustAnchorSize", 6_981), ("MutualTls", 6_980):
    with open("anchor.crt", "w") as file:
        file.write(pem.ljust(size, "\n"))
    admin = {"CLOUDHSM_ROLE": "admin", "CLOUDHSM_PIN": "admin:password1"}
    with violating(rule):
        run("cloudhsm-cli cluster mtls register-trust-anchor --path anchor.crt", **admin)
        run("cloudhsm-cli cluster mtls deregister-trust-anchor --certificate-reference 1", **admin)
with violating("CertificateStorage"):
    certificate = {A.CLASS: ObjectClass.CERTIFICATE, A.CERTIFICATE_TYPE: 0, A.SUBJECT: b"0\0"}
    make("CreateObject", *template({**certificate, A.VALUE: base64.b64decode("".join(pem.splitlines()[1:-1]))}))

GENERATE = "cloudhsm-cli key generate-symmetric aes --key-length-bytes 16 --label "
run(GENERATE + "a" * 127)
with violating("LabelLength"):
    run(GENERATE + "b" * 128)
with violating("LabelLength"):
    run(f"cloudhsm-cli key set-attribute --filter attr.label={'a' * 127} --name label --value {'c' * 128}")

call("DigestInit", session, entry(M.SHA256))
call("DigestUpdate", session, b"a", 1)
with violating("SinglePartAfterUpdate"):
    output("Digest", b"b", 1)
with violating("RedundantParameter"):
    output("WrapKey", entry(H["CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD"], b"\xa6\x59\x59\xa6"), key, mac_key)


def derive(counter_bits, length_bits):
    parts = entry(H["CK_SP800_108_ITERATION_VARIABLE"], counter_bits) + entry(H["CK_SP800_108_DKM_LENGTH"], words(1, length_bits))
    kdf = entry(H["CKM_CLOUDHSM_SP800_108_COUNTER_KDF"], words(M.AES_CMAC, 2, address(parts)))
    make("DeriveKey", kdf, key, *secret(KeyType.AES, {A.VALUE_LEN: 16}))


derive(16, 8)
derive(32, 64)
for widths in (8, 32), (24, 32), (32, 24), (32, 56):
    with violating("KdfFieldWidth"):
        derive(*widths)
with violating("FlagOfOtherClass"):
    pair(M.EC_KEY_PAIR_GEN, {**P384, A.SIGN: False}, {})
for flag in A.EXTRACTABLE, A.SENSITIVE:
    for value in True, False:
        with violating("FlagOfOtherClass"):
            _, half = pair(M.EC_KEY_PAIR_GEN, {**P384, flag: value}, {A.EXTRACTABLE: not value})
            assert read(half, A.EXTRACTABLE) + read(half, A.SENSITIVE) == bytes([not value, True])
with violating("CipherUsageOfImportedEcKey"):
    point = {A.CLASS: ObjectClass.PUBLIC_KEY, A.KEY_TYPE: KeyType.EC, **P384, A.EC_POINT: read(verifier, A.EC_POINT)}
    make("CreateObject", *template({**point, A.ENCRYPT: True}))
with violating("UnlistedAttribute"):
    read(signer, A.VERIFY)
