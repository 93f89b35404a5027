"""Lists the SwarmKit limitations: states from which a real swarm does not recover without an operator.

Read `base` first, which defines a `Limitation`. `updates`, `tasks` and `nodes` hold the entries, each with a predicate
that recognizes the problems it causes. docs/reference/limitations.md is generated from the entries, and each has a
scenario in `scenarios/limitations`. A problem that no entry explains is a violation.
"""

from . import nodes, tasks, updates
from .base import Limitation

LIMITATIONS: tuple[Limitation, ...] = (*updates.LIMITATIONS, *tasks.LIMITATIONS, *nodes.LIMITATIONS)

__all__ = ["LIMITATIONS", "Limitation"]
