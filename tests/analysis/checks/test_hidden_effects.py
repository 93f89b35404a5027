"""A later entry must not hide what an earlier one was about to do (law 4 in docs/checks.md)."""

from functools import partial

import pytest

from swarmsim.analysis.checks import related
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.expectations.hidden_effects import entries_hiding_span
from swarmsim.analysis.checks.expectations.quantity import ConditionSpan, Quantity
from swarmsim.analysis.history import StepFunction
from .recovery_story import RecoveryStory, leader_restored, outage, restored
from .story import us


def test_a_pass_says_so_if_the_run_cannot_be_repeated_without_a_later_entry() -> None:
    history = RecoveryStory().at(50).kill().history()

    verdict = evaluate(restored(5, after=10), history, history.end)

    assert "not checked: whether it passes only because `kill` began" in verdict.seen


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
