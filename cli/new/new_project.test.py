"""new_project.test.py TROUPE BUILD: writes a project, builds it against the installed library, runs
its test, runs it with `troupe dev`, and packs the library for its image."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

TROUPE, BUILD = (Path(argument).resolve() for argument in sys.argv[1:])
# Away from other tests, and from the ports that the system hands out.
DEV = [TROUPE, "dev", "--port", str(23000 + os.getpid() % 100 * 4)]


def run(*words):
    done = subprocess.run(words, stdout=subprocess.PIPE, text=True)
    assert done.returncode == 0, f"{words} ended with {done.returncode}:\n{done.stdout}"
    return done.stdout.strip()


def build():
    run("cmake", "--install", BUILD, "--prefix", "a prefix")
    os.environ["PATH"] = f"{Path('a prefix/bin').resolve()}:{os.environ['PATH']}"
    run(TROUPE, "new", "shop")
    os.chdir("shop")
    strict = "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Wconversion -Wshadow -Werror"
    run("cmake", "-B", "build", "-G", "Ninja", strict)
    commands = run("cmake", "--build", "build", "-j2", "--verbose")
    # With -Werror, a header that the compiler cannot use has failed the build.
    for source in ("main.cpp", "actors.test.cpp"):
        assert re.search(rf"-Winvalid-pch .*cmake_pch.*/{source}", commands), commands
        assert re.search(rf" -g .*/{source}", commands), commands
    run("ctest", "--test-dir", "build", "--output-on-failure", "--no-tests=error")


def use(greeting):
    address, url = re.search(r"n1 +(tcp://\S+) +(http://\S+)", greeting).groups()
    troupe = [TROUPE, "-s", address, "--timeout", "60s"]
    assert run(*troupe, "ask", "cart/ada", "Add", '{"item": "tea", "cents": 500}') == "1"
    assert run(*troupe, "ask", "cart/ada", "GetTotal") == "600"
    said = run("./build/shop-client", address)
    assert "costs 600 cents" in said and "1000 prices add up to 3003000 cents" in said, said
    assert run(*troupe, "node", "ls").count(" seven/") == 3
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{url}/openapi.json") as answer:
        assert "/v1/ask/cart/{key}/Add" in json.load(answer)["paths"]


def develop():
    words = [*DEV, "./build/shop", "--", "--label", "version=seven"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as dev:
        try:
            greeting = ""
            while "ctrl-c" not in greeting:
                line = dev.stdout.readline()
                assert line, "troupe dev has ended"
                greeting += line
            use(greeting)
        finally:
            dev.send_signal(signal.SIGINT)
    assert dev.returncode == 0, dev.returncode


def refuse_what_is_no_node():
    done = subprocess.run([*DEV, "/bin/true"], capture_output=True, text=True)
    assert done.returncode == 78 and "Config::from_command_line" in done.stderr, done


def prepare() -> list[bytes]:
    run("./prepare")
    files = ("packages/troupe.deb", "packages/libtroupe-dev.deb", "secrets/db_password", ".env")
    return [Path(file).read_bytes() for file in files]


def pack_for_the_image() -> None:
    Path("../a prefix/bin/stranger").touch()
    first = prepare()
    assert "libzmq5" in run("dpkg-deb", "--field", "packages/troupe.deb", "Depends")
    assert "libzmq3-dev" in run("dpkg-deb", "--field", "packages/libtroupe-dev.deb", "Depends")
    assert "stranger" not in run("dpkg-deb", "--contents", "packages/troupe.deb")
    Path("../a prefix/bin/troupe").touch()
    assert prepare() == first, "Docker would install the packages again"


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    build()
    develop()
    refuse_what_is_no_node()
    if shutil.which("dpkg-deb"):
        pack_for_the_image()
