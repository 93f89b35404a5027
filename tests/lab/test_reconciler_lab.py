"""The reconciler lab passes a correct solution and finds typical mistakes."""

import pytest

from swarmsim.lab import reconciler_rules, reconciler_run
from swarmsim.lab.check import Job, check_stage
from swarmsim.lab.submission import Submission

from . import bugs


def written(tmp_path, *replacement):
    path = tmp_path / "reconciler.py"
    path.write_text(bugs.source("reconciler", *replacement))
    return str(path)


@pytest.mark.parametrize("stage", reconciler_run.LAB.stages)
def test_a_correct_solution_passes(tmp_path, stage):
    result = check_stage(Job("reconciler", written(tmp_path), stage, [1, 2], explain=True))

    assert (result.state, result.passed, result.lines) == ("PASS", 2, [])


@pytest.mark.slow
@pytest.mark.parametrize("bug", bugs.RECONCILER)
def test_the_default_check_finds_a_typical_bug(tmp_path, bug):
    stage, *replacement = bugs.RECONCILER[bug]
    submission, seeds = Submission(written(tmp_path, *replacement)), range(1, reconciler_run.LAB.stages[stage] + 1)

    runs = (reconciler_run.run(submission, stage, reconciler_run.scenario(stage, seed), seed, False) for seed in seeds)

    assert next(run.failure for run in runs if run.failure).rule in vars(reconciler_rules).values()


def test_a_reconciler_that_does_nothing_fails_without_any_fault(tmp_path):
    file = written(tmp_path, "self.create_task(next(free))", "print('nothing to do')")

    result = check_stage(Job("reconciler", file, "replicas", [1], explain=True))

    assert result.lines[0] == reconciler_rules.CONVERGENCE
    assert len(result.lines[3:]) == 1  # only the creation of the service
    assert "nothing to do" in result.log
    assert '"view":"cluster"' in result.page
