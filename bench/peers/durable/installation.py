"""Installs the peers into a cache folder, and gives the benchmark a network of its own."""

import json
import os
import resource
import shutil
import subprocess
import sys
from pathlib import Path

from processes import output, require

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("PEERS_CACHE") or HERE.parents[2] / "build/peers").resolve()
MODULES = CACHE / "npm/node_modules"
NODE_MAJOR_MIN = 26
PACKAGES: dict[str, str] = json.loads((HERE / "package.json").read_text())["dependencies"]


def require_programs(*names: str) -> None:
    for name in names:
        require(bool(shutil.which(name)), f"{name} is missing: run ./bootstrap bench")


def has_node() -> bool:
    if not (shutil.which("node") and shutil.which("npm")):
        return False
    return int(output("node", "--version").lstrip("v").partition(".")[0]) >= NODE_MAJOR_MIN


def is_installed(package: str) -> bool:
    manifest = MODULES / package / "package.json"
    return manifest.exists() and json.loads(manifest.read_text())["version"] == PACKAGES[package]


def install_peers() -> None:
    require(has_node(), f"the peers need Node.js {NODE_MAJOR_MIN} or later, with npm, on the PATH")
    if not all(map(is_installed, PACKAGES)):
        MODULES.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(HERE / "package.json", MODULES.parent)
        # One of the packages' scripts would report the installation to its maker.
        flags = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
        subprocess.check_call(["npm", "install", *flags], cwd=MODULES.parent, stdout=sys.stderr)


def enter_own_network() -> None:
    """As root, runs this program again in a network that has only loopback."""
    if "PEERS_HAVE_OWN_NETWORK" in os.environ:
        output("ip", "link", "set", "lo", "up")
    elif os.getuid() == 0 and shutil.which("ip") and may_unshare():
        os.environ["PEERS_HAVE_OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv])
    else:
        print("The servers listen on loopback, but have no network of their own.", file=sys.stderr)


def may_unshare() -> bool:
    return subprocess.call(["unshare", "--net", "true"], stderr=subprocess.DEVNULL) == 0


def raise_file_limit() -> int:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return most
