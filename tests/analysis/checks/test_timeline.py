"""The timeline check reports entries that did not fire, and steps that got an unexpected answer."""

import pytest

from swarmsim.analysis.checks import FAIL, PASS, UNKNOWN, EntryToCheck, TimelineCheck, Verdict, dispatch_events
from tests.analysis.checks.story import Story

REFUSAL = "rpc error: code = InvalidArgument desc = replicas must be non-negative"


def judge(story: Story, *entries: EntryToCheck, end: float = 60.0) -> Verdict:
    check = TimelineCheck(entries)
    return check.verdict(dispatch_events(story.end(end), [check]))


def test_entries_that_fired_and_steps_that_were_accepted_pass() -> None:
    story = Story().at(5).fault("crash", "w1").at(6).step("scale").answered("scale")

    verdict = judge(story, EntryToCheck("crash", 3), EntryToCheck("scale", 4))

    assert (verdict.state, verdict.seen, verdict.always) == (PASS, "always checked", True)


def test_an_entry_that_never_began_is_unknown() -> None:
    """The run shows nothing about the entry, so it neither passes nor fails."""
    verdict = judge(Story().fault("crash", "w1"), EntryToCheck("crash", 3), EntryToCheck("second", 4))

    assert (verdict.state, verdict.seen, verdict.line) == (UNKNOWN, "`second` did not fire", 4)


def test_entry_without_a_target_is_unknown_and_gives_the_reason() -> None:
    verdict = judge(Story().at(31).not_fired("second", "no leader at 31 s"), EntryToCheck("second", 11))

    assert (verdict.state, verdict.seen, verdict.line) == (UNKNOWN, "`second` did not fire: no leader at 31 s", 11)


def test_a_step_that_was_not_answered_before_the_end_is_unknown() -> None:
    verdict = judge(Story().at(59).step("scale"), EntryToCheck("scale", 4))

    assert verdict.state is UNKNOWN
    assert verdict.seen == "`scale` was sent at 59.0 s and not answered before the end"
    assert verdict.line == 4


def test_unnamed_initial_step_is_described_by_its_verb_and_target() -> None:
    unanswered = judge(Story().step("create", "web", entry=""))
    refused = judge(Story().step("create", "web", entry="").answered("create", "web", entry="", error=REFUSAL))

    assert unanswered.seen == "`create web` was sent at 0.0 s and not answered before the end"
    assert refused.seen == f"create web was refused at 0.0 s: {REFUSAL}"


def test_two_steps_of_one_name_wait_for_two_answers() -> None:
    """Both services are created at 0 s by unnamed steps, which differ only in their target."""
    story = Story().step("create", "web", entry="").step("create", "db", entry="")

    assert judge(story.answered("create", "db", entry="")).seen.startswith("`create web` was sent")


@pytest.mark.parametrize(
    ("refused", "error", "state", "seen"),
    [
        ("", "", PASS, "always checked"),
        ("", REFUSAL, FAIL, f"`scale web` was refused at 5.0 s: {REFUSAL}"),
        ("non-negative", REFUSAL, PASS, "always checked"),
        (
            "non-negative",
            "",
            FAIL,
            "`scale web` was accepted at 5.0 s, but was expected to be refused with `non-negative`",
        ),
        (
            "no such service",
            REFUSAL,
            FAIL,
            f"`scale web` was refused at 5.0 s, but not with the expected message `no such service`: {REFUSAL}",
        ),
        (
            "NON-NEGATIVE",
            REFUSAL,
            FAIL,
            f"`scale web` was refused at 5.0 s, but not with the expected message `NON-NEGATIVE`: {REFUSAL}",
        ),
    ],
    ids=["accepted", "refused without `refused`", "as wanted", "accepted in spite of it", "another text", "other case"],
)
def test_answer_to_a_step_must_match_the_expected_refusal(refused: str, error: str, state: object, seen: str) -> None:
    story = Story().at(5).step("scale").answered("scale", error=error)

    verdict = judge(story, EntryToCheck("scale", 7, refused))

    assert (verdict.state, verdict.seen) == (state, seen)
    assert verdict.line == (0 if state is PASS else 7)


def test_failure_takes_precedence_over_unknown_and_both_are_reported() -> None:
    story = Story().at(5).step("scale").answered("scale", error=REFUSAL)

    verdict = judge(story, EntryToCheck("crash", 3), EntryToCheck("scale", 7))

    assert verdict.state is FAIL
    assert verdict.seen.startswith("`scale web` was refused")
    assert verdict.details == ("`crash` did not fire",)
