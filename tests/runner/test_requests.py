"""Updates, drains and crashes lose the requests that Docker's rules predict (docs/requests.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.requests import ClientRequests
from swarmsim.cli import app
from swarmsim.errors import ScenarioError

CHECKED = {"healthcheck": {"test": ["CMD", "true"], "interval": "5s"}}
UPDATE = {"update": "web", "image": "web:2"}


def run_client(
    event: dict[str, Any], replicas: int = 3, order: str = "stop-first", to: Any = "m1", **service: Any
) -> ClientRequests:
    """Send 100 requests per second from 30 s on. Each container accepts connections 4 s after it starts."""
    deploy = {"replicas": replicas, "update_config": {"order": order}}
    web = {"image": "web:1", "ports": ["8080:80"], "deploy": deploy, "x-sim": {"listen": "4s"}, **service}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3},
        services={"web": web},
        timeline=[{"at": "30s", "request": "web", "rate": "100/s", "to": to}, {"at": "40s", **event}],
        duration="140s",
    )
    result = swarmsim.run(scenario, seed=1)
    assert result.passed
    (client,) = result.history.clients
    assert client.sent == 11_000
    return client


def lost(client: ClientRequests) -> dict[str, int]:
    return {str(outcome): n for outcome, n in client.counts.items() if n and outcome != "served"}


@pytest.mark.parametrize("event", [UPDATE, {"drain": "w1"}, {"stop_engine": "w1"}], ids=["update", "drain", "stop"])
def test_orderly_change_loses_no_requests_with_a_health_check(event: dict[str, Any]) -> None:
    assert lost(run_client(event, **CHECKED)) == {}


def test_update_without_a_health_check_loses_requests_until_containers_listen() -> None:
    """Each of three containers refuses for 4 s a third of the requests, or half while another is withdrawn."""
    losses = lost(run_client(UPDATE))

    assert losses.keys() == {"refused"}
    assert 3 * 4 * 100 / 3 <= losses["refused"] <= 3 * 4 * 100 / 2


@pytest.mark.parametrize(("service", "seconds"), [({}, 2 + 0.5 + 0.5 + 4), (CHECKED, 2 + 0.5 + 0.5 + 5)])
def test_update_of_the_only_replica_loses_all_requests_until_the_new_one_serves(
    service: dict[str, Any], seconds: float
) -> None:
    """Withdrawn for 2 s, stopped in 0.5 s, started in 0.5 s; then it listens after 4 s, or is healthy after 5 s."""
    losses = lost(run_client(UPDATE, replicas=1, **service))

    assert losses["refused"] / 100 == pytest.approx(seconds, abs=0.3)


def test_start_first_with_a_health_check_loses_no_requests_to_a_single_replica() -> None:
    assert lost(run_client(UPDATE, replicas=1, order="start-first", **CHECKED)) == {}


def test_crashed_node_receives_requests_until_gossip_declares_it_dead() -> None:
    client = run_client({"crash": "w1"}, **CHECKED)

    (span,) = client.lost
    assert lost(client).keys() == {"timed out"}
    assert client.counts["timed out"] == pytest.approx((span.until - span.since) / 1e6 * 100 / 3, abs=3)
    assert span.until < 50_000_000


def test_requests_to_a_crashed_node_all_fail() -> None:
    assert lost(run_client({"crash": "w1"}, to="w1", **CHECKED)) == {"timed out": 10_005}  # 5 were in flight


def test_a_port_in_host_mode_answers_only_where_a_container_runs() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "ports": [{"target": 80, "published": 80, "mode": "host"}]}},
        timeline=[{"at": "10s", "request": "web", "rate": "10/s", "for": "10s"}],
    )

    (client,) = swarmsim.run(scenario, seed=1).history.clients

    assert {str(outcome): n for outcome, n in client.counts.items() if n} == {"served": 50, "refused": 50}


@pytest.mark.parametrize(
    ("request_", "expected"),
    [
        ({"rate": "10"}, "is not a valid rate; write requests per second"),
        ({"rate": "10/s", "port": 81}, "web does not publish port 81"),
        ({"rate": "10/s", "from": "db"}, "db and web have no network in common"),
        ({"rate": "10/s", "from": "db", "to": "m1"}, "a service named in `from` connects by service name"),
        ({"rate": "10/s", "via": "m1"}, "write to: w1 instead of `via`"),
    ],
)
def test_impossible_request_is_rejected_before_the_run(request_: dict[str, Any], expected: str) -> None:
    with pytest.raises(ScenarioError, match=expected):
        swarmsim.Scenario(
            cluster={"managers": 1},
            services={"web": {"image": "web:1", "ports": ["80:80"]}, "db": {"image": "db:1"}},
            timeline=[{"at": "1s", "request": "web", **request_}],
        )


@pytest.mark.parametrize(("lost", "expected"), [(0, "FAIL"), ("1..", "PASS")])
def test_lost_requests_can_be_expected(lost: Any, expected: str) -> None:
    """The only task is killed while the client sends requests. An expectation can be anchored to the client's start."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", "ports": ["80:80"]}},
        timeline=[{"at": "10s", "request": "web", "rate": "100/s"}, {"at": "request + 5s", "kill": "web.1"}],
        expect=[
            {"service": "web", "lost": lost},
            {"service": "web", "serving": 1, "from": "request", "until": "request + 5s"},
        ],
    )

    first, second = swarmsim.run(scenario, seed=1).verdicts[:2]

    assert (first.state, second.state) == (expected, "PASS")
    assert {"PASS": "the first at 14.9 s", "FAIL": "lost for 6.3 s from 14.9 s"}[expected] in first.seen


def test_lost_requests_are_unknown_without_a_client() -> None:
    services = {"web": {"image": "web:1", "ports": ["80:80"]}}
    expect = [{"service": "web", "lost": 0}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, services=services, expect=expect), seed=1)

    assert result.state == "UNKNOWN"


@pytest.mark.parametrize(("options", "sends"), [([], False), (["--set", "duration=1m"], True)])
def test_the_report_says_if_the_run_ended_before_the_first_request(
    options: list[str], sends: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["run", "shop", "--request", "web@5/s", "--out", "", *options]) == 0

    report = capsys.readouterr().out
    assert ("no requests sent" in report) is not sends
    assert ("the run ended when the requests to shop_web began" in report) is not sends
