"""Tests that use the pytest plugin. Install the wheel, pytest and python-pkcs11, and run: pytest test_cluster.py

The call of finalize() needs python-pkcs11 0.9 or later, which Python 3.8 does not get.
"""

from pathlib import Path
from typing import Iterator

import pkcs11
import pytest
from pkcs11 import KeyType, Mechanism

from pytest_cloudhsm import Cluster, ClusterError

IV = bytes(16)


@pytest.fixture
def session(cloudhsm: Cluster) -> Iterator[pkcs11.Session]:
    library = pkcs11.lib(cloudhsm.library)
    try:
        with library.get_token().open(rw=True, user_pin=cloudhsm.pin) as session:
            yield session
    finally:
        # The library reads its configuration when it is initialized, and the next test has a different cluster.
        library.finalize()


def test_signature(session: pkcs11.Session) -> None:
    public, private = session.generate_keypair(KeyType.RSA, 2048)
    signature = private.sign(b"order", mechanism=Mechanism.SHA256_RSA_PKCS)
    assert public.verify(b"order", signature, mechanism=Mechanism.SHA256_RSA_PKCS)
    assert not public.verify(b"other", signature, mechanism=Mechanism.SHA256_RSA_PKCS)


@pytest.mark.cloudhsm(setup=Path(__file__).with_name("setup.txt"))
def test_users_and_keys_of_a_setup_file(cloudhsm: Cluster, session: pkcs11.Session) -> None:
    assert cloudhsm.pin == "alice:crypto123"
    assert session.get_key(label="kek").key_type == KeyType.AES


@pytest.mark.cloudhsm(nodes=3)
def test_failover(cloudhsm: Cluster, session: pkcs11.Session) -> None:
    key = session.generate_key(KeyType.AES, 256, store=True)
    ciphertext = key.encrypt(b"payload", mechanism_param=IV)
    cloudhsm.fault("server 2 is down")
    assert key.decrypt(ciphertext, mechanism_param=IV) == b"payload"
    cloudhsm.fault("server all is down")
    with pytest.raises(pkcs11.DeviceError):
        key.decrypt(ciphertext, mechanism_param=IV)
    cloudhsm.fault("server all is back")


@pytest.mark.cloudhsm(hsm_type="hsm2m.medium", mode="FIPS")
def test_fips_mode_rejects_triple_des(cloudhsm: Cluster) -> None:
    generate = [cloudhsm.console_config, "singlecmd", *"loginHSM -u CU -s app -p password1 genSymKey -l k".split()]
    cloudhsm.run("key_mgmt_util", *generate, "-t", "31", "-s", "32")
    with pytest.raises(ClusterError):
        cloudhsm.run("key_mgmt_util", *generate, "-t", "21", "-s", "24")
