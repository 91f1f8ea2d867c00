"""Nodes as processes, and the test case that owns them."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Container, Sequence
from pathlib import Path
from typing import TypeVar
from unittest.mock import patch

PROGRAMS = Path(os.environ["TROUPE_BIN"]).resolve()
WAIT_SECONDS = 60
CRASHES = {-signal.Signals[f"SIG{name}"] for name in ("SEGV", "ABRT", "BUS", "FPE", "ILL", "TRAP")}
T = TypeVar("T")


def eventually(look: Callable[[], T | None], what: str, pause: float = 0.02) -> T:
    """Returns the first true result of `look`."""
    end = time.monotonic() + WAIT_SECONDS
    while not (found := look()):
        if time.monotonic() > end:
            raise AssertionError(f"waited in vain for {what}")
        time.sleep(pause)
    return found


def becomes(look: Callable[[], T], wanted: T, earlier: Container[T]) -> None:
    """Waits for a value. Any other than the `earlier` ones fails at once, even if it would heal."""

    def has_come() -> bool:
        value = look()
        assert value == wanted or value in earlier, f"{value!r} has come in place of {wanted!r}"
        return value == wanted

    eventually(has_come, repr(wanted))


def keys(*words: str) -> str:
    """Runs `troupe keys` in the folder "keys"."""
    line = [str(PROGRAMS / "troupe"), "--keys", "keys", "keys", *words]
    return subprocess.check_output(line, text=True).strip()


def authorization() -> dict[str, str]:
    """The administrator's header for HTTP. Empty in a test without keys."""
    token = os.environ.get("TEST_TOKEN")
    return {"Authorization": f"Bearer {token}"} if token else {}


class StoreTest(unittest.TestCase):
    """Runs in a folder of its own, which is also the temporary folder of its nodes.

    As in a deployment, its nodes and commands have keys: those of the folder "keys" in it.
    """

    def setUp(self) -> None:
        # The server's user must reach the folder, and the path of a socket must be short.
        self.folder = Path(tempfile.mkdtemp(prefix="troupe-stores.", dir="/tmp"))
        self.folder.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        os.chdir(self.folder)
        for key in [key for key in os.environ if key.startswith("PG")]:
            del os.environ[key]  # it could lead to another server
        self.enterContext(patch.dict(os.environ, TROUPE_KEYS=str(self.folder / "keys")))
        keys("init")
        os.environ["TEST_TOKEN"] = keys("token", "admin")

    def drop_keys(self) -> None:
        """For a test of what holds without keys, or of how to make them."""
        del os.environ["TROUPE_KEYS"], os.environ["TEST_TOKEN"]
        shutil.rmtree(self.folder / "keys")


class Node:
    """Starts at once, and ends with the test. That fails if the node has crashed."""

    def __init__(
        self,
        test: StoreTest,
        name: str,
        *flags: str,
        program: str = "trouped",
        parent: Sequence[str] = (),
        **variables: str,
    ) -> None:
        own = ["--name", name, "--workers", "1"]
        own += [] if "--listen" in flags else ["--listen", "tcp://127.0.0.1:0"]
        with tempfile.NamedTemporaryFile(dir=test.folder, suffix=".log", delete=False) as log:
            self._log = Path(log.name)
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *parent, str(PROGRAMS / program), *own, *flags],
                stderr=log,
                env={**os.environ, "TMPDIR": str(test.folder), **variables},
            )
        test.addCleanup(self.kill)
        if "TROUPE_SANITIZED" in os.environ:
            test.addCleanup(self._heed_sanitizers)

    def _heed_sanitizers(self) -> None:
        """Ends the node in order, because only then are leaks and races of its end reported."""
        self.process.send_signal(signal.SIGCONT)
        self.stop()
        assert not re.search(r"\w+Sanitizer: |: runtime error: ", self.log()), self.log()

    def log(self) -> str:
        return self._log.read_text()

    def says(self, pattern: str) -> re.Match[str]:
        """Waits until the log has this pattern."""
        try:
            return eventually(lambda: re.search(pattern, self.log()), pattern)
        except AssertionError as error:
            raise AssertionError(f"{error} in:\n{self.log()}") from None

    def address(self) -> str:
        return self.says(r"connect to (tcp:[0-9.:/]+)")[1]

    def ready(self) -> "Node":
        self.says("ready: ")
        return self

    def store(self) -> str:
        """The identity of its store."""
        return self.says(r"using the (?:temporary )?store (\d+)")[1]

    def command(self, *words: str, seconds: int = WAIT_SECONDS) -> subprocess.CompletedProcess[str]:
        line = [str(PROGRAMS / "troupe"), "-s", self.address(), "--timeout", f"{seconds}s", *words]
        return subprocess.run(line, capture_output=True, text=True, check=False)

    def get(self, key: str) -> int:
        self.ready()
        done = self.command("ask", f"counter/{key}", "Get")
        assert done.returncode == 0, done.stderr + self.log()
        return int(done.stdout)

    def send(self, key: str, amount: int) -> None:
        self.ready()
        self.command(
            "send", f"counter/{key}", "Increment", f'{{"by": {amount}}}'
        ).check_returncode()

    def add(self, key: str, amount: int) -> int:
        """Returns the count, once it is stored."""
        self.send(key, amount)
        return self.get(key)

    def stays_outside(self, pattern: str) -> None:
        """Checks that the node is not ready, and that both its log and its health say why."""
        self.says("not joined yet; .*" + pattern)

        def is_told() -> bool:
            health = self.command("health", "--ready")
            return health.returncode == 1 and bool(
                re.search(pattern, health.stdout + health.stderr)
            )

        eventually(is_told, f"health to say {pattern}")

    def refusal(self) -> str:
        """What a node says that does not start."""
        assert self.process.wait(WAIT_SECONDS) in (64, 78), self.log()
        return self.log()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(WAIT_SECONDS)

    def kill(self) -> None:
        self.process.kill()
        code = self.process.wait()
        assert code not in CRASHES, f"a node has crashed with signal {-code}:\n{self.log()[-5000:]}"
