"""The list of operational events: what happens to the processes, files, configuration and network of a deployment, and what its
operators and neighbors do.

An event is a function of a deployment, its ledger and a random generator. It starts with a healthy deployment that clients are
writing to, and ends once it has undone its faults and run the commands that the manual prescribes. Unless it tells the ledger
otherwise, it must lose no acknowledged write.
"""

from . import configuration, files, neighbors, network, operators, processes
from .registry import EVENTS

__all__ = ["EVENTS", "configuration", "files", "neighbors", "network", "operators", "processes"]
