"""The task transitions check fails on every change that is not in the table (SwarmKit design/tla/Tasks.tla)."""

from typing import Any

import pytest

from swarmsim.analysis.checks import FAIL, PASS, TaskTransitions, Verdict, dispatch_events
from swarmsim.analysis.checks.safety.task_transitions import MAX_VIOLATIONS
from swarmsim.api.states import TRANSITIONS, Component, TaskState
from tests.analysis.checks.story import Story

S, C = TaskState, Component
#: The normal path of a task: each component, and the state that it sets.
PATH = [
    (C.ALLOCATOR, S.PENDING),
    (C.SCHEDULER, S.ASSIGNED),
    *[(C.DISPATCHER, s) for s in (S.ACCEPTED, S.PREPARING, S.READY, S.STARTING, S.RUNNING)],
]
#: For each terminal state: the component that sets it, and the state before.
ENDS = {
    S.COMPLETE: (C.DISPATCHER, S.RUNNING),
    S.SHUTDOWN: (C.DISPATCHER, S.RUNNING),
    S.FAILED: (C.DISPATCHER, S.RUNNING),
    S.REJECTED: (C.DISPATCHER, S.ASSIGNED),
    S.ORPHANED: (C.DISPATCHER, S.RUNNING),
}
OBSERVED_STATES = [s for s in S if s is not S.REMOVE]
ALL = [(c, was, now) for c in C for was in OBSERVED_STATES for now in S if was is not now]


def task_in(state: TaskState, **changes: Any) -> Story:
    """Return a story in which the responsible components move a task to `state`."""
    story = Story().service().task("t1", S.NEW, **changes)
    stop = ENDS[state][1] if state in ENDS else state
    for component, now in PATH:
        if story.tasks["t1"].now < stop:
            story.task("t1", now, component=component)
    if state in ENDS:
        story.task("t1", state, component=ENDS[state][0])
    return story


def with_desired_states(*states: TaskState) -> Story:
    """Return a story in which the orchestrator gives a running task these desired states in turn."""
    story = task_in(S.RUNNING)
    for desired in states:
        story.task("t1", S.RUNNING, desired=desired, component=C.ORCHESTRATOR)
    return story


def judge(story: Story) -> Verdict:
    check = TaskTransitions()
    return check.verdict(dispatch_events(story.trace, [check]))


@pytest.mark.parametrize("state", OBSERVED_STATES)
def test_normal_path_to_each_state_passes(state: TaskState) -> None:
    assert judge(task_in(state)).state is PASS


@pytest.mark.parametrize(("component", "was"), [(c, was) for c in C for was in OBSERVED_STATES])
def test_transition_passes_exactly_if_it_belongs_to_the_component(component: Component, was: TaskState) -> None:
    """Every pair of states, for every component: 14 x 13 x 7 changes."""
    mismatches = {}
    for now in (s for s in S if s is not was):
        verdict = judge(task_in(was).task("t1", now, component=component))
        if (verdict.state is PASS) != ((was, now) in TRANSITIONS[component]):
            mismatches[now] = verdict.seen

    assert mismatches == {}


def test_the_table_is_neither_empty_nor_full() -> None:
    """This ensures that the previous test has both allowed and forbidden cases."""
    allowed = sum(len(pairs) for pairs in TRANSITIONS.values())

    assert 40 < allowed < len(ALL) / 4
    assert TRANSITIONS[C.ORCHESTRATOR] == TRANSITIONS[C.REAPER] == frozenset()


@pytest.mark.parametrize("was", OBSERVED_STATES)
def test_an_observed_state_never_goes_back(was: TaskState) -> None:
    """The only exception is the constraint enforcer, which may reject a task that has ended."""
    changes = [(c, n) for c, w, n in ALL if w is was and n < was and (c, n) != (C.ENFORCER, S.REJECTED)]
    back = {(c, n): judge(task_in(was).task("t1", n, component=c)) for c, n in changes}

    assert all(verdict.state is FAIL for verdict in back.values())
    for (_, now), verdict in back.items():
        assert f"its state went back from {was.name} to {now.name}" in verdict.seen


@pytest.mark.parametrize("was", [S.RUNNING, S.COMPLETE, S.SHUTDOWN, S.FAILED, S.ORPHANED])
def test_only_the_enforcer_may_reject_an_ended_task_and_only_while_it_is_desired(was: TaskState) -> None:
    def rejected(component: Component, desired: TaskState) -> Verdict:
        return judge(task_in(was, desired=desired).task("t1", S.REJECTED, component=component))

    assert rejected(C.ENFORCER, S.RUNNING).state is PASS
    assert rejected(C.ENFORCER, S.COMPLETE).state is PASS
    assert rejected(C.ENFORCER, S.SHUTDOWN).state is FAIL
    assert rejected(C.DISPATCHER, S.RUNNING).state is (PASS if was is S.RUNNING else FAIL)


def test_failure_message_names_the_component_the_task_and_the_time() -> None:
    story = task_in(S.PENDING).at(2.5).task("t1", S.RUNNING, component=C.ALLOCATOR)

    assert judge(story).seen == (
        "web.1#1: the allocator moved it from PENDING to RUNNING, a transition that belongs to another "
        f"component at 2.500 s (event {len(story.trace)})"
    )


#: For each message: a story whose last change causes it, and the same story without the mistake.
CASES: dict[str, tuple[Story, Story]] = {
    "the scheduler set its state to REMOVE, which is valid only as a desired state": (
        task_in(S.PENDING).task("t1", S.REMOVE, component=C.SCHEDULER),
        task_in(S.PENDING).task("t1", S.PENDING, desired=S.REMOVE, component=C.ORCHESTRATOR),
    ),
    "its desired state went back from SHUTDOWN to RUNNING (the orchestrator)": (
        with_desired_states(S.SHUTDOWN, S.RUNNING),
        with_desired_states(S.SHUTDOWN, S.REMOVE),
    ),
    "it is ASSIGNED without a node": (
        task_in(S.PENDING).task("t1", S.ASSIGNED, component=C.SCHEDULER, node=""),
        task_in(S.PENDING).task("t1", S.ASSIGNED, component=C.SCHEDULER, node="w2"),
    ),
    "it was ACCEPTED, and the dispatcher changed it from READY": (
        task_in(S.ACCEPTED).task("t1", S.STARTING, was=S.READY, component=C.DISPATCHER),
        task_in(S.ACCEPTED).task("t1", S.STARTING, was=S.ACCEPTED, component=C.DISPATCHER),
    ),
    "it was ACCEPTED, and the dispatcher changed it from nothing": (
        task_in(S.ACCEPTED).task("t1", S.STARTING, was=None, component=C.DISPATCHER),
        task_in(S.ACCEPTED).task("t1", S.STARTING, component=C.DISPATCHER),
    ),
    "the scheduler created a task in NEW": (
        Story().task("t1", S.NEW, component=C.SCHEDULER),
        Story().task("t1", S.NEW, component=C.ORCHESTRATOR),
    ),
    "the orchestrator created a task in PENDING": (
        Story().task("t1", S.PENDING),
        Story().task("t1", S.NEW),
    ),
    "the orchestrator created it without a service": (
        Story().task("t1", S.NEW, service=""),
        Story().task("t1", S.NEW, service="web"),
    ),
    "the id t1 is used a second time": (
        Story().task("t1", S.NEW).task("t1", S.NEW, action="CREATE", was=None),
        Story().task("t1", S.NEW).task("t2", S.NEW),
    ),
    "the dispatcher changed a task that is not in the store": (
        Story().task("t1", S.RUNNING, action="UPDATE", component=C.DISPATCHER),
        task_in(S.STARTING).task("t1", S.RUNNING, component=C.DISPATCHER),
    ),
    "the reaper removed a task that is not in the store": (
        Story().task("t1", S.SHUTDOWN, action="REMOVE", component=C.REAPER),
        task_in(S.SHUTDOWN).task("t1", S.SHUTDOWN, action="REMOVE", component=C.REAPER),
    ),
}


@pytest.mark.parametrize("message", CASES)
def test_each_mistake_has_its_own_message_and_the_corrected_story_passes(message: str) -> None:
    wrong, right = CASES[message]

    assert message in judge(wrong).seen
    assert judge(right).state is PASS


def test_removed_task_cannot_be_changed_or_removed_again() -> None:
    gone = task_in(S.SHUTDOWN).task("t1", S.SHUTDOWN, action="REMOVE", component=C.REAPER)
    again = task_in(S.SHUTDOWN).task("t1", S.SHUTDOWN, action="REMOVE", component=C.REAPER)

    assert "changed a task that is not in the store" in judge(gone.task("t1", S.SHUTDOWN)).seen
    assert "removed a task that is not in the store" in judge(again.task("t1", S.SHUTDOWN, action="REMOVE")).seen


def test_id_of_a_removed_task_cannot_be_reused() -> None:
    story = task_in(S.SHUTDOWN).task("t1", S.SHUTDOWN, action="REMOVE", component=C.REAPER)

    assert "used a second time" in judge(story.task("t1", S.NEW, action="CREATE", was=None)).seen


# ---- deletion ----
@pytest.mark.parametrize("state", OBSERVED_STATES)
@pytest.mark.parametrize("component", list(C))
def test_only_the_orchestrator_and_the_reaper_may_delete_tasks(component: Component, state: TaskState) -> None:
    """The reaper deletes tasks that no agent holds. Unlike in the TLA+ model, orchestrators may delete any task."""
    allowed = component is C.ORCHESTRATOR or (component is C.REAPER and not S.ASSIGNED <= state <= S.RUNNING)

    verdict = judge(task_in(state).task("t1", state, action="REMOVE", component=component))

    assert (verdict.state is PASS) == allowed, verdict.seen
    assert allowed or verdict.seen.startswith(f"web.1#1: the {component.name.lower().replace('_', ' ')} removed it in")


def test_the_reaper_may_be_overtaken_by_the_scheduler() -> None:
    """task_reaper.go `tick`: noted at PENDING, deleted up to 250 ms later, assigned in between."""
    noted = task_in(S.PENDING).task("t1", S.PENDING, desired=S.REMOVE)
    overtaken = noted.task("t1", S.ASSIGNED, component=C.SCHEDULER)

    assert judge(overtaken.task("t1", S.ASSIGNED, action="REMOVE", component=C.REAPER)).state is PASS


def test_reaper_may_not_delete_a_task_that_was_assigned_before_its_removal_was_desired() -> None:
    story = task_in(S.ASSIGNED).task("t1", S.ASSIGNED, desired=S.REMOVE)

    assert "removed it in ASSIGNED" in judge(story.task("t1", S.ASSIGNED, action="REMOVE", component=C.REAPER)).seen


def test_first_violation_is_reported_and_a_few_more_are_kept() -> None:
    story = Story()
    for i in range(50):
        story.task(f"t{i}", S.RUNNING, slot=i, name=f"web.{i}")

    verdict = judge(story)

    assert verdict.seen.startswith("web.0#1")
    assert len(verdict.details) == MAX_VIOLATIONS - 1
    assert verdict.always
