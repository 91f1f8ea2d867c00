"""Runs ./bootstrap with stand-ins for apt, the compiler, CMake and ctest."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The files `absent` and `unknown` list the packages that are not installed, and not offered.
TOOLS = {
    "dpkg-query": 'grep -qxF -- "${*: -1}" absent || printf installed',
    "apt-cache": """for name in "${@:2}"; do
        grep -qxF "$name" unknown || printf '%s:\\n  Candidate: 1\\n' "$name"; done""",
    "apt-get": """echo "apt-get $*" >>calls
        [[ " $* " == *" install "* ]] || exit 0
        usr/sbin/policy-rc.d db start; echo "policy $?" >>calls
        TROUPE_BOOTSTRAP= usr/sbin/policy-rc.d db start; echo "for others $?" >>calls
        ln -s /db.service etc/systemd/system/multi-user.target.wants/
        ln -s ../init.d/db etc/rc2.d/S01db
        [[ ! -e on-install ]] || source on-install
        for name; do sed -i "/^$name$/d" absent; done""",
    "update-rc.d": 'echo "update-rc.d $*" >>calls',
    "sudo": 'exec "$@"',
    "c++": "[[ $1 != -dumpversion ]] || exec cat gcc-version; ! grep -qFf no-headers",
    "clang++-22": "[[ ! -e old-library ]]",
    "node": "echo v26.1.0",
    "ninja": "",
    "cmake": """[[ $1 != --version ]] || exec cat cmake-version
        echo "${CXX:-c++}" >compiler
        echo "cmake $*" >>calls
        [[ $1 == --build ]] || exit 0
        [[ ${*: -1} != old-node ]] || install -D "$2/roll_node.cpp" "$2/bin/old-node"
        for step in {1..40}; do echo "[$step/40] Building"; done
        [[ ! -e broken ]] || { echo "a.cpp:1:1: error: no good"; exit 1; }""",
    "ctest": 'echo "ctest $*" >>calls',
    # The folder `history` has the files of each commit.
    "git": "[[ -e history ]] && { [[ $1 != archive ]] || tar -c -C history .; }",
}


class Bootstrap(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "bootstrap", self.root)
        (self.root / "tools").mkdir()
        for name, text in TOOLS.items():
            self.write(f"tools/{name}", f"#!/usr/bin/env bash\n{text}\n")
            (self.root / "tools" / name).chmod(0o755)
        for name in ["absent", "unknown", "no-headers", "calls"]:
            self.write(name, "")
        self.write("gcc-version", "16.2.0\n")
        self.write("cmake-version", "cmake version 4.10.1\n")
        self.policy = self.root / "usr/sbin/policy-rc.d"
        self.enabled = self.root / "etc/systemd/system/multi-user.target.wants"
        for folder in [self.policy.parent, self.enabled, self.root / "etc/rc2.d"]:
            folder.mkdir(parents=True)

    def write(self, name, text):
        (self.root / name).write_text(text)

    def calls(self):
        return (self.root / "calls").read_text()

    def bootstrap(self, *arguments, code=0, **variables):
        env = {**os.environ, "PATH": f"{self.root}/tools:{os.environ['PATH']}"}
        env.pop("CXX", None)  # the ./bootstrap that runs this test may have set it
        env.update(DPKG_ROOT=str(self.root), XDG_CACHE_HOME=f"{self.root}/cache", **variables)
        command = [self.root / "bootstrap", *arguments]
        result = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr

    def test_leaves_apt_alone_if_nothing_is_missing(self):
        self.bootstrap("packages", "build")
        self.assertEqual(self.calls(), "")

    def test_installs_what_is_offered_and_names_the_rest(self):
        self.write("absent", "libfmt-dev\nmold\n")
        self.write("unknown", "mold\n")
        self.assertIn("does not offer these packages: mold\n", self.bootstrap("packages", "build"))
        self.assertIn("--no-install-recommends libfmt-dev\n", self.calls())

    def test_neither_starts_nor_enables_a_service_that_it_installs(self) -> None:
        self.write("absent", "postgresql\n")
        (self.enabled / "ssh.service").symlink_to("/ssh.service")
        self.assertIn("not enabled: db.service\n", self.bootstrap("packages", "test"))
        self.assertIn("policy 101\nfor others 0\nupdate-rc.d db disable\n", self.calls())
        self.assertEqual(os.listdir(self.enabled), ["ssh.service"])
        self.assertEqual(os.listdir(self.policy.parent), [])

    def test_restores_the_policy_of_the_machine_also_after_a_failure_or_a_kill(self) -> None:
        own_policy = "#!/bin/sh\nexit 104\n"
        self.policy.write_text(own_policy)
        self.policy.chmod(0o755)
        self.write("absent", "postgresql\n")
        self.write("on-install", "cp -a usr/sbin left-by-kill; exit 100")
        for _ in range(2):
            self.assertIn("could not be installed", self.bootstrap("test-long", code=1))
            self.assertEqual(os.listdir(self.policy.parent), ["policy-rc.d"])
            self.assertEqual(self.policy.read_text(), own_policy)
            self.assertEqual(os.listdir(self.enabled), [])
            shutil.rmtree(self.policy.parent)
            (self.root / "left-by-kill").rename(self.policy.parent)
        self.assertEqual(self.calls().count("policy 101\nfor others 104\n"), 2)
        self.assertNotIn("cmake", self.calls())

    def test_installs_only_what_a_command_needs(self) -> None:
        (self.root / "examples").mkdir()
        self.write("examples/demo", '#!/bin/sh\necho "demo $*" >>calls')
        (self.root / "examples/demo").chmod(0o755)
        for command, installed in (
            ("demo", "clang-22"),
            ("build", "dpkg-dev g++"),
            ("test", "clang-22 libgtest-dev"),
            ("sanitize", "clang-22 libgtest-dev"),
            ("test -R stores", "clang-22 dpkg-dev g++ libgtest-dev postgresql"),
            ("packages build test", "clang-22 dpkg-dev g++ libgtest-dev postgresql"),
        ):
            self.write("absent", "clang-22\ndpkg-dev\ng++\nlibgtest-dev\npostgresql\n")
            self.assertIn(f"Installing packages: {installed}\n", self.bootstrap(*command.split()))
        self.assertIn("--target trouped troupe\ndemo build/demo/bin\n", self.calls())

    def test_takes_clang_where_gcc_is_too_old(self):
        self.write("absent", "clang-22\n")
        self.bootstrap("build", CXX="")
        self.assertEqual((self.root / "compiler").read_text(), "c++\n")
        self.write("gcc-version", "14\n")
        self.assertIn("Installing packages: clang-22\n", self.bootstrap("build", CXX=""))
        self.assertEqual((self.root / "compiler").read_text(), "clang++-22\n")

    def test_prefers_clang_for_the_demo_only_with_a_new_standard_library(self):
        self.bootstrap("programs", "demo")
        self.assertEqual((self.root / "compiler").read_text(), "clang++-22\n")
        self.write("old-library", "")
        self.bootstrap("programs", "demo")
        self.assertEqual((self.root / "compiler").read_text(), "c++\n")

    def test_replaces_an_old_cmake_on_debian_13_and_refuses_it_elsewhere(self):
        self.write("cmake-version", "cmake version 3.31.6\n")
        self.assertIn("needs CMake 4.4", self.bootstrap("build", code=1))
        self.assertEqual(self.calls(), "")
        self.write("etc/os-release", "VERSION_CODENAME=trixie\n")
        (self.root / "etc/apt/sources.list.d").mkdir(parents=True)
        self.write("on-install", "echo cmake version 4.4.5 >cmake-version")
        self.bootstrap("build")
        self.assertIn("--target-release trixie-backports cmake\n", self.calls())

    def test_fails_if_a_library_is_neither_offered_nor_there(self):
        self.write("absent", "cppzmq-dev\n")
        self.write("unknown", "cppzmq-dev\n")
        self.write("no-headers", "zmq.hpp\n")
        self.assertIn("Missing: <zmq.hpp>\n", self.bootstrap("build", code=1))
        self.assertNotIn("cmake", self.calls())

    def test_shows_the_progress_of_a_build(self):
        output = self.bootstrap("build")
        self.assertIn("step 20 of 40", output)
        self.assertEqual(output.count("step "), 10)

    def test_shows_the_error_of_a_build_and_runs_no_test(self):
        self.write("broken", "")
        self.assertIn("error: no good", self.bootstrap("test", code=1))
        self.assertNotIn("ctest", self.calls())

    def test_each_test_is_quick_or_long(self):
        self.bootstrap("test")
        self.bootstrap("test-long")
        self.assertRegex(self.calls(), r"--target quick-tests\nctest .*--label-exclude \^long\$\n")
        self.assertRegex(self.calls(), r"--target all .*\nctest .*--label-regex \^long\$\n")

    def test_quick_tests_join_the_demo_unless_there_is_a_build_for_development(self):
        self.bootstrap("test")
        self.assertRegex(self.calls(), r"--preset quick\n.*\nctest --test-dir build/demo ")
        (self.root / "build/dev").mkdir()
        self.write("build/dev/CMakeCache.txt", "")
        self.bootstrap("test")
        self.assertRegex(self.calls(), r"--preset dev\n.*\nctest --test-dir build/dev ")

    def test_a_name_chooses_among_all_tests(self):
        self.bootstrap("test", "-R", "fuzz")
        self.assertRegex(self.calls(), r"--target all\nctest .* -j \d+ -R fuzz\n")

    def test_a_file_chooses_the_test_beside_it_and_each_program_runs(self):
        (self.root / "build/edit/bin").mkdir(parents=True)
        self.write("build/edit/chosen-tests.txt", "a\nb\n")
        self.write("cases", "Suite.\n  Case\n")
        listing = 'LOG=../../calls; case "$*" in *list_tests) exec cat cases ;; esac'
        for name, code in (("a", 1), ("b", 0)):
            self.write(f"{name}.test.cpp", "")
            program = f"build/edit/bin/{name}"
            self.write(program, f'#!/bin/sh\n{listing}\necho "{name} $2" >>$LOG; exit {code}')
            (self.root / program).chmod(0o755)
        self.bootstrap("test", "./a.hpp", f"{self.root}/b.test.cpp", "--gtest_repeat=2", code=1)
        self.assertIn("--preset edit -DTROUPE_ONLY_TESTS=a.test.cpp;b.test.cpp\n", self.calls())
        self.assertIn("chosen-tests\na --gtest_repeat=2\nb --gtest_repeat=2\n", self.calls())
        self.assertIn("there is no 'c.test.cpp'", self.bootstrap("test", "c.cpp", code=1))
        self.write("build/edit/chosen-tests.txt", "b\n")
        self.bootstrap("test", "b.cpp")
        self.write("cases", "")
        self.assertIn("no test of b.test.cpp matches", self.bootstrap("test", "b.cpp", code=1))

    def test_the_tutorial_installs_the_build_of_the_demo(self):
        output = self.bootstrap("tutorial")
        self.assertRegex(output, r"export PATH=\S+/build/tutorial/bin:\$PATH\n$")
        self.assertRegex(self.calls(), r"--preset demo\n.*\ncmake --install build/demo ")

    def test_builds_only_the_programs_for_an_image(self):
        self.assertIn("use release, or demo", self.bootstrap("programs", "fast", code=1))
        self.bootstrap("programs", "release")
        self.assertRegex(self.calls(), r"^cmake --preset release\n.* trouped troupe manual\n$")

    def prepare_roll(self):
        for folder in ("cluster-tests/releases", "history/base"):
            (self.root / folder).mkdir(parents=True)
        for name in ("old_node.cmake", "roll_node.cpp"):
            self.write(f"cluster-tests/releases/{name}", "")
        for name in ("base/version.hpp", "CMakePresets.json"):
            self.write(f"history/{name}", "")
        test = 'import os; print("roll", os.environ["OLD_NODE"], file=open("calls", "a"))'
        self.write("cluster-tests/releases/roll.test.py", test)

    def test_rolls_from_the_last_release_which_is_built_as_the_demo_is(self):
        self.prepare_roll()
        self.assertNotIn("WARNING", self.bootstrap("roll", CI="true"))
        self.assertRegex(self.calls(), r"-S \S+/cache/troupe/\S+ --preset demo .*\n.* old-node\n")
        self.assertRegex(self.calls(), r"build/dev .* roll-node\nroll \S+/build/old-node\n")

    def test_another_checkout_finds_the_last_release_and_links_its_own_program(self):
        self.prepare_roll()
        self.bootstrap("roll")
        for folder in ("build", "history"):
            shutil.rmtree(self.root / folder)
        self.write("cluster-tests/releases/roll_node.cpp", "another program")
        self.bootstrap("roll", CI="")
        self.assertEqual((self.root / "build/old-node").read_text(), "another program")

    def test_a_roll_without_history_fails_also_in_ci(self):
        self.prepare_roll()
        shutil.rmtree(self.root / "history")
        for ci in "", "true":
            self.assertIn("Fetch the whole history", self.bootstrap("roll", code=1, CI=ci))
        self.assertEqual(self.calls(), "")


if __name__ == "__main__":
    unittest.main()
