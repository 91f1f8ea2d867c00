"""with_node.py TROUPED PROGRAM: runs a client program against a node of its own."""

import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path


def main() -> int:
    trouped, program = sys.argv[1:]
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"tcp://127.0.0.1:{probe.getsockname()[1]}"
    with tempfile.TemporaryDirectory() as folder:
        os.environ["TROUPE_KEYS"] = f"{folder}/keys"
        subprocess.run([Path(trouped).with_name("troupe"), "keys", "init", "-q"], check=True)
        command = [trouped, "--listen", address, "--data", "data", "--store", "store"]
        with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as node:
            try:
                if not any("ready: " in line for line in node.stderr or []):
                    sys.exit("the node has not started")
                variables = {**os.environ, "TROUPE_SERVER": address, "TROUPE_TIMEOUT": "30s"}
                return subprocess.run([program], env=variables, check=False, timeout=60).returncode
            finally:
                node.kill()


sys.exit(main())
