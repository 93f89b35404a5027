"""What must hold whatever happens to a swarm (docs/checks.md#invariants).

`explore` judges drawn scenarios by it, and a file asks for it with `checks: invariants`. The standard checks cannot
serve there: a drawn command may be refused, or ask for the impossible, and nobody is at fault.

    observer    at every event: `conduct` of tasks and nodes, `roles`, `timers`, `refusals`, `elections`
    stored      the objects, for `placement`, `volumes`, `allocation`, `updates`, `restarts` and `recovery`
    ends        when all has healed; `rest`: before the last command, too; `endpoints` of load balancers; `logs`
    known       what SwarmKit leaves to its operators
"""

from __future__ import annotations

from ..checks import FAIL, PASS, Convergence, Timeline, Verdict
from ..checks.verdict import Broken
from ..trace.events import EntryNotFired, FaultEnded, FaultStarted, StepSent
from .ends import faults_of
from .observer import Observer
from .result import Result

NAME = "invariants"
#: The name of what is asked for at the end: a service, or an entry of a Raft group's log.
PROBE = "probe"
#: So many microseconds before it the last of the other entries must have begun.
HEALS = 30_000_000
#: Without a probe, so long nothing must have happened.
ALONE = 90_000_000


def wrong_in(result: Result) -> tuple[str, ...]:
    """What must never be; how all has ended; and with `checks: compare`, what differs from SwarmKit."""
    return result.misconduct or _bad_end(result) or result.differences


def _bad_end(result: Result) -> tuple[str, ...]:
    """If all could heal."""
    begun = [*result.trace.of(StepSent, FaultStarted)]
    short = result.scenario.stack.short  # a stack's services have its name before theirs
    created = [r for r in begun if type(r.event) is StepSent and r.event.verb == "create"]
    probes = [r.seq for r in created if short(r.event.target) == PROBE]
    probes += [r.seq for r in begun if r.event.entry == PROBE]  # of a Raft group
    probes += [r.seq for r in result.trace.of(EntryNotFired) if r.event.entry == PROBE]  # it asks the leader: nobody is
    if not probes:
        return tuple(faults_of(result)) if _is_left_alone(result) else ()
    probe = result.trace[probes[-1]]
    healed = all(r is probe or r.at <= probe.at - HEALS for r in begun)  # what waited for an event may have come late
    return tuple(faults_of(result)) if healed else ()


def _is_left_alone(result: Result) -> bool:
    """Has every fault ended, long before the `duration` of the run? Of those that are over at once only kills heal."""
    happened = [*result.trace.of(StepSent, FaultStarted, FaultEnded)]
    begun = sum(type(r.event) is FaultStarted and not r.event.tasks for r in happened)
    ended = sum(type(r.event) is FaultEnded for r in happened)
    last = max((r.at for r in happened), default=0)
    return result.ended_at == result.scenario.duration and begun == ended and last <= result.ended_at - ALONE


def verdicts_by_invariants(result: Result) -> list[Verdict]:
    """The standard ones, with *invariants* in the place of *timeline* and *convergence*."""
    kept = [v for v in result.standard_verdicts if v.name not in (Timeline.name, Convergence.name)]
    wrong = [text for text in wrong_in(result) if not text.startswith(tuple(f"{v.name}: " for v in kept))]
    if not wrong:
        return [*kept, Verdict(NAME, PASS, "none is violated" if all(v.passed for v in kept) else "nothing more")]
    broken = (Broken(result.ended_at, result.wrong_event, NAME, wrong[0]),) if result.wrong_event else ()
    return [*kept, Verdict(NAME, FAIL, wrong[0], details=tuple(wrong[1:]), broken=broken, at=result.ended_at)]


__all__ = ["PROBE", "Observer", "verdicts_by_invariants", "wrong_in"]
