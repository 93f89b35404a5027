"""A component cannot waive a check that always runs."""

import pytest

import swarmsim
from swarmsim.components import RawNode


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
