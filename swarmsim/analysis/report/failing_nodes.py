"""Describes the nodes that could not start a task or stop a container, and the command that shows it in Docker."""

from swarmsim.api.grouping import group_pairs
from swarmsim.text import count_of, join_and, with_short_digests
from swarmsim.trace.events import ContainerNotKilled, NodeFailedTask
from ..history import History

#: The maximum number of nodes, services or tasks that a sentence names.
MAX_NAMES = 4


def affected_services(history: History) -> set[str]:
    return {recorded.event.service for recorded in history.trace.of(NodeFailedTask, ContainerNotKilled)}


def failures_by_error(history: History) -> dict[str, list[NodeFailedTask]]:
    return group_pairs((recorded.event.error, recorded.event) for recorded in history.trace.of(NodeFailedTask))


def describe_failing_nodes(history: History) -> list[str]:
    """Return a sentence for each error with which nodes failed tasks, and one about containers that survive SIGKILL."""
    by_error = failures_by_error(history)
    sentences = [describe_failures(failures) for failures in list(by_error.values())[:MAX_NAMES]]
    if len(by_error) > MAX_NAMES:
        sentences.append(f"and {count_of(len(by_error) - MAX_NAMES, 'more error')} with which nodes failed tasks")
    if survivors := [recorded.event for recorded in history.trace.of(ContainerNotKilled)]:
        sentences.append(describe_survivors(survivors, history))
    return sentences


def describe_failures(failures: list[NodeFailedTask]) -> str:
    nodes = list(dict.fromkeys(failure.node for failure in failures))
    services = list(dict.fromkeys(failure.service for failure in failures))
    tasks = count_of(len({failure.task for failure in failures}), "task")
    what = f"{join_and(nodes, MAX_NAMES)} could not start {tasks} of {join_and(services, MAX_NAMES)}"
    command = f"docker service ps --no-trunc {services[0]}"
    return f"{what}, which `docker node ls` does not show. `{command}` prints: {with_short_digests(failures[0].error)}"


def describe_survivors(survivors: list[ContainerNotKilled], history: History) -> str:
    names = join_and(list(dict.fromkeys(f"{e.name} on {e.node}" for e in survivors)), MAX_NAMES)
    left = [e for e in survivors if e.task in history.tasks.containers]
    if left:
        truth = f"`docker ps` on {left[0].node} still lists the container"
    else:
        truth = f"`docker ps` on {survivors[0].node} listed the container until it ended"
    return f"Docker could not kill {names}, which `docker service ls` does not show; {truth}"
