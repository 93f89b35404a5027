"""With `retry`, a join outlasts a time without a leader."""

from typing import Any

import pytest

import swarmsim


def state(outage: str, **keys: Any) -> str:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 1},
        timeline=[{"at": "10s", "crash": ["m1", "m2"], "for": outage}, {"at": "11s", "join": "w2", **keys}],
        expect=[] if "refused" in keys else [{"node": "w2", "state": "ready"}],
        duration="8m",
    )
    return swarmsim.run(scenario).state


@pytest.mark.parametrize("role", ["worker", "manager"])
@pytest.mark.parametrize("outage", ["5s", "12s", "40s", "2m"])
def test_a_join_is_retried_until_there_is_a_leader(outage: str, role: str) -> None:
    assert state(outage, retry="5m", **{"as": role}) == "PASS"


@pytest.mark.parametrize("keys", [{}, {"retry": "30s"}])
def test_a_join_fails_if_the_leader_returns_too_late(keys: dict[str, str]) -> None:
    assert state("2m", **keys) == "FAIL"


def test_a_retried_join_still_reports_a_wrong_token() -> None:
    assert state("40s", retry="5m", token="wrong", refused="token") == "PASS"
