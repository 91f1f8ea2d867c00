"""The examples whose work has stages, a delay or a large input.

A stand-in takes the place of ffmpeg. TROUPE_FFMPEG=1 puts the real one behind it.
"""

import http.server
import json
import os
import shutil
import socketserver
import subprocess
import threading
import unittest
from pathlib import Path

from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server

SCRIPT = Path(__file__).resolve().parents[2] / "examples/media.sh"
REAL = shutil.which("ffmpeg") if os.environ.get("TROUPE_FFMPEG") == "1" else None
PARTS = 8
# Its film is a text, whose lines are the parts. A file "hold-X" holds the work on X, and "fail-X"
# lets it fail. The file "story" tells what has begun and ended.
STAND_IN = r"""#!/bin/sh
set -eu
for word; do [ "${before-}" != -i ] || input=$word; before=$word; done
what=$(basename "$input" .mp4)
case "$*" in *segment*) what=split ;; *concat*) what=join ;; esac
echo "begin $what" >>story
[ ! -e "fail-$what" ] || { echo "fail $what" >>story; exit 1; }
while [ -e "hold-$what" ]; do sleep 0.05; done
if [ -x real ]; then ./real "$@"
elif [ "$what" = split ]; then split -l1 -d -a5 --additional-suffix=.mp4 "$input" "${word%/*}/"
elif [ "$what" = join ]; then (cd "${input%/*}" && cut -c6- "$input" | xargs cat) >"$word"
else tr a-z A-Z <"$input" >"$word"
fi
echo "end $what" >>story
"""


class Cluster(StoreTest):
    def store(self):
        return "state"

    def start_all(self, program, *flags):
        self.program = program
        self.flags = ["--store", self.store(), *flags]
        self.nodes = {}
        self.start_missing()

    def start_missing(self):
        path = f"{self.folder}/bin:{PROGRAMS}:{os.environ['PATH']}"
        for name in sorted({"n1", "n2", "n3"} - set(self.nodes)):
            seeds = ["--seeds", self.addresses()] if self.nodes else []
            node = Node(self, name, *seeds, *self.flags, program=self.program, PATH=path)
            self.nodes[name] = node.ready()

    def addresses(self):
        return ",".join(node.address() for node in self.nodes.values())

    def kill(self, *names):
        for name in names:
            self.nodes.pop(name).kill()
        self.start_missing()

    def command(self, *words):
        done = self.nodes["n1"].command(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def reply(self, batch):
        return json.loads(self.command("work", "wait", batch))["reply"]


class Pipeline(Cluster):
    split = ("ffmpeg", "Split")

    def start_nodes(self):
        self.start_all("examples/media")

    def begin(self, *files):
        Path("bin").mkdir()
        Path("bin/ffmpeg").write_text(STAND_IN)
        Path("bin/ffmpeg").chmod(0o755)
        self.film = self.folder / "a film.mp4"
        self.film.write_text("".join(f"part {n}\n" for n in range(PARTS)))
        if REAL:
            Path("real").symlink_to(REAL)
            source = f"testsrc=duration={2 * PARTS}:size=160x120:rate=25"
            flags = f"-v error -y -f lavfi -i {source} -c:v mpeg4 -g 50".split()
            subprocess.run([REAL, *flags, self.film], check=True)
        for name in "story", *files:
            Path(name).touch()
        self.start_nodes()
        film = json.dumps({"film": str(self.film)})
        self.command("work", "submit", *self.split, film, "--id", "film/split")

    def story(self):
        return Path("story").read_text().splitlines()

    def await_story(self, line, count=1):
        eventually(lambda: self.story().count(line) >= count, f"{count} of '{line}'")

    def state(self, job):
        return json.loads(self.command("work", "show", job, "-o", "json"))["state"]

    def test_it_ends_rightly_through_a_failure_a_kill_and_a_restart(self):
        self.begin("fail-00001", "hold-00005")
        self.await_story("fail 00001")
        Path("fail-00001").unlink()
        self.await_story("begin 00005")
        join = self.reply("film/split")
        held = json.loads(self.command("work", "show", "film/split/0/parts/5", "-o", "json"))
        self.kill(held["node"].split("#")[0])
        self.await_story("begin 00005", 2)
        self.await_story("end 00001")
        self.kill("n1", "n2", "n3")
        self.await_story("begin 00005", 3)
        self.assertEqual(self.state(f"{join}/0"), "blocked")
        self.assertNotIn("begin join", self.story())
        Path("hold-00005").unlink()

        result = self.reply(join)
        self.assertEqual(result, f"{self.film}.mkv")
        self.assertEqual(self.story()[-2:], ["begin join", "end join"])
        self.assertEqual(self.story().count("begin join"), 1)
        if REAL:
            flags = "-v error -count_frames -show_entries stream=nb_read_frames -of csv=p=0"
            frames = subprocess.check_output(["ffprobe", *flags.split(), result])
            self.assertEqual(int(frames), 50 * PARTS)
        else:
            self.assertEqual(Path(result).read_text(), self.film.read_text().upper())


class PipelineOnPostgres(Pipeline):
    def store(self):
        return Server(self).url()


class PipelineOfCommands(Pipeline):
    split = ("split", "Run")

    def start_nodes(self):
        flags = []
        for pool, field in ("split", "film"), ("encode", "part"), ("join", "film"):
            flags += ["--pool", f"{pool}='{SCRIPT}' {pool} {{{field}}}"]
            flags += ["--pool-option", f"{pool}.workers=1"]
            flags += ["--pool-option", f"{pool}.keys=keys/admin.key"]
        self.start_all("trouped", *flags)


class KMeans(Cluster):
    def test_each_worker_loads_the_points_once(self):
        self.start_all("examples/kmeans")
        program = PROGRAMS / self.program
        subprocess.run([program, "make", "points", "2000"], check=True)
        variables = {**os.environ, "TROUPE_SERVER": self.addresses()}
        printed = subprocess.check_output(
            [program, "fit", "points", "fit"], env=variables, timeout=WAIT_SECONDS
        )
        centres = sorted(float(line) for line in printed.split())
        for centre, expected in zip(centres, (2.5, 12.5, 22.5, 32.5), strict=True):
            self.assertAlmostEqual(centre, expected, delta=0.3)
        for node in self.nodes.values():
            self.assertLessEqual(node.log().count("loaded the points"), 2)


class Senders(Cluster):
    def serve(self, handler):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def test_mails_and_webhooks_arrive(self):
        mails, posts = [], []

        class Mail(socketserver.StreamRequestHandler):
            def handle(self):
                self.wfile.write(b"220 ready\r\n")
                for line in self.rfile:
                    if line.startswith(b"DATA"):
                        self.wfile.write(b"354 go on\r\n")
                        mails.append(b"".join(iter(self.rfile.readline, b".\r\n")))
                    self.wfile.write(b"250 ok\r\n")

        class Hook(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                posts.append((self.headers["Idempotency-Key"], body))
                self.send_response(int(self.path[1:]))
                self.end_headers()

        self.start_all("examples/senders", f"smtp://{self.serve(Mail)}")
        hook = f"http://{self.serve(Hook)}"
        mail = ["work", "submit", "senders", "Email", '{"to": "a@example.org", "subject": "Cart"}']
        for _ in range(2):
            self.command(*mail, "--id", "cart", "--delay", "100ms", "--wait")
        self.assertEqual([b"Subject: Cart" in text for text in mails], [True])
        for status in "204", "410":
            fields = json.dumps({"url": f"{hook}/{status}", "body": "@paid"})
            self.command("work", "submit", "senders", "Webhook", fields, "--id", status)
        self.assertEqual(self.reply("204"), 204)
        self.assertIn("webhook is gone", self.nodes["n1"].command("work", "wait", "410").stdout)
        self.assertEqual(sorted(posts), [("204/0", b"@paid"), ("410/0", b"@paid")])


unittest.main()
