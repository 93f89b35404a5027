"""Finds the periods in which one replica had two containers, as when a node that is marked DOWN keeps running."""

from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.states import NodeState
from swarmsim.trace.events import ContainerExited, ContainerStarted
from .step_function import FOREVER, Period

if TYPE_CHECKING:
    from . import History


class Duplicate(NamedTuple):
    """Two containers of one replica. The old one is that of the task that was created first."""

    service: str
    replica: str
    old_node: str
    period: Period  # it ends at `FOREVER` if both containers run at the end
    is_abandoned: bool  # the old node was marked DOWN, so the managers did not wait for the container


def read_duplicates(history: History) -> list[Duplicate]:
    """Return the duplicates of all services, in the order in which they begin."""
    duplicates: list[Duplicate] = []
    running: dict[str, dict[str, str]] = {}  # by replica and then by task: the node of each container
    ongoing: dict[str, list[int]] = {}  # by task: the indexes of its duplicates
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        containers = running.setdefault(e.name, {})
        if type(e) is ContainerExited:
            containers.pop(e.task, None)
            for index in ongoing.pop(e.task, ()):
                since, until = duplicates[index].period
                duplicates[index] = duplicates[index]._replace(period=Period(since, min(until, recorded.at)))
            continue
        for task, node in containers.items():
            ongoing.setdefault(task, []).append(len(duplicates))
            ongoing.setdefault(e.task, []).append(len(duplicates))
            is_late = history.tasks.by_id[e.task].created_at < history.tasks.by_id[task].created_at
            old_node = e.node if is_late else node
            is_down = history.nodes.by_name[old_node].state.at(recorded.at) is NodeState.DOWN
            duplicates.append(Duplicate(e.service, e.name, old_node, Period(recorded.at, FOREVER), is_down))
        containers[e.task] = e.node
    return [duplicate for duplicate in duplicates if duplicate.period.length]
