"""The unit and its example configuration. No systemd runs them here."""

import configparser
import os
import re
import subprocess
import tomllib
import unittest
from pathlib import Path

from nodes import PROGRAMS, StoreTest

HERE = Path(__file__).resolve().parent
UNIT = (HERE / "trouped.service").read_text()
EXAMPLE = (HERE / "trouped.toml").read_text()
PARSED = configparser.ConfigParser(interpolation=None)
PARSED.read_string(UNIT)
SERVICE = PARSED["Service"]
# An address of loopback that no other test has.
HOST = f"127.74.{os.getpid() >> 8 & 255}.{os.getpid() % 254 + 1}"


class Configuration(StoreTest):
    def troupe(self, *words):
        line = [PROGRAMS / "troupe", "--keys", "etc/troupe/keys", "-s", f"{HOST}:17400", *words]
        return subprocess.check_output(line, text=True)

    def start(self, settings, *flags):
        """As the unit, but below the test's folder, on loopback, and at ports 10,000 higher."""
        variable, path = SERVICE["Environment"].split("=")
        file = self.folder / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        settings = re.sub(r"(0\.0\.0\.0|127\.0\.0\.1):", f"{HOST}:1", settings)
        file.write_text(settings.replace('"/', f'"{self.folder}/'))
        self.troupe("keys", "init")
        line = [*SERVICE["ExecStart"].split(), *flags]
        node = subprocess.Popen(line, env={variable: file, "PATH": str(PROGRAMS)})
        self.addCleanup(node.wait)
        self.addCleanup(node.terminate)
        return node

    def test_a_node_runs_with_the_example_and_stops_with_success(self):
        node = self.start(EXAMPLE)
        self.troupe("wait", "--for", "ready", "--timeout", "60s")
        self.assertTrue(Path("var/lib", SERVICE["StateDirectory"], "store").is_dir())
        node.terminate()
        self.assertEqual(node.wait(), 0)

    def test_the_last_node_with_an_actor_stops_with_success(self):
        node = self.start(EXAMPLE, "--demo")
        self.troupe("wait", "--for", "ready", "--timeout", "60s")
        self.troupe("spawn", "echo", "--name", "echo", "--timeout", "60s")
        node.terminate()
        self.assertIn(str(node.wait()), SERVICE["SuccessExitStatus"].split())

    def test_a_wrong_setting_or_flag_leads_to_no_restart(self):
        codes = {self.start(EXAMPLE + "sedes = 1").wait(), self.start(EXAMPLE, "--sedes").wait()}
        self.assertEqual(codes, set(map(int, SERVICE["RestartPreventExitStatus"].split())))

    def test_the_stop_timeout_outlasts_the_drain(self):
        drain = int(tomllib.loads(EXAMPLE)["drain-timeout"].removesuffix("s"))
        self.assertEqual(SERVICE["TimeoutStopSec"], f"{drain + 25}s")


class Analysis(StoreTest):
    def analyze(self, unit, *words):
        unit = unit.replace("ExecStart=", f"ExecStart={PROGRAMS}/")
        Path("trouped.service").write_text(unit)
        return subprocess.call(["systemd-analyze", "--no-pager", *words, "./trouped.service"])

    def test_systemd_knows_every_line(self):
        verify = ["verify", "--recursive-errors=no", "--man=no"]
        self.assertEqual(self.analyze(UNIT, *verify), 0)
        self.assertNotEqual(self.analyze(UNIT.replace("KillMode", "KillMood"), *verify), 0)

    def test_the_exposure_is_at_most_2_of_10(self):
        self.assertEqual(self.analyze(UNIT, "security", "--offline=true", "--threshold=20"), 0)

    def test_the_package_describes_the_user(self):
        Path("etc").mkdir()
        line = ["systemd-sysusers", "--dry-run", f"--root={self.folder}", HERE / "sysusers.conf"]
        said = subprocess.check_output(line, stderr=subprocess.STDOUT, text=True)
        self.assertRegex(said, f"Creating user '?{SERVICE['User']}")


unittest.main()
