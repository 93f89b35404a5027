"""The `crash` fault: nodes go down, and their engines start again after `for`."""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, model_validator

from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.world.sim import rng
from .base import AfterWrite, AwayUntil, CrashPoint, HostFault, Injection, RawSelector

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.host import Host


class Crash(HostFault):
    """Cut the power of nodes, or kill their engines. They stay off unless `for` gives a duration.

    With `how: power`, the node goes silent without resetting its connections. Writes that were not synced are lost, and
    its containers die with exit code 255. With `how: process` or `engine`, only the engine is killed. Its connections
    are reset, the disk stays intact, and the containers keep running until the engine is back and stops them.

    After `for`, the engine needs `cluster.engine_start` to start (see docs/fidelity.md#assumed-times). Meanwhile it
    refuses connections from other nodes, and commands that are sent to it wait.

    Managers reconnect to each other with a backoff, after a `partition` too. A manager that was off for 30 s hears no
    leader for about 20 s more, although its node may already be READY. It starts an election meanwhile, and its higher
    term later deposes the leader. Workers do not have this delay.
    """

    verb: ClassVar[str] = "crash"
    title: ClassVar[str] = "Crash nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.CRASHES_ENGINE
    example: ClassVar[str] = "crash: w1, for: 30s"
    in_raft_viewer: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"crash": "nodes"}
    independent_of_gossip: ClassVar[bool] = True

    crash: RawSelector = Field(description="The nodes that go down.")
    how: Literal["power", "process", "engine"] = Field(
        "power", description="Whether the host loses power or only its engine is killed."
    )
    torn: bool | None = Field(
        None,
        description="Whether half of the log record that a manager is writing stays on the disk, to be discarded at "
        "the next start. The default is random. With `true`, the entry fires only during a write.",
    )
    crash_point: CrashPoint = False
    after_write: AfterWrite = ""
    away_until: AwayUntil = ""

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
