"""Decides how long a controller runs, and judges its run (docs/controllers.md).

`expect` is judged when the controller stops. If a check is still undecided then, for example because the controller has
just scaled a service, the swarm runs on without it. That time can make such a check pass but not fail, because the
controller may have been stopped in the middle of its work.
"""

from dataclasses import replace

from swarmsim.analysis.checks.verdict import COMMAND_VERDICT, FAIL, PASS, UNKNOWN, Verdict
from swarmsim.analysis.checks.violation import violation
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.text import count_of, format_seconds
from ..serve.real_clocks import Doubt
from .records import FinishedCommand, last_lines
from .safety_rules import with_safety_rules

#: Without `duration`, a controller has this long to react after the last entry and the last deadline.
REACTION_TIME: Micros = 120_000_000
#: For this long after a fault, requests may still fail because of it.
AFTERMATH: Micros = 60_000_000
#: This many errors in a row are a crash loop.
LOOP_CRASHES = 3
#: The extra time of a crash point ends after this many errors in a row.
MAX_CRASHES = 60
#: The steps in which the swarm runs on after the controller, while a check is undecided.
SETTLING_STEPS = [5_000_000 * 2**doublings for doublings in range(7)]
#: The kind of caveat for a `Doubt`.
UNCERTAIN_CLOCK = "uncertain-clock"


def check_scenario(scenario: Scenario) -> None:
    """Refuse what a controller would be blamed for: a live simulation does not repair its drawn failures at the end."""
    if not scenario.has_rates:
        return
    for e in scenario.expect:
        if e.property != "uptime" and not (e.after or e.from_ or e.until or e.restored_within or e.waived):
            raise SwarmsimError(
                f"`{e.text}` is about the end of the run, but with a controller the failures of `mtbf` go on until "
                "then; expect `uptime` or `restored_within` instead"
            )


def end_time(simulation: Simulation, started_at: Micros) -> Micros:
    """Return when the controller stops, as far as that is known now. The time can only become later."""
    scenario, timeline = simulation.scenario, simulation.timeline
    if scenario.duration is not None:
        return scenario.duration
    if timeline.open_entries.under_way:
        return simulation.now + REACTION_TIME
    states = (timeline.states[entry.label] for entry in scenario.timeline)
    times = [started_at, *(state.ended_at or state.fired_at or 0 for state in states)]
    times += [
        timeline.time_of(at) or 0 for e in scenario.expect for at in (*e.batches, e.after, e.from_, e.until) if at
    ]
    waits = [e.within[1] if e.within else e.restored_within or e.bound or 0 for e in scenario.expect]
    return max(times) + max(waits, default=0) + REACTION_TIME


async def settle(done: FinishedCommand) -> None:
    """Let the swarm run on until its checks are decided, and record the verdicts that this time must not change."""
    simulation = done.server.simulation
    has_pending_entries = any(state.fired_at is None for state in simulation.timeline.states.values())
    if has_pending_entries or simulation.scenario.stops_early or done.escapes or _doubt(done):
        return
    at_stop = latest = simulation.result().standard_verdicts
    for step in SETTLING_STEPS:
        if not any(verdict.always and verdict.state is UNKNOWN for verdict in latest):
            break
        await done.server.pacer.step(step, lambda: bool(simulation.stopped))
        latest = simulation.result().standard_verdicts
    passed = {verdict.name for verdict in latest if verdict.always and verdict.passed}
    for verdict in at_stop:
        if not verdict.always or verdict.state is FAIL or (verdict.state is UNKNOWN and verdict.name not in passed):
            done.verdicts_at_stop.append(verdict)


def with_controller(result: Result, done: FinishedCommand) -> Result:
    """Add the verdict on the controller itself, which says what it did. Its exits fail it only in a crash loop."""
    doubt, requests = _doubt(done), count_of(len(done.requests), "request")
    text = doubt or f"the controller sent {requests}, with {count_of(len(done.log.writes), 'write')}"
    if done.exits:
        text += f"; it {done.exits[-1].how} at {format_seconds(done.exits[-1].at)}"
    if done.restarts:
        text += f", and was restarted {count_of(done.restarts, 'time')} in all"
    unchanged = sum(write.changes_nothing for write in done.log.writes)
    note = f"{count_of(unchanged, 'write')} changed nothing" if unchanged else ""
    text += f"; {note}" if note else ""
    output = tuple(last_lines(done.last_output))
    verdict = Verdict(COMMAND_VERDICT, UNKNOWN if doubt else PASS, text, details=output, note=note)
    # At a crash point, the undisturbed run has already reported any crashes.
    if not (doubt or result.scenario.crash_point_settings) and (crashes := _crashes_without_fault(done)) > 1:
        caveat = f"it exited with an error {count_of(crashes, 'time')} without any fault"
        verdict = replace(verdict, seen=f"{text}; {caveat}", caveat=caveat, caveat_kind="controller-keeps-crashing")
    verdict = with_clock_caveat(verdict, done.clock_problems)
    if _is_in_crash_loop(done) and not (done.given_up or done.clock_problems):
        seen = (
            f"the controller ends in a crash loop: it {done.exits[-1].how} again at {format_seconds(done.exits[-1].at)}"
        )
        problem = violation("controller-crash-loop", "{text}", text=seen, at=done.exits[-1].at)
        verdict = Verdict(COMMAND_VERDICT, FAIL, seen, details=output, violations=(problem,))
    verdict = with_safety_rules(verdict, done, result)
    if done.escapes:
        problems = tuple(violation("left-simulation", "{text}", text=text, at=done.ended_at) for text in done.escapes)
        verdict = replace(verdict, state=FAIL, seen=done.escapes[0], violations=problems)
    result = replace(result, command=done.command, command_verdict=verdict, restarts=done.restarts)
    result.has_idle_controller = not (done.log.applied or done.log.has_accepted)
    return replace(
        result, verdicts_at_stop=tuple(done.verdicts_at_stop), is_in_doubt=bool(doubt or done.clock_problems)
    )


def with_clock_caveat(verdict: Verdict, problems: list[str]) -> Verdict:
    if not (verdict.passed and problems):
        return verdict
    text = f"its timing is uncertain. {' '.join(problems).removesuffix('.')}"
    caveat = f"{verdict.caveat}; {text}" if verdict.caveat else text
    kind = verdict.caveat_kind or UNCERTAIN_CLOCK
    return replace(verdict, seen=f"{verdict.seen}; {text}", caveat=caveat, caveat_kind=kind)


def is_stuck(done: FinishedCommand) -> bool:
    """Return whether the controller only crashes in the extra time of a crash point, after the end of the timeline."""
    simulation = done.server.simulation
    point = simulation.scenario.program_crash_point
    extended_from = point.extended_from if point else None
    if extended_from is None or simulation.now < extended_from:
        return False
    states = simulation.timeline.states.values()
    last_change = max((state.ended_at or state.fired_at or 0 for state in states if not state.error), default=0)
    crashes = [exit for exit in done.exits[-MAX_CRASHES:] if exit.is_error and exit.at > last_change]
    return len(crashes) == MAX_CRASHES and all(state.is_finished for state in states)


def _is_in_crash_loop(done: FinishedCommand) -> bool:
    """It has recovered if it has since run for longer than those errors took together."""
    times = [exit.at for exit in done.exits[-LOOP_CRASHES:] if exit.is_error and exit.had_manager]
    return len(times) == LOOP_CRASHES and done.ended_at - times[-1] <= times[-1] - times[0]


def _crashes_without_fault(done: FinishedCommand) -> int:
    """Count the exits with an error, except those during a fault or soon after it."""
    simulation = done.server.simulation
    states = (state for state in simulation.timeline.states.values() if state.entry.is_fault)
    faults = [(state.fired_at, state.ended_at or simulation.now) for state in states if state.fired_at is not None]
    if done.log.hit is not None:
        faults.append((done.log.hit.at, done.log.hit.at))
    crashes = (exit.at for exit in done.exits if exit.is_error)
    return sum(not any(since <= at <= until + AFTERMATH for since, until in faults) for at in crashes)


def _doubt(done: FinishedCommand) -> str:
    """Return why the run says nothing about the controller, or ""."""
    if done.given_up:
        return f"the controller {done.given_up}"
    if not done.requests:
        return "the controller sent no request to the swarm at DOCKER_HOST, so nothing was tested"
    if done.server.simulation.stopped:
        return f"the simulation stopped because of {done.server.simulation.stopped}"
    if done.log.fault is not None and done.log.hit is None:
        return f"the controller did not send the request that `command.fault` names: {done.log.fault.write}"
    return " ".join(text for text in done.clock_problems if not isinstance(text, Doubt)).removesuffix(".")
