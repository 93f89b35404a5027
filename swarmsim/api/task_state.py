"""The members of `TaskState`, for code that runs at every change of a task.

Python 3.11 takes ten times as long to find `TaskState.RUNNING` as `task_state.RUNNING`, and a task's way to RUNNING has
some 300 such comparisons. Later versions are as quick with both.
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
