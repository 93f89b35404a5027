"""Provides the members of `TaskState` as module constants, for code that runs on every change of a task.

In Python 3.11, looking up `TaskState.RUNNING` takes ten times as long as `task_state.RUNNING`, and starting one task
takes about 300 such comparisons. In later versions, both are equally fast.
"""

from typing import Final

from .states import TaskState

NEW: Final = TaskState.NEW
PENDING: Final = TaskState.PENDING
ASSIGNED: Final = TaskState.ASSIGNED
ACCEPTED: Final = TaskState.ACCEPTED
PREPARING: Final = TaskState.PREPARING
READY: Final = TaskState.READY
STARTING: Final = TaskState.STARTING
RUNNING: Final = TaskState.RUNNING
COMPLETE: Final = TaskState.COMPLETE
SHUTDOWN: Final = TaskState.SHUTDOWN
FAILED: Final = TaskState.FAILED
REJECTED: Final = TaskState.REJECTED
REMOVE: Final = TaskState.REMOVE
ORPHANED: Final = TaskState.ORPHANED
