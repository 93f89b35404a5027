"""`crash`: nodes go off; after `for` their engines start again (docs/scenarios.md#faults).

`power` (the default): silent, and unsynced writes are lost; of the one that was under way a part may be on the disk,
its last record torn (drawn, one in two; `torn` says so). The containers are dead. `process`: the engine is killed, its
connections are reset, the disk is whole. Its containers run on until the engine is back, which stops them. `engine` is
another word for that. Crashes may overlap: a node is off while any of them holds it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import model_validator

from ..sim import rng
from .base import Aim, Hit, HostFault

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..sim.host import Host


class Crash(HostFault):
    """Cut the power of nodes, or kill their engines; they start again after `for`."""

    verb: ClassVar[str] = "crash"
    in_raft_viewer: ClassVar[bool] = True
    aims: ClassVar[dict[str, str]] = {"crash": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    crash: Aim
    how: Literal["power", "process", "engine"] = "power"
    torn: bool | None = None

    @model_validator(mode="after")
    def _torn_by_power(self) -> Crash:
        if self.torn is not None and self.how != "power":
            raise ValueError(f"`torn` requires a power loss: with how: {self.how} the disk stays intact; remove it")
        return self

    @property
    def off(self) -> str:
        return self.how

    def detail(self) -> str:
        said = {"process": "process killed", "power": "power off", "engine": "engine killed"}[self.how]
        return f"{said} in the middle of a write" if self.torn else said

    def unfit(self, cluster: Cluster, hit: Hit) -> str:
        """A record can only be torn where one is on its way to the disk."""
        whole = [name for name in hit.nodes if self.torn and not cluster.hosts[name].disk.has_unsynced("raft")]
        return f"{whole[0]} is not writing its log" if whole else ""

    def take_away(self, host: Host, hit: Hit) -> None:
        dice = rng.stream(hit.seed, "torn", hit.entry, host.name)
        tears = dice.random() < 0.5 if self.torn is None else self.torn
        host.crash(self.how, hit.started, dice if tears else None)

    def hold(self, host: Host, hit: Hit) -> None:
        host.stay_off(self.how, hit.started)
