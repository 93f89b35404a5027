"""`stop_engine`: engines are stopped in good order; after `for` they start (docs/scenarios.md#faults).

`systemctl stop docker`, an upgrade of the engine, a reboot. The node's agent gives up its tasks and tells no manager:
their containers are stopped at once and removed, and heartbeats end. Managers notice nothing before the grace of the
heartbeats is over, or the engine is back: then the tasks that should run there fail with `No such container`. A manager
does not hand over its leadership. An engine that shall start waits until its containers have ended.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import Aim, Hit, HostFault

if TYPE_CHECKING:
    from ..sim.host import Host


class StopEngine(HostFault):
    """Stop engines gracefully (`systemctl stop docker`); they start again after `for`."""

    verb: ClassVar[str] = "stop_engine"
    aims: ClassVar[dict[str, str]] = {"stop_engine": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    stop_engine: Aim

    @property
    def off(self) -> str:
        return "stopped"

    def detail(self) -> str:
        return "in good order"

    def take_away(self, host: Host, hit: Hit) -> None:
        host.stop_engine(hit.started)
