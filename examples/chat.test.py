#!/usr/bin/env python3
"""chat.test.py CHAT TROUPE: two people on two nodes see what the other types, and when one leaves."""
import os
import re
import select
import subprocess
import sys
import tempfile


def main():
    keys = tempfile.TemporaryDirectory()
    os.environ["TROUPE_KEYS"] = keys.name
    subprocess.run([sys.argv[2], "keys", "init", "-q"], check=True)
    people = []

    def enter(*flags):
        person = subprocess.Popen([sys.argv[1], "--listen", "tcp://127.0.0.1:0", *flags],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE, text=True)
        people.append(person)
        for line in person.stderr:
            found = re.search(r"connect to (tcp:[0-9.:/]+)", line)
            if found:
                return person, found.group(1)
        sys.exit("a chat did not start")

    def say_until_heard(speaker, name, listener):
        """The other one may not have subscribed yet."""
        while True:
            speaker.stdin.write("hello\n")
            speaker.stdin.flush()
            while select.select([listener.stdout], [], [], 0.1)[0]:
                if listener.stdout.readline() == f"{name}: hello\n":
                    return

    try:
        ada, address = enter("--name", "ada")
        bob, _ = enter("--name", "bob", "--seeds", address)
        say_until_heard(ada, "ada", bob)
        say_until_heard(bob, "bob", ada)
        bob.stdin.close()
        for line in ada.stdout:
            if line == "bob is gone\n":
                return
        sys.exit("ada did not hear that bob has left")
    finally:
        for person in people:
            person.kill()
            person.wait()


main()
