"""The `stop_engine` fault: engines stop gracefully, and start again after `for` (docs/scenarios.md#faults).

This models `systemctl stop docker`, an engine upgrade or a reboot. The agent stops and removes its containers
immediately and stops sending heartbeats, without notifying a manager. The managers notice when the heartbeat grace
period expires, or when the engine returns and its tasks fail with `No such container`. A leader does not transfer its
leadership. A starting engine first waits for its old containers to exit.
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

    def take_away(self, host: Host, injection: Hit) -> None:
        host.stop_engine(injection.started)
