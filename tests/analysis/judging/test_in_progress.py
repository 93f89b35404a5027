"""A slot that is still making progress at the end is not judged, but only for as long as its step may take."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.invariants.snapshot import RunSnapshot
from swarmsim.analysis.judging.explain import _in_progress
from swarmsim.components import RestartSupervisor
from tests.analysis.checks.story import us


def unfinished(web: dict[str, Any], *timeline: dict[str, Any], **keys: Any) -> tuple[Violation, RunSnapshot]:
    """Return the problem of web's slot after 20 s, and the state. Moving its `at` makes the slot stand still."""
    data = {"cluster": {"managers": 1}, "duration": "20s", **keys}
    result = swarmsim.run(swarmsim.Scenario(services={"web": {"image": "web:1", **web}}, timeline=[*timeline], **data))
    run = RunSnapshot(result)
    [problem] = (problem for problem in run.watch.problems() if problem.task)
    return problem, run


def reason(problem: Violation, run: RunSnapshot) -> str:
    not_judged = _in_progress(problem, run)
    return not_judged.name if not_judged else ""


@pytest.mark.parametrize(("seconds", "expected"), [(30, "job-running"), (60, "")])
def test_a_job_is_in_progress_only_for_about_its_run_time(seconds: int, expected: str) -> None:
    problem, run = unfinished({"deploy": {"mode": "replicated-job"}, "x-sim": {"run": "30s"}})
    run.at = problem.at + us(seconds)

    assert reason(problem, run) == expected


class EightSeconds(RestartSupervisor):
    def delay_of(self, task: Any) -> int:
        return us(8)


@pytest.mark.parametrize(("components", "expected"), [([EightSeconds], "restart-delay"), ([], "")])
def test_a_task_gets_extra_time_to_start_only_after_a_delay_longer_than_its_policy_has(
    components: list[type], expected: str
) -> None:
    web = {"deploy": {"restart_policy": {"delay": "0s"}}, "x-sim": {"start": "9s"}}

    problem, run = unfinished(web, {"at": "11500ms", "kill": "web.1"}, components=components)

    assert reason(problem, run) == expected


@pytest.mark.parametrize(("seconds", "expected"), [(60, "old-task-timeout"), (61, "")])
def test_a_task_waits_up_to_a_minute_for_a_predecessor_that_never_ran(seconds: int, expected: str) -> None:
    web = {"deploy": {"placement": {"constraints": ["node.role == worker"]}}, "x-sim": {"pull": "30s"}}
    timeline = {"at": "15s", "crash": "w1"}, {"at": "16s", "update": "web", "image": "web:2"}
    problem, run = unfinished(web, *timeline, cluster={"managers": 1, "workers": 1})
    run.at = run.task(problem).created_at + us(seconds)

    assert reason(problem, run) == expected
