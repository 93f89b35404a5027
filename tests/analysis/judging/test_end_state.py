"""The facts at the end of a run, the writes that changed them, and how two runs differ."""

from typing import Any

import pytest

from swarmsim.analysis.judging.commits import commits_of
from swarmsim.analysis.judging.end_state import EXISTS, IMAGE, REPLICAS, ROLE, RUNS, UPDATE, Fact, Write
from swarmsim.analysis.judging.same_end import same_end_verdict
from swarmsim.api.specs import ClusterSpec, ContainerSpec, ServiceSpec, TaskSpec
from swarmsim.api.states import Availability, NodeRole, UpdateState
from swarmsim.tools.scripts import swarm_state
from tests.analysis.checks.story import us
from tests.analysis.judging.story import Commits, at

ENV, STEP = ("task", "container", "env"), ("labels", "step")


def web(path: tuple[str, ...]) -> Fact:
    return Fact("service", "web", path)


@pytest.mark.parametrize(
    ("change", "path", "value", "kind", "difference", "write"),
    [
        ({"replicas": 2}, REPLICAS, 2, "replicas", "2 replicas instead of 1", "scaled web to 2"),
        ({"iteration": 0}, RUNS, 1, "runs", "1 instead of absent", "runs of web to 1"),
        ({"update": UpdateState.PAUSED}, UPDATE, UpdateState.PAUSED, "update", "`paused` instead of `comp", "`paused`"),
        ({"image": "web:2@sha256:0"}, IMAGE, "web:2@sha256:0", "spec", "`web:2` instead of `web:1`", "to `web:2`"),
        ({"label": "a"}, STEP, "a", "labels", "`step` of web is `a` instead of absent", "to `a`"),
        ({"env": "KEY=secret"}, ENV, ("KEY=secret",), "spec", "of web differs", "changed `task.container.env`"),
    ],
)
def test_a_changed_field_is_one_write_and_one_difference(
    change: dict[str, Any], path: tuple[str, ...], value: Any, kind: str, difference: str, write: str
) -> None:
    ours, theirs = at(5).service(**change).state, Commits().state

    assert ours.own_writes(theirs) == [Write(us(5), "Switch", web(path), value)]
    assert ours.differences(theirs) == theirs.differences(ours) == [web(path)]
    assert web(path).kind == kind
    assert difference in ours.describe_difference(web(path), theirs)
    assert write in ours.describe_write(ours.writes[-1])


def test_a_node_has_an_availability_and_a_role() -> None:
    ours = at(5).node("w1", availability=Availability.DRAIN, desired_role=NodeRole.MANAGER).state

    facts = {fact.kind: fact for fact in ours.differences(Commits().state)}

    assert facts == {"availability": Fact("node", "w1", ("availability",)), "spec": Fact("node", "w1", ROLE)}
    assert ours.describe_write(ours.writes[-1]) == "drained w1"


def test_a_completed_update_is_the_same_as_none() -> None:
    ours = at(5).service(update=UpdateState.UPDATING).at(6).service(update=UpdateState.COMPLETED).state

    assert ours.differences(Commits().state) == []
    assert "`completed`" in ours.describe_write(ours.writes[-1])


def test_a_commit_that_changes_no_fact_is_no_write() -> None:
    assert at(5).service(message="hello").node("w1", message="hello").task().state.writes == Commits().state.writes


@pytest.mark.parametrize(
    ("name", "action", "value", "difference", "write"),
    [("db", "CREATE", True, "left over", "created db"), ("web", "REMOVE", None, "missing", "removed web")],
)
def test_of_an_object_that_one_run_lacks_only_its_existence_counts(
    name: str, action: str, value: Any, difference: str, write: str
) -> None:
    ours, theirs, fact = at(5).service(name, action=action).state, Commits().state, Fact("service", name, EXISTS)

    assert ours.differences(theirs) == [fact]
    assert ours.own_writes(theirs) == [Write(us(5), "Switch", fact, value)]
    assert difference in ours.describe_difference(fact, theirs)
    assert ours.describe_write(ours.main_writes()[-1]) == write


def test_replicas_and_images_come_before_labels_and_other_fields_last() -> None:
    ours = at(5).service(env="A=1", label="a", image="web:2", replicas=3).state

    assert [fact.path for fact in ours.differences(Commits().state)] == [IMAGE, REPLICAS, STEP, ENV]


def test_writes_are_compared_by_their_number_and_not_by_their_time() -> None:
    once = at(5).service(replicas=2).state
    twice = at(6).service(replicas=2).at(7).service(replicas=3).at(8).service(replicas=2).state

    assert [(write.at, write.value) for write in twice.own_writes(once)] == [(us(7), 3), (us(8), 2)]
    assert once.own_writes(twice) == []


@pytest.mark.parametrize(
    ("path", "value", "has_secrets", "is_shown"),
    [
        (STEP, "42", False, True),
        (STEP, "42", True, False),
        (IMAGE, "42", True, False),
        (RUNS, 42, True, True),
        (("task", "container", "user"), "42", False, False),
    ],
)
def test_text_that_could_be_a_secret_is_not_shown(
    path: tuple[str, ...], value: Any, has_secrets: bool, is_shown: bool
) -> None:
    story = Commits()
    story.recorder.has_hidden_values = has_secrets
    ours, theirs = story.state, story.state
    ours.facts[web(path)], theirs.facts[web(path)] = value, None

    assert ("42" in ours.describe_write(Write(0, "Switch", web(path), value))) == is_shown
    assert ("42" in ours.describe_difference(web(path), theirs)) == is_shown
    assert ("42" in theirs.describe_difference(web(path), ours)) == is_shown
    assert ours.describe_write(Write(0, "Switch", web(path), None)).startswith("removed")


def with_settings(*specs: ClusterSpec) -> Commits:
    story = Commits().swarm(ClusterSpec(), by="controlapi")
    for number, spec in enumerate(specs):
        story.at(5 + number).swarm(spec)
    return story


def test_a_setting_of_the_swarm_must_be_restored() -> None:
    raised, normal = ClusterSpec(heartbeat_period=us(60)), ClusterSpec()
    ours, theirs = with_settings(raised, raised).state, with_settings(raised, normal).state

    (fact,) = ours.differences(theirs)
    assert ours.describe_difference(fact, theirs) == "`heartbeat_period` of the swarm is 60s instead of 5s"
    assert not with_settings(raised, raised, normal).state.differences(theirs)


@pytest.mark.parametrize(("counts", "passes"), [([1, 2], True), ([0, 0], False)])
def test_a_rotation_may_be_repeated_but_not_lost(counts: list[int], passes: bool) -> None:
    story = with_settings(*(ClusterSpec(force_rotate=count) for count in counts)).interrupted()

    result = story.compared_with(with_settings(ClusterSpec(force_rotate=1)))

    assert same_end_verdict(result).passed is passes


def test_saved_crash_points_keep_the_name_of_an_update_of_the_swarm() -> None:
    result = with_settings(ClusterSpec(task_history_limit=1)).result()

    assert commits_of(result)[-1].name == "own update of swarm default"


@pytest.mark.parametrize(("field", "differs"), [("args", True), ("command", True), ("env", False)])
def test_crash_points_and_commands_agree_on_which_lists_are_ordered(field: str, differs: bool) -> None:
    states, texts = [], []
    for items in (("a=1", "b=2"), ("b=2", "a=1")):
        story, spec = Commits(), ServiceSpec("web", TaskSpec(ContainerSpec("web:1").evolve(**{field: items})))
        story.recorder.written_specs[story.services["web"]] = "Switch", spec
        states.append(story.state)
        texts.append(set(swarm_state._keys_and_texts(swarm_state._service(spec))))

    assert bool(states[0].differences(states[1])) is differs
    assert (texts[0] != texts[1]) is differs
