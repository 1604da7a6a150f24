"""A failover test and a throttling test. Run them with: hsmd exec --nodes 3 -- python3 examples/test_faults.py"""

import os
import subprocess
import unittest

import pkcs11

IV = bytes(16)


def fault(description: str) -> None:
    subprocess.run(["hsmd", "fault", description], check=True)


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        token = pkcs11.lib(os.environ["PKCS11_MODULE_PATH"]).get_token()
        session = token.open(rw=True, user_pin=os.environ["CLOUDHSM_PIN"])
        self.addCleanup(session.close)
        self.addCleanup(fault, "server all is back")
        # A token key is on every HSM. A session key would be lost with its one HSM.
        self.key = session.generate_key(pkcs11.KeyType.AES, 256, store=True)
        self.ciphertext = self.key.encrypt(b"payload", mechanism_param=IV)

    def decrypt(self) -> bytes:
        return self.key.decrypt(self.ciphertext, mechanism_param=IV)

    def test_failover(self) -> None:
        fault("server 0 is down")
        self.assertEqual(self.decrypt(), b"payload")
        fault("server 1 hangs")
        self.assertEqual(self.decrypt(), b"payload")
        fault("server all is down")
        self.assertRaises(pkcs11.DeviceError, self.decrypt)
        fault("server 0 is back")
        self.assertEqual(self.decrypt(), b"payload")

    def test_throttling(self) -> None:
        # The library retries three times. After that, retrying is the application's job.
        fault("server all is busy for 3")
        self.assertEqual(self.decrypt(), b"payload")
        fault("server all is busy for 4")
        self.assertRaises(pkcs11.FunctionFailed, self.decrypt)
        self.assertEqual(self.decrypt(), b"payload")


if __name__ == "__main__":
    unittest.main()
