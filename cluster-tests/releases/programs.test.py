"""programs.test.py BUILD COMPILER: the last release's programs work with today's build.

Takes that release from git, applies upgrade.patch, and runs the release's own tests of its
examples, tutorials and Python client. Exits with 77, "skipped", if git does not have the release.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD, COMPILER = Path(sys.argv[1]).resolve(), sys.argv[2]
RELEASE = re.search(r"^LAST_RELEASE=(\w+)", (ROOT / "bootstrap").read_text(), re.MULTILINE)[1]
PATCH = HERE / "upgrade.patch"
TESTS = r"^(examples|python)\.|^manual\.(readme|python|(jobs-)?[0-9]-.*)$"
CORES = str(len(os.sched_getaffinity(0)))


def run(*line, **options):
    subprocess.run(line, check=True, **options)


def check_steps():
    """Each part of the patch begins with the first cell of its row in the changelog."""
    changelog = (ROOT / "CHANGELOG.md").read_text()
    head, *parts = re.split(r"^Step: ", PATCH.read_text(), flags=re.MULTILINE)
    assert "\n@@ " not in head, f"{PATCH} has a hunk before its first step"
    for step in (part.partition("\n")[0] for part in parts):
        assert f"\n| {step} |" in changelog, f"the changelog has no upgrade step '{step}'"


def unpack(old):
    old.mkdir()
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", RELEASE])
    run("tar", "-x", "-C", old, input=archive)
    # Or git would take the paths as those of a repository around the temporary folder.
    alone = os.environ | {"GIT_CEILING_DIRECTORIES": str(old.parent)}
    run("git", "apply", "--allow-empty", PATCH, cwd=old, env=alone)
    shutil.copy(HERE / "programs.cmake", old / "CMakeLists.txt")


def programs_in(old):
    """Yields each program's target, its path below bin/, and the files that it is made of."""
    for source in old.glob("examples/*.cpp"):
        suffix = ".so" if source.stem == "plugin" else ""
        yield f"example-{source.stem}", f"examples/{source.stem}{suffix}", [source]
    for source in old.glob("examples/tutorial/*.cpp"):
        name = source.stem.replace(".", "-")
        yield name, f"tutorial/{name}", [source, *source.parent.glob("*.hpp")]
    if (BUILD / "bin/examples/twins").exists():  # it needs protobuf and Eigen
        files = [*old.glob("examples/twins/*pp"), *old.glob("examples/twins/*.proto")]
        yield "example-twins", "examples/twins", files


def has_todays_bytes(old, file):
    today = ROOT / file.relative_to(old)
    return today.exists() and today.read_bytes() == file.read_bytes()


def main(work):
    old, build, prefix = work / "release", work / "build", work / "prefix"
    unpack(old)
    quiet = {"stdout": subprocess.DEVNULL}
    run("cmake", "--install", BUILD, "--prefix", prefix, "--component", "library", **quiet)
    options = [f"-DCMAKE_PREFIX_PATH={prefix}", f"-DCMAKE_CXX_COMPILER={COMPILER}"]
    run("cmake", "-S", old, "-B", build, "-G", "Ninja", *options, **quiet)

    changed, same = [], ["troupe", "trouped"]
    for target, path, files in programs_in(old):
        if all(has_todays_bytes(old, file) for file in files):
            same.append(path)
        else:
            changed.append(target)
    print("compiles:", *changed or ["nothing"], flush=True)
    if changed:
        run("cmake", "--build", build, "-j", CORES, "--target", *changed)
    for path in same:
        (build / "bin" / path).parent.mkdir(parents=True, exist_ok=True)
        (build / "bin" / path).symlink_to(BUILD / "bin" / path)

    # A program without a script checks itself, and today's tests run it already.
    names = [Path(path).name for path in same]
    alone = [name for name in names if not any(old.glob(f"examples/**/{name}.test.py"))]
    left_out = rf"^examples\.({'|'.join(map(re.escape, alone))})$"
    flags = ["-R", TESTS, "-E", left_out, "-j", CORES, "--output-on-failure", "--no-tests=error"]
    run("ctest", "--test-dir", build, *flags)


if __name__ == "__main__":
    look = ["git", "-C", ROOT, "cat-file", "-e", f"{RELEASE}^{{commit}}"]
    if not shutil.which("git") or subprocess.run(look, check=False).returncode != 0:
        print(f"skipped: git does not have the release {RELEASE} here")
        sys.exit(77)
    check_steps()
    with tempfile.TemporaryDirectory(prefix="troupe-programs.") as folder:
        main(Path(folder))
