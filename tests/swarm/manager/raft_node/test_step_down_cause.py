"""A leader steps down because of the entry that took its majority, whatever happened before or afterwards."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import SteppedDown


@pytest.mark.parametrize("verb", ["crash", "stop_engine", "freeze", "partition"])
@pytest.mark.parametrize(
    ("managers", "seconds", "decisive"),
    [(2, [10], "m2"), (3, [10, 60], "m3"), (4, [10, 60, 63], "m3"), (5, [10, 30, 60, 63], "m4")],
)
def test_the_cause_is_the_loss_of_the_last_follower_that_a_majority_needed(
    verb: str, managers: int, seconds: list[int], decisive: str
) -> None:
    timeline = [{"at": f"{at}s", verb: f"m{number}"} for number, at in enumerate(seconds, 2)]

    assert nodes_behind_step_downs(managers, timeline) == [("m1", (decisive,))]


def test_the_cause_is_not_the_fault_that_led_to_the_leaders_election() -> None:
    timeline = [{"at": "10s", "partition": "leader"}, {"at": "90s", "partition": "leader"}]

    first, (successor, nodes) = nodes_behind_step_downs(3, timeline)

    assert first == ("m1", ("m1",))
    assert nodes == (successor,) != ("m1",)


def nodes_behind_step_downs(managers: int, timeline: list[dict[str, Any]]) -> list[tuple[str, tuple[str, ...]]]:
    """Return each leader that stepped down, with the nodes of the entry that the trace gives as the cause."""
    cluster = {"managers": managers, "workers": 0}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, checks="invariants", duration="2m"))
    return [(each.event.node, result.history.entry_behind(each.seq).nodes) for each in result.trace.of(SteppedDown)]
