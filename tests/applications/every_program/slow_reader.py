"""Runs a command line whose output is a full pipe with O_NONBLOCK, and passes on its output and its exit code."""

import contextlib
import os
import subprocess
import sys

reader, writer = os.pipe()
os.set_blocking(writer, False)
with contextlib.suppress(BlockingIOError):
    while True:
        os.write(writer, bytes(4096))
program = subprocess.Popen(["bash", "-c", sys.argv[1]], stdout=writer)
os.close(writer)
# A program that does not wait for its reader ends in this time.
with contextlib.suppress(subprocess.TimeoutExpired):
    program.wait(2)
with open(reader, "rb") as pipe:
    sys.stdout.buffer.write(pipe.read().lstrip(b"\0"))
sys.exit(program.wait())
