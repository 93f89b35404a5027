"""A later entry must not hide what an earlier one was about to do (law 4 in docs/checks.md)."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from swarmsim.analysis.checks import related
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.expectations.hidden_effects import entries_hiding_span
from swarmsim.analysis.checks.expectations.quantity import ConditionSpan, Quantity
from swarmsim.analysis.history import StepFunction
from swarmsim.api.states import NodeState, UpdateState
from swarmsim.trace.events import HostCrashed
from .recovery_story import EXITS_ALONE, RecoveryStory, leader_restored, outage, restored
from .story import S, Story, us


def crash_of_w3(story: RecoveryStory, duration: int | None = None) -> RecoveryStory:
    return story.begins("crash", "w3", duration=duration).add(HostCrashed("w3", "power"))


WORK_UNDER_WAY: dict[str, Callable[[RecoveryStory], Story]] = {
    "a node has yet to register": lambda story: story.node("w3", state=NodeState.DOWN),
    "a crash is not noticed yet": crash_of_w3,
    "a node will come back": lambda story: crash_of_w3(story, us(200)).node("w3", state=NodeState.DOWN),
    "an update has just begun": lambda story: story.at(49.999999).service(update=UpdateState.UPDATING),
    "containers exit alone": lambda story: story.service("cron", replicas=0, **EXITS_ALONE),
    "a container is stopping": lambda story: story.task("t2", desired=S.SHUTDOWN),
    "a task is starting": lambda story: story.service("db").task("d1", S.STARTING, name="db.1", service="db"),
    "an exit is not stored yet": lambda story: (
        story.service("db").running("d1", service="db").at(9).exits("d1", "w1", "db.1", "db", "killed")
    ),
}
AT_REST: dict[str, Callable[[RecoveryStory], Story]] = {
    "nothing has happened": lambda story: story,
    "a node is down for good": lambda story: crash_of_w3(story).node("w3", state=NodeState.DOWN),
    "a task was replaced": lambda story: story.kill(2, "first").at(8).gains(2),
}


@pytest.mark.parametrize("case", [*WORK_UNDER_WAY, *AT_REST])
def test_a_later_entry_can_hide_a_failure_only_while_work_is_under_way(case: str) -> None:
    story = RecoveryStory().at(5)
    (WORK_UNDER_WAY | AT_REST)[case](story)
    history = story.at(50).kill().history()

    verdict = evaluate(restored(5, after=10), history, history.end)

    assert ("not checked: whether it passes only because `kill` began" in verdict.seen) is (case in WORK_UNDER_WAY)


@pytest.mark.parametrize(("fails_alone", "state"), [(True, "UNKNOWN"), (False, "PASS")])
def test_a_pass_is_unknown_if_the_run_fails_without_the_later_entry(fails_alone: bool, state: str) -> None:
    history = RecoveryStory().at(10).begins("stop_engine", "w2").at(12).kill().history()
    alone = RecoveryStory().at(10).begins("stop_engine", "w2")
    if fails_alone:
        alone.at(20, because="stop_engine").loses(2)
    history.without_entries_from = lambda at: alone.history()

    assert evaluate(restored(5, after=10), history, history.end).state == state


@pytest.mark.parametrize(("at", "entries"), [(14, []), (15, ["`freeze` began"])])
def test_an_entry_before_the_recovery_may_be_the_cure_and_hides_nothing(at: int, entries: list[str]) -> None:
    story = outage(10).at(at).begins("freeze", "m2").at(15).gains().at(15, because="freeze").loses_leader()

    assert list(map(str, story.judge(restored(5, after=10)).later_entries)) == entries


def test_the_outage_of_a_service_hides_nothing_about_the_leader() -> None:
    assert outage(20).judge(leader_restored(5, after=10)).later_entries == ()


@pytest.mark.parametrize(
    ("kind", "target", "until", "may_hide"),
    [
        ("kill", "web.1", us(20), True),
        ("kill", "web.1", None, False),
        ("freeze", "w1", None, True),
        ("freeze", "m2", None, True),
        ("freeze", "w3", None, False),
    ],
)
def test_a_condition_that_lasts_is_doubted_only_if_a_later_fault_can_stall_work(
    kind: str, target: str, until: int | None, may_hide: bool
) -> None:
    history = RecoveryStory().at(20).begins(kind, target).history()
    running = Quantity(StepFunction(2), bool, str, partial(related.to_service, "web"))

    entries = entries_hiding_span(restored(5, after=10), running, ConditionSpan(us(10), until, True, 2), history)

    assert bool(entries) is may_hide
