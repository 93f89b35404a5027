"""The standard checks that ran during a run are reused for its verdicts, but only if they saw every event."""

import swarmsim
from swarmsim.trace.events import TaskChanged

SCENARIO = swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "web:1"}}, checks="invariants")


def test_checks_that_missed_an_event_are_repeated() -> None:
    result = swarmsim.run(SCENARIO)
    assert result.observer is not None
    assert result.observer.finished_checks(result.trace)

    longer = result.trace.copy()
    longer.record(next(result.trace.of(TaskChanged)).event, result.ended_at, 0)

    assert not result.observer.finished_checks(longer)
