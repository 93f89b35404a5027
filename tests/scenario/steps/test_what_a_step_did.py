"""A step does what it names, and its row or a warning says so where it could be misread."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import StepAnswered
from tests.support.rows import rows


def scenario(*entries: dict[str, Any], **keys: Any) -> swarmsim.Scenario:
    timeline = [{"at": f"{20 * i + 5}s", **entry} for i, entry in enumerate(entries)]
    return swarmsim.Scenario(**{"cluster": {"managers": 1}, **keys}, timeline=timeline)


def answers(result: swarmsim.Result) -> list[StepAnswered]:
    return [recorded.event for recorded in result.trace.of(StepAnswered) if recorded.event.entry]


def updated(web: dict[str, Any], *updates: dict[str, Any]) -> swarmsim.Result:
    files = {name: {"external": True} for name in ("v1", "v2", "v3")}
    keys = {"secrets": files, "configs": files, "networks": {"a": {}, "b": {}}}
    entries = ({"update": "web", **update} for update in updates)
    return swarmsim.run(scenario(*entries, services={"web": {"image": "web:1", **web}}, **keys))


@pytest.mark.parametrize(
    ("key", "old", "new", "change"),
    [
        ("secrets", ["v1"], ["v2"], "added v2; kept v1"),
        ("configs", ["v1"], [], "removed v1"),
        ("networks", ["a"], ["b"], "added b; kept a"),
        ("ports", ["80:80", "81:81"], ["80:90"], "replaced 80:80 with 80:90; kept 81:81"),
        ("volumes", ["/x:/data"], ["/y:/data"], "replaced /x:/data with /y:/data"),
        ("dns", ["10.0.0.1"], ["10.0.0.2"], "added 10.0.0.2; kept 10.0.0.1"),
        ("labels", {"A": "hidden"}, {"B": "hidden"}, "added B; kept A"),
        ("environment", ["A=hidden", "B=hidden"], ["A=hidden2", "C=hidden"], "added C; replaced A; kept B"),
    ],
)
def test_an_update_names_its_items_without_their_values(key: str, old: Any, new: Any, change: str) -> None:
    result = updated({key: old}, {key: new})

    assert answers(result)[0].changes == (f"{key}: {change}",)
    assert any(change in row for row in rows(result))
    assert not any("hidden" in line for line in result.trace.lines())


def test_a_new_image_alone_changes_no_items() -> None:
    web = {"secrets": ["v1"], "networks": ["a"], "ports": ["80"], "volumes": ["/z:/a", "/y:/b"], "environment": ["A=1"]}

    assert answers(updated(web, {"image": "web:2"}))[0].changes == ()


@pytest.mark.parametrize(("key", "target"), [("secrets", "v1"), ("secrets", "/run/secrets/v1"), ("configs", "/v1")])
def test_a_new_source_replaces_the_file_with_the_same_target(key: str, target: str) -> None:
    rotations = ({key: [{"source": source, "target": target}]} for source in ("v2", "v3"))

    result = updated({key: ["v1"]}, *rotations, {"image": "web:2"})

    [service] = result.cluster.store().services.values()
    assert [file.name for file in getattr(service.spec.task.container, key)] == ["v3"]
    assert result.passed


AUTOLOCK = {"managers": 3, "swarm": {"autolock": True}}
OUTAGE = {"crash": "managers", "for": "5s"}


def test_managers_that_need_each_other_for_a_quorum_are_unlocked_together() -> None:
    result = swarmsim.run(scenario(OUTAGE, {"unlock_swarm": "managers"}, cluster=AUTOLOCK))

    assert not any(node.is_locked for node in result.cluster.nodes.values())
    assert result.passed


@pytest.mark.parametrize(
    ("entries", "not_tried"),
    [
        ([OUTAGE, {"unlock_swarm": "managers", "key": "SWMKEY-1-x"}], ("m2", "m3")),
        ([{"leave": "managers"}], ("m2", "m3")),
        ([OUTAGE, {"drain": ["m1", "m2"]}], ("m2",)),
        ([{"remove_node": "managers"}], ()),
    ],
)
def test_a_refused_step_names_the_nodes_that_it_did_not_try(
    entries: list[dict[str, Any]], not_tried: tuple[str, ...]
) -> None:
    result = swarmsim.run(scenario(*entries, cluster=AUTOLOCK, duration="50s"))

    [answer] = answers(result)
    assert answer.error
    assert answer.not_tried == not_tried
    assert any(f"not tried: {', '.join(not_tried)}" in row for row in rows(result)) == bool(not_tried)


@pytest.mark.parametrize(
    ("entries", "warns"),
    [
        ([{"join": "m2"}], True),
        ([{"join": "manager-2"}], True),
        ([{"leave": "m1", "force": True}, {"join": "m1"}], True),
        ([{"join": "mail"}], False),
        ([{"join": "m2", "as": "worker"}], False),
        ([{"join": "m2"}, {"promote": "m2"}], False),
    ],
)
def test_a_managers_name_that_joins_without_a_role_gets_a_warning(entries: list[dict[str, Any]], warns: bool) -> None:
    assert any("as: manager" in text for text in scenario(*entries).warnings) == warns


SHOW_TOKEN = {"join_token": "worker", "name": "old"}


@pytest.mark.parametrize(
    ("entries", "shown"),
    [
        ([{"join": "w1", "token": "old"}], "join_token"),
        ([{"join": "w1", "token": "old"}, SHOW_TOKEN], "join_token"),
        ([{"drain": "m1", "name": "old"}, {"join": "w1", "token": "old"}], "join_token"),
        ([{"unlock_swarm": "m1", "key": "old"}], "unlock_key"),
        ([SHOW_TOKEN, {"join": "w1", "token": "old"}], ""),
        ([{"join": "w1", "token": "SWMTKN-1-a-b"}], ""),
    ],
)
def test_a_word_that_is_no_token_and_names_none_gets_a_warning(entries: list[dict[str, Any]], shown: str) -> None:
    assert [shown in text for text in scenario(*entries).warnings] == ([True] if shown else [])


def test_request_returns_when_its_load_is_over_and_its_help_says_so() -> None:
    swarm = swarmsim.Cluster(scenario=scenario(services={"web": {"image": "web:1", "ports": ["80:80"]}}))
    start = swarm.now

    swarm.request("web", rate="1/s", for_="30s")

    assert swarm.now - start == pytest.approx(30)
    assert "returns only when the load is over" in " ".join((swarmsim.Cluster.request.__doc__ or "").split())
