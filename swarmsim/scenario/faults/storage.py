"""The `storage` fault: nodes lose a file server or a mount (docs/failures.md#shared-storage-is-away)."""

from functools import partial
from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.mounts import StorageOutage
from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from swarmsim.world.sim.program import Program

#: The outage, and the programs that hang because of it.
StorageState = tuple[StorageOutage, list["Program"]]


class StorageFault(Fault):
    """Take shared storage, or one `path` or volume, away from nodes: its users hang, and new tasks are rejected.

    Shared storage means all NFS, CIFS and plugin volumes, and the host paths in `x-sim: {shared: PATH}`. Containers
    hang until it is back, as on a hard NFS mount. See docs/failures.md#shared-storage-is-away.
    """

    verb: ClassVar[str] = "storage"
    title: ClassVar[str] = "Take shared storage away"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    effect: ClassVar[Effect] = Effect.REMOVES_STORAGE
    example: ClassVar[str] = "storage: nodes, for: 2m"
    recovery_text: ClassVar[tuple[str, str]] = ("has its storage again", "have their storage again")
    independent_of_gossip: ClassVar[bool] = True
    selector_fields: ClassVar[dict[str, str]] = {"storage": "nodes"}
    stops_containers: ClassVar[bool] = True
    needs_swarm: ClassVar[bool] = True
    #: The swarm sees only a failed task, and generating this fault would change the scenarios of existing seeds.
    generated: ClassVar[bool] = False

    storage: RawSelector = Field(description="The nodes that lose the storage.")
    path: str = Field(
        "", description="Take away only this host path or export, with everything below it, or the volume of this name."
    )
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    def detail(self) -> str:
        return f"{self.path or 'shared storage'} is away"

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        storage = self.path or "an NFS or plugin volume, or a path in x-sim: {shared: PATH}"
        outage, _ = injection.state
        return "" if outage.effect_count else f"no task on these nodes mounted {storage}"

    def begin(self, cluster: Cluster, injection: Injection) -> StorageState:
        outage = StorageOutage(self.path, partial(_add_unmountable, cluster, injection.start_seq))
        programs: list[Program] = []
        for engine in (cluster.engines[node] for node in injection.nodes):
            engine.storage_outages.append(outage)
            users = [container for container in engine.running() if outage.blocks(container.spec.spec.container)]
            programs += [engine.program(container.task) for container in users]
        for program in programs:
            program.hang(injection.hang_key, injection.start_seq)
        return outage, programs

    def undo(self, cluster: Cluster, injection: Injection, state: StorageState, cause: int) -> None:
        outage, programs = state
        for node in injection.nodes:
            cluster.engines[node].storage_outages.remove(outage)
        for program in programs:
            program.recover(injection.hang_key, "", cause)


def _add_unmountable(cluster: Cluster, start_seq: int, service: str) -> None:
    started = cluster.trace[start_seq].event
    if service not in started.unmountable:
        cluster.trace.amend(start_seq, started._replace(unmountable=(*started.unmountable, service)))
