"""`eavesdrop` and the check *nothing in clear*: exactly what crossed a link that somebody listened to, while he did."""

from __future__ import annotations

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


def read(result: Any) -> list[str]:
    """What the check says could be read; of nothing, why."""
    (verdict,) = [verdict for verdict in result.verdicts if verdict.name == "nothing in clear"]
    assert verdict.passed is not bool(verdict.broken)
    return [one.text for one in verdict.broken] or [verdict.seen]


@pytest.mark.parametrize(
    ("link", "found"),
    [
        ({"eavesdrop": "w1"}, [DB_READ, WEB_READ]),
        ({"eavesdrop": "w2"}, [DB_READ]),
        ({"eavesdrop": "w1", "peers": "m1"}, [WEB_READ]),
        ({"eavesdrop": "w1..w2", "peers": "w1..w2"}, [DB_READ]),
        ({"eavesdrop": "workers"}, [DB_READ, WEB_READ]),
        ({"eavesdrop": "w3"}, ["no request crossed the link"]),
    ],
)
def test_it_reads_what_crosses_its_links_while_it_lasts(link: dict[str, str], found: list[str]) -> None:
    """Requests begin at 10 s, a tenth of a second apart, and take 50 ms."""
    assert read(run(TO_DB, TO_WEB, {"at": "15.06s", **link, "for": "5s"})) == found


def test_of_several_links_it_says_how_much_crossed_each() -> None:
    """Four nodes are asked by turns; what w1 is asked stays there."""
    ear = {"at": "15.06s", "eavesdrop": "w1..w3", "for": "5s"}

    found = read(run({**TO_WEB, "to": "nodes", "rate": "8/s"}, ear))

    assert found == [
        "30 requests to web can be read (10 between m1 and w1, 10 between w1 and w2, 10 between w1 and w3)"
    ]


def test_encrypted_networks_tell_nothing_and_published_ports_do() -> None:
    ear = {"at": "15.06s", "eavesdrop": "w1", "for": "5s"}

    assert read(run(TO_DB, ear, encrypted=True)) == ["50 requests crossed the link, all encrypted"]
    assert read(run(TO_DB, TO_WEB, ear, encrypted=True)) == [WEB_READ]


def test_what_does_not_leave_a_node_or_never_arrives_is_not_read() -> None:
    at_home = {**TO_WEB, "to": "w1"}
    cut = {"at": "9s", "partition": "w2", "port": 4789}

    assert read(run(at_home, {"at": "5s", "eavesdrop": "w1"})) == ["no request crossed the link"]
    assert read(run(TO_DB, cut, {"at": "5s", "eavesdrop": "w1"})) == ["no request crossed the link"]


def test_who_listens_changes_nothing() -> None:
    """Nor is anything judged where nobody does."""
    alone, heard = run(TO_DB), run(TO_DB, {"at": "5s", "eavesdrop": "w1..w3", "for": "10s"})

    kept = [
        [r.event for r in result.trace if type(r.event).__name__ in ("TaskChanged", "NodeChanged")]
        for result in (alone, heard)
    ]
    assert kept[0] == kept[1]
    assert "nothing in clear" not in [verdict.name for verdict in alone.verdicts]
    assert not any(any(node.link_fault_count.values) for node in heard.history.nodes.by_name.values())


def test_its_cause_is_who_listens() -> None:
    result = run(TO_DB, {"at": "15s", "eavesdrop": "w1"})

    (broken,) = next(verdict.broken for verdict in result.verdicts if verdict.name == "nothing in clear")
    assert (type(result.trace[broken.seq].event), broken.at) == (FaultStarted, 15_000_000)
