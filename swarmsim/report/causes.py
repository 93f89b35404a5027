"""Why something is as it is: the events that made it so, back to a fault, a step or the start (`swarmsim why`)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ..api.values import Micros
from ..checks import FailingContainers
from ..checks.verdict import Verdict, seconds
from ..errors import SwarmsimError
from ..history import History
from ..history.missing import Shortfall, shortfall
from ..history.stages import Stage
from ..scenario.words import count_of, did_you_mean, listed
from ..trace import events as ev
from ..trace.recorder import Recorded
from .chain import chain
from .columns import WIDTH, wrap
from .partitions import MAX_NAMES, explain_partitions
from .phrases import both
from .pipeline import task_table

#: Events that make a node what it is, a task, and a service.
OF_NODES = (
    ev.HostCrashed,
    ev.EngineStarting,
    ev.HostStarted,
    ev.NodeLeft,
    ev.NodeChanged,
    ev.RoleTaken,
    ev.ManagerStopped,
    ev.NodeStopped,
    ev.LeaderUnknown,
    ev.GossipKeysOutdated,
)
#: In a Raft-only cluster a server is described by its role.
OF_SERVERS = (ev.RaftRestarted, ev.BecameFollower, ev.BecamePreCandidate, ev.BecameCandidate, ev.BecameLeader)
OF_TASKS = (
    ev.TaskChanged,
    ev.TaskPlaced,
    ev.TaskNotPlaced,
    ev.TaskNotAllocated,
    ev.RestartScheduled,
    ev.RestartRefused,
    ev.ContainerStarted,
    ev.ContainerExited,
    ev.ContainerRecovered,
)
OF_SERVICES = (ev.ServiceChanged, ev.ContainerStarted, ev.ContainerExited, ev.ContainerRecovered)
OF_LEADERS = (ev.SwarmReady, ev.BecameLeader, ev.SteppedDown, ev.HostCrashed, ev.ManagerStopped, ev.NodeLeft)
#: The most groups of missing replicas that get a chain of causes. Further groups get one line each.
MAX_CHAINS = 5


def causes(history: History, verdicts: Iterable[Verdict], subject: str, at: Micros | None = None) -> list[str]:
    """The chain of a task, a node, a service, `leader` or a check, as it is at `at` (default: the end)."""
    at = history.end if at is None else at
    broken = _of_check(history, verdicts, subject)
    if broken is None and subject not in history.nodes.by_name and (missing := shortfall(history, subject, at)):
        return [*_missing_lines(history, subject, missing, at), *_network_lines(history, at)]
    found = broken or _latest(history, subject, at)
    if found is None:
        raise SwarmsimError(_unknown(history, verdicts, subject, at))
    lines = [*_chain_lines(history, subject, found, at), *_network_lines(history, at)]
    task = history.tasks.by_id.get(getattr(found.event, "task", ""))
    if task is not None and subject in (task.last.name, task.last.task):
        lines += ["", *task_table(history, task, at)]
    return lines


def _chain_lines(history: History, subject: str, found: Recorded, at: Micros) -> list[str]:
    first, *before = chain(history, found.seq)
    lines = [f"{subject} at {seconds(at)}: {first.text} (at {seconds(first.at)})"]
    for one in before:
        lines += wrap(one.text, WIDTH, f"{one.at / 1e6:9.3f}  because ", " " * 19)
    if not before:
        lines.append("           the trace records no earlier cause")
    return lines


def _network_lines(history: History, at: Micros) -> list[str]:
    texts = explain_partitions(history, at)
    return [line for text in texts for line in wrap(f"network at {seconds(at)}: {text}", WIDTH, then="  ")]


def _missing_lines(history: History, service: str, missing: Shortfall, at: Micros) -> list[str]:
    """One chain for each group of missing replicas, and the leader's chain if there is no leader to replace them."""
    lines = [f"{service} at {seconds(at)}: {missing.available} of {count_of(missing.desired, 'replica')} available"]
    without_task = missing.desired - missing.available - sum(len(group.names) for group in missing.groups)
    for number, (reason, event, names) in enumerate(missing.groups):
        heading = f"{len(names)} missing ({both(names, MAX_NAMES)})" if names else f"{without_task} missing"
        lines += ["", f"{heading}: {reason}"] if number <= MAX_CHAINS else [f"{heading}: {reason}"]
        if number < MAX_CHAINS:
            lines += _chain_lines(history, names[0] if names else service, event, at)
    if not history.nodes.leader.at(at) and (lost := _of_leader(history, at)):
        lines += ["", "no task is created or replaced while the swarm has no leader"]
        lines += _chain_lines(history, "leader", lost, at)
    return lines


def _latest(history: History, subject: str, at: Micros) -> Recorded | None:
    """The last event up to then that made it what it is."""
    if subject == "leader":
        return _of_leader(history, at)
    failing = _failing(history, subject, at)
    if failing is not None:
        return failing
    tasks = [t for t in history.tasks.by_id.values() if subject in (t.last.name, t.last.task) and t.created_at <= at]
    if tasks:  # a slot's newest
        newest = max(tasks, key=lambda task: (task.created_at, task.last.generation)).last.task
        return _last(history, OF_TASKS, at, lambda e: e.task == newest)
    if subject in history.nodes.by_name:
        return _of_node(history, subject, at)
    if subject in history.services.by_name:
        return _last(history, OF_SERVICES, at, lambda e: e.service == subject)
    return None


def _failing(history: History, subject: str, at: Micros) -> Recorded | None:
    """If a container of that task or service runs without working, this says more than that it runs."""
    containers = FailingContainers()
    for recorded in history.trace.of(*containers.handlers):
        if recorded.at <= at:
            containers.handlers[type(recorded.event)](recorded)
    return next(
        (r for r in containers.by_task.values() if subject in (r.event.task, r.event.name, r.event.service)), None
    )


def _last(history: History, kinds: tuple[type, ...], at: Micros, fits: Any) -> Recorded | None:
    return next((r for r in reversed(list(history.trace.of(*kinds))) if r.at <= at and fits(r.event)), None)


def _of_node(history: History, name: str, at: Micros) -> Recorded | None:
    """A write that changed nothing visible explains nothing, unless it is all that is known of the node."""
    kinds = (*OF_NODES, *OF_SERVERS) if history.only_raft else OF_NODES
    found = [r for r in history.trace.of(*kinds) if r.at <= at and r.event.node == name]
    changes = [r for r in found if r.seq not in history.actions or history.actions[r.seq].stage is not Stage.STORE]
    return next(reversed(changes or found[:1]), None)


def _of_leader(history: History, at: Micros) -> Recorded | None:
    """What gave the swarm the leader that it has then, or took the last one away."""
    leader = history.nodes.leader
    since = max((time for time in leader.times if time <= at), default=0)
    name = leader.at(at) or leader.at(since - 1)
    return _last(history, OF_LEADERS, since, lambda e: name in (getattr(e, "node", ""), getattr(e, "leader", "")))


def _of_check(history: History, verdicts: Iterable[Verdict], subject: str) -> Recorded | None:
    """The first event that broke a check."""
    broken = [one for verdict in verdicts if verdict.name == subject for one in verdict.broken]
    return history.trace[min(broken, key=lambda one: one.seq).seq] if broken else None


def _unknown(history: History, verdicts: Iterable[Verdict], subject: str, at: Micros) -> str:
    failed = next((verdict for verdict in verdicts if verdict.name == subject and not verdict.passed), None)
    if failed is not None:
        return (
            f"`{subject}` is {failed.state} ({failed.seen}), but no single event caused that; "
            "ask about a task, a node, a service or `leader`"
        )
    if any(verdict.name == subject for verdict in verdicts):
        return f"`{subject}`: no event violated this check; ask about a task, a node, a service or `leader`"
    tasks = [life.last.name for life in history.tasks.by_id.values()]
    known = ["leader", *history.nodes.by_name, *history.services.by_name, *dict.fromkeys(tasks)]
    if subject in known or subject in history.tasks.by_id:
        return f"nothing has happened to `{subject}` by {seconds(at)}" + "; ask about a later time" * (at < history.end)
    close = did_you_mean(subject, known)
    return f"`{subject}` is not in this run; " + (
        f"did you mean `{close}`?" if close else f"choose from {listed(known)}"
    )
