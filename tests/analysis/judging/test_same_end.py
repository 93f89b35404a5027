"""The check *same end* on handwritten runs: what it compares, what it leaves out, and which writes it names."""

import pytest

from swarmsim.analysis.checks import FAIL, PASS
from swarmsim.analysis.judging.end_state import PROGRAM, Program
from swarmsim.analysis.judging.generated_text import WILDCARD
from swarmsim.analysis.judging.same_end import (
    ANY_NODE,
    UNSETTLED,
    EntryResult,
    Undisturbed,
    describe_interruption,
    entry_results,
    same_end_verdict,
    written_by_components,
)
from swarmsim.api.states import Availability, UpdateState
from swarmsim.runner.result import Result
from tests.analysis.checks.story import S, us
from tests.analysis.judging.story import Commits, Switch, at

HOUR = 3600


def test_the_same_end_passes_whenever_it_is_reached() -> None:
    verdict = same_end_verdict(at(90).service(replicas=2).compared_with(at(5).service(replicas=2)))

    assert (verdict.state, verdict.caveat) == (PASS, "")


def test_each_difference_is_a_violation() -> None:
    ours = at(5).node("w1", availability=Availability.DRAIN).service(replicas=2)

    verdict = same_end_verdict(ours.compared_with(Commits()))

    assert verdict.state is FAIL
    assert [(p.signature, p.service, p.node, p.at) for p in verdict.violations] == [
        ("different-end/availability", "", "w1", us(100)),
        ("different-end/replicas", "web", "", us(100)),
    ]
    assert [verdict.seen, *verdict.details] == [problem.message for problem in verdict.violations]


@pytest.mark.parametrize(
    ("written", "end", "is_late"),
    [(50, 100, False), (50.000001, 100, True), (88 * HOUR, 100 * HOUR, False), (88 * HOUR + 1, 100 * HOUR, True)],
)
def test_a_field_is_left_out_if_it_changes_in_the_second_half_and_the_last_12_hours(
    written: float, end: float, is_late: bool
) -> None:
    verdict = same_end_verdict(Commits().compared_with(at(written).service(replicas=2), end=end))

    assert (verdict.state, verdict.caveat_kind) == ((PASS, UNSETTLED) if is_late else (FAIL, ""))


@pytest.mark.parametrize(("waiver", "left"), [("different-end", []), ("different-end/labels", ["replicas"])])
def test_a_waiver_covers_all_differences_or_one_variant(waiver: str, left: list[str]) -> None:
    component = type("Waives", (Switch,), {"waives": (waiver,)})

    verdict = same_end_verdict(at(5).service(replicas=2, label="a").compared_with(Commits(), components=(component,)))

    assert [problem.variant for problem in verdict.violations] == left


def test_only_the_writes_of_the_users_orchestrators_are_theirs() -> None:
    assert written_by_components(at(5).service(by="controlapi").task().node("w1").result()) == set()
    assert written_by_components(at(5).task(by="Switch").service("db").result()) == {"web", "db"}
    assert Undisturbed.of(at(5).node("w1", by="Switch").result()).written == {ANY_NODE}


def test_each_entry_has_its_time_target_and_answer() -> None:
    story = at(5).fault("crash", "w1", "w2").at(6).fault("kill", "web.1").at(7).command("scale")
    story.at(8).command("update", "db", error="not found").step("scale", entry="")

    assert entry_results(story.result()) == {
        "crash": EntryResult(us(5), "w1, w2", False),
        "kill": EntryResult(us(6), "web.1", False),
        "scale": EntryResult(us(7), "web", False),
        "update": EntryResult(us(8), "db", True),
    }


@pytest.mark.parametrize(
    ("story", "parts"),
    [
        (at(5).fault("crash", "m1"), ["did not take place"]),
        (
            at(5).service(replicas=2).interrupted().service(replicas=3),
            ["leader crashed at 5.000", "Switch scaled web to 2"],
        ),
        (at(5).service("db", by="controlapi").interrupted("freeze", "w1"), ["w1 was frozen", "command created db"]),
        (
            at(5).task(now=S.PENDING).task(now=S.ASSIGNED, by="scheduler").interrupted(),
            ["the scheduler assigned web.1"],
        ),
        (at(5).task(now=S.ASSIGNED).task(now=S.RUNNING).interrupted(), ["web.1 to RUNNING"]),
        (at(5).task(now=S.ASSIGNED).task(now=S.ASSIGNED, desired=S.SHUTDOWN).interrupted(), ["stopped a task"]),
        (at(5).service().interrupted(), ["wrote web without"]),
        (at(5).node("w2").interrupted(), ["wrote w2 without"]),
    ],
)
def test_the_interruption_is_described_with_the_last_commit_before_it(story: Commits, parts: list[str]) -> None:
    text = describe_interruption(story.result())

    assert [part for part in parts if part not in text] == []


def writes_named(ours: Commits, theirs: Commits) -> list[str]:
    """Return the sentences between the one on the interruption and the one on the end."""
    return list(same_end_verdict(ours.compared_with(theirs)).explanation.sentences[1:-1])


def test_a_lost_write_is_called_the_next_one_only_if_none_came_between() -> None:
    [directly] = writes_named(
        at(5).service(replicas=2).interrupted(), at(5).service(replicas=2).at(6).service(replicas=3)
    )
    [later] = writes_named(
        at(5).service(replicas=2).interrupted(),
        at(5).service(replicas=2).at(6).service(label="a").at(7).service(replicas=3),
    )

    assert "next write scaled web to 3" in directly
    assert "later write of Switch scaled web to 3" in later  # the label does not show at the end


@pytest.mark.parametrize(("replicas", "remark"), [(2, "once more"), (4, "never")])
def test_an_extra_write_is_told_from_a_repeated_one(replicas: int, remark: str) -> None:
    ours, theirs = (at(5).service(replicas=2).at(6).service(replicas=3) for _ in range(2))

    [sentence] = writes_named(ours.interrupted().at(40).service(replicas=replicas), theirs)

    assert f"40.000 s, Switch scaled web to {replicas}" in sentence
    assert remark in sentence


def test_no_write_is_named_that_is_not_a_components_or_only_sets_the_status_of_an_update() -> None:
    theirs = at(6).service(by="controlapi", replicas=2).service(update=UpdateState.PAUSED).at(90).service(label="late")

    assert writes_named(at(5).interrupted(), theirs) == []


def stopping(*slots: int) -> Commits:
    story = at(5)
    for generation, slot in enumerate(slots, 1):
        story.task(f"t{generation}", by="Switch", desired=S.SHUTDOWN, name=f"web.{slot}")
    return story


@pytest.mark.parametrize(("slots", "state"), [((1,), FAIL), ((1, 1), FAIL), ((1, 1, 2), PASS), ((2, 3), PASS)])
def test_stopping_one_replica_twice_does_not_make_up_for_another(slots: tuple[int, ...], state: str) -> None:
    assert same_end_verdict(stopping(*slots).compared_with(stopping(1, 2))).state is state


@pytest.mark.parametrize(("creator", "state"), [("controlapi", FAIL), ("Switch", PASS)])
def test_the_logic_may_remove_and_create_again_only_its_own_service(creator: str, state: str) -> None:
    ours, theirs = (at(5).service("db", by=creator) for _ in range(2))
    ours.at(6).service("db", action="REMOVE").at(7).service("db", action="CREATE")

    verdict = same_end_verdict(ours.compared_with(theirs))

    assert (verdict.state, bool(verdict.caveat)) == (state, state is PASS)


def test_the_name_of_a_write_does_not_depend_on_earlier_writes_of_other_values() -> None:
    stories = at(9).service(label="done"), at(5).service(label="idle").at(6).service(label="done")

    names = {[*Undisturbed.of(story.result()).commits][-1] for story in stories}

    assert names == {"own update of service web (labels.step=done)"}


def restarting(times: int) -> Commits:
    story = Commits()
    for number in range(times):
        story.at(5 + number).service(env=f"STARTED={WILDCARD}{number}")
    return story.service(env="STARTED=done")


@pytest.mark.parametrize(("times", "state"), [(1, PASS), (2, PASS), (3, FAIL)])
def test_a_restart_may_be_repeated_once(times: int, state: str) -> None:
    assert same_end_verdict(restarting(times).compared_with(restarting(1))).state is state


def scaled_by_program(*times: int) -> Commits:
    story = Commits()
    for replicas, time in enumerate(times, 2):
        story.at(time).service(by=PROGRAM, replicas=replicas)
    return story


def interrupted_program(ours: Commits, theirs: Commits, effect: str = "kill", disturbed_read: str = "") -> Result:
    """Return the run of a program whose crash point is its write at 5 s."""
    run, undisturbed = ours.result(), theirs.result()
    undisturbed.program = Program()
    run.known_undisturbed = Undisturbed.of(undisturbed)
    [write] = (commit.name for commit in run.undisturbed.commits.values() if commit.at == us(5))
    point = {"effect": effect, "after_write": write}
    run.scenario = run.scenario.but(timeline=[], components=[], command={"crash_point": point})
    run.program = Program(interrupted_after=us(5), disturbed_read=disturbed_read)
    return run


@pytest.mark.parametrize(("effect", "state"), [("kill", FAIL), ("lose_answer", FAIL), ("kill_task", PASS)])
def test_the_end_of_a_program_is_compared_unless_a_task_was_killed(effect: str, state: str) -> None:
    run = interrupted_program(scaled_by_program(5), scaled_by_program(5, 6), effect)

    assert same_end_verdict(run).state is state


@pytest.mark.parametrize(("lost", "state"), [((60, 70), PASS), ((60, 70, 80), FAIL)])
def test_a_program_that_leaves_out_three_rounds_has_given_up_its_work(lost: tuple[int, ...], state: str) -> None:
    run = interrupted_program(scaled_by_program(5), scaled_by_program(5, *lost))

    assert same_end_verdict(run).state is state


@pytest.mark.parametrize(("effect", "read"), [("conflict", ""), ("fail_read", "A read failed.")])
def test_a_write_that_is_lost_after_a_failed_read_is_named_because_it_was_never_sent(effect: str, read: str) -> None:
    run = interrupted_program(Commits(), scaled_by_program(5), effect, read)

    _, sentence, *_ = same_end_verdict(run).explanation.sentences

    assert ("scaled web to 2" in sentence) == bool(read)
