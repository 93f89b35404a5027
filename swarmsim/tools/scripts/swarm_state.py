"""Describes the state that a command leaves, and compares it between runs (docs/scripts.md#the-verdict).

A state is a set of facts in Docker's own terms, such as that the `Image` of the service `web` is `shop:2`.

It covers services, nodes, networks, secrets, configs and the swarm's settings. A name or value that differs between the
two runs without faults contains a time or an ID, so in other runs any text may stand between its first and last
differing word. All other values must be equal, even a count of attempts, or a random choice that came out the same
twice.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator
from typing import Any, NamedTuple

from swarmsim.analysis.judging.generated_text import Patterns, generalize, patterns_between
from swarmsim.analysis.judging.spec_fields import FieldPath, is_ordered, leaves
from swarmsim.api import docker_json as dj
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.api.states import Availability
from ..serve.state import ServerState

#: The exact value of these depends on the number of retries, so it only counts whether the command changed them.
_RENEWED = {
    "ForceUpdate": "is not restarted",
    "JobIteration": "is not run again",
    "Digest": "is not updated to the tag's new digest",
    "Keys": "is not given new keys or tokens",
}
#: Other values could be secrets.
_SHOWN = re.compile(r"Image|Availability|Role|.*(Name|Port|Replicas|Constraints|Target|Bytes|CPUs)")


class Fact(NamedTuple):
    kind: str
    name: str
    key: str = ""  # empty for the fact that the object exists
    value: str = ""


class State(NamedTuple):
    initial: frozenset[Fact]  # when the command started
    final: frozenset[Fact]  # after the swarm had settled

    def is_at_zero(self, service: str) -> bool:
        return Fact("service", service, "Replicas", "0") in self.final


def drained_nodes(facts: Iterable[Fact]) -> list[str]:
    return sorted(fact.name for fact in facts if fact.key == "Availability" and fact.value != "active")


def stopped_objects(server: ServerState) -> set[tuple[str, str]]:
    """Return the kind and name of the drained nodes, and of the services that are scaled to 0."""
    store = server.simulation.cluster.store()
    nodes = {("node", node.hostname) for node in store.nodes.values() if node.spec.availability is Availability.DRAIN}
    return nodes | {("service", item.name) for item in store.services.values() if item.spec.mode == Replicated(0)}


def read_facts(server: ServerState, only: tuple[str, str] | None = None) -> frozenset[Fact]:
    """Describe all objects of the swarm, or `only` the one with this kind and name."""
    store, facts = server.simulation.cluster.store(), set[Fact]()
    for kind in ("service", "node", "network", "secret", "config", "swarm"):
        table = "clusters" if kind == "swarm" else f"{kind}s"
        for item in getattr(store, table).values():
            name = item.hostname if kind == "node" else item.spec.name
            if only in (None, (kind, name)):
                data = {**_as_json(server, kind, item), "Name": None}
                facts |= {Fact(kind, name), *(Fact(kind, name, *leaf) for leaf in _keys_and_texts(data))}
    return frozenset(facts)


def _as_json(server: ServerState, kind: str, item: Any) -> dict[str, Any]:
    if kind == "service":
        return {**_service(item.spec), "JobIteration": item.job_iteration}
    if kind == "swarm":
        settings = dj.swarm_to_json(item, lambda at: 0)["Spec"]
        rotations = settings["CAConfig"].pop("ForceRotate", None)
        return {**settings, "Keys": [item.join_token_worker, item.join_token_manager, item.unlock_key, rotations]}
    data: dict[str, Any] = getattr(dj, f"{kind}_spec_to_json")(item.spec)
    if kind in ("secret", "config"):
        stored = item.spec.data
        contents = server.secret_placeholders.contents.get(stored, stored) if kind == "secret" else stored
        try:
            data["Data"] = contents.decode().strip()
        except UnicodeDecodeError:
            data["Data"] = contents.hex()
    return data


def _service(spec: ServiceSpec) -> dict[str, Any]:
    """Return a service's spec with short keys, and without the platforms, which only a registry can supply."""
    data = dj.service_spec_to_json(spec, insert_defaults=True)
    task, mode = dict(data.pop("TaskTemplate")), data.pop("Mode")
    container = dict(task.pop("ContainerSpec", {}))
    image, _, digest = container.pop("Image", "").partition("@")
    task["Placement"] = {**task.get("Placement", {}), "Platforms": None}
    container["ContainerLabels"] = container.pop("Labels", None)
    return {
        **data,
        **task,
        **container,
        **mode.get("Replicated", {"Mode": json.dumps(mode)}),
        "Image": image,
        "Digest": digest,
    }


def settings_of(spec: ServiceSpec) -> dict[str, str]:
    """Return what a deploy can set, by key. Each variable and label has a key of its own, such as `Env MODE`."""
    settings: dict[str, str] = {}
    for key, text in _keys_and_texts(_service(spec)):
        if key not in (*_RENEWED, "Replicas"):
            name = f"{key} {text.partition('=')[0].rpartition(' ')[2]}" if key.endswith(("Env", "Labels")) else key
            settings[name] = f"{settings.get(name, '')} {text}"
    return settings


def _keys_and_texts(data: Any, parent: FieldPath = ()) -> Iterator[tuple[str, str]]:
    """Yield the dotted key and the text of each value in JSON data, with its position if that counts."""
    for path, value in leaves(data, parent):
        if len(path) > 1 and path[-2].endswith("Labels"):
            yield ".".join(path[:-1]), f"{path[-1]}={value}"
        elif isinstance(value, list):
            for index, item in enumerate(value):
                for key, text in _keys_and_texts(item, path):
                    yield key, f"{index} {text}" if is_ordered(path) else text
        elif value is not None:
            yield ".".join(path), value if isinstance(value, str) else json.dumps(value)


def _texts(facts: Iterable[Fact]) -> dict[tuple[str, str], set[str]]:
    texts = defaultdict(set)
    for fact in facts:
        texts[fact.kind, fact.key].add(fact.value if fact.key else fact.name)
    return texts


def find_patterns(first: Collection[Fact], second: Collection[Fact]) -> Patterns:
    """Return the patterns of two runs without faults, by the kind of object and the key, which is "" for its name."""
    return patterns_between(_texts(first), _texts(second))


def _comparable(state: State, patterns: Patterns) -> Counter[Fact]:
    """Return the final facts without times and IDs. A text that was there at the start is never replaced."""
    old_texts, result = _texts(state.initial), Counter[Fact]()
    new_images = {fact.name for fact in state.final - state.initial if fact.key == "Image"}

    def general(text: str, *place: Any) -> str:
        return text if text in old_texts[place] else generalize(text, patterns.get(place))

    for fact in state.final:
        kind, name, key, value = fact
        if key not in _RENEWED:
            result[Fact(kind, general(name, kind, ""), key, general(value, kind, key) if key else "")] += 1
        elif fact not in state.initial and Fact(kind, name) in state.initial:
            result[Fact(kind, name, key)] += int(key != "Digest" or name not in new_images)
    return +result


def differences(state: State, goal: State, patterns: Patterns) -> Iterator[tuple[Fact, str]]:
    """Yield an object and a description for each way in which the final state differs from that of the goal."""
    actual, wanted = _comparable(state, patterns), _comparable(goal, patterns)
    # A retry may restart tasks that a run without faults leaves alone.
    extra, missing = [fact for fact in actual - wanted if fact.key not in _RENEWED], list(wanted - actual)
    unmatched = {fact[:2] for fact in (*extra, *missing) if not fact.key}
    for place in sorted({fact[:3] for fact in (*extra, *missing) if not fact.key or fact[:2] not in unmatched}):
        kind, name, key = place
        has, lacks = (sorted(_shown(fact) for fact in facts if fact[:3] == place) for facts in (extra, missing))
        if not key:
            text = "exists; without faults it does not" if has else "is missing; without faults it exists"
        elif key in _RENEWED:
            text = f"{_RENEWED[key]}; without faults it is"
        elif has == lacks:
            text = f"has {' '.join([key, *filter(None, has)])} with another value than without faults"
        elif has and lacks:
            text = f"has {key} {_listed(has)}; without faults it has {_listed(lacks)}"
        else:
            text = f"{'has' if has else 'lacks'} {key} {_listed(has or lacks)}, unlike without faults"
        yield Fact(*place), f"{kind} {name} {text}"


def _listed(values: list[str]) -> str:
    return ", ".join(value or "…" for value in values)


def _shown(fact: Fact) -> str:
    if _SHOWN.fullmatch(fact.key):
        return fact.value
    variable = re.match(r"[\w.-]+=", fact.value) if fact.key.endswith(("Env", "Labels")) else None
    return f"{variable[0]}…" if variable else ""
