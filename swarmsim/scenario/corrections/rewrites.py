"""Rewrites a wrong part of a scenario. Any rewrite that has to guess says how its result may differ."""

import re
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any, get_args

from swarmsim.text import misspelled_names
from ..faults.base import LinkFault
from ..files.writer import as_flow
from ..language.cluster_schema import ClusterConfig
from ..language.hints import RENAMES_FOR_ONE_NODE, renamed_word
from ..language.problems import allowed_keys
from ..language.properties import PROPERTIES, SUBJECTLESS_KEYS
from ..language.schema import SUBJECTS
from ..language.vocabulary import VERBS
from ..sections.entries import entry_keys
from .event_counts import Keys, as_event_count
from .keywords import declared_vocabulary

_TARGET_KEYS = ("service", "node", "nodes", "task", "target")
_DEPLOY_KEYS = ("replicas", "mode", "placement", "resources", "restart_policy", "update_config", "rollback_config")
_TIME_KEYS = ("at", "within", "reached_within", "after", "from", "until")
_QUORUM = "a leader is not quite a quorum: one that has lost its quorum still leads until it notices"
#: Values that people try, with the keys that may be meant, and how these may differ.
_GUESSES: dict[str, tuple[Keys, str]] = {
    "heal: true": ({"heal": "all"}, "`heal: all` also ends crashes"),
    "crash: random": ({"crash": "one of nodes"}, "`one of workers` spares the managers"),
    "registry: down": ({"registry": "nodes", "is": "unreachable"}, ""),
    "refused: true": ({"refused": "Error response from daemon"}, "`refused` takes a part of the error"),
    "leader: true": ({"leader": "any"}, ""),
    "leader: exists": ({"leader": "any"}, ""),
    "leader: elected": ({"leader": "any"}, "the old leader counts too; `leader_changes` counts elections"),
    "leader: new": ({"leader_changes": "1.."}, "it also counts a re-elected leader"),
    "leader: changed": ({"leader_changes": "1.."}, "it also counts a re-elected leader"),
    "quorum: true": ({"leader": "any"}, _QUORUM),
    "quorum: false": ({"leader": "none"}, _QUORUM),
    "quorum: lost": ({"leader": "none"}, _QUORUM),
    "always: true": ({"from": "steady"}, "`steady` leaves out the first deployment"),
}


@dataclass
class Rewrite:
    """The rewrite of one part. Its methods return new keys, and record why they changed them."""

    timeline: list[Keys]  # the entries before this part, already rewritten
    nodes: Collection[str] = ()  # the selectors that stand for exactly one node
    labels: Collection[str] = ()  # those that some node has, such as `zone=a`
    reasons: list[str] = field(default_factory=list)  # if there is none, the loader's message stays
    differences: list[str] = field(default_factory=list)  # if there is one, the result is only an example
    verbs: dict[str, str] = field(default_factory=dict)  # the user's word -> the verb that has replaced it

    def entry(self, keys: Keys) -> Keys:
        if isinstance(keys.get("when"), dict) and "event" not in keys["when"]:
            keys = keys | {"when": self._condition(keys["when"])}
        if isinstance(keys.get("do"), list):
            return keys | {"do": [self.entry(step) if isinstance(step, dict) else step for step in keys["do"]]}
        keys = self._with_verb(keys)
        verb = verb_of(keys)
        if not verb:
            return keys
        keys = self._lift_arguments(keys, verb)
        if "time" in keys and keys.keys().isdisjoint(("when", "mtbf")):  # the entry needs `at`
            keys = _replaced(keys, "time", {"at": keys["time"]})
        if verb != "heal" and keys[verb] == "all" and VERBS[verb].selector_fields[verb] == "nodes":
            keys = keys | {verb: "nodes"}
        if (label := re.sub(r"[ :]+", "=", str(keys[verb]))) in self.labels:
            keys = keys | {verb: label}
        if verb == "create" and "image" in keys and isinstance(keys[verb], str):
            return self._without_definition(keys)
        if verb == "update":  # its other keys are Compose keys
            return self.service(keys)
        return self._with_known_keys(keys, entry_keys(verb))

    def _without_definition(self, keys: Keys) -> Keys:
        """Rewrite `create: web, image: …`. Only the keys that cannot contain a secret are shown."""
        service = self.service({key: keys[key] for key in ("image", "replicas", "mode") if key in keys})
        definition = as_flow({keys["create"]: service})
        self.reasons.append(f"`create` only names a service; to define it, write services: {definition}")
        return {key: value for key, value in keys.items() if key in entry_keys("create")}

    def _with_verb(self, keys: Keys) -> Keys:
        if "pause" in keys and "for" in keys:
            self.differences.append("`pause` only keeps new tasks off a node, whereas `freeze` suspends its engine")
            self.reasons.append("`pause` has no `for`")
            self.verbs["pause"] = "freeze"
            return _replaced(keys, "pause", {"freeze": keys["pause"]})
        if verb_of(keys):
            return keys
        for word, target in keys.items():
            if verb := self._new_name(word, target, VERBS):
                self.verbs[word] = verb
                return _replaced(keys, word, {verb: target})
        return keys

    def _lift_arguments(self, keys: Keys, verb: str) -> Keys:
        """Rewrite `update: {service: web, image: …}`, `scale: {web: 8}` and `delay: 200ms`."""
        settings: Any
        value, fields = keys[verb], VERBS[verb].model_fields
        required = [info.alias or name for name, info in fields.items() if info.is_required() and name != verb]
        kind = VERBS[verb].selector_fields.get(verb)
        if isinstance(value, dict) and (target := next((key for key in _TARGET_KEYS if key in value), "")):
            name, settings = value[target], _replaced(value, target, {})
            if issubclass(VERBS[verb], LinkFault) and "peers" not in {*keys, *value} and str(name) not in self.nodes:
                self.differences.append("this affects their links to the other nodes; `peers` sets the other end")
        elif isinstance(value, dict) and len(value) == 1:
            [(name, settings)] = value.items()
            if required and (verb == "label" or not isinstance(settings, dict)):
                settings = {required[0]: settings}
        elif kind == "nodes" and required and re.fullmatch(r"[\d.]+(ms|s|%)", str(value)):
            name, settings = "nodes", {required[0]: value}
            self.differences.append("`nodes` means all of them")
        elif required == ["is"] and value in get_args(fields["is_"].annotation):
            name, settings = "nodes", {"is": value}
            self.differences.append("`nodes` means all of them")
        else:
            return keys
        if not isinstance(settings, dict) or not keys.keys().isdisjoint(settings.keys() - {verb}):
            return keys
        if verb != "update":
            settings = self._with_known_keys(settings, [key for key in entry_keys(verb) if key != verb])
        if verb in settings:
            return keys
        beside = f"`{required[0]}`" if required else "any settings"
        noun = "service's name" if kind == "service" else kind
        self.reasons.append(f"`{verb}` takes the {noun}, and {beside} beside it")
        return _replaced(keys, verb, {verb: name, **settings})

    def expectations(self, keys: Keys) -> list[Keys]:
        """Return one expectation for each property."""
        keys = self._with_fault_end(keys)
        if guess := as_event_count(keys):
            count, reason, difference = guess
            self.reasons.append(reason)
            self.differences.append(difference)
            return [count]
        keys = self._with_times(self._condition(keys))
        rows = PROPERTIES.get(subject_of(keys), {})
        present = [key for key in keys if key in rows]
        if len(present) < 2 or not all(rows[key].kind.is_state for key in present):
            return [keys]
        if "image" in present:
            self.differences.append("`image` reads the spec, not the tasks; `update: completed` checks the rollout")
        if "reached_within" in keys or ".." in str(keys.get("within")):
            self.differences.append("each of the two can be reached at another time")
        return [{key: keys[key] for key in keys if key == kept or key not in present} for kept in present]

    def _condition(self, keys: Keys) -> Keys:
        if keys.keys().isdisjoint(("service", "node")):
            keys = self._with_known_keys(keys, [*SUBJECTS, *SUBJECTLESS_KEYS, *_TIME_KEYS])
        for key, value in keys.items():
            if limit := re.fullmatch(r"(min|max)_(running|serving|replicas|available|healthy)", str(key)):
                counts = f"{value}.." if limit[1] == "min" else f"..{value}"
                self.reasons.append(f"`{key}` is written as a range")
                keys = _replaced(keys, key, {limit[2]: counts})
                if keys.keys().isdisjoint((*_TIME_KEYS, "always", "during")):
                    self.differences.append("without `from`, only the end of the run is checked")
                    keys = keys | {"from": "steady"}
                elif "after" in keys:
                    self.differences.append(
                        "`within` only waits for the count; `from` and `until` require it all along"
                    )
            elif "service" in keys and (spread := re.fullmatch(r"(max_)?(?:replicas_|tasks_)?per_(\w+)", str(key))):
                self.reasons.append(f"there is no `{key}`")
                self.differences.append(f"this counts the running containers of each {spread[2]}")
                keys = _replaced(keys, key, {"running": f"..{value}" if spread[1] else value, "per": spread[2]})
        subject = subject_of(keys)
        return self._with_known_keys(keys, allowed_keys(SUBJECTS[subject])) if subject else keys

    def _with_fault_end(self, keys: Keys) -> Keys:
        """Rewrite `after: heal` if no entry has that name, and a fault ends by its `for`."""
        lasting = [entry.get("name") or verb_of(entry) for entry in self.timeline if "for" in entry]
        names = [name for entry in self.timeline for name in (entry.get("name"), verb_of(entry))]
        for key, value in keys.items():
            if lasting and key in _TIME_KEYS and value in ("heal", "recover") and value not in names:
                self.reasons.append(f"no timeline entry is called `{value}`")
                self.differences.append(f"this is when the `for` of `{lasting[-1]}` is over")
                keys = keys | {key: f"{lasting[-1]}.end"}
        return keys

    def _with_times(self, keys: Keys) -> Keys:
        if keys.keys() & set(_TIME_KEYS) in ({"within"}, {"reached_within"}):
            if not self.timeline:
                return keys | {"after": "0s"}
            self.differences.append("`after` can also name an entry; to limit every outage, write restored_within: 30s")
            return keys | {"after": self.timeline[-1].get("at", "0s")}
        return keys

    def service(self, keys: Keys) -> Keys:
        return moved(keys, _DEPLOY_KEYS, "deploy")

    def cluster(self, keys: Keys) -> Keys:
        known = allowed_keys(ClusterConfig)
        for section in ("defaults", "network", "swarm"):
            keys = moved(keys, set(allowed_keys(ClusterConfig, (section,))).difference(known), section)
        return self._with_known_keys(keys, known)

    def _with_known_keys(self, keys: Keys, known: Collection[str]) -> Keys:
        """Replace other words for the known keys, misspelled keys, and the values in `_GUESSES`."""
        for key, value in keys.items():
            new, difference = _GUESSES.get(f"{key}: {value}".lower(), ({}, ""))
            if new and all(name in known for name in new):
                self.reasons.append(f"there is no `{key}: {str(value).lower()}`")
                self.differences += [difference] if difference else []
                keys = _replaced(keys, key, new)
            elif name := self._new_name(key, value, known):
                keys = _replaced(keys, key, {name: value})
        return keys

    def _new_name(self, key: Any, value: Any, known: Collection[str]) -> str:
        """Return the known key that an unknown one can only mean, or "". A word of the language is not a typo."""
        name = renamed_word(f"{key}: {value}", known)
        if name or key in known or not isinstance(key, str):
            return name
        if RENAMES_FOR_ONE_NODE.get(key) in known or key == "nodes":
            name = RENAMES_FOR_ONE_NODE.get(key, "node")
            return name if name in known and str(value) in self.nodes else ""
        names = [name for name in misspelled_names(key, known) if len(name) > 3 and abs(len(name) - len(key)) <= 1]
        is_typo = len(names) == 1 and (key.rstrip("s") == names[0].rstrip("s") or key not in declared_vocabulary())
        return renamed_word(key, known) or (names[0] if is_typo and key != "time" else "")


def verb_of(keys: Keys) -> str:
    return "update" if "update" in keys else next((key for key in keys if key in VERBS), "")


def subject_of(keys: Keys) -> str:
    return next((key for key in keys if key in SUBJECTS), "")


def _replaced(keys: Keys, old: Any, new: Keys) -> Keys:
    """Put the `new` keys in the place of `old`, unless that would overwrite another key."""
    if any(key in keys and key != old for key in new):
        return keys
    result: Keys = {}
    for key, value in keys.items():
        result |= new if key == old else {key: value}
    return result


def moved(keys: Keys, names: Collection[str], section: str) -> Keys:
    """Move the keys with these names into a section, unless it has them already."""
    for name in keys:
        inner = keys.get(section, {})
        if name in names and isinstance(inner, dict) and name not in inner:
            keys = _replaced(keys, name, {}) | {section: inner | {name: keys[name]}}
    return keys


def with_renamed_verbs(value: Any, verbs: dict[str, str], key: Any = "") -> Any:
    """Rename the verbs where a time or a `.target` refers to them."""
    if isinstance(value, dict):
        return {name: with_renamed_verbs(item, verbs, name) for name, item in value.items()}
    if isinstance(value, list):
        return [with_renamed_verbs(item, verbs, key) for item in value]
    if isinstance(value, str) and (key in _TIME_KEYS or value.endswith(".target")):
        return re.sub(r"^\w+(?=(-\d+)?($|[ .+]))", lambda word: verbs.get(word[0], word[0]), value)
    return value
