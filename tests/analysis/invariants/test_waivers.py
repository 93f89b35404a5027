"""A component cannot waive a check that always runs."""

import pytest

import swarmsim
from swarmsim.components import BinPack, RawNode


class VotesForAnyLog(RawNode):
    waives = ("raft-safety",)

    def log_is_up_to_date(self, m):
        return True


@pytest.mark.slow
def test_a_waiver_of_raft_safety_changes_neither_the_verdict_nor_the_outcome() -> None:
    timeline = [
        {"at": "1s", "crash": "m3", "for": "5s"},
        {"at": "2s", "propose": "m1"},
        {"at": "4s", "crash": "m1"},
        {"at": "7s", "campaign": "m3"},
    ]
    cluster = {"managers": 3, "only": "raft", "raft": {"check_quorum": False}}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=timeline, duration="20s", checks="invariants")

    result = swarmsim.run(scenario, components=[VotesForAnyLog])

    assert (result.state, result.outcome.value) == ("FAIL", "violation")
    assert result.judgement.disabled == ()


def test_a_waiver_does_not_pass_a_run_that_was_stopped_before_an_entry() -> None:
    component = type("Waives", (BinPack,), {"waives": ("entry-not-fired",)})
    data = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1"}}, "checks": "invariants"}
    scenario = swarmsim.Scenario(**data, stop_at="10s", timeline=[{"at": "20s", "kill": "web.1"}])

    result = swarmsim.run(scenario, components=[component])

    assert (result.state, result.judgement.name) == ("UNKNOWN", "stopped-early")
