"""A temporary cluster, run by `hsmd exec`."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import warnings
from contextlib import contextmanager
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path
from typing import Iterator, Mapping

# The cluster exists while this child of `hsmd exec` runs: until it reads a line, or until the test process dies.
_READY = "cluster ready: "
_CHILD = f"import json, os, sys; print('\\n{_READY}' + json.dumps(dict(os.environ)), flush=True); sys.stdin.readline()"
_VARIABLES = (
    "CLOUDHSM_CLUSTER_DIR",
    "CLOUDHSM_CONFIG_FILENAME",
    "CLOUDHSM_CONSOLE_CONFIG",
    "CLOUDHSM_JCE_JAR",
    "CLOUDHSM_OPENSSL_DIR",
    "CLOUDHSM_PIN",
    "CLOUDHSM_ROLE",
    "PKCS11_MODULE_PATH",
)


class ClusterError(Exception):
    """A cluster did not start, or one of its programs failed. The message contains the program's output."""


class ClusterWarning(UserWarning):
    """What `hsmd exec` reported, such as requests that AWS CloudHSM would have rejected, or an ignored marker."""


@dataclass(frozen=True)
class Cluster:
    """A running cluster."""

    env: Mapping[str, str]
    """The environment variables that point programs and the library to this cluster."""
    programs: Path
    """The directory of `hsmd` and the tools."""

    @property
    def library(self) -> str:
        """The path of the PKCS #11 library."""
        return self.env["PKCS11_MODULE_PATH"]

    @property
    def pin(self) -> str:
        """`user:password` of a crypto user."""
        return self.env["CLOUDHSM_PIN"]

    @property
    def console_config(self) -> str:
        """The path of the configuration file for `cloudhsm_mgmt_util` and `key_mgmt_util`."""
        return self.env["CLOUDHSM_CONSOLE_CONFIG"]

    def fault(self, description: str) -> None:
        """Injects or ends a fault, such as `server 1 is down`. Returns once it is in effect."""
        self.run("hsmd", "fault", description)

    def run(self, program: str, *arguments: str, input: str = "") -> str:
        """Runs one of the tools against this cluster, and returns its standard output."""
        command = [str(self.programs / program), *arguments]
        done = subprocess.run(command, input=input, env={**os.environ, **self.env}, capture_output=True, text=True)
        if done.returncode != 0:
            raise ClusterError(f"{program} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout


@contextmanager
def start_cluster(
    *,
    nodes: int | None = None,
    hsm_type: str | None = None,
    mode: str | None = None,
    report: str | None = None,
    setup: str | os.PathLike[str] | None = None,
) -> Iterator[Cluster]:
    """Starts a cluster, and deletes it on exit. The arguments are the options of `hsmd exec`."""
    hsmd = _find_hsmd()
    given = {"nodes": nodes, "hsm-type": hsm_type, "mode": mode, "report": report, "setup": setup and os.fspath(setup)}
    options = [f"--{name}={value}" for name, value in given.items() if value is not None]
    command = [str(hsmd), "exec", *options, "--", sys.executable, "-I", "-c", _CHILD]
    # Without a library, hsmd would pass on another one's path, such as SoftHSM's.
    env = {name: value for name, value in os.environ.items() if name not in _VARIABLES}
    with tempfile.TemporaryFile("w+") as log:
        pipe = subprocess.PIPE
        process = subprocess.Popen(command, env=env, stdin=pipe, stdout=pipe, stderr=log, text=True)
        try:
            found = _read_environment(process)
            if "PKCS11_MODULE_PATH" in found:
                yield Cluster(found, hsmd.parent)
        finally:
            process.communicate("\n")
        log.seek(0)
        report = log.read().strip()
    if "PKCS11_MODULE_PATH" not in found or process.returncode != 0:
        raise ClusterError(f"hsmd exec failed:\n{report}")
    # Its messages follow the HSMs' log, which is of no concern when nothing failed.
    messages = f"\n{report}".partition("\nhsmd: ")[2]
    if messages:
        warnings.warn(messages, ClusterWarning, stacklevel=1)


def _read_environment(process: subprocess.Popen[str]) -> dict[str, str]:
    """The cluster's variables, or nothing if it did not start."""
    for line in process.stdout or ():
        if line.startswith(_READY):
            env = json.loads(line[len(_READY) :])
            return {name: env[name] for name in _VARIABLES if name in env}
    return {}


def _find_hsmd() -> Path:
    """The wheel's own, even if its environment is not activated; without the wheel, the one in `PATH`."""
    try:
        files = metadata.files("cloudhsm-mgmt-util") or []
    except metadata.PackageNotFoundError:
        files = []
    own = (Path(file.locate()) for file in files if file.name == "hsmd" and file.parent.name == "bin")
    found = next((path for path in own if path.exists()), None) or shutil.which("hsmd")
    if found is None:
        raise ClusterError("hsmd was not found: install the wheel, or add the programs to PATH")
    return Path(found).resolve()
