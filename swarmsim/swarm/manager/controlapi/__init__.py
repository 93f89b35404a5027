"""The control API: validates operators' requests and writes them to the store (SwarmKit manager/controlapi).

This is the first of the five stages that turn a service into running tasks. Errors have SwarmKit's exact text. Read
`server` first: it routes each request to the file for that kind of object, or to `listing`. `lookup` resolves names and
IDs, and `manager.validation` checks specs. Every manager runs this API, and `manager.proxy` forwards requests from
followers to the leader.

Not modeled: extensions and resources, and the log and event streams.
"""

from .server import ControlApi

__all__ = ["ControlApi"]
