"""Defines the lasting harm for which the check *harm* fails, as plain data. `judging/harm.py` is that check."""

from enum import Enum
from typing import NamedTuple

from swarmsim.api.values import Micros


class HarmKind(Enum):
    """The value is the kind of the violation."""

    NO_START = "no-start"
    TWO_WRITERS = "two-writers"
    SPLIT_DATA = "split-data"
    NO_DATA = "started-without-data"
    REPLICAS = "too-few-replicas"
    CRASH_LOOP = "crash-loop"
    COMPLETIONS = "too-few-completions"
    UNREACHABLE = "unreachable"
    NO_COMMIT = "leader-cannot-commit"

    @property
    def is_about_data(self) -> bool:
        return self in (HarmKind.TWO_WRITERS, HarmKind.SPLIT_DATA, HarmKind.NO_DATA)

    @property
    def properties(self) -> tuple[str, ...]:
        """The properties in `expect` that can fail because of an outage of this kind."""
        if self is HarmKind.COMPLETIONS:
            return ("completed",)
        of_clients = ("serving", "reachable_within", "lost", "uptime")
        return of_clients if self is HarmKind.UNREACHABLE else (*of_clients, "running", "restored_within")


class Harm(NamedTuple):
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

    @property
    def headline(self) -> str:
        return ", ".join(filter(None, [f"{self.fact}: {self.reason}" if self.reason else self.fact, self.doubt]))

    @property
    def text(self) -> str:
        return f"{self.headline}. {self.advice}" if self.advice else self.headline
