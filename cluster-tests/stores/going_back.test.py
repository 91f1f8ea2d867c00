"""`troupe store check --release` on the work of a real node, and the steps that it names."""

import json
import shlex
import subprocess
import unittest
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest, eventually
from servers import Server


class OnAFolder(StoreTest):
    def place(self):
        return "store"

    def check(self, release, *flags):
        line = [PROGRAMS / "troupe", "store", "check", "--store", self.store, "--release", release]
        return subprocess.run([*line, *flags], capture_output=True, text=True, check=False)

    def obstacles(self, release):
        done = self.check(release, "-o", "json")
        found = {row["code"]: row["names"] for row in json.loads(done.stdout)["obstacles"]}
        self.assertEqual(done.returncode, 1 if found else 0)
        return found

    def test_names_each_obstacle_until_its_step_is_taken(self):
        self.store = self.place()
        pools = ["--pool", "tests=test -e {file}", "--pool", "held=true"]
        node = Node(self, "n1", "--store", self.store, *pools).ready()

        def troupe(words, code=0):
            done = node.command(*shlex.split(words))
            self.assertEqual(done.returncode, code, done)

        job = """tests Run '{"file": "mended"}' --attempts 1"""
        troupe(f"work submit {job} --id failed --wait", 2)
        troupe(f"work submit {job} --id retried --wait", 2)
        self.assertEqual(self.obstacles("0.2.0"), {})

        Path("mended").touch()
        troupe("work retry retried/0")
        troupe(f"work submit {job} --id join --after failed --delay 1h")
        troupe("work accept --batch failed")
        troupe("work pause held")
        troupe("work submit held Run {} --id urgent --start-within 1h --free-stops")
        troupe(f"schedule set yearly '0 0 29 2 *' {job}")
        of_0_3 = {"accepted": ["failed"], "free_stops": ["urgent"]}
        of_0_2 = {"unstarted": ["join"], "limits": ["urgent"], "retried_jobs": ["retried"]}
        of_0_2 |= {"schedules": ["yearly"], "pool_rules": ["held"]}
        self.assertEqual(self.obstacles("0.3.0"), of_0_3)
        self.assertEqual(self.obstacles("0.2.0"), of_0_3 | of_0_2)
        self.assertRegex(self.check("0.2").stderr, r"clients: yearly\n.*\n.*troupe schedule rm")
        self.assertEqual(self.check("0.1.0").returncode, 64)

        troupe("work cancel --batch join")
        troupe("work retry --batch retried")
        troupe("work resume held")
        troupe("schedule rm yearly")
        eventually(lambda: not self.obstacles("0.2.0"), "a store without obstacles")


class OnPostgres(OnAFolder):
    def place(self):
        return Server(self).url()


if __name__ == "__main__":
    unittest.main()
