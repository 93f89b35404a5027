"""`at` judges a condition at one moment."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError

CRASH = {"at": "10s", "crash": "w1", "for": "40s"}
WEB = {"service": "web", "running": 2}


def run(expect: dict[str, Any], entry: dict[str, Any] = CRASH, **keys: Any) -> swarmsim.Result:
    keys = {"cluster": {"managers": 1, "workers": 1}, "timeline": [entry], "expect": [expect], **keys}
    return swarmsim.run(swarmsim.Scenario(services={"web": {"image": "web", "deploy": {"replicas": 2}}}, **keys))


@pytest.mark.parametrize(
    ("at", "state"),
    [
        ("0s", "FAIL"),
        ("9999999us", "PASS"),
        ("10s", "FAIL"),
        ("crash", "FAIL"),
        ("crash + 1m", "PASS"),
        ("end", "PASS"),
    ],
)
@pytest.mark.parametrize("place", [{}, {"nodes": "nodes"}])
def test_only_the_state_after_everything_at_that_moment_counts(at: str, state: str, place: dict[str, str]) -> None:
    assert run(WEB | place | {"at": at}).verdicts[0].state == state


def test_a_failure_names_the_moment_and_the_cause() -> None:
    seen = run(WEB | {"at": "crash + 5s"}).verdicts[0].seen

    assert "2 running containers at 15.0 s, but it had 1" in seen
    assert "lost at 10.0 s" in seen and "w1" in seen


def test_a_run_without_duration_lasts_until_the_moment() -> None:
    assert run(WEB | {"at": "2h"}).verdicts[0].state == "PASS"


@pytest.mark.parametrize("entry", [CRASH, {"crash": "w1", "mtbf": "20s", "mttr": "5s"}])
@pytest.mark.parametrize(("at", "state"), [("80s", "PASS"), ("81s", "UNKNOWN")])
def test_a_moment_beyond_the_duration_is_unknown(at: str, state: str, entry: dict[str, Any]) -> None:
    assert run({"leader": "any", "at": at}, entry, duration="80s").verdicts[0].state == state


@pytest.mark.parametrize(("node", "state"), [("off.target", "PASS"), ("w1", "FAIL"), ("w2", "FAIL")])
def test_the_condition_must_hold_in_each_repetition(node: str, state: str) -> None:
    entry = CRASH | {"crash": "workers", "parallel": 1, "name": "off"}

    result = run({"node": node, "state": "down", "at": "off + 30s"}, entry, cluster={"managers": 1, "workers": 2})

    assert result.verdicts[0].state == state


def test_a_leader_that_cannot_commit_passes_with_a_caveat() -> None:
    result = run({"leader": "any", "at": "12s"}, CRASH | {"crash": "followers"}, cluster={"managers": 3})

    assert result.verdicts[0].caveat_kind == "leader-cannot-commit"


@pytest.mark.parametrize(
    ("expect", "message"),
    [
        ({"service": "web", "started": 2}, "`started` has no value at a single moment"),
        ({"leader_changes": 0}, "`leader_changes` has no value"),
        ({"uptime": "99%"}, "`uptime` has no value"),
        ({"leader": "any", "restored_within": "5s"}, "`restored_within` has no value"),
        (WEB | {"from": "5s"}, "cannot be combined with `from`"),
        (WEB | {"within": "5s", "after": "crash"}, "cannot be combined with `within`"),
        (WEB | {"at": None}, "the value is missing"),
        (WEB | {"at": "end + 1s"}, "after the end of the run"),
        (WEB | {"at": "1s..2s"}, "is a range"),
        (WEB | {"at": "storm"}, "no timeline entry is called `storm`"),
    ],
)
def test_a_moment_needs_a_state_and_one_valid_time(expect: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        run({"at": "end"} | expect)


def test_a_trigger_has_no_moment() -> None:
    with pytest.raises(ScenarioError, match="`at` is not allowed in `when`"):
        run(WEB, {"when": WEB | {"at": "5s"}, "crash": "w1"})


def test_a_moment_follows_every_drawn_failure() -> None:
    result = run({"node": "w1", "running": 0, "at": "crash"}, {"crash": "w1", "mtbf": "1h", "for": "1m"}, duration="9h")

    assert result.verdicts[0].state == "PASS"
    assert result.verdicts[0].seen.startswith("each of")
