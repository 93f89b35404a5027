"""The catalogue of SwarmKit limitations: states that a real swarm does not recover from without an operator.

`updates`, `tasks` and `nodes` hold the entries. docs/limitations.md is generated from them, and each has a scenario in
`scenarios/limitations`. A problem that no entry explains is a violation.
"""

from __future__ import annotations

from . import nodes, tasks, updates
from .base import Limitation

LIMITATIONS: tuple[Limitation, ...] = (*updates.LIMITATIONS, *tasks.LIMITATIONS, *nodes.LIMITATIONS)

__all__ = ["LIMITATIONS", "Limitation"]
