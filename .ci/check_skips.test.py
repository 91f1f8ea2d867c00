"""Runs check_skips.py on reports that the real ctest writes."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECK = Path(__file__).resolve().with_name("check_skips.py")
# A shell command and the properties of its test.
SKIPS = [
    ("exit 77", "SKIP_RETURN_CODE 77"),
    ("echo SKIPPED", "SKIP_REGULAR_EXPRESSION SKIPPED"),  # how ctest sees GTEST_SKIP
    ("true", "DISABLED ON"),
    ("seq 9999 && echo '[  SKIPPED ] 1 test'", "TIMEOUT 60"),
    ("echo 'OK (skipped=1)'", "TIMEOUT 60"),
]


class CheckSkips(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "allowed").write_text("# comment\nlisted  # reason\n")

    def call(self, *command):
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)

    def run_ctest(self, name, command, properties):
        (self.folder / "CTestTestfile.cmake").write_text(
            f'add_test(passes true)\nadd_test({name} sh -c "{command}")\n'
            f"set_tests_properties({name} PROPERTIES {properties})\n"
        )
        result = self.call("ctest", "--output-junit", "report", "--test-output-truncation", "head")
        self.assertEqual(result.returncode, 0, result.stderr)

    def check(self, code):
        result = self.call(sys.executable, CHECK, "allowed", "report")
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr

    def test_names_a_skipped_test_that_is_not_listed(self):
        for skip in SKIPS:
            with self.subTest(skip):
                self.run_ctest("listed-not", *skip)
                self.assertIn("listed-not was skipped", self.check(1))

    def test_accepts_a_listed_test_in_every_build(self):
        for name in ["listed", "asan:listed", "tsan:listed"]:
            self.run_ctest(name, *SKIPS[0])
            self.check(0)

    def test_refuses_a_missing_or_empty_report(self):
        self.assertIn("cannot read", self.check(1))
        (self.folder / "report").write_text("<testsuite/>")
        self.assertIn("ran no test", self.check(1))


if __name__ == "__main__":
    unittest.main()
