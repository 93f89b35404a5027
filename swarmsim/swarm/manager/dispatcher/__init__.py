"""The dispatcher, the last of the leader's five stages: sends tasks to agents and stores their reports.

Follows SwarmKit's manager/dispatcher. Read `dispatcher` first, which manages sessions and heartbeats. `assignments`
tracks what each node must be sent, `writes` has the changes to the store, and `limits` has the timing constants.
"""

from .dispatcher import Dispatcher

__all__ = ["Dispatcher"]
