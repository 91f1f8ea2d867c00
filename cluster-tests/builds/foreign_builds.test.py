"""Programs with other flags and libraries than the installation in TROUPE_PREFIX; see README.md."""

import functools
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PREFIX = Path(os.environ["TROUPE_PREFIX"]).resolve()
TROUPE = PREFIX / "bin/troupe"
RELEASE = ROOT / "cluster-tests/releases/d4872a0"
NEWER = ROOT / "build/newer-libraries"
PACKAGES = ["libboost-headers>=1.84", "cli11>=2.5", "spdlog>=1.16", "nlohmann_json>=3.12"]
PACKAGES += ["msgpack-cxx>=7", "cppzmq", "tomlplusplus"]
NEWER_HEADERS = [f"-I{NEWER}/include", "-DFMT_HEADER_ONLY"]
OTHER_NUMBERS = ["-funsigned-char", "-Iother-formats"]
NODE = ["--name", "n", "--listen", "tcp://127.0.0.1:0", "--log-format", "text"]
BUILDS = {}


def run(*line, **variables):
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "errors": "replace"}
    done = subprocess.run(line, env=os.environ | variables, timeout=900, check=False, **pipes)
    assert done.returncode == 0, f"{line} has ended with {done.returncode}:\n{done.stdout[-6000:]}"
    return done.stdout


@functools.cache
def flags_of(*question):
    (file,) = PREFIX.rglob("troupe.pc")
    return run("pkg-config", *question, PKG_CONFIG_PATH=str(file.parent)).split()


def build(name, *words):
    libraries = [] if {"-c", "-shared"} & set(words) else flags_of("--libs", "troupe")
    compiler = os.environ.get("CXX", "g++")
    run(compiler, *words, *flags_of("--cflags", "troupe"), *libraries, "-o", name)
    return Path(name).resolve()


def build_other_base():
    """Only base/ includes msgpack-cxx. This object takes the place of its archive."""
    sources = [path for path in sorted(ROOT.glob("base/**/*.cpp")) if ".test." not in path.name]
    Path("base.cpp").write_text("".join(f'#include "{path}"\n' for path in sources))
    flags = [f"-I{ROOT}", "-DMSGPACK_NO_BOOST", "-Dnlohmann=troupe_nlohmann"]
    return build("base.o", "-c", "base.cpp", *OTHER_NUMBERS, *flags)


def in_locale(name):
    run("localedef", "-i", name, "-f", "UTF-8", f"./{name}.UTF-8")
    return {"LOCPATH": str(Path.cwd()), "LC_ALL": f"{name}.UTF-8"}


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def setUpModule():
    os.chdir(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    if not (NEWER / "include/msgpack.hpp").exists():
        if not shutil.which("micromamba"):
            sys.exit("micromamba is missing. Install it: the newer libraries are conda-forge's.")
        channel = ["--override-channels", "-c", "conda-forge"]
        run("micromamba", "create", "-y", "-p", NEWER, *channel, *PACKAGES)
    Path("other-formats").mkdir()
    for name in "msgpack", "nlohmann":
        Path("other-formats", name).symlink_to(NEWER / "include" / name)

    # All builds end first, because nodes judge by the clock.
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as compilers:
        base = compilers.submit(build_other_base)

        def start(name, *words):
            BUILDS[name] = compilers.submit(build, name, *words)

        sanitizers = ["-fsanitize=address,undefined", "-fno-sanitize=vptr"]
        sanitizers += ["-fno-sanitize-recover=all"]
        start("sanitized", HERE / "own_libraries.cpp", *sanitizers, *flags_of("--cflags", "spdlog"))
        start("newer", HERE / "own_libraries.cpp", *NEWER_HEADERS)
        plugin = [HERE / "plugin.cpp", "-shared", "-fPIC"]
        spdlog = flags_of("--cflags", "--libs", "spdlog")
        start("hidden.so", *plugin, "-fvisibility=hidden", *spdlog)
        start("newer.so", *plugin, *NEWER_HEADERS)
        start("usual", HERE / "values.cpp")
        start("other", HERE / "values.cpp", base.result(), *OTHER_NUMBERS, "-O1", "-ffast-math")
        fast_math = ["-ffast-math", "-fsigned-zeros"]  # the fixture's own code looks for -0.0
        start("fixture", RELEASE / "fixture.cpp", base.result(), *OTHER_NUMBERS, *fast_math)


class ForeignBuilds(unittest.TestCase):
    def check_own_libraries(self, name, **variables):
        port, settings = free_port(), Path(f"{name}.toml")
        settings.write_text(f'store = "{name}.store"\n')
        flags = ["--config", settings, "--http", f"127.0.0.1:{port}", "--port", str(port)]
        output = run(BUILDS[name].result(), *NODE, *flags, **variables)
        self.assertRegex(output, r"\[own\] \[info\] \[\w+\] ")
        print(output[output.index("Boost ") :].splitlines()[0])

    def test_a_node_runs_beside_newer_libraries_with_a_decimal_comma(self):
        self.check_own_libraries("newer", **in_locale("de_DE"))

    def test_a_program_has_sanitizers_and_shares_the_libraries_of_the_system(self):
        self.check_own_libraries("sanitized")

    def test_a_program_shares_its_loggers_with_a_library_that_it_loads(self):
        head = "#include <spdlog/spdlog.h>\n#include <dlfcn.h>\n"
        Path("guest.cpp").write_text(head + 'extern "C" int lacks() { return !spdlog::get("a"); }')
        main = """int main() {
          spdlog::register_logger(spdlog::default_logger()->clone("a"));
          return ((int (*)())dlsym(dlopen("./guest.so", RTLD_NOW), "lacks"))();
        }"""
        Path("host.cpp").write_text(head + main)
        spdlog = flags_of("--cflags", "--libs", "spdlog")
        build("guest.so", "-shared", "-fPIC", "guest.cpp", *spdlog)
        run(build("host", "host.cpp"))
        run(build("hiding-host", "host.cpp", "-fvisibility=hidden"))

    def test_a_plugin_hides_its_symbols_and_links_the_spdlog_of_the_system(self):
        self.check_plugin("hidden.so")

    def test_a_plugin_has_a_newer_spdlog(self):
        self.check_plugin("newer.so")

    def check_plugin(self, name):
        address = f"tcp://127.0.0.1:{free_port()}"
        keys = f"--keys={name}.keys"
        run(TROUPE, "keys", "init", keys)
        flags = ["--listen", address, "--store", f"{name}.store", "--load", BUILDS[name].result()]
        node = self.enterContext(subprocess.Popen([PREFIX / "bin/trouped", keys, *flags]))
        self.addCleanup(node.kill)
        troupe = functools.partial(run, TROUPE, keys, "-s", address, "--timeout", "60s")
        troupe("wait", "--for", "ready")
        self.assertEqual(troupe("ask", "probe", "Count"), "300000\n")

    def test_other_layouts_get_an_error_that_names_the_flag(self):
        Path("small.cpp").write_text("#include <troupe/base/errors.hpp>\nint main() {}\n")
        build("small", "small.cpp", "-D_GLIBCXX_ASSERTIONS", "-DNDEBUG")
        for flag, error in [
            ("-D_GLIBCXX_DEBUG", "needs_the_same_GLIBCXX_DEBUG"),
            ("-D_GLIBCXX_USE_CXX11_ABI=0", "needs_the_same_GLIBCXX_USE_CXX11_ABI"),
            ("-fpack-struct=4", "remove -fpack-struct"),
        ]:
            with self.assertRaisesRegex(AssertionError, error):
                build("small", "small.cpp", "-O2", "-Wl,--gc-sections", flag)

    def test_each_build_reads_and_changes_what_the_other_has_stored(self):
        locales = {"usual": {}, "other": in_locale("tr_TR")}
        for first, second in ("usual", "other"), ("other", "usual"):
            for name, task in (first, "write"), (second, "check"), (first, "check"):
                line = [BUILDS[name].result(), task, *NODE, "--store", f"{first}.store"]
                self.assertIn("all values are right", run(*line, **locales[name]))

    def test_another_build_opens_the_stores_of_a_release(self):
        opener, fixture = RELEASE.with_name("open_store"), BUILDS["fixture"].result()
        for store in "folder", "postgres", "export":
            run(opener, store, RELEASE, fixture, TROUPE, SECOND_TASK="again", CHECKS_STATES="1")


if __name__ == "__main__":
    unittest.main()
