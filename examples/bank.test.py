#!/usr/bin/env python3
"""bank.test.py BANK TROUPE: a bank is killed, and has lost neither a cent nor an answer."""
import os
import re
import subprocess
import sys
import tempfile

WAIT_SECONDS = 60


def main():
    bank, troupe = sys.argv[1:]
    keys = tempfile.TemporaryDirectory()
    os.environ["TROUPE_KEYS"] = keys.name
    subprocess.run([troupe, "keys", "init", "-q"], check=True)
    with tempfile.TemporaryDirectory() as folder:
        def start():
            process = subprocess.Popen(
                [bank, "--name", "b1", "--listen", "tcp://127.0.0.1:0", "--data", folder],
                stderr=subprocess.PIPE, text=True)
            for line in process.stderr:
                found = re.search(r"connect to (tcp:[0-9.:/]+)", line)
                if found:
                    run("wait", "--for", "ready", at=found.group(1))
                    return process, found.group(1)
            sys.exit("the bank did not start")

        def run(*words, at=None):
            done = subprocess.run([troupe, "-s", at or address, *words], stdout=subprocess.PIPE,
                                  text=True, timeout=WAIT_SECONDS)
            assert done.returncode == 0, f"troupe {' '.join(words)}: exit code {done.returncode}"
            return done.stdout.strip()

        process, address = start()
        try:
            run("send", "account/ada", "Deposit", '{"cents": 500}')
            rent = ("ask", "account/ada", "Transfer",
                    '{"id": "7", "to": "bob", "cents": 200}')
            assert run(*rent) == "300"
            process.kill()
            process.wait()
            process, address = start()
            assert run(*rent) == "300", "the same answer, and no second transfer"
            assert run("ask", "account/ada", "GetBalance") == "300"
            while run("ask", "account/bob", "GetBalance") != "200":
                pass  # it is on its way
        finally:
            process.kill()
            process.wait()


main()
