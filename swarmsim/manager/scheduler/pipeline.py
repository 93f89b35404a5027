"""Runs the scheduler's filters on a node in order, and explains why a task found no node.

Follows SwarmKit's manager/scheduler/pipeline.go. The counts of rejected nodes are reset whenever a node passes. After
part of a group was placed, the explanation therefore covers only the nodes that were checked since.
"""

from __future__ import annotations

from .filters import FILTERS, Check, Reads, Wants
from .node_info import NodeInfo

PASSED = len(FILTERS)  # the verdict if no filter rejects the node

Counts = list[int]  # the number of nodes that each filter rejected
Checks = list[tuple[int, Check]]


class Pipeline:
    """The filters for tasks with the same requirements (pipeline.go `SetTask`).

    A *verdict* is the index of the first filter that rejects a node, or `PASSED`. The filters are grouped into three
    stages by the data that they read, so that callers can cache the results of the early stages.
    """

    __slots__ = ("_of_node", "_of_service", "_of_tasks")

    def __init__(self, requirements: Wants) -> None:
        self._of_node, self._of_tasks, self._of_service = (checks(requirements, reads) for reads in Reads)

    def fixed(self, info: NodeInfo) -> int:
        """Return the verdict of the filters that read only the node object."""
        return first_refusing(self._of_node, info, PASSED)

    def verdict(self, info: NodeInfo, fixed: int) -> int:
        """Combine `fixed`, the result of `node_verdict`, with the filters that read the node's tasks."""
        return first_refusing(self._of_tasks, info, fixed) if self._of_tasks else fixed

    def of_service(self, info: NodeInfo, verdict: int) -> int:
        """Combine the verdict of the first two stages with the filters that depend on the service."""
        return first_refusing(self._of_service, info, verdict) if self._of_service else verdict

    def process(self, info: NodeInfo) -> int:
        """Run all filters on the node and return the verdict (pipeline.go `Process`)."""
        return self.of_service(info, self.verdict(info, self.fixed(info)))


def checks(requirements: Wants, reads: Reads) -> Checks:
    """Return (filter index, predicate) for each applicable filter that reads this kind of data."""
    indexed = enumerate(zip(FILTERS, requirements, strict=True))
    return [(i, f.check(required)) for i, (f, required) in indexed if required is not None and f.reads is reads]


def first_refusing(checks: Checks, info: NodeInfo, verdict: int) -> int:
    """Return the index of the first check that rejects the node, if it is lower than the existing `verdict`."""
    for i, check in checks:
        if i > verdict:
            break
        if not check(info):
            return i
    return verdict


def no_counts() -> Counts:
    return [0] * len(FILTERS)


def explanation(refused: Counts) -> str:
    """Format the counts, largest first: `insufficient resources on 2 nodes; missing plugin on 1 node`."""
    by_count = sorted((-n, i) for i, n in enumerate(refused) if n)
    return "; ".join(FILTERS[i].explain(-n) for n, i in by_count)
