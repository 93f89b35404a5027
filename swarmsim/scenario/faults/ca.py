"""The `ca` fault: an external CA signs managers' requests late or not at all.

As in SwarmKit's ca/external.go, a manager waits 5 s for a response and reads at most 256 KiB of it. It then moves on to
the next certificate, and retries after 10 s.
"""

from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from swarmsim.trace.disturbs import Disturbs
from swarmsim.world.sim import rng
from swarmsim.world.sim.external_ca import SigningFault
from .base import Injection, RawSelector, SlowFault

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class ExternalCaFault(SlowFault):
    """Delay these managers' requests to the external CA (`is: slow`), or fail them (`unreachable`, `endless`).

    The fault matters only while one of these managers is the leader, and after the step `update_swarm` has set
    `external_ca`. A `slow` CA answers one request at a time, and an `unreachable` one does not answer. An `endless` one
    sends a response that never ends, which the leader abandons immediately. The leader waits 5 s for a response and
    retries after 10 s.
    """

    verb: ClassVar[str] = "ca"
    title: ClassVar[str] = "Break the external CA"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "ca: managers, is: unreachable, for: 1m"
    recovery_text: ClassVar[tuple[str, str]] = ("can use the external CA again", "can use the external CA again")
    selector_fields: ClassVar[dict[str, str]] = {"ca": "nodes"}
    slowed_operation: ClassVar[str] = "each certificate"
    independent_of_gossip: ClassVar[bool] = True
    generated: ClassVar[bool] = False  # a generated swarm has no external CA

    ca: RawSelector = Field(description="The managers whose requests are affected.")
    is_: Literal["slow", "unreachable", "endless"] = Field(alias="is", description="What is wrong with the CA.")

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        fault: SigningFault = injection.state
        return "" if fault.effect_count else "none of its nodes asked an external CA for a certificate"

    def begin(self, cluster: Cluster, injection: Injection) -> SigningFault:
        random_source = rng.stream(injection.seed, "ca", injection.entry)
        fault = SigningFault(frozenset(injection.nodes), self.is_, self.by, random_source)
        cluster.external_cas.faults.append(fault)
        return fault

    def undo(self, cluster: Cluster, injection: Injection, state: SigningFault, cause: int) -> None:
        cluster.external_cas.faults.remove(state)
