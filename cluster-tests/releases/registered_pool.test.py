"""registered_pool.test.py WORKER TROUPE: the pool of 1c3d895's worker outlives its first node."""

import re
import subprocess
import sys
import unittest

WORKER, TROUPE = sys.argv.pop(1), sys.argv.pop(1)


class RegisteredPool(unittest.TestCase):
    def start(self, name, *flags):
        command = [WORKER, "--name", name, "--listen", "tcp://127.0.0.1:0", *flags]
        node = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(node.kill)
        return node, re.search(r"listens at (\S+)", node.stdout.readline())[1]

    def test_answers_before_and_after_a_node_leaves(self):
        _, address = self.start("w1")
        second, _ = self.start("w2", "--seeds", address)

        def troupe(*words):
            command = [TROUPE, "-s", address, "--timeout", "60s", *words]
            return subprocess.check_output(command, text=True).strip()

        troupe("wait", "--for", "nodes=2")
        troupe("spawn", "prime_pool", "--name", "primes", "--node", "w2")
        self.assertEqual(troupe("ask", "primes", "CountPrimes", '{"from": 0, "to": 100}'), "25")
        second.terminate()
        self.assertEqual(second.wait(), 0)
        self.assertEqual(troupe("ask", "primes", "CountPrimes", '{"from": 0, "to": 10}'), "4")


unittest.main()
