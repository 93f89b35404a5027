"""The reconciler lab passes a correct solution and finds typical mistakes."""

import pytest

from swarmsim.lab import reconciler_rules, reconciler_run
from swarmsim.lab.check import StageJob, check_stage
from swarmsim.lab.reconciler import Service, Task
from swarmsim.lab.submission import Submission
from . import bugs


def save(tmp_path, *replacement):
    path = tmp_path / "reconciler.py"
    path.write_text(bugs.source("reconciler", *replacement))
    return str(path)


@pytest.mark.parametrize("stage", reconciler_run.LAB.stages)
@pytest.mark.parametrize(("name", "seed"), [("reconciler", 1), ("reconciler_second", 2)])
def test_a_correct_solution_passes(name, seed, stage):
    result = check_stage(StageJob("reconciler", str(bugs.solution(name)), stage, [seed], explain=True))

    assert (result.state, result.passed, result.reasons) == ("PASS", 1, [])


@pytest.mark.slow
@pytest.mark.parametrize("order", ["-task.slot", "task.slot", "task.id"])
def test_scaling_down_without_regard_to_state_fails_many_runs(tmp_path, order):
    file = save(tmp_path, '(task.state == "running", task.image == service.image)', order)

    result = check_stage(StageJob("reconciler", file, "replicas", range(51, 71), explain=False))

    assert result.reasons[0] == reconciler_rules.AVAILABLE
    assert result.passed <= 16


@pytest.mark.slow
def test_an_update_that_stays_stuck_behind_a_hung_image_fails_many_runs(tmp_path):
    stage, *replacement = bugs.RECONCILER["hung update never replaced"]

    result = check_stage(StageJob("reconciler", save(tmp_path, *replacement), stage, range(1, 13), explain=False))

    assert result.reasons[0] == reconciler_rules.UPDATED
    assert result.passed <= 8


def test_message_names_tasks_by_slot_and_shows_how_they_differ():
    tasks = [Task("a", 3, "web:1", "w1", "running", False), Task("b", 1, "web:2", "w2", "starting", False)]
    tasks.append(tasks[0]._replace(id="c", slot=2))
    view = reconciler_rules.ReconcileCall(Service(3, "web:3", 1), tasks, {"w1": "ready", "w2": "unknown"})

    assert reconciler_rules.violation(view, [], ["a", "c"]) == (
        reconciler_rules.AVAILABLE,
        "stopped web.2, web.3 (running, image web:1), which leaves 0 tasks available instead of at least 2. "
        "It kept web.1 (starting, image web:2, node unknown)",
        "c",
    )


@pytest.mark.slow
@pytest.mark.parametrize("bug", bugs.RECONCILER)
def test_the_default_check_finds_a_typical_bug(tmp_path, bug):
    stage, *replacement = bugs.RECONCILER[bug]
    submission, seeds = (Submission(save(tmp_path, *replacement)), range(1, reconciler_run.LAB.stages[stage] + 1))

    runs = (reconciler_run.run(submission, stage, reconciler_run.scenario(stage, seed), seed, False) for seed in seeds)

    assert next(run.failure for run in runs if run.failure).rule == bugs.rule_of(bugs.TABLE["reconciler"][bug])


def test_a_reconciler_that_does_nothing_fails_without_any_fault(tmp_path):
    file = save(tmp_path, "self.create_task(next(free))", "print('nothing to do')")

    result = check_stage(StageJob("reconciler", file, "replicas", [1], explain=True))

    assert result.reasons[0] == reconciler_rules.CONVERGENCE
    assert result.scenario["timeline"] == []
    assert "nothing to do" in result.log
    assert reconciler_rules.CONVERGENCE in result.log.splitlines()[-1]
    assert '"view":"cluster"' in result.page
