"""Defines the lasting harm for which the check *harm* fails, as plain data. `judging/harm.py` is that check."""

from enum import Enum
from typing import Any, NamedTuple, Self

from swarmsim.api.values import Micros

#: The advice for a node that cannot return by itself.
REJOIN = "Run `docker swarm leave --force` on the node, demote it if it is a manager, remove it, and join it again."


class HarmKind(Enum):
    """A row has the kind of the violation, and the name of the `impact.Kind` that its sentence states, if any."""

    states: str
    is_about_data: bool

    def __new__(cls, name: str, states: str = "", is_about_data: bool = False) -> Self:
        kind = object.__new__(cls)
        kind._value_, kind.states, kind.is_about_data = name, states, is_about_data
        return kind

    NO_START = "no-start"
    TWO_WRITERS = "two-writers", "", True
    SPLIT_DATA = "split-data", "", True
    NO_DATA = "started-without-data", "DATA", True
    BROKEN_CALL = "broken-call"
    REPLICAS = "too-few-replicas", "MISSING"
    CRASH_LOOP = "crash-loop", "MISSING"
    COMPLETIONS = "too-few-completions", "MISSING"
    UNREACHABLE = "unreachable", "UNREACHABLE"
    NO_COMMIT = "leader-cannot-commit", "LEADERLESS"
    NODE = "node-stays-down"

    @property
    def properties(self) -> tuple[str, ...]:
        """The properties in `expect` that can fail because of an outage of this kind."""
        if self is HarmKind.COMPLETIONS:
            return ("completed",)
        of_clients = ("serving", "reachable_within", "lost", "uptime")
        is_about_routes = self in (HarmKind.UNREACHABLE, HarmKind.BROKEN_CALL)
        return of_clients if is_about_routes else (*of_clients, "running", "restored_within")


class Harm(NamedTuple):
    """What a rule has found, and its answer: no harm if it `is_harmless`, a doubt if it has one, and otherwise harm."""

    kind: HarmKind
    service: str  # "" for the managers
    fact: str  # a sentence without a full stop
    at: Micros  # when it began
    causes: tuple[str, ...] = ()  # the names in `x-sim.accept` that accept it; the first one is advised
    condition: str = ""  # the condition in `expect` that accepts it, if there is one
    lowest: int = 0  # the fewest replicas or completions that an expectation must allow
    rests_on_nodes: bool = False  # other nodes might have avoided it
    doubt: str = ""  # a clause that says why the run cannot decide it
    reason: str = ""  # follows the fact after a colon
    advice: str = ""  # a sentence without a full stop
    is_harmless: bool = False  # `plan` and `survive` may still warn of it
    remark: str = ""  # sentences on a guess that the answer rests on, with the line that would settle it
    is_accepted: bool = False  # by the service's `x-sim`
    other: str = ""  # the service whose data it shares or takes over, or that it calls; for `NODE`, the node
    path: str = ""  # for a broken call: the way there, such as `port 80 → proxy → api ✗ db`
    evidence: Any = None  # the `DataRisk`, `Flaw` or `Overlap`, from which a finding is worded

    @property
    def counts(self) -> bool:
        return not (self.is_harmless or self.is_accepted)

    @property
    def headline(self) -> str:
        return ", ".join(filter(None, [f"{self.fact}: {self.reason}" if self.reason else self.fact, self.doubt]))

    @property
    def text(self) -> str:
        return f"{self.headline}. {self.advice}" if self.advice else self.headline
