"""Runs .ci/run with stand-ins for its steps."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

LONG = ["test-long -LE cluster", "test-long -L cluster"]
SUITES = ["test", *LONG, "sanitize -L simulated", "sanitize -LE simulated"]
BUILDS = {suite: f"{suite.split()[0]} --show-only" for suite in SUITES}
STEPS = [*SUITES, *set(BUILDS.values()), "roll", "browser", "build", "lint"]
# It notes its call, and fails if that is the one in FAILING. A suite has tests of 1 to 15 s.
STEP = """#!/usr/bin/env bash
LAST_RELEASE=release
step="${1:-build}"
[[ "${2:-}" != --show-only ]] || step+=" $2"
[[ "${2:-}" != -L* ]] || { step+=" $2 $3"; set -- "$1" "${@:4}"; }
[[ "$step" != --preset && "$step" != build/* ]] || { echo "$*" >>configured; exit; }
echo "$step" >>calls
echo "$TROUPE_CI_CACHED" >>cached
echo "output of $step" >&2
[[ "${2:-}" != --output-junit ]] || {
  echo "<testsuite>"
  for n in {1..15}; do echo "<testcase name='$1.case$n' time='$n'/>"; done
  echo "</testsuite>"
} >"$3"
[[ "$step" != "$BUSY" ]] || "$PYTHON" -c "import time
while time.process_time() < 1.1: pass"
[[ "$step" != "$FAILING" ]]
"""
TOOLS = {
    "cmake": STEP,
    # SAME is the one commit from which no input differs.
    "git": """#!/bin/sh
case $1 in diff) [ "$3" = "$SAME^{commit}" ] ;; rev-parse) echo today ;; esac
""",
    "chrt": "#!/bin/sh\n",  # stand-ins take no time, but on a busy machine an idle one gets none
    "python3": f'#!/bin/sh\n[ "$2" != .ci/times.py ] || exec {shlex.quote(sys.executable)} "$@"\n',
}


class Run(unittest.TestCase):
    def setUp(self):
        self.cache = self.enterContext(tempfile.TemporaryDirectory())

    def run_ci(self, failing="", busy="", ci="", same="none", flags=()):
        # After a failure, the idle jobs may still write while they are ended.
        folder = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        root = self.root = Path(self.enterContext(folder))
        tools = {f"tools/{name}": text for name, text in TOOLS.items()}
        for name, text in {"bootstrap": STEP, "docs/build": STEP, **tools}.items():
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text(text)
            (root / name).chmod(0o755)
        (root / ".ci").mkdir()
        for name in ["cached", "run", "times.py"]:
            shutil.copy(Path(__file__).parent / name, root / ".ci")
        env = {**os.environ, "PATH": f"{root}/tools:{os.environ['PATH']}"}
        env.update(FAILING=failing, BUSY=busy, PYTHON=sys.executable, CI=ci, TROUPE_CI_CACHED="")
        env.update(SAME=same, XDG_CACHE_HOME=self.cache)
        done = subprocess.run([root / ".ci/run", *flags], env=env, capture_output=True, check=False)
        output = (done.stdout + done.stderr).decode()
        return done.returncode, output, (root / "calls").read_text().splitlines()

    def test_runs_each_step_once_and_the_tests_after_their_build(self):
        code, _, calls = self.run_ci()
        self.assertEqual(code, 0)
        self.assertCountEqual(calls, ["packages", *STEPS])
        for suite, build in BUILDS.items():
            self.assertLess(calls.index(build), calls.index(suite))
        self.assertLess(calls.index("lint"), calls.index(BUILDS["test"]))

    def dear_checks(self, **how):
        self.run_ci(**how)
        calls = (self.root / "configured").read_text()
        return re.findall(r"--preset.*_(?:BENCH|TSAN_NODE)=(\w+)", calls)

    def test_leaves_dear_checks_out_only_if_their_inputs_have_passed(self):
        self.assertEqual(self.dear_checks(same="today", failing="roll"), ["ON", "ON"])
        self.assertEqual(self.dear_checks(same="today"), ["ON", "ON"])
        self.assertEqual(self.dear_checks(same="today"), ["OFF", "OFF"])
        self.assertEqual(self.dear_checks(same="release"), ["OFF", "OFF"])
        self.assertEqual(self.dear_checks(same="release", flags=["--all"], ci="1"), ["ON", "ON"])
        self.assertEqual(self.dear_checks(), ["ON", "ON"])

    def test_shares_the_compiler_cache_only_in_a_checkout_of_ci(self):
        for ci, cached in [("", ""), ("true", "1")]:
            code, _, calls = self.run_ci(ci=ci)
            self.assertEqual(code, 0)
            self.assertCountEqual(calls, ["packages", *STEPS])
            self.assertEqual(set((self.root / "cached").read_text().splitlines()), {cached})
        self.assertNotEqual(self.run_ci("test", ci="true")[0], 0)

    def test_fails_with_the_output_of_any_step_that_fails(self):
        for step in STEPS:
            code, output, calls = self.run_ci(step)
            possible = [other for other in STEPS if BUILDS.get(other) != step]
            self.assertCountEqual(calls, ["packages", *possible])
            self.assertIn("\nci: FAILED: ", output)
            self.assertNotEqual(code, 0, step)
            self.assertIn(f"output of {step}\n", output)
            self.assertIn("all; steps overlap\n", output)

    def test_prints_the_time_of_each_step_and_the_slowest_tests(self):
        _, output, _ = self.run_ci(busy="roll")
        rows = re.findall(r"(?m)^ +(\d+) +(\d+)  (.+)$", output)
        times = {name: (int(wall), int(processor)) for wall, processor, name in rows}
        self.assertLessEqual({"lint", "build: sanitize", "suite: test"}, set(times))
        self.assertGreaterEqual(min(times["build and suite: roll"]), 1)
        self.assertEqual(times["suite: browser"][1], 0)
        tests = re.findall(r"(?m)^ +([\d.]+)  \S+\.case\d+$", output)
        self.assertEqual((len(tests), tests[0], tests[-1]), (20, "15.0", "12.0"))

    def test_prints_the_times_of_a_suite_that_has_failed(self):
        _, output, _ = self.run_ci("test")
        self.assertRegex(output, r"\d  suite: test \(failed\)\n")
        self.assertIn("15.0  test.case15\n", output)

    def test_leaves_tests_to_the_sanitizer_only_while_it_runs(self):
        for failing in ["", "test"]:
            self.run_ci(failing)
            settings = re.findall(r"TO_ASAN=(\w+)", (self.root / "configured").read_text())
            self.assertEqual(settings, ["ON", "OFF"])


if __name__ == "__main__":
    unittest.main()
