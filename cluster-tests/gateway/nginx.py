"""Debian's nginx with a block of the manual, before one node or several."""

import os
import re
import shutil
import socket
import subprocess
from collections.abc import Sequence
from pathlib import Path

from nodes import StoreTest, eventually

MANUAL = Path(__file__).resolve().parents[2] / "docs"
FRAME = """daemon off; master_process off; pid nginx.pid; events {}
http {
  include /etc/nginx/mime.types; default_type application/octet-stream; gzip on; access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
  scgi_temp_path .;
  %s
}
"""


def reserve_port(test: StoreTest) -> int:
    """A port of 127.0.0.1 on which a server can listen, and which the system gives to no other."""
    holder = test.enterContext(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return int(holder.getsockname()[1])


def start_nginx(test: StoreTest, node_port: int) -> int:
    """Returns its port on 127.0.0.1. Its certificate is shop.pem, in the test's folder."""
    return _start(test, _block_of("gateway.md").replace(":8400", f":{node_port}"))


def start_balancer(test: StoreTest, node_ports: Sequence[int]) -> int:
    """The same before three nodes."""
    block = re.sub(
        r"[0-9.]+\.(\d):8400",
        lambda node: f"127.0.0.1:{node_ports[int(node[1]) - 1]}",
        _block_of("clients.md"),
    )
    block = re.sub(r"(proxy_connect_timeout) \w+", r"\1 60s", block)  # the machine may stall
    return _start(test, "error_log nginx.log;\n" + block)


def _block_of(page: str) -> str:
    return str(re.findall(r"(?s)```nginx\n(.*?)```", (MANUAL / page).read_text())[0])


def _start(test: StoreTest, block: str) -> int:
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    assert program, "nginx is missing; on Debian, run ./bootstrap packages test"
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
    request += " -addext subjectAltName=DNS:localhost -keyout shop.key -out shop.pem"
    subprocess.run(["openssl", *request.split()], check=True, capture_output=True)
    port = reserve_port(test)
    block = block.replace("listen 8443", f"listen 127.0.0.1:{port}")
    block = block.replace("/etc/ssl/shop/", f"{test.folder}/")
    Path("nginx.conf").write_text(FRAME % block)
    line = [program, "-e", "stderr", "-p", str(test.folder), "-c", "nginx.conf"]
    process = test.enterContext(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line]))
    test.addCleanup(process.kill)
    eventually(lambda: process.poll() is not None or Path("nginx.pid").exists(), "nginx")
    assert process.returncode is None, "nginx has not started"
    return port
