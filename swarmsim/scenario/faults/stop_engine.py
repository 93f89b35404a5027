"""The `stop_engine` fault: engines stop gracefully, and start again after `for`.

A starting engine first waits for its old containers to exit.
"""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs
from .base import HostFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.sim.host import Host


class StopEngine(HostFault):
    """Stop engines gracefully (`systemctl stop docker`). They stay off unless `for` gives a duration.

    Use this for an engine upgrade or a reboot. The containers are stopped and removed, but the managers are not
    notified, and a leader does not hand over its leadership. The managers notice when heartbeats are missed, or when
    the engine returns and its tasks fail with `No such container`.
    """

    verb: ClassVar[str] = "stop_engine"
    title: ClassVar[str] = "Stop Docker on nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "stop_engine: w1, for: 30s"
    selector_fields: ClassVar[dict[str, str]] = {"stop_engine": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    stop_engine: RawSelector = Field(description="The nodes whose engines stop.")

    @property
    def crash_kind(self) -> str:
        return "stopped"

    def detail(self) -> str:
        return "in good order"

    def turn_off(self, host: Host, injection: Injection) -> None:
        host.stop_engine(injection.start_seq)
