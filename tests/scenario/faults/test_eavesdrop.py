"""`eavesdrop` and the check *nothing in clear*, which reports the traffic that crossed a link while it was tapped."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import FaultStarted

SERVICES = {
    "web": {"image": "web:1", "ports": ["8080:80"], "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}},
    "db": {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w2"]}}},
}
TO_DB = {"at": "10s", "request": "db", "from": "web", "rate": "10/s", "for": "20s"}
TO_WEB = {"at": "10s", "request": "web", "to": "m1", "rate": "10/s", "for": "20s"}
DB_READ = "50 requests from web to db can be read between w1 and w2"
WEB_READ = "50 requests to web can be read between m1 and w1"


def run(*timeline: dict[str, Any], encrypted: bool = False) -> Any:
    options = {"driver_opts": {"encrypted": ""}} if encrypted else {}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3},
        services={name: {**service, "networks": ["back"]} for name, service in SERVICES.items()},
        networks={"back": options},
        timeline=list(timeline),
        duration="40s",
    )
    return swarmsim.run(scenario, seed=1)


def readable_traffic(result: Any) -> list[str]:
    """Return the check's violations, or its explanation if nothing could be read."""
    (verdict,) = [verdict for verdict in result.verdicts if verdict.name == "nothing in clear"]
    assert verdict.passed is not bool(verdict.broken)
    return [violation.text for violation in verdict.broken] or [verdict.seen]


@pytest.mark.parametrize(
    ("link", "expected"),
    [
        ({"eavesdrop": "w1"}, [DB_READ, WEB_READ]),
        ({"eavesdrop": "w2"}, [DB_READ]),
        ({"eavesdrop": "w1", "peers": "m1"}, [WEB_READ]),
        ({"eavesdrop": "w1..w2", "peers": "w1..w2"}, [DB_READ]),
        ({"eavesdrop": "workers"}, [DB_READ, WEB_READ]),
        ({"eavesdrop": "w3"}, ["no request crossed the link"]),
    ],
)
def test_eavesdrop_reads_the_traffic_on_its_links_while_it_is_active(link: dict[str, str], expected: list[str]) -> None:
    """Requests begin at 10 s, a tenth of a second apart, and take 50 ms."""
    assert readable_traffic(run(TO_DB, TO_WEB, {"at": "15.06s", **link, "for": "5s"})) == expected


def test_the_check_counts_the_requests_on_each_link() -> None:
    """Requests go to four nodes in turn. Those sent to w1 do not leave it."""
    eavesdrop = {"at": "15.06s", "eavesdrop": "w1..w3", "for": "5s"}

    messages = readable_traffic(run({**TO_WEB, "to": "nodes", "rate": "8/s"}, eavesdrop))

    assert messages == [
        "30 requests to web can be read (10 between m1 and w1, 10 between w1 and w2, 10 between w1 and w3)"
    ]


def test_encrypted_networks_cannot_be_read_but_published_ports_can() -> None:
    eavesdrop = {"at": "15.06s", "eavesdrop": "w1", "for": "5s"}

    assert readable_traffic(run(TO_DB, eavesdrop, encrypted=True)) == ["50 requests crossed the link, all encrypted"]
    assert readable_traffic(run(TO_DB, TO_WEB, eavesdrop, encrypted=True)) == [WEB_READ]


def test_local_and_undelivered_requests_are_not_read() -> None:
    at_home = {**TO_WEB, "to": "w1"}
    cut = {"at": "9s", "partition": "w2", "port": 4789}

    assert readable_traffic(run(at_home, {"at": "5s", "eavesdrop": "w1"})) == ["no request crossed the link"]
    assert readable_traffic(run(TO_DB, cut, {"at": "5s", "eavesdrop": "w1"})) == ["no request crossed the link"]


def test_eavesdropping_does_not_change_the_run() -> None:
    """Without an `eavesdrop` entry, the check does not run."""
    untapped, tapped = run(TO_DB), run(TO_DB, {"at": "5s", "eavesdrop": "w1..w3", "for": "10s"})

    changes = [
        [r.event for r in result.trace if type(r.event).__name__ in ("TaskChanged", "NodeChanged")]
        for result in (untapped, tapped)
    ]
    assert changes[0] == changes[1]
    assert "nothing in clear" not in [verdict.name for verdict in untapped.verdicts]
    assert not any(any(node.link_fault_count.values) for node in tapped.history.nodes.by_name.values())


def test_the_cause_of_the_violation_is_the_eavesdrop_fault() -> None:
    result = run(TO_DB, {"at": "15s", "eavesdrop": "w1"})

    (broken,) = next(verdict.broken for verdict in result.verdicts if verdict.name == "nothing in clear")
    assert (type(result.trace[broken.seq].event), broken.at) == (FaultStarted, 15_000_000)
