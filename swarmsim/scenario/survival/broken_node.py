"""Builds the failure case `fail-tasks`: a node stays Ready but starts no container, and one of each service dies.

The scheduler prefers the node with the fewest tasks, which a node that starts none soon is. It avoids that node only
after a service has failed there five times in five minutes, and each failure uses up one of `max_attempts`.

Where other nodes are idle too, the choice among them is luck. To get the worst case with every seed, the other nodes
are paused, but for no service longer than the scheduler could keep choosing the broken node. The pause has one end, so
each service's container is killed that long before it.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from functools import cache, partial
from typing import Any

from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import DEFAULT_RESTART_DELAY, RestartCondition
from swarmsim.api.values import Micros, format_duration
from swarmsim.machine import SECOND
from swarmsim.swarm.manager.scheduler.node_info import MAX_FAILURES, MONITOR_FAILURES
from ..loader import Scenario
from ..workload.facts import LONG_DELAY, ServiceFacts
from ..workload.roles import roles

#: By default, no more nodes than this are broken.
MAX_NODES = 3
#: The time in which the managers learn of a dead container and place its replacement.
_PLACEMENT_TIME: Micros = 200_000
#: The node stays broken for this long after the pause, so that the last task that was placed on it fails too.
_AFTER_PAUSE: Micros = 10 * SECOND
_MAX_PAUSE: Micros = 2 * MONITOR_FAILURES

#: A timeline entry without `at`, and its time from the start of the failure.
_TimedEntry = tuple[Micros, dict[str, Any]]


def nodes_to_break(scenario: Scenario, down: Collection[str]) -> list[str]:
    """Return a few nodes that together fit the services with `max_attempts`, or else the one that fits the most."""
    services = list(_long_running(scenario))
    uncovered = [facts for facts in services if facts.restart.max_attempts]
    overall = Counter(host.name for facts in services for host in facts.eligible if len(facts.eligible) > 1)
    candidates = [node for node in (*reversed(scenario.workers), *scenario.managers) if node not in down]
    candidates = [node for node in candidates if any(_may_run_on(facts, node) for facts in services)]
    nodes: list[str] = []
    while candidates and len(nodes) < MAX_NODES:
        covered = Counter(host.name for facts in uncovered for host in facts.eligible)
        best = max(candidates, key=lambda node: (covered[node], overall[node]))
        if nodes and not covered[best]:
            break
        nodes.append(best)
        uncovered = [facts for facts in uncovered if not _may_run_on(facts, best)]
    return nodes


def timelines(scenario: Scenario, down: Collection[str]) -> dict[str, list[_TimedEntry]]:
    """Return the entries for each node on which some service may run."""
    services = [(facts, {host.name for host in facts.eligible}) for facts in _long_running(scenario)]
    active = [host.name for host in scenario.hosts if host.availability == "active" and host.name not in down]
    victims = cache(partial(_victims, scenario))  # most nodes fit the same services
    by_node = {}
    for node in active:
        if fitting := tuple(facts.name for facts, nodes in services if node in nodes):
            others = [other for other in active if other != node]
            by_node[node] = list(_entries(scenario, node, others, victims(fitting)))
    return by_node


def _entries(scenario: Scenario, node: str, others: list[str], holds: Mapping[str, Micros]) -> Iterator[_TimedEntry]:
    end = SECOND + max(holds.values())
    yield 0, {"fail_tasks": node, "for": format_duration(end + _AFTER_PAUSE)}
    if others:
        yield 0, {"pause": others}
    for i, name in enumerate(sorted(holds, key=lambda name: -holds[name]), 1):
        task = f"{name}.{node}" if ServiceFacts(scenario, name).replicas is None else f"one of {name}"
        yield end - holds[name], {"name": f"kill-{i}", "kill": task}
    if others:
        yield end, {"activate": others}


def _long_running(scenario: Scenario) -> Iterator[ServiceFacts]:
    services = (ServiceFacts(scenario, name) for name in scenario.services)
    return (f for f in services if f.replicas != 0 and not f.is_job and f.container.behaviour.run is None)


def _may_run_on(facts: ServiceFacts, node: str) -> bool:
    return any(host.name == node for host in facts.eligible)


def _victims(scenario: Scenario, fitting: tuple[str, ...]) -> dict[str, Micros]:
    """Return the services that lose a container, each with the time for which its new tasks go to the node.

    A clustered application loses only one member. A service that exits with one that it needs has no container left.
    """
    by_group = group_pairs((roles(scenario)[name].group or (name,), ServiceFacts(scenario, name)) for name in fitting)
    victims = [max(members, key=_may_give_up) for members in by_group.values()]
    holds = {facts.name: _hold(facts) for facts in victims}
    single = {facts.name for facts in victims if (facts.replicas or len(facts.eligible)) == 1}
    behaviours = {name: spec.task.container.behaviour for name, spec in scenario.services.items()}
    needs = {name: [other for other, effect in own.needs if effect != "fail"] for name, own in behaviours.items()}
    return {
        name: hold
        for name, hold in holds.items()
        if not any(other in single and holds[other] > hold for other in all_dependencies(needs, name))
    }


def _delay(facts: ServiceFacts) -> Micros:
    return DEFAULT_RESTART_DELAY if facts.restart.delay is None else facts.restart.delay


def _may_give_up(facts: ServiceFacts) -> bool:
    """Return whether the attempts can run out before the scheduler avoids the node, which a long delay prevents."""
    attempts, delay = facts.restart.max_attempts, _delay(facts)
    return bool(attempts) and (attempts <= MAX_FAILURES or delay * (MAX_FAILURES - 1) >= MONITOR_FAILURES)


def _hold(facts: ServiceFacts) -> Micros:
    """Return enough time for all attempts of a service that may give up, and for another at most five attempts."""
    behaviour, delay = facts.container.behaviour, _delay(facts)
    if facts.restart.condition is RestartCondition.NONE:
        return _PLACEMENT_TIME
    if _may_give_up(facts):
        slowest_attempt = delay + max(behaviour.start) + SECOND
        return min(max(behaviour.pull) + facts.restart.max_attempts * slowest_attempt, _MAX_PAUSE)
    return min(_PLACEMENT_TIME + (MAX_FAILURES - 1) * (delay + min(behaviour.start)), LONG_DELAY)
