"""Describes the application of a finished run: its entry points, its clusters, and the starts without data."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator

from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.report.lost_data import starts_without_data
from swarmsim.scenario.compose.findings import WorkloadRole
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import TaskSelector, flatten
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.trace.application import Application, PathStep, RequestPath
from .description import uptime_counts_routes


def describe_application(result: RunResult) -> Application:
    """If several stack files define a service, it has the dependencies of the last one."""
    scenario, services = result.scenario, result.history.services.by_name
    counts_routes = uptime_counts_routes(scenario)
    paths = {name: RequestPath(name, name, (PathStep((name,)),), needs_routes=counts_routes) for name in services}
    entry_points: dict[tuple[str, str], RequestPath] = {}
    quorums: dict[str, tuple[int, int]] = {}
    stores: list[PathStep] = []
    for version in _versions(scenario):
        known = RequestPaths(version)
        for name in filter(services.__contains__, version.services):
            steps = dict.fromkeys((*known.in_front(name), PathStep((name,)), *known.behind(name)))
            paths[name] = paths[name]._replace(steps=tuple(steps), guessed=known.guessed(name))
            if len(group := roles(version)[name].group) == 1:
                size = ServiceFacts(version, name).size
                quorums[name] = size, group.members_needed(size)
        entry_points |= {(path.name, path.service): path for path in _entry_points(known)}
        stores += [known.step(roles(version)[name].group or (name,)) for name in known.unnamed_stores]

    # A command can publish a port that no file has.
    covered = {name for path in entry_points.values() for name in (path.service, *path.steps[0].services)}
    for name, service in services.items():
        ports = [port for write in service.events if any(service.desired.values) for port in write.event.ports]
        if ports and name not in covered:
            label = "port " + re.findall(r"\d+", ports[-1])[0]  # from `*:80->8080/tcp`
            entry_points[label, name] = paths[name]._replace(name=label)
    return Application(
        entry_points=tuple(_with_unique_names(list(entry_points.values()))),
        paths=paths,
        quorums=quorums,
        starts_without_data=starts_without_data(result),
        entry_names={entry.label: _name(entry) for entry in scenario.timeline},
        unnamed_stores=tuple(dict.fromkeys(step for step in stores if covered.isdisjoint(step.services))),
        jobs=tuple(name for name, role in roles(scenario).items() if role.role is WorkloadRole.JOB),
        short_names={name: scenario.stack.short_name(name) for name in services},
        on_all_replicas=tuple(dict.fromkeys(_name(entry) for entry in scenario.timeline if _hits_all_replicas(entry))),
    )


def _versions(scenario: Scenario) -> Iterator[Scenario]:
    yield scenario
    for stack in scenario.deploys.values():
        yield scenario.copy_with(stack=stack, services={spec.name: spec for spec in stack.services})


def _entry_points(known: RequestPaths) -> Iterator[RequestPath]:
    for entry in known.entry_points:
        service = entry.routed_service or entry.path[0].services[0]
        guessed = tuple(step for step in known.guessed(service) if step != entry.path[0])
        yield RequestPath(entry.name, service, entry.path, guessed, known.needs_routes(entry), entry.has_outside_proxy)


def _with_unique_names(paths: list[RequestPath]) -> Iterator[RequestPath]:
    uses = Counter(path.name for path in paths)
    for path in paths:
        yield path if uses[path.name] == 1 else path._replace(name=f"{path.name} ({path.service})")


def _name(entry: TimelineEntry) -> str:
    if entry.step is not None and entry.step.runbook:
        return entry.step.runbook
    return entry.repeats or entry.label


def _hits_all_replicas(entry: TimelineEntry) -> bool:
    if entry.rate is not None and not entry.rate.together:
        return False
    selectors = flatten(entry.targets.get(entry.verb))
    return any(isinstance(selector, TaskSelector) and selector.is_whole_service for selector in selectors)
