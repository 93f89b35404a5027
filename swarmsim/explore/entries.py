"""Generates single timeline entries: a verb (a fault or step), its target, and valid settings.

The settings are read from the verb's class (`selector_fields` and the JSON schema of its fields), so new verbs are
included automatically. The subclasses in `sequence` and `phases` build timelines for swarms and for Raft-only clusters.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from random import Random
from typing import Any, ClassVar

from ..invariants import PROBE
from .begin import Beginning, Verb, Words
from .budget import Budget, lasts

#: The number of attempts to generate an entry that is valid after the previous ones.
TRIES = 20
#: The probability that an entry targets one task, by slot or node, instead of a whole service.
ONE_TASK = 0.7
#: Values of settings that are never generated.
NOT_GENERATED = ("unauthorized",)
#: The Compose changes that an `update` may make, apart from `force`.
PATCHES: tuple[Words, ...] = (
    {"image": "other:2"},
    {"image": "bad:3", "x-sim": {"fail": "pull"}},
    {"environment": {"A": "1"}},
    {"deploy": {"placement": {"constraints": ["node.role == worker"]}}},
    {"deploy": {"restart_policy": {"delay": "1s", "max_attempts": 2}}, "x-sim": {"run": "3s", "exit": 1}},
    {"deploy": {"update_config": {"order": "start-first", "parallelism": 2}}, "image": "other:4"},
)


@dataclass
class Entries:
    """The base class of the generators, which append entries to the scenario in `data`. Times are in milliseconds."""

    dice: Random
    start: Beginning
    #: Each verb is repeated according to its weight.
    verbs: Sequence[Verb]
    budget: Budget
    words: Words
    #: The hosts that generated entries have added.
    joined: list[str] = field(default_factory=list)
    end: int = 0  # the time at which all entries so far have ended
    #: The longest duration so far.
    longest: int = 0

    #: Settings that are never generated. So a generated swarm uses its own CA, its clocks only jump, its images are
    #: public, and its clients open a connection for each request.
    not_drawn: ClassVar[tuple[str, ...]] = ("external_ca", "per", "with_registry_auth", "reuse", "keepalive")
    extras: ClassVar[float] = 0.3  # the probability of including an optional setting

    def begins(self) -> int:
        """Pick the time of the first entry. Sometimes the cluster has only just started."""
        return self.time(1, 10_000) if self.dice.random() < 0.3 else self.time(10_000, 60_000)

    def add(self, entry: Words, now: int) -> None:
        self.words["timeline"].append(entry)
        self.joined += [entry["join"]] if "join" in entry else []
        self.budget.spend(entry, now)
        self.end = max(self.end, now + lasts(entry))
        self.longest = max(self.longest, lasts(entry))

    def healed_at(self) -> int:
        """Return a time long after all entries have ended."""
        return self.end + self.start.healed + 2 * self.longest

    def add_probe(self) -> None:
        self.words["timeline"].append({"at": f"{self.healed_at()}ms", **self.start.probe})

    def entry(self, verb: Verb) -> Words:
        choices = _settings(verb)[verb.verb].get("enum")
        entry: Words = {verb.verb: self.dice.choice(choices) if choices else self._aim(verb.selector_fields[verb.verb])}
        for name, setting in _settings(verb).items():
            if name in self.not_drawn:
                continue
            if name != verb.verb and (self.needs(verb, name) or self.dice.random() < self.extras):
                value = self._value(setting)
                entry |= {} if value is None else {name: value}
        if verb.model_config.get("extra") == "allow":
            entry |= self.dice.choice(PATCHES)
        return entry

    def needs(self, verb: Verb, setting: str) -> bool:
        return setting in _schema(verb).get("required", ()) or setting == "for"

    # -- values --
    def node(self) -> Any:
        nodes = [*self.start.managers, *self.start.workers, *self.joined]
        return self.dice.choice((*nodes, *nodes, "leader"))

    def lasting(self) -> int:
        return self.time(1, self.start.longest)

    def _aim(self, kind: str) -> Any:
        nodes = [*self.start.managers, *self.start.workers, *self.joined]
        if kind == "nodes":
            return self.node()
        if kind == "host":
            return self.dice.choice((f"n{len(self.joined) + 1}", f"n{len(self.joined) + 1}", *nodes))
        if kind == "tasks" and self.start.services and self.dice.random() < ONE_TASK:
            return f"{self.dice.choice(self.start.services)}.{self.dice.choice(('1', '2', *nodes))}"
        return "default" if kind == "cluster" else self.dice.choice(self.start.services or [PROBE])

    def _value(self, setting: Mapping[str, Any]) -> Any:
        """Return a value that fits the setting's JSON schema, or None if the schema is not specific enough."""
        if "anyOf" in setting and "selector" not in setting.get("description", ""):
            setting = next(kind for kind in setting["anyOf"] if kind.get("type") != "null")
        description = setting.get("description", "")
        if "enum" in setting:
            return self.dice.choice([value for value in setting["enum"] if value not in NOT_GENERATED])
        if description.startswith("TIMES"):
            return f"{self.lasting()}ms"
        if "selector" in description:
            return self._aim("nodes")
        if description == "a manager's name":
            return self.dice.choice(self.start.managers)
        if "%" in setting.get("pattern", ""):
            return f"{self.dice.randint(1, 100)}%"
        if setting.get("type") == "boolean":
            return self.dice.random() < 0.5
        if setting.get("type") == "integer":
            return self.dice.randint(max(setting.get("minimum", 1), 0), 8)
        if "additionalProperties" in setting:
            return {"zone": self.dice.choice(("a", "b"))}
        return self.dice.choice(setting["examples"]) if "examples" in setting else None

    def time(self, low: int, high: int) -> int:
        """Return a log-uniform time, so that every order of magnitude is equally likely."""
        return int(low * (high / low) ** self.dice.random())


@cache
def _schema(verb: Verb) -> Mapping[str, Any]:
    return verb.model_json_schema()


def _settings(verb: Verb) -> Mapping[str, Mapping[str, Any]]:
    properties: Mapping[str, Mapping[str, Any]] = _schema(verb)["properties"]
    return properties


__all__ = ["TRIES", "Entries"]
