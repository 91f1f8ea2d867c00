"""Machines as namespaces, each with its own network, host name and temporary folder.

They hang on one bridge, whose address is that of the host `db`. Nothing leaves the test's network.
"""

import os
import subprocess
import sys
from pathlib import Path

from nodes import PROGRAMS, StoreTest, eventually
from servers import Server

HOSTS = "127.0.0.1 localhost\n10.0.0.254 db\n" + "".join(f"10.0.0.{n} m{n}\n" for n in range(1, 10))


def enter_own_network() -> None:
    """Starts this program again in a new network, or skips it."""
    if "TROUPE_OWN_NETWORK" in os.environ:
        shell("ip link set lo up")
        return
    if subprocess.call(["unshare", "-num", "ip", "link", "add", "hub", "type", "bridge"]) != 0:
        print("skipped: no network namespace can be made")
        sys.exit(77)
    os.environ["TROUPE_OWN_NETWORK"] = "1"
    os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv])


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


def lay_network(test: StoreTest, access: str = "host all all 10.0.0.0/24 trust") -> Server:
    """Returns the server of `db`. `access` is a line of its pg_hba.conf."""
    shell("ip link add hub type bridge; ip link set hub address 02:00:00:00:00:01 up")
    test.addCleanup(shell, "ip link delete hub")
    shell("ip address add 10.0.0.254/24 dev hub")
    server = Server(test)
    server.crash()
    (server.data / "pg_hba.conf").write_text(f"local all all trust\n{access}\n")
    server.start("-h", "10.0.0.254")
    return server


class Machine:
    """The host mNUMBER at 10.0.0.NUMBER. `first_card` is the address of a card before that one."""

    def __init__(self, test: StoreTest, number: int, first_card: str = "") -> None:
        self.test = test
        self.name = f"m{number}"
        self.home = test.folder / self.name
        self.home.mkdir()
        (self.home / "hosts").write_text(HOSTS)
        holder = self._own(["unshare", "--net", "--uts", "--mount", "sleep", "infinity"])
        eventually(lambda: Path(f"/proc/{holder.pid}/comm").read_text() == "sleep\n", "namespaces")
        path = f"{PROGRAMS}:{os.environ['PATH']}"
        self.enter = ["nsenter", "-n", "-u", "-m", f"-t{holder.pid}", "env", f"-C{self.home}"]
        self.enter += [f"TMPDIR={self.home}", f"PATH={path}", "bash", "-ec"]
        self.run(f"hostname {self.name}; mount --bind hosts /etc/hosts; ip link set lo up")
        if first_card:
            self.run("ip link add wan type veth peer name far; ip link set far up")
            self.run(f"ip address add {first_card} dev wan; ip link set wan up")
        shell(f"ip link add {self.name} up master hub type veth peer name lan netns {holder.pid}")
        test.addCleanup(shell, f"ip link delete {self.name}")
        self.run(f"ip address add 10.0.0.{number}/24 dev lan; ip link set lan up")

    def run(self, script: str) -> str:
        """Returns the output of a script that has succeeded."""
        done = subprocess.run([*self.enter, script], capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}{self.log()}"
        return done.stdout

    def start(self, script: str) -> subprocess.Popen[bytes]:
        """Runs it until the end of the test, which also ends its children."""
        return self._own([*self.enter, script])

    def log(self) -> str:
        return (self.home / "log").read_text()

    def _own(self, words: list[str]) -> subprocess.Popen[bytes]:
        with (self.home / "log").open("a") as log:
            line = ["setpriv", "--pdeathsig", "KILL", *words]
            process = subprocess.Popen(line, stderr=log, start_new_session=True)
        self.test.addCleanup(process.wait)
        self.test.addCleanup(shell, f"kill -9 -{process.pid} 2>/dev/null || true")
        return process
