"""Follows a handwritten trace with a `ConvergenceWatch`, and builds the services that the tests of slots start from."""

from typing import Any

from swarmsim.analysis.checks import ConvergenceWatch
from tests.analysis.checks.story import S, Story


def watched(story: Story) -> ConvergenceWatch:
    """Return a watch that has seen the story. Its answer must not depend on when and what it was asked before."""
    at_end, as_runner, always = ConvergenceWatch(), ConvergenceWatch(), ConvergenceWatch()
    is_converged = False
    for recorded in story.trace:
        for watch in (at_end, as_runner, always):
            watch.on_event(recorded)
        if as_runner.may_have_changed:
            is_converged = as_runner.converged
        assert is_converged == (not always.problems()), recorded
    assert at_end.notes() == always.notes()
    assert at_end.problems() == always.problems()
    return as_runner


def reasons(story: Story) -> list[str]:
    return watched(story).reasons()


def web(**spec: Any) -> Story:
    """Return a story with a service whose task t1 runs on w1."""
    return Story(1, 2).service(**spec).running()


def on_workers(**spec: Any) -> Story:
    """Return a story with a global service that needs a task on w1 only, and has none yet."""
    return Story(1, 1).service(**{"mode": "global", "replicas": 0, "constraints": ("node.role == worker",), **spec})


def global_web(**spec: Any) -> Story:
    return on_workers(**spec).running(slot=0)


def ended(story: Story, task: str = "t1", state: S = S.FAILED, **changes: Any) -> Story:
    """Let a task on w1 end by itself, and let the orchestrator shut it down."""
    return story.exits(task).task(task, state, **changes).task(task, state, desired=S.SHUTDOWN)
