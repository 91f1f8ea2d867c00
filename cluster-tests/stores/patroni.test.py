"""One failover under Debian's Patroni, whose leader dies with its server."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from bank_load import Bank
from nodes import StoreTest, eventually
from servers import AS_OWNER, TOOLS, Endpoint, owned_folder, url_of_all

if not shutil.which("patroni") or not shutil.which("etcd"):
    print("skipped: patroni or etcd-server is not installed")
    sys.exit(77)


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return f"127.0.0.1:{free.getsockname()[1]}"


class Member(Endpoint):
    def __init__(self, test, name, etcd):
        address, api = free_address(), free_address()
        super().__init__(test, int(address.split(":")[1]))
        cluster = {"ttl": 20, "loop_wait": 1, "retry_timeout": 5, "synchronous_mode": True}
        settings = {
            "scope": "shop",
            "name": name,
            "restapi": {"listen": api, "connect_address": api},
            "etcd3": {"host": etcd},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": cluster, "initdb": ["no-locale", "no-sync", {"auth": "trust"}]},
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": f"{self.folder}/data",
                "bin_dir": str(TOOLS),
                "pgpass": f"{self.folder}/pgpass",
                "authentication": {
                    role: {"username": "postgres"} for role in ("superuser", "replication")
                },
                "parameters": {"unix_socket_directories": str(self.folder), "fsync": "off"},
            },
        }
        (self.folder / "patroni.yml").write_text(json.dumps(settings))
        self.launch(shutil.which("patroni"), self.folder / "patroni.yml")

    def crash(self):
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
            server = Path(self.folder / "data/postmaster.pid").read_text().split()[0]
            os.kill(int(server), signal.SIGQUIT)


class UnderPatroni(StoreTest):
    def start_etcd(self):
        address, peer = free_address(), f"http://{free_address()}"
        flags = [f"--{use}-client-urls=http://{address}" for use in ("listen", "advertise")]
        flags += [f"--{use}-peer-urls={peer}" for use in ("listen", "initial-advertise")]
        flags += [f"--initial-cluster=default={peer}", f"--data-dir={owned_folder(self.folder)}"]
        line = [*AS_OWNER, "etcd", *flags]
        etcd = self.enterContext(subprocess.Popen(line, stderr=subprocess.DEVNULL))
        self.addCleanup(etcd.kill)
        return address

    def test_the_bank_loses_nothing(self):
        etcd = self.start_etcd()
        old = Member(self, "db1", etcd)
        new = Member(self, "db2", etcd)
        standby = "SELECT 1 FROM pg_stat_replication WHERE sync_state='sync'"
        eventually(lambda: old.sql(standby), "a synchronous standby", 0.5)
        bank = Bank(self, url_of_all(old, new))
        with bank.trading():
            old.crash()
            bank.await_answers()
        bank.audit(has_all=True)
        self.assertEqual(new.sql("SELECT pg_is_in_recovery()"), "f")
        self.assertNotIn("commits_lost", bank.conditions())


unittest.main()
