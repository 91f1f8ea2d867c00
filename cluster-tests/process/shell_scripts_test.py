"""A script gives the same files, output and success in a pool as under xargs."""

import base64
import json
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from children import ChildrenTest
from nodes import Node

BASH = {
    "substitution": "seq 20000 > >(gzip -n >out.gz)",
    "slow-substitution": "seq 100 > >(sleep 0.2; tac >out)",
    "nested-substitution": "seq 9999 > >(tee >(sort -r >sorted) | wc -l >count)",
    "silent-substitution": "exec >/dev/null 2>&1; seq 9 > >(sleep 0.2; cat >out)",
    "input-substitution": "comm -3 <(seq 5) <(seq 3 8)",
    "log-of-all": "exec > >(tee -a log) 2>&1; echo out; echo error >&2",
    "log-of-errors": "exec 2> >(sed 's/^/E /' >log); echo error >&2; echo out",
    "copy-and-sum": "seq 50000 | tee >(gzip -n >copy.gz) | sha256sum",
    "fails-with-a-log": "set -e; exec > >(sleep 0.1; tee log); echo before; false; echo after",
    "exit-trap": "touch half; trap 'rm half; echo clean' EXIT; echo work",
    "fails-into-a-trap": "set -e; trap 'echo $? >code' ERR; (exit 3)",
    "signal-traps": 'for s in INT HUP QUIT TERM USR1; do trap "echo $s" $s; kill -$s $$; done',
    "trap-ends-helper": "sleep 600 & trap 'kill -9 $!' EXIT; echo work",
    "trap-ends-group": "trap 'trap \"\" TERM; kill 0' EXIT; echo work",
    "fails-by-signal": "echo half >out; kill -KILL $$",
    "background": "(sleep 0.1; echo late; echo late >out) & echo early",
    "background-and-wait": "for n in 1 2 3; do seq $n >$n & done; wait; cat 1 2 3",
    "relay": "exec &>/dev/null; go() { echo $1 >>out; (($1)) && go $(($1 - 1)) & }; go 40",
    "nohup": "nohup sh -c 'sleep 0.1; echo late' >out 2>&1 & disown",
    "job-control": "set -m; (sleep 0.1; echo late) &",
    "setsid": "setsid -f sh -c 'sleep 0.1; echo late'",
    "under-timeout": "timeout 600 bash -c 'seq 9 > >(sleep 0.1; tee out)'; :",
    "fails-by-timeout": "timeout 0.05 sleep 600",
    "coprocess": "coproc cat; echo word >&${COPROC[1]}; read -r w <&${COPROC[0]}; echo $w",
    "named-pipe": "mkfifo pipe; gzip -n <pipe >out.gz & seq 9999 >pipe",
    "broken-pipe": "yes | head -n 3; echo ${PIPESTATUS[0]}",
    "fails-in-a-pipe": "set -o pipefail; false | cat",
    "make": r"printf 'all: a b c\n\tcat $^\na b c:\n\techo $@ >$@\n' >Makefile; make -s -j3",
    "xargs": "seq 8 | xargs -P 4 -I{} sh -c 'echo {} >{}'",
    "tar": "mkdir a b; seq 99 >a/f; tar -C a -cz f | tar -C b -xz",
    "lock": "exec 3>lock; flock 3; echo locked",
    "large-output": "seq 300000",
    "large-late-output": "seq 100000 > >(tac)",
    "large-errors": "seq 300000 >&2; echo done",
    "binary-output": "seq 30000 | gzip -n",
    "null-bytes": r"printf 'a\0b\r\n\n\n'",
    "devices": "echo one >/dev/stdout; echo two | tee /dev/stderr >>/dev/fd/1",
    "closes-output": "echo early; exec >&- 2>&-; sleep 0.1; echo late >out",
    "reads-input": 'while read -r line; do echo "${#line}"; done',
    "reads-input-by-name": "wc -c /dev/stdin",
    "reads-some-input": "head -c 5",
    "closes-input": "exec <&-; echo closed",
    "surroundings": "umask; test -t 0 || test -t 1 || echo no terminal; trap -p PIPE",
    "fails-to-find": "no-such-program",
}
PYTHON = {
    **{
        f"multiprocessing-{method}": "import multiprocessing as m\nif __name__ == '__main__':\n"
        f"  with m.get_context('{method}').Pool(2) as p: print(p.map(abs, range(-3, 3)))"
        for method in ("fork", "spawn", "forkserver")
    },
    "unawaited-child": "from subprocess import *\n"
    "Popen('gzip -n >out.gz', shell=True, stdin=PIPE, bufsize=0).stdin.write(b'x' * 9999)",
    "reads-json": "import json, sys; print(json.load(sys.stdin)['name'])",
}
SCRIPTS = {name: f"#!/bin/bash\n{text}\n" for name, text in BASH.items()}
SCRIPTS |= {name: f"#!{sys.executable}\n{text}\n" for name, text in PYTHON.items()}


def message_for(name):
    return {"name": name, "more": "x" * 100_000 if "input" in name else ""}


def files_in(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def under_xargs(name):
    """Its output, or None if it fails. Descriptor 9 keeps this waiting for each process."""
    Path("shell", f"{name}.list").write_text(name)
    line = f"xargs -a {name}.list -I@ setsid -w env --default-signal -C @ ./script 9>&2"
    message = json.dumps(message_for(name), separators=(",", ":")) + "\n"
    done = subprocess.run(
        ["sh", "-c", line], cwd="shell", input=message.encode(), capture_output=True, check=False
    )
    if done.returncode != 0:
        return None
    try:
        return done.stdout.decode()
    except UnicodeDecodeError:
        return base64.b64encode(done.stdout).decode()


class ShellScripts(ChildrenTest):
    def test_a_pool_does_what_xargs_does(self):
        for side in "shell", "pool":
            for name, text in SCRIPTS.items():
                script = Path(side, name, "script")
                script.parent.mkdir(parents=True)
                script.write_text(text)
                script.chmod(0o755)
        options = (f"--pool-option=p.{one}" for one in ("workers=4", "grace=1m", "fields=more"))
        node = Node(self, "n1", "--pool", "p=env -C pool/{name} ./script", *options).ready()

        def in_pool(name):
            """Reads the files at once, because a result says that they are complete."""
            words = ["p", "Run", json.dumps(message_for(name)), "--attempts", "1", "--wait"]
            result = self.results(node.command("work", "submit", *words), 1)[0]
            return result, files_in(Path("pool", name))

        with ThreadPoolExecutor(4) as threads:
            outputs, runs = threads.map(under_xargs, SCRIPTS), threads.map(in_pool, SCRIPTS)
        for name, output, (result, files) in zip(SCRIPTS, outputs, runs, strict=True):
            with self.subTest(name):
                self.assertEqual(output is None, name.startswith("fails-"))
                key = "reply_base64" if name == "binary-output" else "reply"
                self.assertEqual(result.get(key), output, result.get("why"))
                self.assertEqual(files, files_in(Path("shell", name)))


if __name__ == "__main__":
    unittest.main()
