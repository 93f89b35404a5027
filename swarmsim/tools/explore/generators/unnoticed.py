"""Adds failures that Docker does not notice to a timeline: a node that fails tasks, and an unkillable container.

Such a fault matters only when tasks are replaced, so it begins shortly before another entry. It has a random stream of
its own, which leaves the rest of the scenario as it would be without it.
"""

from dataclasses import replace

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.api.values import parse_duration
from swarmsim.scenario.faults.fail_tasks import FailTasks
from swarmsim.scenario.faults.unkillable import Unkillable
from swarmsim.world.sim import rng
from ..budget import duration_ms
from .sequence import SequenceGenerator
from .setup import Verb, YamlDict

UNNOTICED_VERBS: tuple[Verb, ...] = (FailTasks, Unkillable)
PROBABILITY = 0.2  # that a swarm's scenario gets these faults
LEAD_TIME = (1, 5_000)  # milliseconds from the fault to the other entry
#: In milliseconds. Five failed attempts and the stop of an unkillable container each take about half a minute.
DURATION = (5_000, 100_000)


def add_unnoticed_faults(generator: SequenceGenerator, verbs: tuple[Verb, ...], file: str) -> None:
    """Sometimes add an entry for each of the verbs, and postpone the probe or the end by as long as they last."""
    data = generator.data
    random_source = rng.stream(data["seed"], "unnoticed")
    others = [entry for entry in data["timeline"] if entry.get("create") != PROBE]
    if random_source.random() >= PROBABILITY or not others:
        return
    generator = replace(generator, rng=random_source)
    probes = data["timeline"][len(others) :]
    data["timeline"] = list(others)
    longest = 0
    for verb in verbs:
        entry = _entry_before(generator, verb, random_source.choice(others))
        if generator.budget.allows(entry, _time_of(entry)) and generator.is_possible(entry, file):
            generator.add(entry, _time_of(entry))
            longest = max(longest, duration_ms(entry))
    data["timeline"] += [{**probe, "at": f"{_time_of(probe) + longest}ms"} for probe in probes]
    if "duration" in data:
        data["duration"] = f"{parse_duration(data['duration']) // 1000 + longest}ms"


def _entry_before(generator: SequenceGenerator, verb: Verb, other: YamlDict) -> YamlDict:
    now = max(0, _time_of(other) - generator.random_time(*LEAD_TIME))
    entry = {"at": f"{now}ms", **generator.random_entry(verb)}
    entry["for"] = f"{generator.budget.cap_duration(generator.random_time(*DURATION))}ms"
    service = other.get("update") or other.get("scale") or other.get("rollback") or other.get("remove")
    if verb is Unkillable and service:
        entry[verb.verb] = service
    return entry


def _time_of(entry: YamlDict) -> int:
    return parse_duration(entry["at"]) // 1000
