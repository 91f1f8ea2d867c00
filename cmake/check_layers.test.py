#!/usr/bin/env python3
"""Runs check_layers.py on small trees, with the rules of the project."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).parent


def check(files, rules=HERE / "layers.txt"):
    """Returns the exit code and the printed lines for a tree of {path: content}."""
    with tempfile.TemporaryDirectory() as root:
        for name, content in files.items():
            path = Path(root, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(content)
        done = subprocess.run([sys.executable, HERE / "check_layers.py", rules, root],
                              capture_output=True, text=True)
        return done.returncode, (done.stdout + done.stderr).splitlines()


class CheckLayers(unittest.TestCase):
    def assert_refused(self, name, line, *fragments):
        code, lines = check({name: "#pragma once\n" + line + "\n"})
        self.assertEqual((code, len(lines)), (1, 1), lines)
        self.assertTrue(lines[0].startswith(f"{name}:2: "), lines[0])
        for fragment in fragments:
            self.assertIn(fragment, lines[0])

    def assert_allowed(self, name, line):
        self.assertEqual(check({name: line + "\n"})[0], 0, check({name: line + "\n"}))

    def test_names_an_include_of_a_higher_layer(self):
        self.assert_refused("base/a.hpp", '#include "actors/mailbox/mailbox.hpp"', "'base' must not")
        self.assert_refused("actors/a.cpp", '#include "transport/link.hpp"', "'actors' must not")
        self.assert_refused("registry/a.cpp", '#include "node/node.hpp"', "'registry' must not")
        self.assert_refused("cli/a.cpp", '#include "node/node.hpp"', "'cli' must not")
        for name in "protocol/a", "jobs/batch/a", "gateway/api/a":
            self.assert_refused(f"{name}.cpp", '#include "node/node.hpp"', "must not")
            self.assert_allowed(f"{name}.test.cpp", '#include "node/node.hpp"')
        self.assert_refused("base/a.hpp", '#include <troupe/troupe.hpp>', "'base' must not")

    def test_lets_a_layer_include_what_lies_below(self):
        self.assert_allowed("actors/a.hpp", '#include "base/ids.hpp"')
        self.assert_allowed("actors/a.cpp", '#include "actors/cell/actor_cell.hpp"')
        self.assert_allowed("node/a.cpp", '#include "registry/names/names.hpp"')
        self.assert_allowed("cli/a.cpp", '#include "protocol/control_protocol.hpp"')
        self.assert_allowed("examples/a.cpp", "#include <troupe/troupe.hpp>")

    def test_keeps_the_floors_inside_a_folder(self):
        self.assert_refused("actors/rules/a.cpp", '#include "actors/cell/actor_cell.hpp"',
                            "'actors/rules' must not")
        self.assert_refused("actors/a.hpp", '#include "actors/patterns/topic.hpp"', "'actors' must not")
        self.assert_refused("cli/payload/a.hpp", '#include "cli/run.hpp"', "'cli/payload' must not")
        self.assert_allowed("actors/patterns/a.cpp", '#include "actors/cell/actor_cell.hpp"')
        self.assert_allowed("actors/cell/a.hpp", '#include "actors/system/control.hpp"')
        self.assert_allowed("cli/payload/a.hpp", '#include "cli/problem.hpp"')

    def test_keeps_the_cell_private(self):
        for name in "node/a.cpp", "jobs/batch/a.hpp", "node/testing/a.cpp", "actors/system/a.hpp":
            self.assert_refused(name, '#include "actors/cell/actor_cell.hpp"', "is private")
        for code in "ActorCell::current();", "cell().parts();", "system.cell_of(id);", "s->local_cell();":
            self.assert_refused("node/a.cpp", code, "use an Activation")
            self.assert_allowed("actors/a.cpp", code)
        self.assert_allowed("node/a.cpp", '#include "actors/activation.hpp"')
        self.assert_allowed("node/a.test.cpp", '#include "actors/cell/actor_cell.hpp"')

    def test_keeps_the_order_of_the_files_of_a_folder(self):
        self.assert_allowed("node/hosting/locator.hpp", '#include "node/hosting/catalog.hpp"')
        self.assert_refused("node/hosting/catalog.cpp", '#include "node/hosting/locator.hpp"', "before")
        self.assert_allowed("node/a.cpp", '#include "node/sleep/waker.hpp"')
        self.assert_refused("node/a.cpp", '#include "node/sleep/expirer.hpp"', "is inside")
        self.assert_allowed("actors/cell/a.cpp", '#include "actors/durable/outbox.hpp"')
        self.assert_refused("actors/cell/a.cpp", '#include "actors/durable/jobs.hpp"', "is inside")
        self.assert_refused("actors/durable/jobs.cpp", '#include "actors/cell/inbox.hpp"', "must not")

    def test_lets_a_test_use_all_that_its_folder_may(self):
        self.assert_allowed("actors/rules/a.test.cpp", '#include "actors/cell/actor_cell.hpp"')
        self.assert_refused("actors/rules/a.test.cpp", '#include "node/node.hpp"', "must not")

    def test_names_a_test_header_outside_tests(self):
        self.assert_refused("node/a.cpp", '#include "transport/testing/memory.hpp"', "tests only")
        self.assert_allowed("node/a.test.cpp", '#include "transport/testing/memory.hpp"')
        self.assert_allowed("cluster-tests/sim/a.cpp", '#include "base/testing/seed.hpp"')

    def test_names_a_library_outside_its_home(self):
        self.assert_refused("node/a.cpp", "#include <zmq.hpp>", "home of zmq")
        self.assert_refused("actors/a.cpp", "#include <msgpack/pack.hpp>", "home of msgpack")
        self.assert_refused("base/clock.hpp", "#include <spdlog/spdlog.h>", "home of spdlog")
        self.assert_refused("actors/a.hpp", "#include <gtest/gtest.h>", "home of googletest")
        self.assert_allowed("transport/zmq/zmq_transport.cpp", "#include <zmq.hpp>")

    def test_names_sleeps_clocks_random_numbers_and_threads(self):
        self.assert_refused("actors/a.test.cpp", "std::this_thread::sleep_for(1s);", "sleep_for")
        self.assert_refused("node/a.cpp", "auto t = std::chrono::steady_clock::now();", "Clock")
        self.assert_refused("registry/a.cpp", "std::random_device seed;", "Random")
        self.assert_refused("registry/a.cpp", "std::thread worker{run};", "every thread")
        self.assert_refused("actors/a.cpp", "std::mutex mutex_;", "base::Mutex")
        self.assert_refused("node/a.cpp", "::sleep(1);", "nothing sleeps")
        self.assert_allowed("transport/a.cpp", "void Loop::sleep(base::TimePoint now) {")
        self.assert_allowed("base/clock.cpp", "std::chrono::steady_clock::now()")
        self.assert_allowed("actors/a.cpp", "std::thread::id owner_;")

    def test_overlooks_comments_and_strings(self):
        self.assert_allowed("actors/a.cpp", "// std::thread\n/* sleep_for(\n1) */")
        self.assert_allowed("actors/a.cpp", 'auto a = "sleep_for(1)", b = R"x(std::thread)x";')
        self.assert_allowed("actors/a.cpp", "// #include <zmq.hpp>")

    def test_counts_lines_through_comments(self):
        code, lines = check({"node/a.cpp": '/*\n*/ auto c = \'"\';\nstd::random_device d; // "\n'})
        self.assertEqual(code, 1)
        self.assertTrue(lines[0].startswith("node/a.cpp:3: "), lines)

    def test_refuses_a_rule_that_it_does_not_know(self):
        with tempfile.NamedTemporaryFile("w", suffix=".txt") as rules:
            rules.write("# fine\nlayers base: x\n")
            rules.flush()
            code, lines = check({"base/a.hpp": ""}, rules.name)
        self.assertEqual(code, 1)
        self.assertIn(":2: unknown rule 'layers'", lines[0])


if __name__ == "__main__":
    unittest.main()
