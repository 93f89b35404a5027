"""The rhythm of a periodic controller, on handwritten runs."""

from collections.abc import Iterable
from dataclasses import replace

import pytest

from swarmsim.analysis.judging.end_state import PROGRAM, Program
from swarmsim.analysis.judging.rhythm import describe_stopped_jobs
from swarmsim.analysis.judging.same_end import UNSETTLED, Undisturbed, same_end_verdict
from swarmsim.runner.result import Result
from swarmsim.tools.suite.crash_points import _without_later_rounds
from swarmsim.trace.events import ContainerExited, ContainerStarted
from tests.analysis.checks.story import us
from tests.analysis.judging.story import Commits

Scales = list[tuple[float, str, int]]


def toggles(times: Iterable[float], service: str = "web") -> Scales:
    return [(time, service, 2 + number % 2) for number, time in enumerate(times)]


USUAL = toggles(range(10, 200, 10))
GROWING = [(time, "web", time) for time in range(10, 200, 10)]


def run_of(scales: Scales, last_exit: str = "exited") -> Result:
    story = Commits().service("side").service("report", ends_alone=True, condition="none")
    for time, service, replicas in sorted(scales):
        story.at(time).service(service, by=PROGRAM, replicas=replicas)
    story.at(198).add(ContainerStarted("w1", "t", "report.1", "report"))
    story.at(199).add(ContainerExited("w1", "t", "report.1", "report", 0, last_exit))
    result = story.result(end=200)
    run = replace(result, program=Program(stopped_at=us(200)))
    run.judgement = result.judgement
    return run


def caveat_of(run: Result, undisturbed: Scales) -> str:
    run.known_undisturbed = Undisturbed.of(run_of(undisturbed))
    verdict = same_end_verdict(run)
    assert verdict.passed, verdict.seen
    return verdict.caveat_kind


@pytest.mark.parametrize(
    ("scales", "caveat"),
    [
        pytest.param(toggles([10, *range(37, 200, 10)]), "", id="shifted"),
        pytest.param(toggles(range(10, 200, 14)), UNSETTLED, id="slower"),
        pytest.param(toggles(range(10, 200, 5)), UNSETTLED, id="faster"),
        pytest.param(USUAL[:-2], UNSETTLED, id="stops late"),
        pytest.param([*USUAL, (155, "web", 9)], UNSETTLED, id="another value"),
    ],
)
def test_only_a_controller_that_keeps_its_rhythm_has_no_caveat(scales: Scales, caveat: str) -> None:
    assert caveat_of(run_of(scales), USUAL) == caveat


@pytest.mark.parametrize(("last", "caveat"), [(195, ""), (195.1, UNSETTLED)])
def test_an_interval_may_be_longer_by_a_quarter(last: float, caveat: str) -> None:
    """Undisturbed, each of the two values is written every 20 s. The last one was written before at 170 s."""
    assert caveat_of(run_of(toggles([*range(10, 190, 10), last])), USUAL) == caveat


@pytest.mark.parametrize("scales", [GROWING, USUAL[:14], [*USUAL, (155, "side", 2)]])
def test_outstanding_work_is_no_rhythm(scales: Scales) -> None:
    assert caveat_of(run_of(scales), scales) == UNSETTLED


@pytest.mark.parametrize(("start", "caveat"), [(21, ""), (11, UNSETTLED)])
def test_two_cycles_must_stay_in_step(start: int, caveat: str) -> None:
    def with_side(first: int) -> Scales:
        times = [time + offset for time in range(first, 195, 20) for offset in (0, 3)]
        return USUAL + toggles(times, "side")

    assert caveat_of(run_of(with_side(start)), with_side(41)) == caveat


@pytest.mark.parametrize(("why", "caveat"), [("exited", ""), ("stopped", UNSETTLED)])
def test_a_job_that_is_stopped_before_its_end_is_named(why: str, caveat: str) -> None:
    run = run_of(USUAL, why)

    assert caveat_of(run, USUAL) == caveat
    assert ("the job report" in "".join(describe_stopped_jobs(run))) == bool(caveat)


@pytest.mark.parametrize("extra", [[], [(75, "side", 2)], [(75, "web", 9)], toggles(range(75, 200, 10), "side")])
def test_only_repeated_rounds_need_no_crash_point(extra: Scales) -> None:
    undisturbed = Undisturbed.of(run_of(USUAL + extra))

    left = _without_later_rounds(list(undisturbed.commits.values()), undisturbed, us(50))

    assert [commit.at for commit in left if commit.at > us(50)] == [us(time) for time, _, _ in extra]
