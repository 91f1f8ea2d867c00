"""Workers in Python, as processes."""

import subprocess
import sys

from nodes import StoreTest


def start_worker(test: StoreTest, program: str, *arguments: str) -> subprocess.Popen[bytes]:
    """It ends with the test."""
    line = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-Bc", program, *arguments]
    process = test.enterContext(subprocess.Popen(line))
    test.addCleanup(process.kill)
    return process
