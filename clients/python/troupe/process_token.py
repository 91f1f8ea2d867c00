"""The names by which a node tells the connections of one process from those of others."""

import os
import secrets

_token = secrets.token_hex(8)


def _renew() -> None:
    global _token
    _token = secrets.token_hex(8)


def connection_name() -> str:
    """A new name. Its part before the last "-" is the same only within this process.

    A draining node serves all connections of a process whose worker is busy. Processes in
    containers often share their id, so that only helps the readers of a log.
    """
    return f"py-{os.getpid()}-{_token}-{secrets.token_hex(8)}"


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_renew)
