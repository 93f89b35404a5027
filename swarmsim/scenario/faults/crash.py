"""The `crash` fault: nodes go down, and their engines start again after `for` (docs/scenarios.md#faults).

* `how: power` (the default): the node goes silent, its containers die, and unsynced writes are lost. The write in
  progress may reach the disk in part, with its last record torn. This has probability 0.5, unless `torn` is set.
* `how: process` (or `engine`): the engine is killed. Its connections are reset and the disk stays intact. Its
  containers keep running until the engine starts again and stops them.

Crashes can overlap. A node stays off until the last of them ends.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import model_validator

from swarmsim.world.sim import rng
from .base import HostFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.host import Host


class Crash(HostFault):
    """Cut the power of nodes, or kill their engines; they start again after `for`."""

    verb: ClassVar[str] = "crash"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"crash": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    crash: RawSelector
    how: Literal["power", "process", "engine"] = "power"
    torn: bool | None = None

    @model_validator(mode="after")
    def _check_torn(self) -> Crash:
        if self.torn is not None and self.how != "power":
            raise ValueError(f"`torn` requires a power loss: with how: {self.how} the disk stays intact; remove it")
        return self

    @property
    def crash_kind(self) -> str:
        return self.how

    def detail(self) -> str:
        text = {"process": "process killed", "power": "power off", "engine": "engine killed"}[self.how]
        return f"{text} in the middle of a write" if self.torn else text

    def why_not_applicable(self, cluster: Cluster, injection: Injection) -> str:
        """Refuse `torn: true` unless a write to the Raft log is in progress."""
        idle = [name for name in injection.nodes if self.torn and not cluster.hosts[name].disk.has_unsynced("raft")]
        return f"{idle[0]} is not writing its log" if idle else ""

    def turn_off(self, host: Host, injection: Injection) -> None:
        random_source = rng.stream(injection.seed, "torn", injection.entry, host.name)
        is_torn = random_source.random() < 0.5 if self.torn is None else self.torn
        host.crash(self.how, injection.start_seq, random_source if is_torn else None)

    def keep_off(self, host: Host, injection: Injection) -> None:
        host.stay_off(self.how, injection.start_seq)
