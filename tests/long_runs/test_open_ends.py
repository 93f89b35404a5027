"""The moment at which a run comes to rest decides no uptime."""

import pytest

from .stacks import SITE, Data, crash, on, run

RELEASE = {"at": "30d", "update": "db", "image": "db:2"}
NEVER_RESTARTED = on("w1", restart_policy={"condition": "none"})


@pytest.mark.parametrize(
    ("db", "entry", "state"),
    [
        pytest.param(NEVER_RESTARTED, {"at": "30d", "kill": "db"}, "FAIL", id="killed for good"),
        pytest.param(NEVER_RESTARTED, crash(at="30d", length="5m"), "FAIL", id="not restarted after a crash"),
        pytest.param(on("w1"), {"at": "30d", "crash": "w1"}, "FAIL", id="its node stays off"),
        pytest.param(on("w1"), {"at": "30d", "unhealthy": "db"}, "FAIL", id="it hangs"),
        pytest.param(on("w1"), RELEASE | {"x-sim": {"fail": "start"}}, "FAIL", id="no start"),
        pytest.param(on("w1"), RELEASE | {"x-sim": {"run": "9s", "exit": 1}}, "UNKNOWN", id="loop"),
        pytest.param(on("w1"), crash(at="10s", length="30s"), "UNKNOWN", id="a short run"),
        pytest.param(on("w1"), crash(at="30d", length="30s"), "PASS", id="a long run"),
    ],
)
def test_a_run_without_an_end_is_judged_as_an_endless_one(db: Data, entry: Data, state: str) -> None:
    result = run({"db": db}, entry, duration=None, expect=[{"service": "db", "uptime": "99.9%"}, {"uptime": "99.9%"}])

    for verdict in result.verdicts[:2]:
        assert verdict.state == state
        assert ("`duration" in verdict.seen) == (state != "PASS")


@pytest.mark.parametrize("keys", [{"uptime": "100%"}, {"uptime": "99%", "until": "1m"}], ids=str)
def test_a_short_run_fails_if_more_time_cannot_help(keys: Data) -> None:
    assert run({"db": on("w1")}, crash(at="10s", length="30s"), duration=None, expect=[keys]).state == "FAIL"


def test_an_outage_counts_only_until_a_given_end() -> None:
    expect = [{"uptime": "99.9%"}]

    assert run({"db": NEVER_RESTARTED}, {"at": "23h59m", "kill": "db"}, expect=expect).verdicts[0].passed


def test_a_leader_that_stays_away_fails() -> None:
    result = run(SITE, {"at": "30d", "crash": "m1"}, duration=None, expect=[{"leader": "any", "uptime": "99%"}])

    assert result.verdicts[0].state == "FAIL"


@pytest.mark.parametrize(("duration", "state"), [(None, "UNKNOWN"), ("2m", "FAIL"), ("1d", "PASS")])
def test_a_caveat_that_a_longer_run_lacks_does_not_fail_a_strict_run(duration: str | None, state: str) -> None:
    expect = [{"service": "web", "uptime": "99%"}]

    assert run(SITE, crash(at="10s", length="30s"), duration=duration, expect=expect, strict=True).state == state
