"""Debian's nginx with the block of the manual, before a node."""

import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

from nodes import StoreTest, eventually

MANUAL = Path(__file__).resolve().parents[2] / "docs/gateway.md"
FRAME = """daemon off; master_process off; pid nginx.pid; events {}
http {
  include /etc/nginx/mime.types; default_type application/octet-stream; gzip on; access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
  scgi_temp_path .;
  %s
}
"""


def start_nginx(test: StoreTest, node_port: int) -> int:
    """Returns its port on 127.0.0.1. Its certificate is shop.pem, in the test's folder."""
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    assert program, "nginx is missing; on Debian, run ./bootstrap packages test"
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
    request += " -addext subjectAltName=DNS:localhost -keyout shop.key -out shop.pem"
    subprocess.run(["openssl", *request.split()], check=True, capture_output=True)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = int(probe.getsockname()[1])
    block = re.findall(r"(?s)```nginx\n(.*?)```", MANUAL.read_text())[0]
    block = block.replace("8443", "127.0.0.1:PORT").replace(":8400", f":{node_port}")
    block = block.replace("PORT", str(port)).replace("/etc/ssl/shop/", f"{test.folder}/")
    Path("nginx.conf").write_text(FRAME % block)
    line = [program, "-e", "stderr", "-p", str(test.folder), "-c", "nginx.conf"]
    process = test.enterContext(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line]))
    test.addCleanup(process.kill)
    eventually(lambda: process.poll() is not None or Path("nginx.pid").exists(), "nginx")
    assert process.returncode is None, "nginx has not started"
    return port
