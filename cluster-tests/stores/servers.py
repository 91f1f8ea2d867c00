"""PostgreSQL and PgBouncer for one test. They listen on sockets in its folder."""

import atexit
import functools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from nodes import StoreTest, eventually

SERVERS = sorted(Path("/usr/lib/postgresql").glob("*/bin/postgres"))
PGBOUNCER = Path("/usr/sbin/pgbouncer")
if not SERVERS or not PGBOUNCER.exists():
    print("skipped: PostgreSQL or PgBouncer is not installed")
    sys.exit(77)
TOOLS = Path(os.environ.get("TROUPE_POSTGRES_BIN", SERVERS[-1].parent))
AS_OWNER = ["setpriv", "--pdeathsig", "QUIT"]
if os.geteuid() == 0:
    AS_OWNER += ["--reuid", "postgres", "--regid", "postgres", "--clear-groups"]
MANUAL = (Path(__file__).resolve().parents[2] / "docs/postgresql.md").read_text()


def from_manual(word: str) -> str:
    """The block of code in the manual that has this word."""
    blocks: list[str] = re.findall(r"```\w+\n(.*?)```", MANUAL, re.DOTALL)
    return next(block for block in blocks if word in block)


def run_as_owner(*words: str | Path) -> None:
    subprocess.run([*AS_OWNER, *words], check=True, capture_output=True)


def owned_folder(parent: Path) -> Path:
    folder = Path(tempfile.mkdtemp(dir=parent))
    if os.geteuid() == 0:
        shutil.chown(folder, "postgres")
    return folder


@functools.cache
def empty_database() -> Path:
    folder = owned_folder(Path("/tmp"))
    atexit.register(shutil.rmtree, folder)
    run_as_owner(
        TOOLS / "initdb", "-NAtrust", "-Upostgres", "--no-locale", "--wal-segsize=1", folder
    )
    return folder


class Endpoint:
    """A process that speaks the protocol of PostgreSQL."""

    def __init__(self, test: StoreTest, port: int = 5432) -> None:
        self.folder = owned_folder(test.folder)
        self.port = port
        self.process: subprocess.Popen[bytes] | None = None
        test.addCleanup(self.crash)

    def url(self, user: str = "postgres") -> str:
        return f"postgresql://{user}@/postgres?host={self.folder}&port={self.port}"

    def sql(self, script: str) -> str:
        line = [str(TOOLS / "psql"), "-XAtq", "-vON_ERROR_STOP=1", self.url()]
        return subprocess.check_output(line, input=script, text=True).strip()

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def launch(self, *words: str | Path) -> None:
        with (self.folder / "log").open("a") as log:
            self.process = subprocess.Popen([*AS_OWNER, *words], stderr=log)
        probe = [str(TOOLS / "pg_isready"), "-qd", self.url()]
        eventually(lambda: subprocess.call(probe) == 0, f"the start of {words[0]}")

    def crash(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait()


class Server(Endpoint):
    """An empty server, or a standby of `primary`."""

    def __init__(self, test: StoreTest, primary: Endpoint | None = None, port: int = 5432) -> None:
        super().__init__(test, port)
        self.data = self.folder / "data"
        if primary:
            self.follow(primary)
        else:
            run_as_owner("cp", "-a", empty_database(), self.data)
            self.start()

    def follow(self, primary: Endpoint) -> None:
        """Starts anew as a standby, under the name that the manual gives it."""
        shutil.rmtree(self.data, ignore_errors=True)
        name = re.findall(r"application_name=\w+", from_manual("pg_basebackup"))[0]
        source = f"{primary.url()}&{name}"
        run_as_owner(TOOLS / "pg_basebackup", "-NRcfast", "-d", source, "-D", self.data)
        self.start()

    def await_replay(self, primary: Endpoint) -> None:
        end = primary.sql("SELECT pg_current_wal_lsn()")
        has_all = f"SELECT 1 WHERE pg_last_wal_replay_lsn()>='{end}'"
        eventually(lambda: self.sql(has_all), "the standby")

    def stop(self) -> None:
        """Its standbys get all commits."""
        if self.process:
            self.process.send_signal(signal.SIGINT)
            self.process.wait()

    def start(self, *flags: str) -> None:
        place = ["-h", "", f"-k{self.folder}", f"-p{self.port}", "--wal_keep_size=256MB"]
        self.launch(TOOLS / "postgres", "-FD", self.data, *place, *flags)

    def set(self, **settings: str) -> None:
        lines = [f"ALTER SYSTEM SET {key}='{value}';" for key, value in settings.items()]
        self.sql("".join(lines) + "SELECT pg_reload_conf()")

    def make_synchronous(self) -> None:
        self.sql(from_manual("synchronous_standby_names"))
        standby = "SELECT 1 FROM pg_stat_replication WHERE sync_state='sync'"
        eventually(lambda: self.sql(standby), "a synchronous standby")

    def promote(self) -> None:
        self.sql(from_manual("pg_promote"))

    def dump(self, *flags: str) -> str:
        line = [str(TOOLS / "pg_dump"), "-ntroupe", *flags, self.url()]
        return subprocess.check_output(line, text=True)


class Pooler(Endpoint):
    """PgBouncer as the manual sets it up. `settings` are further lines of its file."""

    def __init__(self, test: StoreTest, server: Server, settings: str = "") -> None:
        super().__init__(test)
        self._settings = from_manual("pool_mode") + settings
        self.lead_to(server)
        self.launch(PGBOUNCER, self.folder / "ini")

    def lead_to(self, server: Server) -> None:
        (self.folder / "ini").write_text(
            f"[databases]\npostgres = host={server.folder} user=postgres\n[pgbouncer]\n"
            f"unix_socket_dir = {self.folder}\nlisten_port = {self.port}\n"
            f"auth_type = any\nmax_client_conn = 500\n{self._settings}\n"
        )
        if self.process:
            self.process.send_signal(signal.SIGHUP)

    def crash(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


def url_of_all(*servers: Endpoint) -> str:
    hosts = ",".join(str(each.folder) for each in servers)
    ports = ",".join(str(each.port) for each in servers)
    return f"postgresql://postgres@/postgres?host={hosts}&port={ports}"
