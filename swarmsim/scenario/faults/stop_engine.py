"""The `stop_engine` fault: engines stop gracefully, and start again after `for` (docs/scenarios.md#faults).

This models `systemctl stop docker`, an engine upgrade or a reboot. The agent stops and removes its containers
immediately and stops sending heartbeats, without notifying a manager. The managers notice when the heartbeat grace
period expires, or when the engine returns and its tasks fail with `No such container`. A leader does not transfer its
leadership. A starting engine first waits for its old containers to exit.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .base import HostFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.sim.host import Host


class StopEngine(HostFault):
    """Stop engines gracefully (`systemctl stop docker`); they start again after `for`."""

    verb: ClassVar[str] = "stop_engine"
    selector_fields: ClassVar[dict[str, str]] = {"stop_engine": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    stop_engine: RawSelector

    @property
    def crash_kind(self) -> str:
        return "stopped"

    def detail(self) -> str:
        return "in good order"

    def turn_off(self, host: Host, injection: Injection) -> None:
        host.stop_engine(injection.start_seq)
