"""python_package.test.py PACKAGE FIXTURE: runs a release's program in Python against today's node.

PACKAGE is the folder that holds the package `troupe`: today's, or that of a release.
"""

import os
import subprocess
import sys
import unittest

from nodes import Node, StoreTest

PACKAGE, FIXTURE = sys.argv[1:]


class ReleasedProgram(StoreTest):
    def test_passes_its_checks(self):
        node = Node(self, "n1", "--store", "store").ready()
        line = [sys.executable, "-B", FIXTURE, node.address()]
        subprocess.run(line, env={**os.environ, "PYTHONPATH": PACKAGE}, timeout=240, check=True)


unittest.main(argv=sys.argv[:1])
