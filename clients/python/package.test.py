"""pip installs the client without a network, and a program outside the checkout imports it."""

import importlib.util
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

for module in ["pip", "setuptools", "wheel", "msgpack", "zmq"]:
    if not importlib.util.find_spec(module):
        print(f"skipped: {sys.executable} has no module {module}")
        sys.exit(77)

with tempfile.TemporaryDirectory() as work:
    # pip writes into the folder that it installs from.
    source = shutil.copytree(Path(__file__).parent, Path(work, "source"))
    target = Path(work, "installed")
    offline = ["--no-index", "--no-deps", "--no-build-isolation", "--disable-pip-version-check"]
    pip = [sys.executable, "-m", "pip", "install", *offline, "--target", target, source]
    subprocess.run(pip, check=True)
    program = "import troupe; print(troupe.__file__)"
    found = subprocess.check_output([sys.executable, "-E", "-c", program], cwd=target, text=True)
    assert Path(found.strip()).resolve() == (target / "troupe/__init__.py").resolve(), found
    modules = [sorted(p.name for p in (top / "troupe").glob("*.py")) for top in (source, target)]
    assert modules[0] == modules[1], modules
    assert (target / "troupe/py.typed").exists()
