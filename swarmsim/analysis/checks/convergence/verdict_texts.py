"""Words the verdict of the check *convergence*, and its violations that concern time. `check` decides which applies."""

from math import ceil

from swarmsim.analysis.history.entries import describe_command
from swarmsim.api.values import Micros, format_duration
from swarmsim.text import format_length, format_seconds
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from ..verdict import UNKNOWN, Explanation, State
from ..violation import Violation, violation
from .activity import ComponentActivity
from .bound import SECOND, ConvergenceBound
from .slots import ENDLESS_LOOP, LATE, NEVER_RESTS

#: If convergence took this long and ended with an old container stopping, the verdict names that container.
SLOW_STOP_THRESHOLD: Micros = 5_000_000

WAIVED = "waived by the scenario; {seen}"
WAIVER_SENTENCE = "the scenario waives the check `convergence`"


def in_time(took: Micros, disturbed: bool, limit: Micros, stopped: events.ContainerExited | None) -> str:
    text = _time_after(took, disturbed)
    if stopped is not None and took >= SLOW_STOP_THRESHOLD:
        text += f", when the old {stopped.name} on {stopped.node} had stopped"
    return f"{text}, bound {format_seconds(limit)}"


def too_late(took: Micros, disturbed: bool, limit: Micros) -> str:
    return f"converged too late, {_time_after(took, disturbed)}, bound {format_seconds(limit)}"


def too_brief(stable_for: Micros, quiet_time: Micros) -> str:
    return f"the run ended {format_seconds(stable_for)} after convergence, which must last {format_seconds(quiet_time)}"


def advise_duration(needed: Micros) -> str:
    duration = format_duration(ceil(needed / SECOND) * SECOND)
    return f"To decide it, set `duration: {duration}`. To turn the check off, expect `{{convergence: waived}}`."


def not_converged(state: State, waited: Micros, disturbed: bool, limit: Micros, reasons: list[str]) -> str:
    what = "the run ended" if state is UNKNOWN else "not converged"
    why = reasons[0] if reasons else "not converged"
    return f"{what} {_time_after(waited, disturbed)}, bound {format_seconds(limit)}: {why}"


def explain_not_converged(state: State, waited: Micros, disturbed: bool, limit: Micros) -> Explanation:
    if state is not UNKNOWN:
        return Explanation("the swarm did not converge")
    last = "the last fault or command" if disturbed else "the start"
    ending = f"the run ended {format_length(waited)} after {last}"
    return Explanation(f"{ending}, and the swarm may take {format_length(limit)} to converge")


def describe_bound(computed: ConvergenceBound, own_bound: Micros | None) -> str:
    if own_bound is None:
        return computed.describe()
    return f"bound {format_seconds(own_bound)}, set by the scenario"


def quote_command(command: Recorded) -> str:
    return f"`{describe_command(command.event)}`"


def describe_loop(loop: events.EndlessLoopFound) -> str:
    return f"{loop.name} was replaced {loop.times} times within {format_seconds(loop.within)}, and never ran"


def _time_after(length: Micros, disturbed: bool) -> str:
    last = "the last disturbance" if disturbed else "the start"
    return f"{format_seconds(length)} after {last}"


# -- violations --
def late_swarm(service: str, at: Micros, took: Micros, limit: Micros) -> Violation:
    template = "the swarm took {took} to recover after the last disturbance, bound {bound}"
    return violation(LATE, template, at=at, service=service, took=format_seconds(took), bound=format_seconds(limit))


def late_service(service: str, at: Micros, took: Micros, last: str, limit: Micros) -> Violation:
    template = "{service} converged too late, {took} after {last}, bound {bound}"
    facts = {"took": format_seconds(took), "last": last, "bound": format_seconds(limit)}
    return violation(LATE, template, service=service, at=at, **facts)


def long_outage(command: Recorded, at: Micros, limit: Micros) -> Violation:
    template = "the swarm had not recovered {took} after `{last}`, bound {bound}"
    facts = {"took": format_seconds(at - command.at), "last": describe_command(command.event)}
    return violation(LATE, template, at=at, cause=command.seq, bound=format_seconds(limit), **facts)


def endless_loop(loop: events.EndlessLoopFound, at: Micros) -> Violation:
    service = loop.name.rpartition(".")[0]
    return violation(ENDLESS_LOOP, "{loop}: an endless loop", service=service, loop=describe_loop(loop), at=at)


def never_rests(command: Recorded, activity: ComponentActivity) -> Violation:
    e: events.ComponentCommand = command.event
    template = "{component} never stops: {count} commands in {took}, without a fault, command or change of load"
    took = format_seconds(command.at - activity.since)
    facts = {"component": e.component, "count": activity.counts.total(), "took": took}
    target = {"node": e.target} if e.nodes else {"service": e.target}
    return violation(NEVER_RESTS, template, at=command.at, cause=command.seq, **target, **facts)
