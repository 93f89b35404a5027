"""Creating a swarm: `init_swarm`, `join` with tokens, `leave` (moby daemon/cluster/swarm.go, SwarmKit ca/)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import StepAnswered

BARE = {"managers": 2, "workers": 2, "swarm": "none"}
SECOND = 1_000_000


def run(*timeline: dict[str, Any], **more: Any) -> swarmsim.Result:
    data = {"cluster": BARE, "timeline": list(timeline), **more}
    return swarmsim.run(swarmsim.Scenario(**data), seed=3)


def answers(result: swarmsim.Result) -> dict[str, tuple[int, str]]:
    """Return the time of the answer and the error for each entry."""
    return {r.event.entry: (r.at, r.event.error) for r in result.trace.of(StepAnswered)}


def test_hosts_outside_a_swarm_suggest_init_or_join() -> None:
    """The messages are those of daemon/cluster/errors.go."""
    nowhere = 'Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.'

    replies = answers(run({"at": "1s", "drain": "w1"}, {"at": "2s", "leave": "w1"}, {"at": "3s", "init_swarm": "m2"}))

    assert replies["drain"][1].endswith(f"This node is not a swarm manager. {nowhere}")
    assert replies["leave"][1].endswith("This node is not part of a swarm")
    assert replies["init_swarm"][1] == ""


def test_swarm_starts_with_one_host_and_grows() -> None:
    """The scenario's services are created as soon as there is a swarm."""
    result = run(
        {"at": "1s", "init_swarm": "m2"},
        {"at": "4s", "join": "m1", "as": "manager", "name": "second"},
        {"at": "6s", "join": "workers", "name": "rest"},
        services={"web": {"image": "nginx", "deploy": {"replicas": 2}}},
        expect=[{"node": "nodes", "state": "ready"}, {"service": "web", "running": 2}],
    )

    assert [(v.name, v.seen) for v in result.verdicts if str(v.state) != "PASS"] == []
    assert sorted(result.cluster.managers) == ["m1", "m2"]
    organisations = {node.identity.organisation for node in result.cluster.nodes.values() if node.identity}
    cluster = result.cluster.store().cluster
    assert cluster is not None
    assert organisations == {cluster.id}


@pytest.mark.parametrize("verb", ["init_swarm", "join"])
def test_swarm_node_cannot_init_or_join_another_swarm(verb: str) -> None:
    again = {"at": "5s", verb: "m1", "name": "again"}

    replies = answers(run({"at": "1s", "init_swarm": "m1"}, again))

    text = 'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.'
    assert replies["again"] == (5 * SECOND, f"Error response from daemon: {text}")


def test_token_is_valid_until_it_is_rotated() -> None:
    """An old token is tried five times, two seconds apart; the other role's token stays as it was."""
    replies = answers(
        run(
            {"at": "1s", "init_swarm": "m1"},
            {"at": "3s", "join_token": "worker", "name": "old"},
            {"at": "3s", "join_token": "manager", "name": "untouched"},
            {"at": "4s", "join": "w1", "token": "old", "name": "in-time"},
            {"at": "5s", "join_token": "worker", "rotate": True, "name": "new"},
            {"at": "6s", "join": "w2", "token": "old", "name": "late"},
            {"at": "20s", "join": "w2", "token": "new", "name": "then"},
            {"at": "22s", "join": "m2", "token": "untouched", "name": "manager"},
        )
    )

    late, error = replies["late"]
    assert 16 * SECOND <= late <= 17 * SECOND
    assert "A valid join token is necessary to join this cluster" in error
    assert {replies[name][1] for name in ("in-time", "then", "manager")} == {""}


@pytest.mark.parametrize(
    ("token", "text", "seconds"),
    [
        ("SWMTKN-1-" + "d" * 50 + "-" + "s" * 25, "remote CA does not match fingerprint. Expected: ", 10),
        ("SWMTKN-1-" + "0" * 49 + "z-" + "s" * 25, "fingerprint. Expected: " + "0" * 62 + "23", 10),
        ("SWMTKN-2-1-" + "d" * 50 + "-" + "s" * 25, "node is not FIPS-enabled but cluster requires FIPS", 0),
        ("SWMTKN-1-short", "invalid join token", 0),
    ],
)
def test_foreign_or_malformed_token_is_refused(token: str, text: str, seconds: int) -> None:
    """The cases are a token of another cluster, a token for hosts in FIPS mode, and a malformed token."""
    replies = answers(run({"at": "1s", "init_swarm": "m1"}, {"at": "5s", "join": "w1", "token": token}))

    at, error = replies["join"]
    assert text in error
    assert (at - 5 * SECOND) // SECOND == seconds


def test_a_host_that_left_joins_again_as_another_node() -> None:
    result = run(
        {"at": "1s", "init_swarm": "m1"},
        {"at": "3s", "join": "w1", "name": "first"},
        {"at": "5s", "leave": "w1"},
        {"at": "6s", "join": "w1", "name": "again"},
    )

    assert {error for _, error in answers(result).values()} == {""}
    assert sorted(result.cluster.store().nodes) == ["m1", "w1", "w1~2"]


@pytest.mark.parametrize(
    ("first", "again", "expected"),
    [
        ({}, {}, ["PAUSE", "ACTIVE"]),
        ({"availability": "drain"}, {}, ["DRAIN", "ACTIVE"]),
        ({"availability": "active"}, {"availability": "drain"}, ["ACTIVE", "DRAIN"]),
    ],
)
@pytest.mark.parametrize("host", ["w1", "new"])
def test_a_host_that_joins_again_does_not_keep_its_availability(
    host: str, first: dict[str, str], again: dict[str, str], expected: list[str]
) -> None:
    result = run(
        {"at": "1s", "init_swarm": "m1"},
        {"at": "3s", "join": host, "name": "first", **(first or ({"availability": "pause"} if host == "new" else {}))},
        {"at": "5s", "leave": host},
        {"at": "6s", "join": host, "name": "again", **again},
        cluster={**BARE, "nodes": {"w1": {"availability": "pause"}}},
    )

    nodes = result.cluster.store().nodes
    assert [nodes[id].spec.availability.name for id in (host, f"{host}~2")] == expected


def test_second_swarm_in_one_run_is_refused() -> None:
    replies = answers(run({"at": "1s", "init_swarm": "m1", "name": "a"}, {"at": "3s", "init_swarm": "m2", "name": "b"}))

    assert "one swarm in a run" in replies["b"][1]
