"""The constraint enforcer rejects a task that has ended while the enforcer waited for the store, and no check fails.

A slow disk holds the store's lock while the label is written, so the task's end is queued before the enforcer's write.
"""

import pytest

import swarmsim
from swarmsim.api.states import TaskState
from swarmsim.trace.events import TaskChanged

SCENARIO = """
duration: 60s
cluster: {managers: 1, workers: 2, nodes: {w1: {labels: {disk: ssd}}}}
services:
  db: {image: "db:1", deploy: {mode: %s, placement: {constraints: [node.labels.disk == ssd]}}, x-sim: %s}
timeline:
  - {at: 4s, disk: m1, is: slow, by: 1s, for: 4s}
  - {at: 5s, label: w1, labels: {disk: hdd}}
  - {at: 5100ms, %s}
  - {at: 15s, label: w2, labels: {disk: ssd}}
"""
OTHER = "label: m1, labels: {a: b}"
ENDS = {
    TaskState.FAILED: ("replicated", "{}", "kill: db"),
    TaskState.COMPLETE: ("replicated-job", "{pull: 0s, start: 0s, run: 5s}", OTHER),
    TaskState.ORPHANED: ("replicated", "{}", "remove_node: w1, force: true"),
}


@pytest.mark.parametrize("end", ENDS, ids=lambda state: state.name)
def test_a_task_that_ends_before_the_enforcer_writes_is_rejected_and_replaced(end, tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO % ENDS[end])

    result = swarmsim.run(str(path), 1)

    changes = [r.event for r in result.trace if type(r.event) is TaskChanged]
    assert (end, TaskState.REJECTED) in [(change.was, change.now) for change in changes]
    assert [change.generation for change in changes if change.now is TaskState.RUNNING][-1] == 2
    assert result.passed
