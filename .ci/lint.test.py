"""Runs lint.py with the real linters in a small project that has no git history."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from new_files import line_hashes

ROOT = Path(__file__).resolve().parent.parent
OLD = "".join(f"inline int*   old_{n}() {{ return 0; }}\n" for n in range(9))
NULL_AS_ZERO = "inline int* none() {\n  return 0;\n}\n"


class Project(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        settings = [".clang-tidy", ".clang-format", ".ruff.toml", "CMakePresets.json"]
        for name in [".ci/lint.py", ".ci/new_files.py", *settings]:
            self.write(name, (ROOT / name).read_text())
        self.write("base/old.hpp", OLD)
        self.write("base/old.cpp", "")
        sample = " ".join(sorted(line_hashes(self.root / "base/old.hpp"))[:7])
        self.write(
            ".ci/old-files.txt",
            f".ci/lint.py\n.ci/new_files.py\nbase/old.cpp\nbase/old.hpp {sample}\n",
        )

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, *arguments, code=0, env=None):
        command = [sys.executable, "-B", ".ci/lint.py", *arguments]
        result = subprocess.run(
            command, cwd=self.root, env=env, capture_output=True, text=True, check=False
        )
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result.stdout + (result.stderr if code else "")


class Selection(Project):
    def listed(self, *paths):
        return self.lint("--list", *paths).split()

    def test_takes_new_sources_tests_and_scripts(self):
        names = ["a.py", "base/a.test.cpp", "base/build/a.hpp", "cluster-tests/releases/a.py"]
        for name in names:
            self.write(name, "")
        self.write("run", "#!/usr/bin/env bash\n")
        self.assertEqual(self.listed(), [*names, "run"])

    def test_leaves_out_old_frozen_and_built_files(self):
        for name in ["base/old.hpp", "cluster-tests/releases/1/a.cpp", "build/a.cpp", "a.md"]:
            self.write(name, "changed")
        self.assertEqual(self.listed(), [])

    def test_leaves_out_a_file_that_was_moved_renamed_and_edited(self):
        (self.root / "base/old.hpp").unlink()
        self.write("node/moved.hpp", OLD.replace("old_3", "other"))
        self.write("node/old.hpp", NULL_AS_ZERO)
        self.assertEqual(self.listed(), ["node/old.hpp"])

    def test_takes_a_copy_of_an_old_file(self):
        self.write("node/old.hpp", OLD)
        self.assertEqual(self.listed(), ["node/old.hpp"])

    def test_takes_the_replacement_of_a_deleted_file(self):
        (self.root / "base/old.hpp").unlink()
        self.write("base/new.hpp", NULL_AS_ZERO)
        self.assertEqual(self.listed(), ["base/new.hpp"])

    def test_arguments_narrow_the_selection(self):
        for name in ["a.py", "b.py", "base/c.py"]:
            self.write(name, "")
        self.assertEqual(self.listed("./a.py", "base"), ["a.py", "base/c.py"])
        self.assertIn("there is no 'd.py'", self.lint("d.py", code=1))

    def test_says_how_to_get_the_linters_of_npm(self):
        self.write("page.ts", "")
        self.assertIn("./bootstrap packages lint", self.lint(code=1))

    def test_says_how_to_get_ruff(self):
        self.write("a.test.py", "")
        self.assertIn("Put ruff on the PATH", self.lint(code=1, env={"PATH": str(self.root)}))


class Findings(Project):
    """Needs the tools that `./bootstrap lint` installs."""

    def setUp(self):
        super().setUp()
        self.write(
            "CMakeLists.txt",
            "cmake_minimum_required(VERSION 3.25)\nproject(p CXX)\nadd_library(p base/old.cpp)\n",
        )
        if not shutil.which("ruff"):
            (self.root / "build").mkdir()
            (self.root / "build/ruff").symlink_to(ROOT / "build/ruff")

    def test_each_linter_fails_the_run(self):
        for name, text, finding in [
            ("base/a.test.cpp", NULL_AS_ZERO, "modernize-use-nullptr"),
            ("store/alone.hpp", NULL_AS_ZERO, "modernize-use-nullptr"),
            ("base/b.cpp", "int   b;\n", "clang-format-violations"),
            ("base/c.cpp", "int c = unknown;\n", "undeclared identifier"),
            ("a.test.py", "import os\n", "F401"),
            ("b.py", 'number: int = ""\n', "[assignment]"),
            ("run", "#!/bin/sh\nls $1\n", "SC2086"),
        ]:
            with self.subTest(name):
                self.write(name, text)
                self.assertIn(finding, self.lint(name, code=1))

    def test_checks_each_script_of_a_page(self):
        (self.root / "node_modules").symlink_to(ROOT / "node_modules")
        for name in ["package.json", "eslint.config.js"]:
            self.write(name, (ROOT / name).read_text())
        self.write("page/a.js", "document.body.innerHTML = location.hash;\n")
        self.write("page/b.js", "export const twice = (untyped) => 2 * untyped;\n")
        findings = self.lint("page", code=1)
        self.assertIn("no-restricted-properties", findings)
        self.assertIn("page/b.js(1,23): error TS7006", findings)

    def test_checks_a_header_through_its_source(self):
        self.write("base/a.hpp", NULL_AS_ZERO)
        self.write("base/a.cpp", '#include "base/a.hpp"\n')
        self.assertIn("base/a.hpp:2:10: warning", self.lint(code=1))

    def write_library(self, **sources):
        for name, text in sources.items():
            self.write(f"base/{name}.cpp", text)
        with (self.root / "CMakeLists.txt").open("a") as file:
            file.writelines(f"target_sources(p PRIVATE base/{name}.cpp)\n" for name in sources)

    def test_checks_each_source_of_a_batch(self):
        using = "namespace n {\nstruct Type {};\n}  // namespace n\nusing n::Type;\n"
        self.write_library(a=NULL_AS_ZERO, b=NULL_AS_ZERO.replace("none", "other"), c=using)
        findings = self.lint(code=1)
        for finding in ["a.cpp:2:10: warning", "b.cpp:2:10: warning", "misc-unused-using-decls"]:
            self.assertIn(finding, findings)
        self.assertIn("3 findings", findings)

    def test_checks_each_test_file_of_a_batch(self):
        test = f"namespace {{\n\n{NULL_AS_ZERO}\n}}  // namespace\n"
        self.write_library(**{"a.test": test, "b.test": test, "c.test": test})
        findings = self.lint(code=1)
        for name in "abc":
            self.assertIn(f"{self.root}/base/{name}.test.cpp:4:10: warning", findings)
        self.assertIn("3 findings", findings)

    def test_checks_a_module_that_another_one_has_imported(self):
        self.write("a.py", "import b\n\nprint(b)\n")
        self.write("b.py", 'number: int = ""\n')
        self.assertIn("0 findings", self.lint("a.py"))
        self.assertIn("[assignment]", self.lint("b.py", code=1))

    def test_sources_of_a_batch_may_have_a_name_in_common(self):
        self.write_library(a="static int none;\n", b=NULL_AS_ZERO)
        findings = self.lint(code=1)
        self.assertIn("b.cpp:2:10: warning", findings)
        self.assertIn("1 findings", findings)

    def test_old_headers_and_the_types_of_tests_do_not_count(self):
        self.write("base/a.cpp", '#include "base/old.hpp"\n')
        self.write("a.test.py", 'number: int = ""\n')
        self.assertIn("2 files, 3 checks, 0 findings", self.lint())

    def test_reformats_new_files_only(self):
        self.write("base/a.cpp", "int   a;\n")
        self.lint("--format", "base")
        self.assertEqual((self.root / "base/a.cpp").read_text(), "int a;\n")
        self.assertEqual((self.root / "base/old.hpp").read_text(), OLD)


if __name__ == "__main__":
    unittest.main()
