"""A long-running program that signs with P-256.pem. Like Python's own modules, it loads libcrypto locally."""

import ctypes
import ctypes.util
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

libcrypto = ctypes.CDLL(ctypes.util.find_library("crypto"))


def call(name, *arguments):
    function = getattr(libcrypto, name)
    function.restype = ctypes.c_void_p
    return ctypes.c_void_p(function(*arguments))


def read_key(function, path):
    text = Path(path).read_bytes()
    return call(function, call("BIO_new_mem_buf", text, len(text)), None, None, None)


def shell(command):
    subprocess.run(["bash", "-ec", command], check=True)


def sign():
    """Signs and verifies. Returns the text of the first error, or None."""
    digest = os.urandom(32)
    signature = ctypes.create_string_buffer(80)
    length = ctypes.c_size_t(len(signature))
    context = call("EVP_PKEY_CTX_new", private, None)
    assert libcrypto.EVP_PKEY_sign_init(context) == 1
    if libcrypto.EVP_PKEY_sign(context, signature, ctypes.byref(length), digest, ctypes.c_size_t(32)) != 1:
        error = ctypes.string_at(call("ERR_reason_error_string", call("ERR_get_error")))
        libcrypto.ERR_clear_error()
        return error.decode()
    context = call("EVP_PKEY_CTX_new", public, None)
    assert libcrypto.EVP_PKEY_verify_init(context) == 1
    assert libcrypto.EVP_PKEY_verify(context, signature, length, digest, ctypes.c_size_t(32)) == 1
    return None


def sign_in_threads():
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda _: sign(), range(100))) == {None}


def console(command):
    shell(f"cloudhsm_mgmt_util $CLOUDHSM_CONSOLE_CONFIG --yes -c 'loginHSM CO admin password1' -c '{command}'")


if os.environ["INTERFACE"] == "engine":
    libcrypto.ENGINE_load_builtin_engines()
    assert libcrypto.ENGINE_set_default(call("ENGINE_by_id", b"cloudhsm"), 0xFFFF) == 1
else:
    assert call("OSSL_PROVIDER_load", None, b"default")
    # The callbacks must outlive the provider.
    assert libcrypto.OSSL_PROVIDER_unload(call("OSSL_PROVIDER_load", None, b"cloudhsm")) == 1
private = read_key("PEM_read_bio_PrivateKey", "P-256.pem")
public = read_key("PEM_read_bio_PUBKEY", "P-256.pub")
sign_in_threads()

# A child and its parent sign at the same time, after the parent has connected.
child = os.fork()
sign_in_threads()
if child == 0:
    sys.exit()
assert os.waitpid(child, 0)[1] == 0

for server in (0, 1):
    shell(f"hsmd fault server {server} is down")
    assert sign() is None
    shell(f"hsmd fault server {server} is back")
shell("hsmd fault server all is down")
assert sign() == "HSM operation failed"
shell("hsmd fault server all is back")

console("closeSessions CU app")
assert sign() is None

shell("cloudhsm-cli key delete --filter attr.label=P-256")
assert sign() == "key not found"
shell("import_key P-256.key again")
assert sign() is None

# Five wrong passwords would lock the user out.
console("closeSessions CU app")
console("changePswd CU app password2")
assert [sign() for _ in range(10)] == ["login failed"] * 10
shell("CLOUDHSM_PIN=app:password2 cloudhsm-cli key list")
print("passed")
