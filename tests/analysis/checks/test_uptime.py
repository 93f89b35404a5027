"""The expectation `uptime`, and how an uptime is printed."""

import pytest

from swarmsim.analysis.history.uptime import format_uptime
from swarmsim.errors import ScenarioError
from tests.analysis.checks.web_story import outage, verdict_on
from tests.scenario.test_rates import PINNED, Data, run, scenario

CRASH = {"at": "10m", "crash": "w1", "for": "10m"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "state"),
    [
        ({"uptime": "99.2%"}, "PASS"),
        ({"uptime": "99.31%"}, "FAIL"),
        ({"uptime": "100%", "until": "crash"}, "PASS"),
        ({"uptime": "100%", "from": "1h"}, "PASS"),
        ({"uptime": "100%", "from": "crash.end"}, "FAIL"),
        ({"uptime": "99.9%", "from": "500.1s", "until": "600.1s"}, "PASS"),
        ({"uptime": "99.9%", "from": "500.100001s", "until": "600.100001s"}, "FAIL"),
        ({"uptime": "50%", "from": "crash.end", "until": "crash"}, "UNKNOWN"),
    ],
    ids=str,
)
def test_uptime_is_an_exact_lower_limit_in_its_period(keys: Data, state: str) -> None:
    assert run(CRASH, expect=[{"service": "db", **keys}]).state == state


@pytest.mark.parametrize(("limit", "has_caveat"), [("99%", True), ("50%", False)])
def test_a_blocked_port_that_would_break_the_limit_is_a_caveat(limit: str, has_caveat: bool) -> None:
    block = {"at": "1m", "partition": "w1", "port": 4789, "for": "1m"}
    services = {"db": PINNED | {"ports": ["80:80"]}}

    result = run(block, services=services, expect=[{"service": "db", "uptime": limit}], duration="10m")

    assert result.passed
    assert bool(result.verdicts[0].caveat) == has_caveat


def test_a_degraded_service_is_up() -> None:
    assert run(CRASH, expect=[{"service": "web", "uptime": "100%"}], workers=2, strict=True).passed


@pytest.mark.parametrize(("limit", "state"), [("99%", "PASS"), ("99.9%", "FAIL")])
def test_the_leader_has_an_uptime(limit: str, state: str) -> None:
    assert run(CRASH | {"crash": "m1"}, expect=[{"leader": "any", "uptime": limit}]).state == state


def test_a_failure_names_the_allowance_and_the_longest_outage() -> None:
    short = {"at": "1m", "kill": "db"}

    seen = run(short, CRASH, expect=[{"service": "db", "uptime": "99.9%"}]).verdicts[0].seen

    assert "in 2 outages; the limit allows 86.4 s" in seen
    assert "`crash w1`" in seen


@pytest.mark.parametrize("period", [{"until": "1d"}, {}], ids=str)
@pytest.mark.parametrize(("limit", "state"), [("99%", "UNKNOWN"), ("99.9%", "FAIL")])
def test_a_run_that_stops_early_can_only_fail(period: Data, limit: str, state: str) -> None:
    assert run(CRASH, expect=[{"service": "db", "uptime": limit, **period}], stop_at="1h").verdicts[0].state == state


@pytest.mark.parametrize(("stop_at", "state"), [("30s", "PASS"), ("50s", "FAIL")])
def test_stop_at_ends_the_period_of_a_run_with_rates_and_no_duration(stop_at: str, state: str) -> None:
    rate = "{crash: workers, mtbf: 8h, mttr: 1h}"

    assert verdict_on(outage(40, 45), "service: web, uptime: 99%", rate, stop_at=stop_at).state == state


@pytest.mark.parametrize(
    "deploy",
    [{"replicas": 0}, {"mode": "replicated-job"}, {"placement": {"constraints": ["node.role == manager"]}}],
    ids=["no replica", "job", "never steady"],
)
def test_a_service_that_never_ran_has_no_uptime(deploy: Data) -> None:
    result = run(
        CRASH, services={"db": {"image": "db:1", "deploy": deploy}}, expect=[{"service": "db", "uptime": "1%"}]
    )

    assert result.verdicts[0].state == "UNKNOWN"


@pytest.mark.parametrize("timeline", [[], [{"kill": "db", "mtbf": "3000d"}]], ids=["no fault", "none drawn"])
def test_an_uptime_without_any_failure_is_untested(timeline: list[Data]) -> None:
    result = run(*timeline, expect=[{"service": "db", "uptime": "99%"}])

    assert (result.verdicts[0].is_untested, result.state) == (True, "UNKNOWN")


@pytest.mark.parametrize(
    "timeline",
    [
        [{"at": "1h", "scale": "db", "replicas": 0}],
        [{"at": "20h", "create": "db"}],
        [{"at": "1m", "update": "db", "x-sim": {"run": "1m"}, "deploy": {"restart_policy": {"delay": "48h"}}}],
    ],
    ids=["turned off", "created late", "finished"],
)
def test_an_uptime_of_a_service_that_was_hardly_wanted_fails_a_strict_run(timeline: list[Data]) -> None:
    result = run(*timeline, expect=[{"service": "db", "uptime": "99%"}], strict=True)

    assert (result.verdicts[0].state, result.state) == ("PASS", "FAIL")


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"uptime": 0.999}, "a fraction or a percentage; write 99.9%"),
        ({"uptime": 99.9}, "not a percentage"),
        ({"uptime": "101%"}, "out of range"),
        ({"uptime": "99%", "within": "1s", "after": "0s"}, "has no deadline"),
    ],
)
def test_a_wrong_limit_is_refused(keys: Data, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        scenario(expect=[{"service": "db", **keys}])


@pytest.mark.parametrize(
    ("percent", "text"), [(100.0, "100%"), (99.99999996789, "99.999999967%"), (99.9899, "99.989%"), (0.0, "0%")]
)
def test_an_uptime_is_rounded_down(percent: float, text: str) -> None:
    assert format_uptime(percent) == text
