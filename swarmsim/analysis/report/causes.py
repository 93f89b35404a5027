"""Explains the state of a task, node, service, leader or check, for `swarmsim why`.

Finds the event that led to that state, and follows its causes back to a fault, a step or the start of the run.
"""

from collections.abc import Callable, Iterable
from itertools import takewhile

from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeRole, NodeState
from swarmsim.api.values import Micros
from swarmsim.blocks import block_lines
from swarmsim.errors import SwarmsimError
from swarmsim.swarm.agent.session import BACKOFF_MAX, RPC_TIMEOUT
from swarmsim.text import (
    count_of,
    format_exact,
    format_names,
    format_seconds,
    format_timestamp,
    join_and,
    suggest,
    with_short_digests,
    wrap,
)
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..checks import ConvergenceWatch, FailingContainers, dispatch_events
from ..checks.expectations.cause_texts import because_of, describe_duplicates_at
from ..checks.expectations.outage_texts import describe_worst, explain_in_full
from ..checks.verdict import INVARIANTS, Verdict
from ..history import History, View
from ..history.downtime import outage_periods
from ..history.leaderless import faults_behind
from ..history.missing import shortfall
from ..history.reasons import Reason
from ..history.stages import Stage
from ..history.step_function import Period, period_at
from ..history.traffic import service_of
from .chain import chain, without_loops
from .columns import WIDTH, wrap_each
from .hidden_outages import describe_hidden_outage_at
from .old_addresses import explain_old_addresses
from .partitions import MAX_NAMES, explain_partitions
from .phrases import ONE_MINUTE_LIMIT
from .pipeline import task_table

#: The events that can explain the state of each kind of subject.
NODE_EVENTS = (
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
    ev.NodeFailedTask,
    ev.ContainerNotKilled,
)
#: In a Raft-only cluster a server is described by its role.
RAFT_SERVER_EVENTS = (ev.RaftRestarted, ev.BecameFollower, ev.BecamePreCandidate, ev.BecameCandidate, ev.BecameLeader)
TASK_EVENTS = (
    ev.TaskChanged,
    ev.TaskPlaced,
    ev.TaskNotPlaced,
    ev.TaskNotAllocated,
    ev.RestartScheduled,
    ev.RestartRefused,
    ev.NetworkSyncAwaited,
    ev.NetworkSyncEnded,
    ev.ContainerStarted,
    ev.ContainerExited,
    ev.ContainerRecovered,
)
SERVICE_EVENTS = (ev.ServiceChanged, ev.ContainerStarted, ev.ContainerExited, ev.ContainerRecovered)
LEADER_EVENTS = (ev.SwarmReady, ev.BecameLeader, ev.SteppedDown, ev.HostCrashed, ev.ManagerStopped, ev.NodeLeft)
#: The maximum number of groups of missing replicas that get a chain of causes. Further groups get one line each.
MAX_CHAINS = 5


def explain_causes(history: History, verdicts: Iterable[Verdict], subject: str, at: Micros | None = None) -> list[str]:
    """Return the lines that explain a task, node, service, check or `leader` at time `at` (default: the end)."""
    at = history.end if at is None else at
    verdicts = list(verdicts)
    violation = _find_violation(history, verdicts, subject)
    if violation is None and subject not in history.nodes.by_name and (missing := _missing_lines(history, subject, at)):
        hidden = describe_hidden_outage_at(history, subject, at)
        return [
            *missing,
            *_update_lines(history, subject, at),
            *_network_lines(history, at),
            *wrap_each([hidden], "    "),
        ]
    latest = violation or _find_latest_event(history, subject, at)
    if latest is None:
        raise SwarmsimError(_no_answer_message(history, verdicts, subject, at))
    lines = wrap_each(describe_duplicates_at(history, subject, at), "    ")
    lines += _chain_lines(history, subject, latest, at)
    if violation is not None:
        lines += _invariant_lines(verdicts, subject)
    if violation is None and type(latest.event) is ev.NodeChanged:
        lines += _session_lines(history, latest, at)
    if subject == "leader":
        lines += _quorum_lines(history, at)
    if subject in history.services.by_name and subject not in history.nodes.by_name:
        lines += _update_lines(history, subject, at)
    lines += [*_overlap_lines(history, subject, at), *_network_lines(history, at)]
    task = history.tasks.by_id.get(getattr(latest.event, "task", ""))
    if task is not None and subject in (task.last.name, task.last.task):
        lines += ["", *task_table(history, task, at)]
    return lines


def _chain_lines(history: History, subject: str, recorded: Recorded, at: Micros) -> list[str]:
    first, *earlier = without_loops(chain(history, recorded.seq), history)
    lines = [f"{subject} at {format_seconds(at)}: {first.text} (at {format_seconds(first.at)})"]
    width = max(9, len(format_timestamp(first.at)))
    for cause in earlier:
        lines += wrap(cause.text, WIDTH, f"{format_timestamp(cause.at):>{width}}  because ", " " * (width + 10))
    if not earlier:
        lines.append("           the trace records no earlier cause")
    return lines


def _session_lines(history: History, change: Recorded, at: Micros) -> list[str]:
    """Explain a worker that is late, or was, because its agent also tries managers that do not answer."""
    node, network = change.event.node, history.reachability
    until = change.at if change.event.state is NodeState.READY else at
    registered = _find_last(history, (ev.NodeRegistered,), until - 1, lambda e: e.node == node)
    since = registered.at if registered else 0
    kinds = (ev.SessionFailed, ev.HostCrashed, ev.HostStarted, ev.NodeStopped, ev.NodeLeft)
    events = [r for r in history.trace.of(*kinds) if r.event.node == node and since < r.at < until]
    is_trying = bool(events) and type(events[-1].event) in (ev.SessionFailed, ev.HostStarted)
    if not is_trying or change.event.role is NodeRole.MANAGER or change.event.action == "REMOVE":
        return []
    waited = until - max(events[-1].at, *(time for time in history.nodes.leader.times if time <= until), 0)
    known = network.membership.at(events[0].at).members
    silent = [name for name in known if not network.is_up(name, until) or network.is_blocked(node, name, until)]
    if waited < RPC_TIMEOUT or not history.nodes.leader.at(until) or not 0 < len(silent) < len(known):
        return []
    text = (
        f"{node} had no session for {format_seconds(waited)} while the swarm had a leader. It tries the managers of "
        f"its last session at random, including {join_and(silent)}, which it cannot reach. Each failed attempt takes "
        f"up to {format_exact(RPC_TIMEOUT)}, plus a backoff of up to {format_exact(BACKOFF_MAX)}."
    )
    return wrap_each([text], "    ")


def _invariant_lines(verdicts: Iterable[Verdict], subject: str) -> list[str]:
    """Say which invariant the event violated. That may involve an event that is no cause, such as an undone command."""
    places = [place for verdict in verdicts if verdict.name == subject == INVARIANTS for place in verdict.broken]
    return wrap_each(f"violation: {place.text}" for place in places)


def _update_lines(history: History, service: str, at: Micros) -> list[str]:
    """Name the task that cannot start, if the service's update is waiting for one."""
    if (
        service not in history.services.by_name
        or history.services.by_name[service].update.at(at) not in UPDATE_IN_PROGRESS
    ):
        return []
    watch = ConvergenceWatch()
    for recorded in takewhile(lambda recorded: recorded.at <= at, history.trace):
        watch.on_event(recorded)
    wait = watch.describe_update_wait(service)
    return wrap_each([f"the update {wait}"], "    ") if wait else []


def _overlap_lines(history: History, subject: str, at: Micros) -> list[str]:
    """Explain the last time that a task of this service or slot was started while its predecessor still ran."""
    waits = [wait for wait in history.expired_waits if wait.recorded.at <= at]
    for recorded, name, old_node in reversed(waits):
        if subject in (name, service_of(name), recorded.event.task):
            overlap = f"{name} started at {format_seconds(recorded.at)} while the old task ran on {old_node}"
            return wrap_each([f"{overlap}: {ONE_MINUTE_LIMIT}"])
    return []


def _network_lines(history: History, at: Micros) -> list[str]:
    texts = [*explain_partitions(history, at), *explain_old_addresses(history, at)]
    return wrap_each(f"network at {format_seconds(at)}: {text}" for text in texts)


def _missing_lines(history: History, service: str, at: Micros) -> list[str]:
    """Return a chain for each group of missing or unreachable replicas, and one for the leader if there is none."""
    missing = shortfall(history, service, at, View.REACHABLE)
    if missing is None:
        return []
    available = history.replicas.of(service).counts[View.AVAILABLE].at(at)
    scope = " from every node" if any(group.status.reason is Reason.SOME_ROUTES for group in missing.groups) else ""
    end = f", {missing.available} reachable{scope}" if missing.available < available else ""
    lines = [f"{service} at {format_seconds(at)}: {available} of {count_of(missing.desired, 'replica')} available{end}"]
    lines += wrap_each(describe_duplicates_at(history, service, at), "    ")
    for index, (status, names, number) in enumerate(missing.groups):
        heading = f"{number} missing ({join_and(names, MAX_NAMES)})" if names else f"{number} missing"
        if index <= MAX_CHAINS:  # a blank line goes before each chain, and after the last chain
            lines.append("")
        lines += wrap(f"{heading}: {with_short_digests(status.text)}", WIDTH, then="    ")
        if index < MAX_CHAINS:
            lines += _chain_lines(history, names[0] if names else service, status.event, at)
    if not history.nodes.leader.at(at) and (leader_lost := _find_leader_event(history, at)):
        lines += ["", "no task is created or replaced while the swarm has no leader"]
        lines += _chain_lines(history, "leader", leader_lost, at)
    return [*lines, *_quorum_lines(history, at)]


def outage_lines(history: History, service: str, at: Micros | None = None) -> list[str]:
    """Name the causes of the outage that is under way, as far as it has come, or else of the last one."""
    if service not in history.services.by_name or service in history.nodes.by_name:  # a node takes precedence
        return []
    at = history.end if at is None else at
    view = View.AVAILABLE if shortfall(history, service, at) else View.REACHABLE
    outages = [outage for outage in outage_periods(history, service, view) if outage.since <= at]
    if not outages or (outages[-1].until <= at and shortfall(history, service, at, view)):
        return []  # there was none, or the replicas that are missing now are only starting
    since, until = outages[-1]
    sentences = explain_in_full(history, service, Period(since, min(until, at + 1)), view)
    if at >= until:
        sentences.append(describe_worst(history, service, outages[-1], view))
    heading = "this outage, so far:" if at < until else f"the last outage, which ended at {format_seconds(until)}:"
    return ["", *block_lines(heading, (), list(map(with_short_digests, sentences)))] if sentences else []


def _quorum_lines(history: History, at: Micros) -> list[str]:
    """Name the faults because of which no leader can commit. The chain of a stopped manager may lead elsewhere."""
    leaderless = period_at(history.without_leader, at)
    if leaderless is None or not (faults := faults_behind(history, [Period(at, at + 1)])):
        return []
    return wrap_each([f"no leader can commit since {format_seconds(leaderless.since)}{because_of(faults)}"], "    ")


def _find_latest_event(history: History, subject: str, at: Micros) -> Recorded | None:
    """Return the last event up to `at` that determined the state of the subject."""
    if subject == "leader":
        return _find_leader_event(history, at)
    failing = _find_failure(history, subject, at)
    if failing is not None:
        return failing
    tasks = [t for t in history.tasks.by_id.values() if subject in (t.last.name, t.last.task) and t.created_at <= at]
    if tasks:  # a name such as `web.1` means the newest task in that slot
        newest = max(tasks, key=lambda task: (task.created_at, task.last.generation)).last.task
        return _find_last(history, TASK_EVENTS, at, lambda e: e.task == newest)
    if subject in history.nodes.by_name:
        return _find_node_event(history, subject, at)
    if subject in history.services.by_name:
        return _find_last(history, SERVICE_EVENTS, at, lambda e: e.service == subject)
    return None


def _find_failure(history: History, subject: str, at: Micros) -> Recorded | None:
    """Return the event at which a running container of this task or service began to fail, if it still fails."""
    containers = FailingContainers()
    dispatch_events((r for r in history.trace.of(*containers.handlers) if r.at <= at), [containers])
    failures = containers.by_task.values()
    return next((r for r in failures if subject in (r.event.task, r.event.name, r.event.service)), None)


def _find_last(history: History, kinds: tuple[type, ...], at: Micros, matches: Callable[..., bool]) -> Recorded | None:
    return next((r for r in reversed(list(history.trace.of(*kinds))) if r.at <= at and matches(r.event)), None)


def _find_node_event(history: History, name: str, at: Micros) -> Recorded | None:
    """Return the last event that visibly changed the node, or else the node's first event."""
    kinds = (*NODE_EVENTS, *RAFT_SERVER_EVENTS) if history.is_raft_only else NODE_EVENTS
    events = [r for r in history.trace.of(*kinds) if r.at <= at and r.event.node == name]
    events = [r for r in events if r.seq not in history.nodes.former_writes]  # from before it joined again
    # `Stage.STORE` marks a write that changed nothing visible.
    changes = [r for r in events if r.seq not in history.actions or history.actions[r.seq].stage is not Stage.STORE]
    if changes:
        return changes[-1]
    return events[0] if events else None


def _find_leader_event(history: History, at: Micros) -> Recorded | None:
    """Return the event that gave the swarm the leader it has at `at`, or that removed the last leader."""
    leader = history.nodes.leader
    since = max((time for time in leader.times if time <= at), default=0)
    name = leader.at(at) or leader.at(since - 1)
    return _find_last(
        history, LEADER_EVENTS, since, lambda e: name in (getattr(e, "node", ""), getattr(e, "leader", ""))
    )


def _find_violation(history: History, verdicts: Iterable[Verdict], subject: str) -> Recorded | None:
    """Return the first event that violated the check named `subject`."""
    violations = [violation for verdict in verdicts if verdict.name == subject for violation in verdict.broken]
    return history.trace[min(violations, key=lambda violation: violation.seq).seq] if violations else None


def _no_answer_message(history: History, verdicts: Iterable[Verdict], subject: str, at: Micros) -> str:
    failed = next((verdict for verdict in verdicts if verdict.name == subject and not verdict.passed), None)
    advice = "ask about a task, a node, a service or `leader`"
    if failed is not None:
        return f"`{subject}` is {failed.state} ({failed.seen}), but no single event caused that; {advice}"
    if any(verdict.name == subject for verdict in verdicts):
        return f"`{subject}`: no event violated this check; {advice}"
    tasks = [task.last.name for task in history.tasks.by_id.values()]
    known = ["leader", *history.nodes.by_name, *history.services.by_name, *dict.fromkeys(tasks)]
    if subject in known or subject in history.tasks.by_id:
        hint = "; ask about a later time" if at < history.end else ""
        return f"nothing has happened to `{subject}` by {format_seconds(at)}{hint}"
    known = [*(verdict.name for verdict in verdicts if verdict.broken), *known]
    hint = suggest(subject, known, f"choose from {format_names(known)}")
    return f"`{subject}` is not in this run; {hint}"
