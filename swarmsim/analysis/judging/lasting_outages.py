"""Finds the outages that will not end by themselves, whichever instant the run ends at."""

from collections.abc import Iterable, Iterator

from swarmsim.api.findings import Cause
from swarmsim.api.states import NodeState
from swarmsim.api.values import format_duration
from swarmsim.text import capitalize_first, count_of, format_seconds
from swarmsim.trace.events import ContainerExited, FaultStarted, OutOfMemory
from swarmsim.trace.routes import VIRTUAL_IP_ADVICE, Obstacle
from ..checks import FAIL, UNKNOWN
from ..checks.expectations.cause_texts import describe_stalled_leader, shorten_error
from ..checks.harms import REJOIN, Harm, HarmKind
from ..history import History, View
from ..history.crash_loops import MAX_LOOP_GAP
from ..history.endings import exits_as_meant, work_at_end
from ..history.leaderless import faults_behind
from ..history.missing import describe_missing, shortfall
from ..history.reasons import ON_A_LOST_NODE, UNDER_WAY, Reason, Status
from ..history.settings import restart_limit
from ..history.step_function import FOREVER, Period
from ..invariants.result import FinishedRun
from .collect import convergence_verdict

_CUT_OFF = "but the run ends before"


def services_that_stay_down(result: FinishedRun) -> Iterator[Harm]:
    history = result.history
    for name, service in history.services.by_name.items():
        if service.event is None or service.removed:
            continue
        if service.mode.startswith("global") and not service.tasks and not history.replicas.of(name).tasks:
            harm: Harm | None = _without_a_node(history, name)
        elif service.is_job:
            harm = _failed_job(history, name)
        else:
            harm = _missing_replicas(result, name) or _crash_loop(history, name) or _unreachable(result, name)
            harm = harm or _awaited_crash(history, name)
        if harm is not None:
            yield harm


def stalled_leader(result: FinishedRun) -> Iterator[Harm]:
    history = result.history
    last_instant = Period(history.end, history.end + 1)
    stalled = history.entries.actions and describe_stalled_leader(history, last_instant)
    if stalled and convergence_verdict(result).passed:
        doubt = doubt_from_faults(history, (fault.seq for fault in faults_behind(history, [last_instant])))
        if not (doubt and result.scenario.has_rates):
            since = history.without_leader[-1].since if history.without_leader else history.end
            yield Harm(HarmKind.NO_COMMIT, "", stalled, since, doubt=doubt)


def nodes_that_stay_down(result: FinishedRun) -> Iterator[Harm]:
    """Report a node that is on, but that only an operator can bring back into the swarm."""
    history, nodes = result.history, result.cluster.nodes
    shut_out = [name for name, node in nodes.items() if node.is_locked or node.has_expired(history.end)]
    for name in shut_out:
        node, listed = nodes[name], history.nodes.by_name[name].state
        is_out = node.has_given_up or listed.now is not NodeState.READY
        if node.host.up and listed.now is not None and is_out and convergence_verdict(result).state is not FAIL:
            fact = f"{name} is on, but stays {'locked' if node.is_locked else 'out, as its certificate has expired'}"
            advice = "Unlock it" if node.is_locked else REJOIN.removesuffix(".")
            since = history.end if listed.now is NodeState.READY else listed.times[-1]
            yield Harm(HarmKind.NODE, "", fact, since, advice=advice, other=name)


def doubt_from_faults(history: History, seqs: Iterable[int]) -> str:
    """Return a doubt if one of these events is the start of a fault that would have ended in a longer run."""
    for recorded in (history.trace[seq] for seq in seqs):
        fault = recorded.event
        if isinstance(fault, FaultStarted) and fault.duration and recorded.at + fault.duration >= history.end:
            return f"{_CUT_OFF} the fault does; set a longer `duration`"
    return ""


def _without_a_node(history: History, name: str) -> Harm:
    fact = f"{name} never has a task, as it has no node to run on"
    if history.services.by_name[name].is_job:
        return Harm(HarmKind.COMPLETIONS, name, fact, 0, (Cause.NO_START,), "completed: 0..", rests_on_nodes=True)
    return Harm(HarmKind.REPLICAS, name, fact, 0, (Cause.NO_START,), "running: 0..", rests_on_nodes=True)


def _failed_job(history: History, name: str) -> Harm | None:
    work, spec = work_at_end(history, name), history.services.by_name[name].event
    if spec is None or not work.is_short:
        return None
    fact = f"{name} ends with {work.done} of {count_of(work.needed, 'completion')}"
    if work.lost_on:
        fact += f", as its task on {work.lost_on} was lost, and Docker does not run it again"
    elif spec.condition == "none":
        fact += ", as `condition: none` allows no restart"
    elif spec.max_attempts:
        fact += f", as `max_attempts: {spec.max_attempts}` is used up"
    return Harm(HarmKind.COMPLETIONS, name, fact, 0, (Cause.RESTART_POLICY,), f"completed: {work.done}..", work.done)


def _missing_replicas(result: FinishedRun, name: str) -> Harm | None:
    """Report the replicas that nothing is restoring. A global service needs none on a node that is DOWN.

    While convergence is undecided, the managers may yet notice a lost node.
    """
    if not work_at_end(result.history, name).is_short:
        return None
    history = result.history.as_desired
    work, missing = work_at_end(history, name), shortfall(history, name, history.end)
    statuses = [group.status for group in missing.groups] if missing else []
    waits = {status.reason for status in statuses}.difference(UNDER_WAY)
    if not work.is_short or (statuses and not waits):
        return None
    if statuses and waits <= {*ON_A_LOST_NODE} and convergence_verdict(result).state is UNKNOWN:
        return None
    fact, causes = f"{name} ends with {work.done} of {count_of(work.needed, 'replica')}", [Cause.RESTART_POLICY]
    if not statuses:
        fact, causes = f"{fact}, as a container that exits with code 0 is not restarted", [Cause.CLEAN_EXIT, *causes]
    elif any(status.reason is not Reason.NOT_RESTARTED for status in statuses):
        fact, causes = f"{fact} ({shorten_error(describe_missing(history, name, history.end))})", [Cause.NO_RECOVERY]
    elif setting := restart_limit(history, statuses[0]):
        fact += f", as `{setting}` {'is used up' if setting.startswith('max') else 'allows no restart'}"
        causes = [Cause.CLEAN_EXIT, *causes] if setting == "condition: on-failure" else causes
    lowest = 0 if _crash_loop(history, name) else work.done
    condition = f"running: {min(lowest, history.services.by_name[name].running.now)}.."
    outages = history.downtime[name].outages
    return Harm(HarmKind.REPLICAS, name, fact, outages[-1].since if outages else 0, tuple(causes), condition, lowest)


def _crash_loop(history: History, name: str) -> Harm | None:
    """Report a loop that lasts to the end, if the deployed version has exited or run out of memory."""
    loops, spec = history.crash_loops.of(name), history.services.by_name[name].event
    if spec is None or not loops or loops[-1].until != FOREVER:
        return None
    for task in reversed(history.replicas.of(name).tasks):
        ended = task.latest.get(ContainerExited)
        if ended is None or ended.at < loops[-1].since or task.stored is None or task.stored.template != spec.template:
            continue
        has_crashed = ended.event.why == "exited" or (ended.event.code and OutOfMemory in task.latest)
        if has_crashed and (ended.event.code or not exits_as_meant(history, name)):
            fact = f"{name} ends in a crash loop: its containers keep exiting with code {ended.event.code}"
            return Harm(HarmKind.CRASH_LOOP, name, fact, loops[-1].since, (Cause.CRASH_LOOP,), "running: 0..")
    return None


def _awaited_crash(history: History, name: str) -> Harm | None:
    """Report a version whose first crash the run would have waited for, if it had no fixed end."""
    service = history.services.by_name[name]
    spec = service.event
    if spec is None or not (spec.ends_alone and spec.exit_code and service.desired.now):
        return None
    if spec.run_time > MAX_LOOP_GAP or history.crash_loops.final_version_crashes(name):
        return None
    fact = f"{name} is due to exit with code {spec.exit_code} within {format_duration(spec.run_time)} of its start"
    causes, doubt = (Cause.CRASH_LOOP, Cause.RESTART_POLICY), f"{_CUT_OFF} that; set a longer `duration`"
    return Harm(HarmKind.CRASH_LOOP, name, fact, history.end, causes, "running: 0..", doubt=doubt)


def _unreachable(result: FinishedRun, name: str) -> Harm | None:
    """Report a service, or some of its replicas, to which clients have no route at the end."""
    history = result.history_with_routes
    missing, seen = shortfall(history, name, history.end, View.REACHABLE), history.unreachable[name]
    statuses = [group.status for group in missing.groups if _lacks_route(history, group.status)] if missing else []
    status = next(iter(statuses), None)
    if status is None or status.obstacle is None or seen.recovered:
        return None
    since = seen.down_periods[-1].since if seen.ends_down else max(seen.outages[-1].since, status.event.at)
    faults = [status.event.seq]
    if status.obstacle.awaits_gossip and status.obstacle is not Obstacle.GOSSIP_BLOCKED:
        if convergence_verdict(result).state is UNKNOWN:
            return None  # a forecast would lack the nodes that have yet to start their gossip
        faults += [action.seq for action in history.entries.actions]
    doubt = doubt_from_faults(history, faults)
    if doubt and (result.scenario.has_rates or not seen.ends_down):
        return None
    fact = f"{name} is {'' if seen.ends_down else 'partly '}unreachable from {format_seconds(since)} to the end"
    fact += "" if doubt else f": {status.detail}"
    harm = Harm(HarmKind.UNREACHABLE, name, fact, since, (Cause.NO_ROUTE,), "serving: 0..", doubt=doubt)
    if status.obstacle is Obstacle.NO_VIRTUAL_IPS:
        return harm._replace(advice=capitalize_first(VIRTUAL_IP_ADVICE.format(service=name)))
    return harm


def _lacks_route(history: History, status: Status) -> bool:
    """A node that is cut off is lost, so it is no harm that the clients there get no answer."""
    cuts = {links.seq for links in history.partitions.now.cut_off.values()}
    return status.obstacle is not None and not (status.reason is Reason.SOME_ROUTES and status.event.seq in cuts)
