"""Builds the trace of one service, with recorded causes, and judges an expectation in the scenario language on it."""

from typing import Any, Self

import yaml

from swarmsim import Scenario
from swarmsim.analysis.checks import Verdict
from swarmsim.analysis.checks.expectations.binding import ScenarioBinding
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.verdict import Explanation
from swarmsim.analysis.history import History
from swarmsim.trace.events import FaultEnded, FaultStarted, HostCrashed, RunEnded, SteadyReached, StepSent
from tests.analysis.checks.story import S, Story


class WebStory(Story):
    """A story in which web.1 runs on w1 as task t1, and the swarm is steady at 1 s.

    The cause of each event is the latest entry, or the latest end of a fault.
    """

    def __init__(self, **service: Any) -> None:
        self._latest_entry = 0
        super().__init__()
        self.service(**service).running().at(1).add(SteadyReached())

    def add(self, *events: Any) -> Self:
        for event in events:
            is_entry = isinstance(event, FaultStarted | FaultEnded | StepSent)
            self.trace.record(event, self.now, 0 if is_entry else self._latest_entry)
            if is_entry:
                self._latest_entry = self.trace.events[-1].seq
        return self


def crash(story: Story, node: str, entry: str = "") -> Story:
    """Cut the power of a node that runs no container."""
    return story.fault("crash", node, entry=entry).add(HostCrashed(node, "power"))


def fail(story: Story, task: str = "t1", why: str = "killed", error: str = "") -> Story:
    """End a task's container, and record the task as FAILED."""
    last = story.tasks[task]
    return story.exits(task, last.node, last.name, last.service, why).task(
        task, S.FAILED, desired=S.SHUTDOWN, error=error
    )


def history_of(story: Story) -> History:
    """Return the story's history. Unless the run has already ended, it ends at 60 s."""
    if not isinstance(story.trace.events[-1].event, RunEnded):
        story.end(60)
    return History(story.trace)


def binding_of(story: Story, expect: str, timeline: str = "", **keys: Any) -> ScenarioBinding:
    """`expect` has the keys of one expectation, and `timeline` the entries to which it refers, both in YAML."""
    keys = {
        "cluster": {"managers": 3, "workers": 2, "defaults": {"labels": {"zone": "a"}}},
        "services": {"web": {"image": "web:1", "ports": ["80:80"]}},
        **yaml.safe_load(f"expect: [{{{expect}}}]\ntimeline: [{timeline}]"),
        **keys,
    }
    return ScenarioBinding(Scenario(**keys), history_of(story))


def verdict_on(story: Story, expect: str, timeline: str = "", **keys: Any) -> Verdict:
    binding = binding_of(story, expect, timeline, **keys)
    [expectation] = binding.expectations()
    return evaluate(expectation, binding.history, binding.history.end)


def failure_of(story: Story, expect: str, timeline: str = "") -> Explanation:
    verdict = verdict_on(story, expect, timeline)
    assert verdict.state == "FAIL", verdict.seen
    assert verdict.explanation is not None
    return verdict.explanation


def outage(since: float = 10, until: float = 20) -> Story:
    """Return a story without entries, in which web.1 fails and is replaced by task t2 on w2."""
    return fail(WebStory().at(since)).at(until).running("t2", "w2")
