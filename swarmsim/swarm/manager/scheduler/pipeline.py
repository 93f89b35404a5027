"""Runs the scheduler's filters on a node in order, and explains why a task found no node.

Follows SwarmKit's manager/scheduler/pipeline.go. The counts of rejected nodes are reset whenever a node passes. After
part of a group was placed, the explanation therefore covers only the nodes that were checked since.
"""

from .filters import FILTERS, Check, FilterInput, TaskRequirements
from .node_info import NodeInfo

PASSED = len(FILTERS)  # the verdict if no filter rejects the node

RefusalCounts = list[int]  # the number of nodes that each filter rejected
Checks = list[tuple[int, Check]]


class FilterPipeline:
    """The filters for tasks with the same requirements (pipeline.go `SetTask`).

    A *verdict* is the index of the first filter that rejects a node, or `PASSED`. The filters are grouped into three
    stages by the data that they read, so that callers can cache the results of the early stages.
    """

    __slots__ = ("_node_checks", "_service_checks", "_task_checks")

    def __init__(self, requirements: TaskRequirements) -> None:
        self._node_checks = build_checks(requirements, FilterInput.NODE)
        self._task_checks = build_checks(requirements, FilterInput.TASKS)
        self._service_checks = build_checks(requirements, FilterInput.SERVICE)

    def node_verdict(self, info: NodeInfo) -> int:
        """Return the verdict of the filters that read only the node object."""
        return first_refusing(self._node_checks, info, PASSED)

    def verdict(self, info: NodeInfo, node_verdict: int) -> int:
        """Combine the first stage's verdict with the filters that read the node's tasks."""
        return first_refusing(self._task_checks, info, node_verdict) if self._task_checks else node_verdict

    def service_verdict(self, info: NodeInfo, verdict: int) -> int:
        """Combine the verdict of the first two stages with the filters that depend on the service."""
        return first_refusing(self._service_checks, info, verdict) if self._service_checks else verdict

    def process(self, info: NodeInfo) -> int:
        """Run all filters on the node and return the verdict (pipeline.go `Process`)."""
        return self.service_verdict(info, self.verdict(info, self.node_verdict(info)))


def build_checks(requirements: TaskRequirements, reads: FilterInput) -> Checks:
    """Return (filter index, predicate) for each applicable filter that reads this kind of data."""
    indexed = enumerate(zip(FILTERS, requirements, strict=True))
    return [(i, f.check(required)) for i, (f, required) in indexed if required is not None and f.reads is reads]


def first_refusing(checks: Checks, info: NodeInfo, verdict: int) -> int:
    """Return the index of the first check that rejects the node, or `verdict` if that is lower or all checks pass."""
    for i, check in checks:
        if i > verdict:
            break
        if not check(info):
            return i
    return verdict


def zero_counts() -> RefusalCounts:
    return [0] * len(FILTERS)


def explanation(refused: RefusalCounts) -> str:
    """Format the counts, largest first: `insufficient resources on 2 nodes; missing plugin on 1 node`."""
    indices = sorted((i for i, count in enumerate(refused) if count), key=refused.__getitem__, reverse=True)
    return "; ".join(FILTERS[i].explain(refused[i]) for i in indices)
