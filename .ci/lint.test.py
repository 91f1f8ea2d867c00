"""Runs lint.py with the real linters in a small project."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from changed_sources import changed_sources, edited_sources
from new_files import line_hashes

ROOT = Path(__file__).resolve().parent.parent
SCRIPTS = [".ci/lint.py", ".ci/new_files.py", ".ci/changed_sources.py"]
OLD = "".join(f"inline int*   old_{n}() {{ return 0; }}\n" for n in range(9))
NULL_AS_ZERO = "inline int* none() {\n  return 0;\n}\n"


class Project(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        settings = [".clang-tidy", ".clang-format", ".ruff.toml", "CMakePresets.json"]
        for name in [*SCRIPTS, *settings]:
            self.write(name, (ROOT / name).read_text())
        self.write("base/old.hpp", OLD)
        self.write("base/old.cpp", "")
        sample = " ".join(sorted(line_hashes(self.root / "base/old.hpp"))[:7])
        old = [*SCRIPTS, "base/old.cpp", f"base/old.hpp {sample}"]
        self.write(".ci/old-files.txt", "".join(f"{line}\n" for line in old))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *arguments):
        author = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        subprocess.run(["git", *author, *arguments], cwd=self.root, capture_output=True, check=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--no-gpg-sign", "--message=change")

    def leave_main(self):
        """Commits all to main, and goes on in a branch that is one empty commit ahead."""
        self.write(".gitignore", "build\n")
        self.git("init")
        self.git("checkout", "-B", "main")
        self.commit()
        self.git("checkout", "-b", "work")
        self.commit()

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


class Changes(Project):
    """Needs git."""

    def setUp(self):
        super().setUp()
        self.write("base/inner.hpp", "")
        self.write("node/outer.hpp", '#include "base/inner.hpp"\n')
        self.write("node/user.cpp", "#include <troupe/node/outer.hpp>\n")
        self.write("node/face.cpp", "#include <troupe/made_by_the_build.hpp>\n")
        self.write("node/other.cpp", "#include <string>\n")

    def changed(self):
        return changed_sources(self.root.resolve())

    def test_takes_what_reaches_a_changed_or_removed_header(self):
        self.leave_main()
        self.assertEqual(self.changed(), set())
        reaching = {"base/inner.hpp", "node/outer.hpp", "node/user.cpp", "node/face.cpp"}
        self.write("base/inner.hpp", "int a;\n")
        self.assertEqual(self.changed(), reaching)
        (self.root / "base/inner.hpp").unlink()
        self.assertEqual(self.changed(), reaching)

    def test_an_edited_header_gets_one_source_that_reaches_it(self):
        root, users = self.root.resolve(), ["node/a.test.cpp", "node/b.cpp", "node/c.cpp"]
        for name in users:
            self.write(name, '#include "node/outer.hpp"\n')
        headers = ["base/inner.hpp", "node/outer.hpp"]
        self.leave_main()
        self.write("base/inner.hpp", "int a;\n")
        self.assertEqual(edited_sources(root, "HEAD", headers + users), {*headers, "node/b.cpp"})
        self.assertIsNone(edited_sources(root, "unknown", headers + users))

    def test_takes_all_commits_of_the_branch_and_untracked_files(self):
        self.leave_main()
        self.write("node/other.cpp", "")
        self.commit()
        self.commit()
        self.write("node/new.cpp", "")
        self.assertEqual(self.changed(), {"node/other.cpp", "node/new.cpp"})

    def test_takes_all_without_history_or_without_a_parent(self):
        self.assertIsNone(self.changed())
        self.leave_main()
        self.assertIsNone(changed_sources(self.root.resolve() / "node"))
        self.git("branch", "-D", "main")
        self.assertIsNone(self.changed())

    def test_takes_all_on_the_parent_branch_and_in_its_fresh_clone(self):
        self.leave_main()
        self.git("checkout", "main")
        self.assertIsNone(self.changed())
        self.git("merge", "work")
        self.git("clone", ".", "build/clone")
        self.assertIsNone(changed_sources(self.root.resolve() / "build/clone"))

    def test_takes_all_after_a_change_of_the_settings(self):
        self.leave_main()
        self.write(".clang-tidy", "")
        self.assertIsNone(self.changed())


class Findings(Project):
    """Needs the tools that `./bootstrap lint` installs."""

    def setUp(self):
        super().setUp()
        self.write(
            "CMakeLists.txt",
            "cmake_minimum_required(VERSION 4.4)\nproject(p CXX)\nadd_library(p base/old.cpp)\n",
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

    def test_spares_only_clang_tidy_the_unchanged_files_and_tells_its_times(self):
        self.write("base/a.hpp", "")
        self.write("run", "#!/bin/sh\nls $1\n")
        self.write_library(a='#include "base/a.hpp"\n', b=NULL_AS_ZERO)
        self.assertIn("b.cpp:2:10: warning", self.lint("--changed", code=1))
        self.leave_main()
        self.write("base/a.hpp", NULL_AS_ZERO)
        findings = self.lint("--changed", "--times", "build/times", code=1)
        self.assertIn("base/a.hpp:2:10: warning", findings)
        self.assertIn("SC2086", findings)
        self.assertNotIn("b.cpp", findings)
        times = (self.root / "build/times").read_text()
        for tool in ["clang-format", "clang-tidy", "shellcheck"]:
            self.assertRegex(times, rf"(?m)^[\d.]+ [\d.]+ lint: {tool}$")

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

    def test_checks_the_rest_of_a_batch_after_a_source_with_an_error(self):
        self.write_library(a="int wrong = missing;\n", b="int right;\n", c=NULL_AS_ZERO)
        findings = self.lint(code=1)
        self.assertIn("base/a.cpp: clang-tidy failed", findings)
        self.assertIn("c.cpp:2:10: warning", findings)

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
