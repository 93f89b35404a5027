"""Works out how many nodes a fix needs. On a smaller swarm, its tasks would stay pending, or its updates would hang."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Setting
from swarmsim.api.specs import UpdateOrder
from swarmsim.api.values import format_size
from swarmsim.scenario.deployment.placement_check import constraints_of, tasks_per_node
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.text import count_of, join_and
from .fix import Candidate, as_manual
from .fixer import ServiceFixer

#: A swarm may well have no room for one more container that reserves this much.
LARGE_MEMORY, LARGE_NANO_CPUS = 1 << 30, 1_000_000_000


def with_room_needed(fix: Candidate, fixer: ServiceFixer) -> Candidate:
    """State the room that a fix needs. The fix is manual if it was tested on nodes that are only assumed."""
    current, scenario = fixer.current, fixer.original.scenario
    needs = []
    if (nodes := nodes_needed(current, fix.settings)) > nodes_needed(current):
        fix = replace(fix, nodes_needed=nodes)
        needs.append(f"{nodes} nodes")
    if _most_containers(current, fix.settings) > _most_containers(current) and (large := _large_reservation(current)):
        needs.append(f"{large} to spare")
    if not needs:
        return fix
    selects_by_property = any(c.key.lower() != "node.role" for c in constraints_of(current.spec) or ())
    if fix.is_written and (scenario.is_size_assumed or (scenario.assumed and selects_by_property)):
        return as_manual(fix, f"the swarm has {join_and(needs)} for it; --nodes FILE gives the real nodes")
    return replace(fix, trade_off="; ".join(filter(None, (fix.trade_off, f"it needs {join_and(needs)}"))))


def describe_nodes_needed(scenario: Scenario, fixes: Sequence[Candidate], also_on_one: bool = False) -> Iterator[str]:
    """Yield lines for the override file. Two fixes together can need more nodes than either of them alone."""
    nodes_text = count_of(len(scenario.hosts), "assumed node" if scenario.is_size_assumed else "node")
    tested = f"Tested on {nodes_text}{', and on one' if also_on_one else ''}."
    needs = []
    for name in dict.fromkeys(fix.service for fix in fixes):
        facts = ServiceFacts(scenario, name)
        nodes = nodes_needed(facts, (setting for fix in fixes if fix.service == name for setting in fix.settings))
        if nodes > nodes_needed(facts):
            needs.append(f"  {scenario.stack.short_name(name)} needs {nodes} nodes that its constraints allow")
    if needs:
        yield f"{tested} With too few nodes, tasks stay pending or updates never finish:"
        yield from needs
    else:
        yield f"{tested} The changes need no more nodes than the stack does without them."


def nodes_needed(facts: ServiceFacts, settings: Iterable[Setting] = ()) -> int:
    """Return the fewest nodes on which the service can run and be updated, with these settings applied."""
    settings = list(settings)
    limits = [value for path, value in settings if path[-1] == "max_replicas_per_node"]
    per_node = 1 if facts.uses_host_network else min(filter(None, (tasks_per_node(facts.spec), *limits)), default=0)
    return math.ceil(_most_containers(facts, settings) / per_node) if per_node and facts.replicas else 1


def _most_containers(facts: ServiceFacts, settings: Iterable[Setting] = ()) -> int:
    """Return how many containers must fit at once. With start-first, one spare place lets an update proceed."""
    values = {path[-2:]: value for path, value in settings}
    replicas: int = values.get(("deploy", "replicas"), facts.replicas or 0)
    configs = {"update_config": facts.update, "rollback_config": facts.rollback}
    orders = (
        values[key, "order"] == "start-first" if (key, "order") in values else config.order is UpdateOrder.START_FIRST
        for key, config in configs.items()
    )
    return replicas + any(orders)


def _large_reservation(facts: ServiceFacts) -> str:
    if facts.spec.task.resources is None:
        return ""
    reserved = facts.spec.task.resources.reservations
    parts = [format_size(reserved.memory_bytes)] if reserved.memory_bytes >= LARGE_MEMORY else []
    parts += [f"{reserved.nano_cpus / 1e9:g} CPU"] if reserved.nano_cpus >= LARGE_NANO_CPUS else []
    return join_and([*parts, *(resource.kind for resource in reserved.generic)])
