"""Runs check_surface with stand-ins for CMake and for a release's surface.sh."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

CHECK = Path(__file__).resolve().parent / "check_surface"
END = "facts that are missing: 1 of 2\n"


class CheckSurface(unittest.TestCase):
    def check(self, report, exceptions):
        """The exit code and the output, for a release with the facts `flag a` and `flag b`."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "surface.txt").write_text("flag a\nflag b\n")
        (folder / "exceptions").write_text(exceptions)
        for name, text in (("cmake", ""), ("surface.sh", f"printf '{report}'; exit 1")):
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        line = [CHECK, folder, "build", folder / "exceptions"]
        env = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}
        done = subprocess.run(line, env=env, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout

    def test_shows_a_listed_fact_and_passes(self):
        found = self.check(f"missing: flag a\n{END}", "# why\n\nflag of another release\nflag a\n")
        self.assertEqual(found, (0, "excepted: flag a\nfacts that hold: 1\n"))

    def test_fails_for_any_other_missing_fact(self):
        found = self.check(f"missing: flag a\nmissing: flag b\n{END}", "flag\nflag a\n")
        self.assertEqual(found, (1, "excepted: flag a\nmissing: flag b\n"))

    def test_fails_for_an_exception_that_is_not_needed(self):
        self.assertEqual(self.check(END, "flag b\n"), (1, "excepted, but not missing: flag b\n"))

    def test_fails_if_the_script_of_the_release_breaks(self):
        self.assertEqual(self.check("", ""), (2, ""))


unittest.main()
