"""The sentences that say why a service, a node or the leader was in some state at a given time."""

import pytest

from swarmsim.analysis.checks.expectations import state_texts
from swarmsim.analysis.history import View
from swarmsim.api.states import NodeState, UpdateState
from swarmsim.trace.events import (
    BecameLeader,
    HeartbeatExpired,
    RestartRefused,
    SteppedDown,
    TaskNotPlaced,
)
from tests.analysis.checks.story import S, us
from tests.analysis.checks.web_story import WebStory, fail, history_of, outage

BLOCKED = (
    "The new task cannot be placed: the old web.1 on w1 holds what it needs, and with start-first stays until it runs."
)


@pytest.mark.parametrize("at", [10, 15])
def test_a_slow_start_is_explained_from_when_the_replica_was_first_desired(at: int) -> None:
    story = outage(3, 5).at(10).service(replicas=2).task("t3", S.STARTING, name="web.2", slot=2)
    history = history_of(story.at(17).task("t3").runs("t3", name="web.2"))

    text = " ".join(state_texts.explain_shortfall(history, "web", us(at), View.AVAILABLE))

    assert " 7.0 s" in text
    assert "web.1" not in text


def test_outages_less_than_a_second_apart_have_one_explanation() -> None:
    history = history_of(fail(outage(10, 20).at(20.5), "t2"))

    first, second = (state_texts.explain_shortfall(history, "web", us(at), View.AVAILABLE) for at in (15, 25))

    assert first == second != []


def test_a_running_update_explains_a_count_better_than_the_desired_number() -> None:
    history = history_of(WebStory(update=UpdateState.UPDATING))

    assert state_texts.explain_desired(history, "web", us(10)) == ["web was being updated."]


@pytest.mark.parametrize(
    ("name", "holder", "at", "sentences"),
    [("web.1", "w1", 10, [BLOCKED]), ("web.1", "w1", 9, []), ("web.1", "", 10, []), ("db.1", "w1", 10, [])],
)
def test_a_slow_update_is_explained_if_an_old_task_blocks_it(
    name: str, holder: str, at: int, sentences: list[str]
) -> None:
    story = (
        WebStory(update=UpdateState.UPDATING).at(10).add(TaskNotPlaced("t2", name, "no suitable node", holder=holder))
    )

    assert state_texts.explain_update(history_of(story), "web", us(at)) == sentences


def test_a_job_is_explained_by_its_own_last_error_and_refused_restart() -> None:
    story = fail(WebStory(mode="replicated-job").at(10), error="boom").add(RestartRefused("t1", "web.1", "condition"))
    history = history_of(story)

    assert state_texts.explain_shortfall(history, "web", us(9), View.AVAILABLE) == []
    assert state_texts.explain_shortfall(history, "db", us(10), View.AVAILABLE) == []
    assert state_texts.explain_shortfall(history, "web", us(10), View.AVAILABLE) == [
        'The last error of a task was "boom", for web.1.',
        "The restart policy allowed no new task (condition).",
    ]


@pytest.mark.parametrize(("elected", "is_blamed"), [(20.5, True), (21, False)])
def test_a_stall_explains_an_election_less_than_a_second_after_it(elected: float, is_blamed: bool) -> None:
    story = WebStory().at(10).fault("freeze", "m1").at(20).fault_ends("freeze", "m1")
    history = history_of(story.at(elected).add(BecameLeader("m2", 3)))

    [sentence] = state_texts.explain_election(history, us(elected))

    assert ("`freeze m1`" in sentence) == is_blamed
    assert sentence.endswith(f"m2 was elected at {elected:.1f} s.")


def test_the_immediate_loss_of_a_new_leader_does_not_explain_its_election() -> None:
    story = WebStory().at(10).add(SteppedDown("m1", 3, "transfer"), BecameLeader("m2", 3), SteppedDown("m2", 4, "term"))

    assert state_texts.explain_election(history_of(story), us(10)) == ["A manager was elected at 10.0 s."]


def test_missed_heartbeats_explain_only_the_node_that_missed_them() -> None:
    story = WebStory().at(20).add(HeartbeatExpired("w2", us(16), us(15))).at(21).node("w2", state=NodeState.DOWN)
    history = history_of(story.node("m3", state=NodeState.DOWN))

    assert state_texts.explain_heartbeats(history, "w2", 0) == [
        "The managers marked w2 Down at 21.0 s, after 16.0 s without a heartbeat."
    ]
    assert state_texts.explain_heartbeats(history, "w1", 0) == [
        "No leader missed the heartbeats of w1 for long enough to mark it Down."
    ]
    assert state_texts.explain_heartbeats(history, "m3", 0) == []
