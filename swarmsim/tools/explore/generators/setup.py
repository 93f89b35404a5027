"""Generates the setup of a random scenario: its cluster, its services, and the faults and steps it may use.

The setup is a small random swarm, the swarm of the user's *base* scenario, or a Raft-only cluster. A Raft-only cluster
allows far more events in the same time, even between two messages (see `phases`). A *verb* is a fault or step class.
The *probe* is the last timeline entry, which checks that the cluster still works.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.faults import FAULTS, Fault
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps import STEPS, RaftStep, Step
from swarmsim.scenario.steps.volumes import CreateVolume

YamlDict = dict[str, Any]
Verb = type[Fault] | type[Step]

#: The keys that a generated scenario does not copy from its base.
KEYS_NOT_INHERITED = ("timeline", "expect", "seed", "duration", "stop_at", "budget", "checks", "strict", "pins")
MODES: tuple[YamlDict, ...] = (
    {"replicas": 1},
    {"replicas": 3},
    {"replicas": 5, "update_config": {"parallelism": 2, "failure_action": "rollback"}},
    {"replicas": 2, "placement": {"constraints": ["node.role == manager"]}},
    {"mode": "global"},
    {"mode": "replicated-job", "replicas": 2},
    {"mode": "global-job"},
)
JOB: YamlDict = {"x-sim": {"run": "5s"}}
SERVICE_OPTIONS: tuple[YamlDict, ...] = (
    {},
    {},
    {"ports": ["8080:80"]},
    {"networks": ["net"]},
    {"x-sim": {"run": "40s", "exit": 1}},
)
#: Steps that change a node's membership or role. They get triple weight, because they are the hardest to get right.
MEMBERSHIP_VERBS = ("join", "leave", "promote", "demote", "remove_node")
#: High latency widens race windows, so that a fault is more likely to land in one.
SLOW_NETWORK_PROBABILITY, SLOW_NETWORK = 0.5, {"network": {"latency": "100ms"}}
SPARE_SERVERS_PROBABILITY = 0.55  # a Raft-only cluster has servers that are not members yet
SINGLE_MEMBER_PROBABILITY = 0.1  # a Raft-only cluster starts with only one member
#: Ways for a Raft-only cluster to differ from SwarmKit's defaults: probability, `cluster` key and settings.
RAFT_VARIATIONS: tuple[tuple[float, str, YamlDict], ...] = (
    (0.7, "network", {"latency": "50ms"}),
    (0.6, "raft", {"transport": "datagrams"}),  # messages can be reordered
    (0.5, "raft", {"check_quorum": False}),
    (0.2, "raft", {"pre_vote": True}),
    (0.5, "raft", {"tick": "clock", "election": "1s..2s", "heartbeat": "200ms"}),
    (0.6, "swarm", {"snapshot_interval": 2, "log_entries_for_slow_followers": 0}),
    (0.4, "raft", {"batch": False}),  # a follower can then be partly caught up
    (0.4, "raft", {"fsync": "20ms..200ms"}),  # a lot can happen during a slow write
    (0.3, "raft", {"empty_probes": True}),
)


@dataclass
class GeneratorSetup:
    """The starting point of a generated scenario, and the limits for its timeline. Times are in milliseconds."""

    data: YamlDict  # the scenario without its timeline
    managers: list[str]
    workers: list[str]
    verbs: tuple[Verb, ...]
    probe: YamlDict  # the last entry, without its time
    services: list[str] = field(default_factory=list)
    #: The base's cluster volumes, with the entries that create them.
    volumes: dict[str, YamlDict] = field(default_factory=dict)
    raft_only: bool = False  # no entry then depends on earlier ones
    max_entries: int = 5
    trigger_probability: float = 0.6  # the probability that an entry is triggered by an event
    max_gap: int = 60_000  # the longest time between two entries
    max_duration: int = 100_000  # the longest fault
    recovery_time: int = 90_000  # the time between the last entry and the probe


def verbs() -> tuple[Verb, ...]:
    """Return the faults and steps that a swarm can recover from. A verb is repeated to give it more weight."""
    faults = [fault for fault in FAULTS if has_duration(fault) or "tasks" in fault.selector_fields.values()]
    faults = [fault for fault in faults if fault.generated]
    target_kinds = ("nodes", "service", "host", "cluster")
    steps = [step for step in STEPS if step.generated and not issubclass(step, RaftStep)]
    steps = [step for step in steps if step.selector_fields.get(step.verb) in target_kinds]
    membership = [step for step in steps if step.verb in MEMBERSHIP_VERBS]
    return *faults, *steps, *membership, *membership


def has_duration(fault: type[Fault]) -> bool:
    return "for_" in fault.model_fields


RAFT_FAULT_WEIGHTS = {"partition": 8, "crash": 4, "disk": 5, "delay": 2, "duplicate": 3}


def _weighted_raft_verbs() -> Iterator[Verb]:
    """Yield each verb according to its weight. Partitions and crashes are favored: they create stale leaders."""
    for fault in FAULTS:
        if fault.generated and not fault.needs_swarm and has_duration(fault):
            yield from [fault] * RAFT_FAULT_WEIGHTS.get(fault.verb, 1)
    yield from (step for step in STEPS if issubclass(step, RaftStep) and step.generated)


#: The faults and steps for a Raft-only cluster, each repeated according to its weight.
RAFT_VERBS: tuple[Verb, ...] = tuple(_weighted_raft_verbs())


def generate_setup(rng: Random, base: Scenario | None, raft_only: bool) -> GeneratorSetup:
    """Generate a setup. The cluster is Raft-only if `raft_only` is set or the base's cluster is."""
    if base is not None and base.cluster.only:
        return _raft_setup(_inherited_keys(base.data), list(base.managers))
    if raft_only:
        return _random_raft_cluster(rng, {} if base is None else base.data)
    setup = _random_swarm(rng) if base is None else _setup_from_base(base)
    if rng.random() < SLOW_NETWORK_PROBABILITY and "network" not in setup.data["cluster"]:
        setup.data["cluster"] = {**setup.data["cluster"], **SLOW_NETWORK}
    return setup


# ---- Raft-only clusters ----------------------------------------------------------------------------------


def _random_raft_cluster(rng: Random, base: YamlDict) -> GeneratorSetup:
    """Generate a Raft-only cluster. Only the disabled rules and the components are taken from `base`."""
    names = _names("m", rng.choice((3, 4, 5, 5)))
    cluster: YamlDict = {"managers": len(names), "only": "raft"}
    for probability, key, settings in RAFT_VARIATIONS:
        if rng.random() < probability:
            cluster[key] = {**cluster.get(key, {}), **settings}
    if (growth := rng.random()) < SPARE_SERVERS_PROBABILITY:
        spare = names[1:] if growth < SINGLE_MEMBER_PROBABILITY else names[3:] or names[2:]
        cluster["raft"] = {**cluster.get("raft", {}), "spare": spare}
    inherited: YamlDict = {key: base[key] for key in ("without", "components") if key in base}
    return _raft_setup({"cluster": cluster, **inherited}, names)


def _raft_setup(data: YamlDict, managers: list[str]) -> GeneratorSetup:
    probe = {"propose": "leader", "name": PROBE}
    return GeneratorSetup(
        data, managers, [], RAFT_VERBS, probe, raft_only=True, max_duration=15_000, recovery_time=60_000
    )


# ---- swarms ----------------------------------------------------------------------------------------------


def _random_swarm(rng: Random) -> GeneratorSetup:
    managers, workers = rng.choice((1, 2, 3, 3, 3, 5)), rng.randrange(5)
    names = ("web", "db")[: rng.choice((1, 1, 2))]
    services = {name: _random_service(rng, i) for i, name in enumerate(names)}
    data = {"cluster": {"managers": managers, "workers": workers}, "services": services, "networks": {"net": {}}}
    return _swarm_setup(data, _names("m", managers), _names("w", workers), list(services))


def _names(letter: str, count: int) -> list[str]:
    return [f"{letter}{i + 1}" for i in range(count)]


def _setup_from_base(base: Scenario) -> GeneratorSetup:
    if PROBE in map(base.stack.short_name, base.services):
        text = f"`explore` creates its own service `{PROBE}` at the end of each run; rename yours"
        raise SwarmsimError(f"{base.file}: {text}")
    setup = _swarm_setup(_inherited_keys(base.data), list(base.managers), list(base.workers), list(base.services))
    for step in (entry.action for entry in base.timeline):
        if isinstance(step, CreateVolume):  # only a timeline can define cluster volumes, and their tasks need them
            settings = step.model_dump(exclude_defaults=True, exclude={"via", "availability"})
            setup.volumes.setdefault(step.create_volume, {"at": "0ms", **settings})
    return setup


def _inherited_keys(data: YamlDict) -> YamlDict:
    """Copy the base's keys. If its timeline would create the swarm, make the swarm ready from the start instead."""
    cluster = {key: value for key, value in data["cluster"].items() if (key, value) != ("swarm", "none")}
    if cluster.get("swarm"):
        cluster["swarm"] = {key: value for key, value in cluster["swarm"].items() if key != "ready"}
    return {**{key: value for key, value in data.items() if key not in KEYS_NOT_INHERITED}, "cluster": cluster}


def _swarm_setup(data: YamlDict, managers: list[str], workers: list[str], services: list[str]) -> GeneratorSetup:
    probe = {PROBE: {"image": "probe:1", "deploy": {"mode": "global"}}}
    data = {**data, "services": {**(data.get("services") or {}), **probe}}
    return GeneratorSetup(data, managers, workers, verbs(), {"create": PROBE}, services)


def _random_service(rng: Random, number: int) -> YamlDict:
    options = rng.choice(SERVICE_OPTIONS)
    if "ports" in options:
        options = {"ports": [f"{8080 + number}:80"]}
    mode = rng.choice(MODES)
    job = JOB if str(mode.get("mode")).endswith("job") else {}
    return {"image": f"img{number}:1", "deploy": mode, **options, **job}
