"""A name that matches nothing gets a warning, and a value that cannot occur is refused."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.errors import ScenarioError
from swarmsim.runner.unused_names import unused_names
from tests.analysis.checks.story import S, Story
from tests.analysis.judging.story import Commits

ZONES = {"w1": {"labels": {"zone": "a"}}, "w2": {"labels": {"zone": "b"}}}


def scenario(cluster: Any = None, web: Any = None, **keys: Any) -> swarmsim.Scenario:
    services = {"web": {"image": "web:1", "ports": ["80:80"], **(web or {})}}
    return swarmsim.Scenario(cluster={"managers": 1, "workers": 2, **(cluster or {})}, services=services, **keys)


def placed(**placement: Any) -> dict[str, Any]:
    return {"deploy": {"placement": placement}}


def pending(error: str) -> list[dict[str, Any]]:
    return [{"service": "web", "pending": 0, "error": error}]


UPDATE = [{"at": "10s", "update": "web", "image": "web:2"}]
IN_ZONE_A = placed(constraints=["node.labels.zone == a"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("make", "right", "wrong"),
    [
        (lambda name: scenario({"images": {name: "missing"}}, timeline=UPDATE), "web:2", "wbe:2"),
        (lambda name: scenario({"images": {name: "linux/amd64"}}), "web:1", "web:11"),
        (lambda name: scenario({"private_images": [name]}), "web", "wbe"),
        (lambda name: scenario({"defaults": {"images": [name]}}), "web:1", "web"),
        (lambda name: scenario({"nodes": ZONES | {"m1": {"labels": {name: "a"}}}}, IN_ZONE_A), "zone", "zoen"),
        (lambda name: scenario({"nodes": ZONES}, placed(constraints=[f"node.labels.zone != {name}"])), "a", "aa"),
        (lambda name: scenario(web=placed(constraints=[f"node.role != {name}"])), "manager", "manger"),
        (lambda name: scenario(web={"labels": {f"{name}.start": "2s"}}), "x-sim", "x-sin"),
        (lambda name: scenario(web=placed(constraints=[f"node.hostname != {name}"])), "w1", "w11"),
        (
            lambda name: scenario({"nodes": ZONES}, placed(preferences=[{"spread": f"node.labels.{name}"}])),
            "zone",
            "rack",
        ),
        (lambda name: scenario(web={"image": "web:${TAG:-1}"}, env={name: "2"}), "TAG", "TAGS"),
        (lambda text: scenario(expect=pending(text)), "no suitable node", "No suitable node"),
        (lambda text: scenario(expect=pending(text)), "(insufficient resources on 2 nodes", "insufficient resorces"),
    ],
)
def test_a_name_that_matches_nothing_is_reported(make: Any, right: str, wrong: str) -> None:
    result, correct = (swarmsim.run(make(name), gossip=False) for name in (wrong, right))

    warnings = [each.text for each in result.unused if each.kind != "scenario"]
    [text] = [*warnings, *(str(verdict) for verdict in result.untested)]
    assert wrong in text
    assert (correct.unused, correct.untested) == ((), [])


@pytest.mark.parametrize("wrong", ["insufficient resorces", "insufficient resorces on 2 nodes"])
def test_the_hint_for_a_misspelled_error_is_part_of_the_real_error(wrong: str) -> None:
    [verdict] = swarmsim.run(scenario(expect=pending(wrong)), gossip=False).untested

    assert "`insufficient resources`" in verdict.seen


def test_a_label_that_resembles_none_that_is_read_gets_no_warning() -> None:
    result = swarmsim.run(scenario({"nodes": ZONES | {"m1": {"labels": {"owner": "ops"}}}}, IN_ZONE_A), gossip=False)

    assert result.unused == ()


def test_a_constraint_that_is_only_a_precaution_gets_no_warning() -> None:
    web = placed(constraints=["node.labels.gpu != true", "node.platform.os != windows"])

    assert swarmsim.run(scenario({"nodes": ZONES}, web), gossip=False).unused == ()


def test_x_sim_at_the_top_of_the_file_gets_a_warning() -> None:
    [warning] = swarmsim.run(scenario(**{"x-sim": {"start": "60s"}}), gossip=False).unused

    assert "move it into a service" in warning.text


def test_a_missing_image_that_no_service_has_is_unknown() -> None:
    assert swarmsim.run(scenario({"images": {"wbe:2": "missing"}}, timeline=UPDATE)).state == "UNKNOWN"


@pytest.mark.parametrize(("length", "kinds"), [({}, ["fault"]), ({"duration": "20s"}, [])])
def test_a_client_that_sent_no_request_gets_a_warning(length: Any, kinds: list[str]) -> None:
    timeline = [{"at": "steady + 5s", "request": "web", "rate": "5/s"}]

    assert [warning.kind for warning in swarmsim.run(scenario(timeline=timeline, **length)).unused] == kinds


@pytest.mark.parametrize(
    ("field", "right", "wrong", "hint"),
    [
        ("now", "ASSIGNED", "ASIGNED", "did you mean `ASSIGNED`"),
        ("now", "RUNNING", "running", "did you mean `RUNNING`"),
        ("was", None, 3, "write NEW"),
        ("slot", 2, "two", "write an integer"),
    ],
)
def test_a_value_that_an_event_cannot_have_is_refused(field: str, right: Any, wrong: Any, hint: str) -> None:
    def waiting_for(value: Any) -> swarmsim.Scenario:
        return scenario(timeline=[{"when": {"event": "TaskChanged", field: value}, "crash": "w1"}])

    waiting_for(right)
    with pytest.raises(ScenarioError, match=hint):
        waiting_for(wrong)


def test_x_sim_under_deploy_is_to_be_moved_and_not_removed() -> None:
    with pytest.raises(ScenarioError, match="move it up to the service"):
        scenario(web={"deploy": {"x-sim": {"start": "60s"}}})
    with pytest.raises(ScenarioError, match="did you mean x-sim"):
        scenario(web={"x_sim": {"start": "60s"}})


def test_an_update_with_a_misspelt_at_is_not_dropped() -> None:
    with pytest.raises(ScenarioError, match="`at` is missing"):
        scenario(timeline=[{"att": "10s", "update": "web", "image": "web:2"}])


def test_two_expectations_on_one_line_may_name_the_same_unknown_entry() -> None:
    with pytest.raises(ScenarioError, match="no timeline entry is called `crash`"):
        scenario(expect=[{"service": "web", "restored_within": "30s", "after": "crash"}] * 2)


@pytest.mark.parametrize(("name", "has_warning"), [("ingres", True), ("ingress", False), ("backend", False)])
def test_a_network_that_nearly_replaces_ingress_gets_a_warning(name: str, has_warning: bool) -> None:
    timeline = [{"at": "10s", "remove_network": "ingress"}, {"at": "20s", "create_network": name}]

    result = swarmsim.run(scenario(web={"ports": []}, timeline=timeline), gossip=False)

    assert any("did you mean `ingress`?" in warning.text for warning in result.unused) == has_warning


def test_a_command_that_lost_its_answer_is_not_said_to_have_hit_nothing() -> None:
    result = swarmsim.run(swarmsim.load("ingress-overlaps"), gossip=False)

    assert [(warning.kind, warning.reason) for warning in result.unused] == [("command", "it may have had no effect")]


# ---- on handwritten traces ----
def kinds_of_warnings(written: swarmsim.Scenario, story: Story | None = None) -> list[str]:
    return [warning.kind for warning in unused_names(written, History((story or Story().service()).end(60)))]


@pytest.mark.parametrize(
    ("cluster", "kinds"),
    [
        ({"images": {"web:1": "missing", "web:2": "missing"}, "private_images": ["web"]}, []),
        ({"images": {"web:3": "missing", "web:4": "linux/amd64"}}, ["fault", "name"]),
        ({"private_images": ["db"]}, ["fault"]),
        ({"defaults": {"images": ["web:1", "db:1"]}}, ["name"]),
    ],
)
def test_an_image_is_used_if_the_file_or_a_task_has_it(cluster: Any, kinds: list[str]) -> None:
    assert kinds_of_warnings(scenario(cluster), Story().service().task(image="web:2@sha256:0")) == kinds


@pytest.mark.parametrize(
    ("placement", "count"),
    [
        ({"constraints": ["node.labels.zone != east", "node.labels.gpu != true", "node.labels.zone == eats"]}, 0),
        ({"constraints": ["node.labels.zone != eats", "node.labels.zoen != east", "node.platform.os != linx"]}, 3),
        ({"preferences": [{"spread": "node.labels.zone"}, {"spread": "engine.labels.rack"}]}, 0),
        ({"preferences": [{"spread": "node.labels.rack"}]}, 1),
    ],
)
def test_a_rule_is_compared_with_all_labels_that_a_node_ever_had(placement: Any, count: int) -> None:
    story = Story().node("w1", labels=(("zone", "east"),)).at(5).node("w1", labels=())
    cluster = {"defaults": {"labels": {"zone": "eats"}}}

    assert kinds_of_warnings(scenario(cluster, placed(**placement)), story) == ["name"] * count


def test_an_unread_label_or_variable_is_reported_only_if_it_resembles_one_that_is_read() -> None:
    web = {**IN_ZONE_A, "image": "web:${TAG:-1}${SUFFIX:-}"}
    written = scenario({"nodes": ZONES}, web, env={"TAGS": "2", "OWNER": "me", "SUFFIX": "a", "SUFFIX2": "b"})
    story = Story().node("w1", labels=(("owner", "me"), ("zone", "a"), ("zones", "a")))

    warnings = unused_names(written, History(story.end(60)))

    assert [warning.subject for warning in warnings] == ["labels.zones", "env.TAGS"]


@pytest.mark.parametrize(
    ("error", "kinds"),
    [("mine", []), ("no suitable node (insufficient resources on 7 nodes)", []), ("no room; no luck", ["expectation"])],
)
def test_an_error_text_is_known_if_a_task_or_the_scheduler_has_it(error: str, kinds: list[str]) -> None:
    story = Story().service().task(now=S.PENDING, error="a text of mine")

    assert kinds_of_warnings(scenario(expect=pending(error)), story) == kinds


@pytest.mark.parametrize(
    ("keys", "entry", "error", "kinds"),
    [
        ({"checks": "invariants"}, {}, "lost", ["command"]),
        ({"checks": "invariants"}, {}, "", []),
        ({"checks": "invariants"}, {"refused": "lost"}, "lost", []),
        ({}, {}, "lost", []),
    ],
)
def test_a_failed_command_gets_a_warning_if_nothing_else_reports_or_expects_it(
    keys: Any, entry: Any, error: str, kinds: list[str]
) -> None:
    written = scenario(timeline=[{**UPDATE[0], **entry}], **keys)

    assert kinds_of_warnings(written, Commits().command("update", error=error)) == kinds


@pytest.mark.parametrize(
    ("removed", "created", "kinds"),
    [("ingress", "ingres", ["name"]), ("ingress", "ingress", []), ("ingress", "back", []), ("default", "ingres", [])],
)
def test_a_name_like_ingress_matters_only_if_ingress_is_removed(removed: str, created: str, kinds: list[str]) -> None:
    timeline = [{"at": "10s", "remove_network": removed}, {"at": "20s", "create_network": created}]

    assert kinds_of_warnings(scenario(timeline=timeline)) == kinds


@pytest.mark.parametrize(
    ("web", "keys", "kinds"),
    [
        ({}, {"x-sim": {"start": "9s"}}, ["name"]),
        ({"x-sim": {"start": "9s"}}, {"x-sim": {"start": "9s"}}, []),
        ({"labels": {"x-sim.start": "9s", "owner": "me"}}, {}, []),
        ({"deploy": {"labels": {"x-sin.start": "9s"}}}, {}, ["name"]),
    ],
)
def test_x_sim_is_reported_where_it_is_not_read(web: Any, keys: Any, kinds: list[str]) -> None:
    assert kinds_of_warnings(scenario(web=web, **keys)) == kinds
