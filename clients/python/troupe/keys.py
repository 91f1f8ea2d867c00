"""The key files of a client."""

import contextlib
import os

KEY_LETTERS = 40


def check_readers(file: str) -> None:
    """As for nodes, a key of root may be readable by its group: container systems mount it so."""
    status = os.stat(file)
    if os.name == "posix" and status.st_mode & (0o004 if status.st_uid == 0 else 0o044):
        raise ValueError(f"other users can read {file}; run: chmod 600 {file}")


def read_keys(path: str) -> list[bytes]:
    """The public key of the cluster, and a client's secret key.

    While the cluster's key is replaced, its other public key follows.

    `path` is a folder of `troupe keys`, or one of its files NAME.key.
    """
    file = os.path.join(path, "admin.key") if os.path.isdir(path) else path
    keys = []
    for name in (os.path.join(os.path.dirname(file), "cluster.pub"), file):
        with open(name, "rb") as key:
            keys.append(key.read().strip())
    check_readers(file)
    rotation = os.path.join(os.path.dirname(file), "rotation.pub")
    with contextlib.suppress(FileNotFoundError), open(rotation, "rb") as both:
        words = both.read().removeprefix(b"\xef\xbb\xbf").split()
        keys += [key for key in words if key != keys[0]]
    return keys


class Keys:
    """Follows the files, so that a running client outlives a rotation. Thread-safe."""

    def __init__(self, path: str) -> None:
        self._keys = read_keys(path)
        self._path = os.path.abspath(path)

    def pairs(self) -> list[list[bytes]]:
        """Each public key that a node may listen with, together with the client's secret key.

        The last keys count while a file is missing or half written.
        """
        with contextlib.suppress(OSError):
            fresh = read_keys(self._path)
            if all(len(key) == KEY_LETTERS for key in fresh):
                self._keys = fresh
        cluster, secret, *others = self._keys
        return [[public, secret] for public in [cluster, *others]]
