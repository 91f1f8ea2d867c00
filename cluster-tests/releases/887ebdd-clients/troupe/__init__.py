"""Talk to a Troupe cluster from Python.

    import troupe

    with troupe.Client("tcp://127.0.0.1:7400") as cluster:
        cluster.send("counter/hits", "Increment", {"by": 2})
        print(cluster.ask("counter/hits", "Get"))
"""
from troupe.client import Client
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused, TroupeError

__all__ = ["Client", "MayHaveRun", "NotConnected", "NotRun", "Refused", "TroupeError"]
