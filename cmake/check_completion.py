#!/usr/bin/env python3
"""check_completion.py FOLDER: types command lines into bash and zsh, with the tabulator key, and compares
what the shells make of them. FOLDER has the programs troupe and trouped. A shell that is not there is left out.
"""
import os
import pty
import select
import shutil
import subprocess
import sys
import time

ANSWER_MAX = 20  # seconds

# What is typed, and what stands there afterwards.
CASES = [
    ("troupe whe\t", "troupe where"),
    ("troupe spawn --no-r\t", "troupe spawn --no-respawn"),
    ("troupe node dr\tn1", "troupe node drain n1"),
    ("troupe where hi\t", "troupe where hits"),
    ("troupe send hits Incr\t", "troupe send hits Increment"),
    ("troupe spawn coun\t", "troupe spawn counter"),
    ("troupe wait --for nod\t3", "troupe wait --for nodes=3"),
    ("troupe wait --for name=hi\t", "troupe wait --for name=hits"),
]
SHELLS = {
    "bash": ["bash", "--norc", "--noprofile", "-i"],
    "zsh": ["zsh", "-f", "-i"],
}
PREPARE = {
    "bash": "bind 'set enable-bracketed-paste off'; source <(troupe completion bash)",
    "zsh": "unsetopt zle_bracketed_paste; autoload -Uz compinit; compinit -D; source <(troupe completion zsh)",
}


class Terminal:
    """A shell that believes a person sits before it."""

    def __init__(self, command, environment):
        self.process, self.fd = pty.fork()
        if self.process == 0:
            os.execvpe(command[0], command, environment)
        self.seen = ""

    def type(self, text):
        os.write(self.fd, text.encode())

    def wait_for(self, text):
        """Reads until the text has come; what came before it since the last call, or None."""
        deadline = time.monotonic() + ANSWER_MAX
        while text not in self.seen:
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.fd], [], [], left)[0]:
                return None
            self.seen += os.read(self.fd, 65536).decode(errors="replace")
        before, _, self.seen = self.seen.partition(text)
        return before

    def close(self):
        os.close(self.fd)
        os.waitpid(self.process, 0)


def check(shell, environment):
    terminal = Terminal(SHELLS[shell], environment)
    failures = []
    try:
        # Typed as two words, so that the echo of the line is not taken for its output.
        terminal.type(PREPARE[shell] + "; echo rea''dy\n")
        if terminal.wait_for("ready\r\n") is None:
            return [f"{shell} did not start: {terminal.seen!r}"]
        for typed, wanted in CASES:
            # The line becomes the argument of a command that prints it.
            terminal.type(typed + "\x01" + "printf '<%s>\\n' \"" + "\x05" + "\"\n")
            line = terminal.wait_for(">\r\n")
            got = line.rpartition("<")[2] if line is not None else terminal.seen
            if got.rstrip() != wanted:  # zsh takes the blank back when the cursor leaves
                failures.append(f"{shell}: {typed!r} became {got!r}, not {wanted!r}")
    finally:
        terminal.close()
    return failures


def main(folder):
    number = os.getpid()
    host = f"127.{1 + (number >> 14) % 250}.{(number >> 7) & 127}.{1 + (number & 127)}"
    environment = {**os.environ, "PATH": folder + ":" + os.environ["PATH"], "TERM": "dumb",
                   "TROUPE_SERVER": host + ":7400", "PS1": "", "LC_ALL": "C.UTF-8"}
    node = subprocess.Popen([folder + "/trouped", "--name", "n1", "--listen", f"tcp://{host}:7400",
                             "--store", "temporary:"],
                            stderr=subprocess.DEVNULL)
    try:
        for words in (["wait", "--for", "ready"], ["spawn", "counter", "--name", "hits", "-q"]):
            subprocess.run([folder + "/troupe", *words], check=True, env=environment)
        failures = [line for shell in SHELLS if shutil.which(shell) for line in check(shell, environment)]
    finally:
        node.terminate()
        node.wait()
    print("\n".join(failures) or "the shells complete what is typed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(os.path.abspath(sys.argv[1])))
