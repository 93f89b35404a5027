"""The generated cases notice small mistakes in swarmsim's judge."""

import pytest

from swarmsim.analysis.checks.expectations import levels, recoveries
from swarmsim.analysis.history import downtime, needed_nodes, starts
from swarmsim.analysis.history.replicas import Replicas
from swarmsim.runner.triggers import Triggers
from tests.support.slips import Slip
from .compare import answers, disagreements

#: Each mistake, with the first seed that shows it. That seed is tried first, which only saves time.
MISTAKES = {
    "a recovery at the deadline is late": (
        Slip(recoveries, "is_late", "deadline < recovery.until", "deadline <= recovery.until"),
        11,
    ),
    "a node that is down is no longer needed": (
        Slip(needed_nodes.NeededNodes, "_update", "not self._desired_only", "False"),
        11,
    ),
    "a drained node is still needed": (
        Slip(needed_nodes, "_is_wanted", "node.availability is Availability.DRAIN", "False"),
        35,
    ),
    "a slot that was scaled down counts": (Slip(Replicas, "_is_desired", "not _is_scaled_down(stored)", "True"), 231),
    "a loss at the start of a period is outside it": (Slip(downtime, "_first_in", "bisect_left", "bisect_right"), 1),
    "a node that is cut off serves": (
        Slip(
            Replicas,
            "_status",
            "self._cut_off_status(task.node) or self._route_status(task)",
            "self._route_status(task)",
        ),
        6,
    ),
    "a trigger sleeps through the end of `listen`": (
        Slip(Triggers, "_check", "listens_at < self._timer_at", "False"),
        60,
    ),
    "outages two seconds apart are one": (
        Slip(
            downtime, "merge_close_outages", "outage.since - merged[-1].until", "(outage.since - merged[-1].until) / 2"
        ),
        9,
    ),
    "a rejected task was not interrupted": (
        Slip(starts, "_interruption_times", "(TaskState.FAILED, TaskState.REJECTED)", "(TaskState.FAILED,)"),
        850,
    ),
    "a condition that comes true at the deadline is late": (
        Slip(levels, "_judge_within", "span.since > deadline", "span.since >= deadline"),
        18,
    ),
}


def is_noticed(seed: int) -> bool:
    try:
        return bool(disagreements(seed, answers(seed)))
    except AssertionError:  # the mistake led swarmsim into a state that cannot occur
        return True


@pytest.mark.slow
@pytest.mark.parametrize("name", MISTAKES)
def test_the_generated_cases_notice_a_mistake(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    slip, known_seed = MISTAKES[name]
    slip.plant(monkeypatch)

    assert any(is_noticed(seed) for seed in (known_seed, *range(1, 301)))
