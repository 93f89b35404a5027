"""Names the settings that decide each part of an outage, as a user would write them (docs/measures.md#settings).

A setting that is named decides its part of the outage. Changing it need not shorten the whole, because another wait may
take its place. Once the recovery has had to wait for something else, such as a node's return, the parts before that
wait have none. These are facts and not advice.

For example, a pinned replica must wait for its node, so the heartbeat is not named for it. Without `--all`, only the
three worst services get their settings.

Two waits that run side by side and end almost together are *tied*: shortening either alone gains nothing, so the part
names the settings of both. An image is pulled while its task is held back, and managers elect a leader while a node is
off.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from swarmsim.api.health import DEFAULT_INTERVAL, DEFAULT_RETRIES, DEFAULT_TIMEOUT, health_check
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, ContainerSpec
from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros, format_duration, format_size
from swarmsim.scenario.compose.measured import MEASURED
from swarmsim.scenario.compose.origin import x_sim_settings
from swarmsim.trace.events import (
    ContainerExited,
    ContainerNotKilled,
    FaultEnded,
    FaultStarted,
    ImagePulled,
    RestartScheduled,
)
from ..checks.result import RunResult
from ..history import ServiceOutage
from ..history.downtime import MIN_UPTIME
from ..history.leaderless import working_managers
from ..history.missing import HELD_BACK, Phase, outage_phases
from ..history.outage_causes import Blocker, hangs_on_storage, outage_causes
from ..history.reasons import ON_A_LOST_NODE, Reason
from ..history.settings import restart_limit, stop_first_setting
from ..history.step_function import Period, period_at
from ..history.unsuitable import Unsuitability, unsuitable_nodes
from .time_spent import last_probe_interval

#: These parts do not last a fixed time, but until something else happens.
_WAITS = (
    *ON_A_LOST_NODE, Reason.NO_LEADER, Reason.NODE_DOWN, Reason.NODE_PAUSED, Reason.NO_NODE, Reason.PENDING,
    Reason.NO_ADDRESS, Reason.NO_REGISTRY, Reason.NEED_UNMET, Reason.NOT_RESTARTED, Reason.REJECTED,
    Reason.FAILED_START, Reason.FAILING_SPEC,
)  # fmt: skip
_X_SIM_KEYS = {Reason.PULLING: "pull", Reason.STARTING: "start", Reason.NOT_LISTENING: "listen"}
#: Precedes a setting that must change together with the one before it.
TIED = "tied with "
#: An election ties with a node's return if it ends at most this much earlier: the node's agent must still register.
ELECTION_TIE: Micros = 2_000_000


def settings_of_parts(result: RunResult, name: str, outage: ServiceOutage, phases: Sequence[Phase]) -> list[list[str]]:
    """Return the settings of each phase."""
    desired = result.history.services.by_name[name].desired
    waits = [p.until for p in phases if _is_wait(p) and p.length >= MIN_UPTIME and not _is_election(result, p, phases)]
    deciding = [phase for phase in phases if phase.until >= max(waits, default=0)]
    if not outage.is_over or desired.at(outage.until) < desired.at(outage.until - 1):  # the replica never came back
        last = (phase for phase in phases if phase.until == outage.until)
        deciding = [phase for phase in last if phase.reason in (*_WAITS, Reason.HANGING)]
    settings = [list(_settings(result, name, outage, phase)) if phase in deciding else [] for phase in phases]
    for phase, own in zip(phases, settings, strict=True):
        if own and phase.length >= MIN_UPTIME:
            tied = [*_tied_with_pull(result, name, outage, phase), *_tied_election(result, phase)]
            own[1:1] = [TIED + setting for setting in dict.fromkeys(tied)]
    order = stop_first_setting(result.history, name, Period(outage.since, outage.until))
    if order and not any(phase.reason in (*ON_A_LOST_NODE, Reason.NO_LEADER) for phase in phases):
        settings[0].insert(0, order)  # it decides the whole outage
    return settings


def settings_of_wait(result: RunResult, name: str, outage: ServiceOutage, wait: str) -> list[str]:
    """Return the settings of the phases whose status has the code `wait`, and any that decides the whole outage."""
    phases = outage_phases(result.history, name, outage)
    order = stop_first_setting(result.history, name, Period(outage.since, outage.until))
    parts = zip(phases, settings_of_parts(result, name, outage, phases), strict=True)
    named = (s for phase, settings in parts for s in settings if phase.status.phase == wait or s == order)
    return list(dict.fromkeys(setting.removeprefix(TIED) for setting in named))


def _is_wait(phase: Phase) -> bool:
    return phase.reason in _WAITS and not phase.status.is_unnoticed


def _is_election(result: RunResult, phase: Phase, phases: Sequence[Phase]) -> bool:
    """Return whether a wait for a leader only follows from the return of the replica's node, and of no later one."""
    since = phase.until - phase.length
    follows = any(other.until == since and other.reason in ON_A_LOST_NODE and _is_wait(other) for other in phases)
    ends = (end for end in result.trace.of(FaultEnded) if since < end.at <= phase.until)
    return phase.reason is Reason.NO_LEADER and follows and not any(ends) and not _election_with_quorum(result, since)


def _election_with_quorum(result: RunResult, at: Micros) -> Period | None:
    """Return the time without a leader that includes `at`, if the managers needed no node to return to end it."""
    period = period_at(result.history.without_leader, at)
    parts = working_managers(result.history, period) if period else ()
    return period if all(2 * part.connected > part.members for part in parts) else None


def _tied_election(result: RunResult, phase: Phase) -> Iterator[str]:
    """Yield the election timeout if a node returns just as a leader is elected, who must restart its replica."""
    if phase.reason is Reason.NODE_OFF and _is_wait(phase):
        if _election_with_quorum(result, phase.until - min(phase.length, ELECTION_TIE)):
            cluster = result.scenario.cluster
            if cluster.raft.election:
                yield f"cluster.raft.election: {_format_range(cluster.raft.election)}"
            else:
                yield f"cluster.swarm.election_tick: {cluster.swarm.election_tick}"


def _tied_with_pull(result: RunResult, name: str, outage: ServiceOutage, phase: Phase) -> Iterator[str]:
    """Yield the settings of the other wait, if the phase ends with both a task's pull and its release."""
    replicas = result.history.replicas
    for replica in replicas.of(name).replicas.values():
        for (since, _, held), (released, _, status) in pairwise(replica.status.spans(outage.since, outage.until)):
            if not (held and status and held.reason in HELD_BACK and status.reason in _X_SIM_KEYS):
                continue
            pulled = replicas.tasks[status.event.event.task].latest.get(ImagePulled)
            if pulled is None or released - since < MIN_UPTIME:
                continue
            ends = (released, pulled.at, phase.until)
            if max(ends) - min(ends) >= MIN_UPTIME:
                continue
            if phase.reason is Reason.PULLING:
                node = result.history.nodes.by_name.get(held.node)
                other = held._replace(is_unnoticed=node is not None and node.state.at(released) is NodeState.DOWN)
            elif phase.reason is held.reason:
                other = status._replace(reason=Reason.PULLING)
            else:
                continue
            yield from _settings(result, name, outage, phase._replace(reason=other.reason, status=other))


def _settings(result: RunResult, name: str, outage: ServiceOutage, phase: Phase) -> Iterator[str]:
    history, event = result.history, phase.status.event.event
    spec = history.services.by_name[name].spec_at(phase.status.event.seq)
    container = result.container_specs.get(getattr(event, "task", ""))
    if phase.status.is_unnoticed:
        yield f"cluster.swarm.dispatcher_heartbeat: {format_duration(history.heartbeat.at(phase.until - 1))}"
    elif phase.reason is Reason.NOT_RESTARTED:
        limit = restart_limit(history, phase.status)
        if limit and history.replicas.tasks[event.task].has_answered:
            yield f"deploy.restart_policy.{limit}"
    elif _is_wait(phase):
        blockers = outage_causes(history, name, Period(outage.since, outage.until)).phases
        for blocker in (blocker for blocker in blockers if blocker.status.phase == phase.name):
            # The restart delay runs while the task is pending, and may have outlasted that.
            is_covered = blocker.decision and spec and blocker.length < spec.restart_delay + MIN_UPTIME
            if not (is_covered and outage.is_over):
                if outage.is_over:
                    yield from _fault_length(result, name, blocker, phase)
                yield from _placement(result, name, blocker)
    elif phase.reason is Reason.RESTART_DELAY:
        if isinstance(event, RestartScheduled) and spec and event.delay == spec.restart_delay:  # not a component's
            yield f"deploy.restart_policy.delay: {format_duration(event.delay)}"
    elif phase.reason in (Reason.STOPPING, Reason.OLD_TASK):
        yield from _stop(result, name, Period(outage.since, phase.until))
    elif container is not None and phase.reason in _X_SIM_KEYS:
        check = health_check(container) if phase.reason is Reason.NOT_LISTENING else None
        if check is None or event.takes > last_probe_interval(check, 1)[1]:  # or else it waits for its first probe
            yield _x_sim(result, name, container, _X_SIM_KEYS[phase.reason])
    elif container is not None and phase.reason in (Reason.NOT_HEALTHY, Reason.HANGING):
        yield from _health(result, name, container, phase)


def _fault_length(result: RunResult, name: str, blocker: Blocker, phase: Phase) -> Iterator[str]:
    """Yield the length of the fault whose end let the recovery go on, or else the drain or pause that outlasted it."""
    near_end = blocker.period.until - 1 - min(MIN_UPTIME, blocker.length // 2)
    nodes = [node for node in unsuitable_nodes(result.history, name, blocker.status, near_end) if node.since]
    if nodes and all(node.state in (Unsuitability.DRAINED, Unsuitability.PAUSED) for node in nodes):
        entries = ((node.name, node.since and result.history.entry_behind(node.since.seq)) for node in nodes)
        yield from (f"{entry.verb}: {node}" for node, entry in entries if entry and entry.label)
        return
    ended = (e for e in blocker.entries if e.ended_at is not None and blocker.period.since < e.ended_at <= phase.until)
    last = max(ended, key=lambda entry: entry.ended_at or 0, default=None)
    if last is None or not isinstance(last.event, FaultStarted) or not last.event.duration or result.scenario.has_rates:
        return
    members = result.history.reachability.membership.at(blocker.at).members
    has_quorum = 2 * len({node for entry in blocker.entries for node in entry.nodes if node in members}) < len(members)
    if not (phase.reason is Reason.NO_LEADER and has_quorum) and last.ended_at == last.at + last.event.duration:
        yield f"for: {format_duration(last.event.duration)} ({last.label})"


def _placement(result: RunResult, name: str, blocker: Blocker) -> Iterator[str]:
    """Yield the keys for which the scheduler refused the working nodes."""
    spec, decision = result.history.services.by_name[name].spec_at(blocker.status.event.seq), blocker.decision
    if spec is None or decision is None or spec.mode == "global":
        return
    keys = {
        "constraints": f"deploy.placement.constraints: [{', '.join(spec.constraints)}]",
        "max_replicas": f"deploy.placement.max_replicas_per_node: {spec.max_per_node}",
    }
    yield from (keys[refusal] for refusal, _, _ in decision.refusals if refusal in keys)
    for resource, amount, _ in decision.lacks:
        if resource in ("cpus", "memory"):
            value = f"{amount / 1e9:g}" if resource == "cpus" else format_size(amount)
            yield f"deploy.resources.reservations.{resource}: {value}"


def _stop(result: RunResult, name: str, period: Period) -> Iterator[str]:
    """Yield the setting that decided how long the period's last container took to stop."""
    exits = (r for r in result.trace.of(ContainerExited) if period.since < r.at <= period.until)
    last = max((r for r in exits if r.event.service == name), default=None)
    if last and last.event.signalled_at is not None and (container := result.container_specs.get(last.event.task)):
        if any(r.event.task == last.event.task for r in result.trace.of(ContainerNotKilled)):
            return  # it survived SIGKILL, so the end of that fault decided
        if last.at - last.event.signalled_at >= container.stop_grace:
            yield f"stop_grace_period: {format_duration(container.stop_grace)}"
        else:
            yield _x_sim(result, name, container, "stop")


def _health(result: RunResult, name: str, container: ContainerSpec, phase: Phase) -> Iterator[str]:
    check, waited = health_check(container), phase.until - phase.status.event.at
    if check is None:
        if not hangs_on_storage(result.history, phase.status.event):
            yield "healthcheck (none)"
    elif phase.reason is Reason.HANGING or phase.status.event.event.health == "unhealthy":
        yield f"healthcheck.interval: {format_duration(check.interval or DEFAULT_INTERVAL)}"
        if phase.reason is Reason.HANGING:
            yield f"healthcheck.timeout: {format_duration(check.timeout or DEFAULT_TIMEOUT)}"
        yield f"healthcheck.retries: {check.retries or DEFAULT_RETRIES}"
    else:
        key, interval = last_probe_interval(check, waited)
        ready: Micros = max(container.behaviour.health or container.behaviour.listen)
        if waited - ready >= MIN_UPTIME:
            yield f"healthcheck.{key}: {format_duration(interval)}"
        if container.behaviour.health and ready > interval:
            yield _x_sim(result, name, container, "health")


def _x_sim(result: RunResult, name: str, container: ContainerSpec, key: str) -> str:
    value, given = getattr(container.behaviour, key), x_sim_settings(result.scenario.stack.part_defining(name), name)
    if key not in given and value == getattr(DEFAULT_BEHAVIOUR, key):
        return f"x-sim.{key} (assumed)"
    text = f"x-sim.{key}: {_format_range(value)}"
    return f"{text} (measured)" if key not in given and MEASURED in given else text


def _format_range(times: tuple[Micros, Micros]) -> str:
    return "..".join(dict.fromkeys(map(format_duration, times)))
