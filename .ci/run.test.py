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

HERE = Path(__file__).resolve().parent
PARTS = re.findall(r"(?m)^[a-z]+", (HERE / "parts.txt").read_text())
SCRIPTS = ["docs/build", "cluster-tests/compose/run"]
SCRIPTS += ["cmake/package_test/in_container", "cmake/package_test/from_checkout"]
# It notes its call, and fails if that is the one in FAILING. A suite has tests of 1 to 15 s.
STEP = """#!/usr/bin/env bash
step="${0##*/} $*"
step="${step#bootstrap }"
step="${step% --output-junit*}"
echo "$step" >>calls
echo "$TROUPE_CI_CACHED" >>cached
echo "output of $step" >&2
[[ "$*" != *--output-junit* ]] || {
  echo "<testsuite>"
  for n in {1..15}; do echo "<testcase name='$1.case$n' time='$n'/>"; done
  echo "</testsuite>"
} >"${@: -3:1}"
[[ "$step" != "$BUSY" ]] || "$PYTHON" -c "import time
while time.process_time() < 1.1: pass"
[[ "$step" != "$FAILING" ]]
"""
TOOLS = {
    "cmake": 'mkdir -p build/dev; touch build/dev/CMakeCache.txt; echo "$*" >>configured',
    # CHANGED is the one path that differs from any commit.
    "git": """case "$* " in
diff*" $CHANGED "*) exit 1 ;; rev-parse* | *" today ") echo today ;; merge-base*) exit 1 ;;
esac""",
    "chrt": "",  # stand-ins take no time, but on a busy machine an idle one gets none
    "timeout": 'shift; [ "$2" != "$ENDLESS" ] || exit 124; exec "$@"',
    "python3": f'[ "$2" != .ci/times.py ] || exec {shlex.quote(sys.executable)} "$@"',
}


class Run(unittest.TestCase):
    def setUp(self):
        self.cache = self.enterContext(tempfile.TemporaryDirectory())

    def run_ci(self, *words, too_long=(), **variables):
        root = self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        tools = {f"tools/{name}": f"#!/bin/sh\n{text}\n" for name, text in TOOLS.items()}
        for name, text in {**dict.fromkeys(["bootstrap", *SCRIPTS], STEP), **tools}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
            (root / name).chmod(0o755)
        (root / "calls").touch()
        shutil.copytree(HERE, root / ".ci")
        (root / ".ci/pythons").write_text(STEP)
        table = root / ".ci/parts.txt"
        for part in too_long:
            table.write_text(re.sub(rf"(?m)^{part} +\d+", f"{part} 3400", table.read_text()))
        env = {**os.environ, "PATH": f"{root}/tools:{os.environ['PATH']}", "PYTHON": sys.executable}
        env.update(dict.fromkeys(["FAILING", "BUSY", "ENDLESS", "CI", "TROUPE_CI_CACHED"], ""))
        env.update({"XDG_CACHE_HOME": self.cache, "CHANGED": "nothing", **variables})
        done = subprocess.run([root / ".ci/run", *words], env=env, capture_output=True, check=False)
        self.output = (done.stdout + done.stderr).decode()
        self.calls = (root / "calls").read_text().splitlines()
        self.parts = re.findall(r"ci: the part (\w+) begins", self.output)
        self.left_out = "".join(re.findall(r"ci: LEFT OUT.*: (.*)", self.output)).split()
        return done.returncode

    def test_runs_the_core_and_names_the_parts_that_do_not_fit(self):
        self.assertEqual(self.run_ci(too_long=PARTS), 0)
        self.assertEqual((self.parts, self.left_out), (["core"], PARTS[1:]))
        order = r"(?s)\nlint .*--show-only\n.*test\n.*test-long -R .*\nsanitize asan -LE"
        self.assertRegex("\n".join(self.calls), order)

    def test_runs_all_or_named_parts_however_long_they_take(self):
        self.assertEqual((self.run_ci("--all", too_long=PARTS), self.parts), (0, PARTS))
        self.assertEqual((self.run_ci("roll", too_long=PARTS), self.parts), (0, ["roll"]))
        for word in "rol", "":
            self.assertEqual((self.run_ci(word), self.calls), (64, []))

    def test_the_longest_wait_comes_first_and_then_a_part_that_has_changed(self):
        self.run_ci(too_long=["tidy"])
        self.run_ci(too_long=["tidy", "roll"])
        self.run_ci(CHANGED="docs")
        self.assertEqual(self.parts[:4], ["core", "tidy", "roll", "manual"])
        self.run_ci()
        self.assertEqual(self.parts + self.left_out, PARTS)

    def test_a_part_that_has_failed_comes_first_and_no_run_passes_without_it(self):
        self.assertEqual(self.run_ci(FAILING="browser", too_long=["roll"]), 1)
        self.assertEqual(self.run_ci(too_long=["manual", "roll"]), 1)
        self.assertEqual(self.run_ci(), 0)
        self.assertEqual(self.parts[:2], ["core", "manual"])

    def test_a_build_that_outlasts_its_time_leaves_its_part_out(self):
        self.assertEqual(self.run_ci(ENDLESS="test-release"), 0)
        self.assertIn("release", self.left_out)
        self.assertNotIn("test-release", self.calls)

    def test_lints_what_was_edited_since_the_core_has_passed(self):
        for failing, base in ("test", "HEAD^"), ("", "HEAD^"), ("", "today"):
            self.run_ci("core", FAILING=failing)
            self.assertIn(f" --edited {base}\n", self.output)

    def test_each_long_test_runs_in_one_part(self):
        self.run_ci("--all")
        suites = [call.split()[1:] for call in self.calls if re.match("test-long -[RE]", call)]
        choices = [dict(zip(flags[::2], flags[1::2], strict=True)) for flags in suites]
        for name in "release.x.folder", "release.programs", "manual.x", "fuzz", "Some.NewTest":
            takers = [
                flags
                for flags in choices
                if re.search(flags.get("-R", ""), name)
                and not re.search(flags.get("-E", "^$"), name)
                and "-LE" not in flags
            ]
            self.assertEqual(len(takers), 1, name)

    def test_the_workflow_has_a_job_for_each_part(self):
        workflow = (HERE.parent / ".github/workflows/ci.yml").read_text()
        listed = re.search(r"part: \[(.*)\]", workflow)[1].split(", ")
        self.assertEqual(listed + re.findall(r"\.ci/run (\w+)", workflow), PARTS)

    def test_shares_the_compiler_cache_only_in_a_checkout_of_ci(self):
        for ci, cached in [("", ""), ("true", "1")]:
            self.assertEqual((self.run_ci("--all", CI=ci), self.parts), (0, PARTS))
            self.assertEqual(set((self.root / "cached").read_text().splitlines()), {cached})
        self.assertNotEqual(self.run_ci(FAILING="test", CI="true"), 0)

    def test_fails_with_the_output_of_any_step_that_fails_and_goes_on(self):
        self.run_ci("--all")
        self.run_ci("--all")  # from now on, the linters get the same commit
        for step in set(self.calls[1:]):
            self.assertEqual((self.run_ci("--all", FAILING=step), self.parts), (1, PARTS), step)
            self.assertIn("\nci: FAILED: ", self.output)
            self.assertIn(f"output of {step}\n", self.output)
            self.assertIn("all; steps overlap\n", self.output)

    def test_runs_no_test_after_its_build_has_failed(self):
        for suite in "test-release", "sanitize asan":
            self.assertEqual(self.run_ci(FAILING=f"{suite} --show-only"), 1)
            self.assertNotRegex("\n".join(self.calls), rf"{suite}(?! --show-only)")

    def test_prints_the_time_of_each_step_and_the_slowest_tests(self):
        self.run_ci("core", "roll", "manual", BUSY="roll")
        rows = re.findall(r"(?m)^ +(\d+) +(\d+)  (.+)$", self.output)
        times = {name: (int(wall), int(processor)) for wall, processor, name in rows}
        self.assertLessEqual({"lint", "build: asan", "suite: quick"}, set(times))
        self.assertGreaterEqual(min(times["build and suite: roll"]), 1)
        self.assertEqual(times["suite: browser"][1], 0)
        tests = re.findall(r"(?m)^ +([\d.]+)  \S+\.case\d+$", self.output)
        self.assertEqual((len(tests), tests[0], tests[-1]), (20, "15.0", "12.0"))

    def test_prints_the_times_of_a_suite_that_has_failed(self):
        self.run_ci("core", FAILING="test")
        self.assertRegex(self.output, r"\d  suite: quick \(failed\)\n")
        self.assertIn("15.0  test.case15\n", self.output)

    def test_leaves_tests_to_the_sanitizer_only_while_it_runs(self):
        for failing in ["", "test"]:
            self.run_ci("core", FAILING=failing)
            settings = re.findall(r"TO_ASAN=(\w+)", (self.root / "configured").read_text())
            self.assertEqual(settings, ["ON", "OFF"])


if __name__ == "__main__":
    unittest.main()
