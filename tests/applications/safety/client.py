"""A PKCS #11 application. `find LABEL [session|anonymous]` counts keys; `retry COMMAND` logs in around a repair."""

import os
import subprocess
import sys

import pkcs11
from pkcs11 import Attribute

PIN = "alice:crypto12"
library = pkcs11.lib(os.environ["LIBRARY"])

if sys.argv[1] == "find":
    with library.get_token().open(user_pin=None if "anonymous" in sys.argv else PIN) as session:
        template = {Attribute.LABEL: sys.argv[2], Attribute.TOKEN: "session" not in sys.argv}
        print("found", len(list(session.get_objects(template))))
else:
    for _ in range(10):
        try:
            library.get_token().open(user_pin=PIN)
        except pkcs11.PinIncorrect:
            library.reinitialize()
        else:
            sys.exit("the login has succeeded")
    subprocess.run(sys.argv[2], shell=True, check=True)
    library.get_token().open(user_pin=PIN).close()
