"""Turns the judgement of a command into its result: the line of the check *command*, and warnings."""

import re
from collections.abc import Iterator
from dataclasses import replace

from swarmsim.analysis.checks import Applications, Convergence
from swarmsim.analysis.checks.verdict import COMMAND_VERDICT, FAIL, HARM, PASS, UNKNOWN, Verdict
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.checks.warnings import PROGRAM, Unused
from swarmsim.analysis.judging.rhythm import describe_stopped_jobs
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.runner.unused import unused_images
from swarmsim.text import format_length, join_commas
from ..serve.real_clocks import WITHOUT_PROC
from .command_verdict import Judge
from .controller import with_clock_caveat, with_controller
from .damage import is_failed_canary
from .records import CommandRun
from .safety_rules import restarting_scales, with_safety_rules
from .swarm_state import Fact, State, drained_nodes

#: The checks that need not pass if `expect` need not.
_EXCUSED = (Convergence.name, Applications.name, HARM)


def command_run_of(judge: Judge, file: str = "Scenario") -> CommandRun:
    """Judge the command and the swarm. `file` is the name under which the scenario would be saved."""
    done, server = judge.done, judge.done.server
    if server.bugs:
        raise server.bugs[0]
    facts = done.started_at, done.ended_at, done.requests, done.log.writes, done.may_have_escaped
    unused = [image.text for image in unused_images(server.images, server.simulation.cluster)]
    unused += dict.fromkeys(restarting_scales(done))
    if done.is_controller:
        if done.config.generated and any(each.is_error for each in done.exits):
            unused.append("the controller exited with an error, so it relies on being restarted")
        result = replace(server.simulation.result(file), excused=_EXCUSED if done.config.generated else ())
        result = _noting_stopped_jobs(with_controller(result, done))
        return _with_warnings(CommandRun(done.command, 0, result, *facts, []), [*unused, *_real_time_waits(judge)])
    result, notes, verdict = server.simulation.result(file), [], _verdict(judge)
    verdict = verdict if judge.as_test else with_safety_rules(verdict, done, result)
    if WITHOUT_PROC in done.clock_problems:
        verdict = with_clock_caveat(verdict, [WITHOUT_PROC])
    if done.is_swarm_dissolved:
        notes.append("All hosts have left the swarm. The report and the checks leave out these last commands.")
        result = _before_teardown(result)
    warnings = [*done.clock_problems, *_real_time_waits(judge), *(_not_judged(judge) if verdict.passed else ())]
    may_miss_goal = done.exit_code and done.has_generated_fault and not judge.as_test
    excused = _EXCUSED if may_miss_goal or done.config.situation else ()
    result = replace(result, command=done.command, command_verdict=verdict, excused=excused)
    result.is_in_doubt = bool(done.clock_problems or done.given_up)
    is_noted = excused and not done.config.situation
    missed = tuple(v.name for v in result.standard_verdicts if v.expectation and not v.passed) if is_noted else ()
    warnings += [f"`{name}` is excused, as the command reported failure after a generated fault" for name in missed]
    judged = CommandRun(done.command, done.exit_code, result, *facts, notes, excused=missed)
    return _with_warnings(judged, warnings + unused)


def _with_warnings(run: CommandRun, texts: list[str]) -> CommandRun:
    warnings = [Unused(PROGRAM, text, "") for text in texts]
    result = replace(run.result, unused_in_run=(*run.result.unused_in_run, *warnings))
    return replace(run, result=result, notes=[*run.notes, *(item.warning for item in warnings)])


def _noting_stopped_jobs(result: Result) -> Result:
    verdict = result.command_verdict
    assert verdict is not None, "a run without a command"
    for note in describe_stopped_jobs(result):
        verdict = replace(verdict, seen=f"{verdict.seen}; {note}", note=f"{verdict.note}; {note}".removeprefix("; "))
    return replace(result, command_verdict=verdict)


def _verdict(judge: Judge) -> Verdict:
    done = judge.done
    if done.given_up and not done.escapes:
        return Verdict(COMMAND_VERDICT, UNKNOWN, done.given_up)
    violations = tuple(replace(item, at=done.ended_at) for item in judge.violations())
    first, *others = [item.message for item in violations] or [_true_outcome(judge)]
    if done.log.hit is not None:
        others.append(f"the fault: {done.log.hit.fault_text}")
    if doubt := _doubt(judge, violations):
        return Verdict(COMMAND_VERDICT, UNKNOWN, f"{first}; {doubt}", details=tuple(others))
    return Verdict(COMMAND_VERDICT, FAIL if violations else PASS, first, details=tuple(others), violations=violations)


def _true_outcome(judge: Judge) -> str:
    done, outcome = judge.done, judge.done.summary
    if done.exit_code:
        outcome = next((problem.text for problem in judge.problems()), "its work was not finished")
    return f"exited with code {done.exit_code} after {format_length(done.ended_at - done.started_at)}, and {outcome}"


def _doubt(judge: Judge, violations: tuple[Violation, ...]) -> str:
    """Return why the command can neither pass nor be blamed, or ""."""
    done, goal = judge.done, judge.goal
    if violations:
        if done.clock_problems and not done.may_have_escaped:
            return "the reason may be a clock that is not simulated"
        if violations[0].kind == "false-failure" and goal is None and done.had_faults and not judge.as_test:
            return "it may have had more to do, which only `swarmsim run` with the faults in its file can tell"
    elif done.dropped_settings:
        names = join_commas(sorted(set(done.dropped_settings)))
        return f"Docker does not send the key `x-sim` of {names}; use `deploy.labels`, as in `x-sim.fail: start`"
    elif done.log.fault is not None and done.log.hit is None:
        return f"it did not send the request that `command.fault` names: {done.log.fault.write}"
    elif goal is not None and goal.state is None and not done.exit_code:
        return "its deployment fails without faults, so the state that it should leave is not known"
    return ""


def _real_time_waits(judge: Judge) -> Iterator[str]:
    for program, duration in judge.done.real_time.items():
        if duration >= 500_000:
            waited = f"{program} waited for {format_length(duration)} on something other than the simulated clock"
            yield f"{waited}; that passed in real time, so another run can differ"


def _not_judged(judge: Judge) -> Iterator[str]:
    """Yield what the user should know about a command that passed."""
    done, goal, state = judge.done, judge.goal, judge.done.state
    if done.exit_code:
        wanted = judge.intent or State(state.initial, state.initial)
        for name in drained_nodes(state.final - state.initial - wanted.final):
            yield f"the command reported its failure, but left {name} drained or paused"
        for name in done.stopped_services:
            if Fact("service", name) in wanted.final and not (wanted.is_at_zero(name) or is_failed_canary(done, name)):
                yield f"the command reported its failure, but left {name} without a running container"
    elif done.config.situation and any(each.crashed_at for each in done.deployments.current.values()):
        yield "the command exited with 0 before its release crashed; watch new tasks for longer than `monitor`"
    elif done.unfinished:
        yield f"the command did not wait for {join_commas(list(done.unfinished))}; `swarmsim run` would fail it"
    elif goal is None and done.had_faults and done.log.writes:
        yield "the state was not compared with a run without faults, so a lost request can go unnoticed"
    elif goal is not None and done.log.hit is not None and goal.has_more_writes(done):
        yield f"the command did not repeat the lost request to {done.log.hit}; it passes because the state is the same"
    elif judge.must_deploy and not done.has_changed_nodes and all(map(state.is_at_zero, done.deployments.current)):
        yield "the command deployed no service; if it should, name the images with `command.deploys`"


def _before_teardown(result: Result) -> Result:
    """Rerun the scenario without the final requests that dissolve the swarm, until its checks are decided."""
    entries = list(result.scenario.data["timeline"])
    # Working backwards, drop the changes to local networks that can follow the teardown, and then the teardown itself.
    for pattern in (r"\w+ /networks/", "POST /swarm/leave|DELETE /nodes/"):
        while entries and ("refused" in entries[-1] or re.match(pattern, str(entries[-1].get("api")))):
            entries.pop()
    return run(result.scenario.but(timeline=entries, duration=None, stop_at=None), result.seed)
