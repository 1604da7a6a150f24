"""Tries each restriction and its nearest allowed neighbour, and prints the names of the attempts that were rejected."""

import base64
import os
import subprocess

import pkcs11
from pkcs11 import Attribute, KeyType, Mechanism, MechanismFlag, ObjectClass
from pkcs11.util.ec import encode_named_curve_parameters

token = pkcs11.lib(os.environ["PKCS11_MODULE_PATH"]).get_token()
session = token.open(rw=True, user_pin=os.environ["CLOUDHSM_PIN"])


def attempt(name, action):
    try:
        action()
    except pkcs11.PKCS11Error as error:
        print(f"{name}:{type(error).__name__}")
    except subprocess.CalledProcessError:
        print(name)


def cli(line, **environment):
    subprocess.run(["cloudhsm-cli", *line.split()], check=True, capture_output=True, env={**os.environ, **environment})


def imported(key_type, length, *uses):
    value = {Attribute.CLASS: ObjectClass.SECRET_KEY, Attribute.KEY_TYPE: key_type, Attribute.VALUE: os.urandom(length)}
    return session.create_object({**value, **dict.fromkeys(uses, True)})


def gcm(length):
    aes.encrypt(bytes(length), mechanism=Mechanism.AES_GCM, mechanism_param=pkcs11.GCMParams(bytes(bytearray(12))))


des = imported(KeyType.DES3, 24, Attribute.ENCRYPT, Attribute.DECRYPT)
attempt("3des-generate", lambda: session.generate_key(KeyType.DES3, capabilities=MechanismFlag.DECRYPT))
attempt("3des-encrypt", lambda: des.encrypt(bytes(8), mechanism=Mechanism.DES3_ECB))
attempt("3des-decrypt", lambda: des.decrypt(bytes(8), mechanism=Mechanism.DES3_ECB))

aes = session.generate_key(KeyType.AES, 256, id=b"1", store=True, template={Attribute.EXTRACTABLE: True})
public, private = session.generate_keypair(KeyType.RSA, 2048, id=b"1", label="rsa", store=True)
for name, padding in [("pkcs1", Mechanism.RSA_PKCS), ("oaep", Mechanism.RSA_PKCS_OAEP)]:
    attempt(f"{name}-encrypt", lambda: public.encrypt(b"data", mechanism=padding))
    attempt(f"{name}-wrap", lambda: public.wrap_key(aes, mechanism=padding))
padded = public.encrypt(b"\0\2" + b"\1" * 221 + bytes(33), mechanism=Mechanism.RSA_X_509)
attempt("pkcs1-decrypt", lambda: private.decrypt(padded, mechanism=Mechanism.RSA_PKCS))
attempt("pkcs1-unwrap", lambda: private.unwrap_key(ObjectClass.SECRET_KEY, KeyType.AES, padded, mechanism=Mechanism.RSA_PKCS))
attempt("pkcs1-sign", lambda: private.sign(b"data", mechanism=Mechanism.SHA256_RSA_PKCS))

curve = {Attribute.EC_PARAMS: encode_named_curve_parameters("secp384r1")}
verifier, signer = session.create_domain_parameters(KeyType.EC, curve, local=True).generate_keypair(store=True, label="ec")


def sign(mechanism):
    digest = os.urandom(20)
    assert verifier.verify(digest, signer.sign(digest, mechanism=mechanism), mechanism=mechanism)


attempt("weak-ecdsa", lambda: sign(Mechanism.ECDSA_SHA256))
attempt("strong-ecdsa", lambda: sign(Mechanism.ECDSA_SHA384))
attempt("raw-ecdsa", lambda: sign(Mechanism.ECDSA))
EC = f"--key-filter attr.label=ec attr.class=private-key --data {base64.b64encode(b'data').decode()}"
attempt("weak-ecdsa-cli", lambda: cli(f"crypto sign ecdsa --hash-function sha256 {EC}"))
LABELS = "--public-label a --private-label b"
attempt("ed25519", lambda: cli(f"key generate-asymmetric-pair ec --curve ed25519 {LABELS}"))

secret = imported(KeyType.GENERIC_SECRET, 800, Attribute.SIGN)
attempt("secret-801", lambda: imported(KeyType.GENERIC_SECRET, 801))
for n in 16224, 16225:
    attempt(f"gcm-{n}", lambda: gcm(n))
for n in 16272, 16288:
    attempt(f"cbc-{n}", lambda: aes.encrypt(bytes(n), mechanism=Mechanism.AES_CBC, mechanism_param=bytes(16)))
attempt("cbc-pad", lambda: aes.encrypt(bytes(100_000), mechanism=Mechanism.AES_CBC_PAD, mechanism_param=bytes(16)))
for n in 16288, 16289:
    attempt(f"hmac-{n}", lambda: secret.sign(bytes(n), mechanism=Mechanism.SHA256_HMAC))

attempt("ml-dsa", lambda: cli(f"key generate-asymmetric-pair ml-dsa --mldsa-algorithm ML-DSA-44 {LABELS}"))
attempt("same-id", lambda: session.generate_key(KeyType.AES, 256, id=b"1", store=True))
attempt("derive", lambda: cli("key set-attribute --filter attr.label=rsa attr.class=private-key --name derive --value true"))
subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=ca".split(), capture_output=True)
attempt("mtls", lambda: cli("cluster mtls register-trust-anchor --path ca.crt", CLOUDHSM_ROLE="admin", CLOUDHSM_PIN="admin:password1"))
with open("ca.crt") as pem:
    der = base64.b64decode("".join(pem.readlines()[1:-1]))
certificate = {Attribute.CLASS: ObjectClass.CERTIFICATE, Attribute.CERTIFICATE_TYPE: 0, Attribute.VALUE: der}
attempt("certificate", lambda: session.create_object({**certificate, Attribute.SUBJECT: b"0\0", Attribute.TOKEN: True}))
