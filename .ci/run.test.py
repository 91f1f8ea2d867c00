"""Runs .ci/run with stand-ins for its steps."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

STEPS = ["test", "test-long", "browser", "build", "sanitize --show-only", "sanitize", "lint"]
# It notes its call, and fails if that is the one in FAILING.
STEP = """#!/usr/bin/env bash
step="${1:-build}"
[[ "${2:-}" != --show-only ]] || step+=" $2"
echo "$step" >>calls
echo "output of $step" >&2
[[ "$step" != "$FAILING" ]]
"""


class Run(unittest.TestCase):
    def run_ci(self, failing=""):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ["bootstrap", "docs/build", "tools/cmake", "tools/python3"]:
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text("#!/bin/sh\n" if name.startswith("tools") else STEP)
            (root / name).chmod(0o755)
        # Stand-ins take no time, but on a busy machine an idle process would get none.
        shutil.copy(root / "tools/cmake", root / "tools/chrt")
        (root / ".ci").mkdir()
        shutil.copy(Path(__file__).parent / "run", root / ".ci")
        env = {**os.environ, "PATH": f"{root}/tools:{os.environ['PATH']}", "FAILING": failing}
        done = subprocess.run([root / ".ci/run"], env=env, capture_output=True, check=False)
        output = (done.stdout + done.stderr).decode()
        return done.returncode, output, (root / "calls").read_text().splitlines()

    def test_runs_each_step_once_and_the_sanitized_tests_after_their_build(self):
        code, _, calls = self.run_ci()
        self.assertEqual(code, 0)
        self.assertCountEqual(calls, ["packages", *STEPS])
        self.assertLess(calls.index("sanitize --show-only"), calls.index("sanitize"))

    def test_fails_with_the_output_of_any_step_that_fails(self):
        for step in STEPS:
            code, output, _ = self.run_ci(step)
            self.assertNotEqual(code, 0, step)
            self.assertIn(f"output of {step}\n", output)


if __name__ == "__main__":
    unittest.main()
