"""`RunRecord`: the one description of a run's result, and its JSON form."""

import json

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.record import RunRecord, exit_code
from swarmsim.scenario.run_spec import RunSpec

SPEC = RunSpec("worker-crash")


def test_the_json_of_a_run_has_its_state_its_digest_and_the_command_that_repeats_it() -> None:
    spec = SPEC.adding(set={"services.web.x-sim.start": "100s"})
    result = swarmsim.run(spec.load(), 2)

    data = json.loads(json.dumps(RunRecord.of(spec, result).to_json()))

    assert (data["file"], data["seed"], data["digest"]) == ("worker-crash", 2, result.digest)
    assert data["state"] == result.state != "PASS"
    assert data["lines"]
    assert (data["outcome"], data["error"], data["again"]) == (result.outcome, None, result.again)


def test_user_mistake_is_an_error_and_any_other_exception_is_a_bug() -> None:
    mistake, bug = (RunRecord.of_error(SPEC, 1, error) for error in (SwarmsimError("no such node"), KeyError("w9")))

    assert (mistake.state, mistake.error) == ("ERROR", "no such node")
    assert (bug.state, bug.to_json()["error"]) == ("BUG", "a bug in swarmsim: KeyError: 'w9'")
    assert not bug.worker_died


@pytest.mark.parametrize(
    ("states", "code"),
    [("PASS SKIPPED", 0), ("PASS UNKNOWN", 1), ("FAIL ERROR", 2), ("ERROR DIFFERED", 4), ("DIFFERED BUG FAIL", 3)],
)
def test_the_worst_state_decides_the_exit_code(states: str, code: int) -> None:
    assert exit_code(RunRecord(SPEC, 1, state) for state in states.split()) == code


def test_the_json_of_a_run_has_the_longest_and_the_total_times_of_each_service() -> None:
    spec = SPEC.adding(crash="w2@50s", set={"duration": "200s"})

    web = RunRecord.of(spec, swarmsim.run(spec.load(), 1)).to_json()["downtime"]["web"]

    assert web["total_degraded"] > web["longest_degraded"] == web["longest_recovery"] > 15
    assert (web["longest_down"], web["total_down"], web["recovered"]) == (0, 0, True)
    assert RunRecord.of_dead_worker(spec, 1).to_json()["downtime"] is None
