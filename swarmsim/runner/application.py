"""Describes the application of a finished run: its entry points, its clusters, and the starts without data."""

from collections.abc import Iterable, Iterator
from itertools import chain

from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.data.lost_data import all_starts_without_data, starts_without_data
from swarmsim.analysis.data.stored_specs import WrittenSpecs
from swarmsim.analysis.history.long_runs import is_long
from swarmsim.api.findings import Cause
from swarmsim.api.specs import PublishMode
from swarmsim.api.values import Micros
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import TaskSelector, flatten
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.variables import Variables
from swarmsim.scenario.workload.entry_points import RequestPaths, with_unique_names
from swarmsim.scenario.workload.facts import versions
from swarmsim.scenario.workload.proxies import addresses_in, rules_in, settings_of
from swarmsim.scenario.workload.roles import is_one_off, roles
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.trace.application import Application, PathStep, RequestPath, addresses_of
from swarmsim.trace.events import ServiceChanged
from .description import uptime_counts_routes


def describe_application(result: RunResult, specs: WrittenSpecs) -> Application:
    """If several stack files define a service, it has the dependencies of the last one."""
    scenario, services = result.scenario, result.history.services.by_name
    counts_routes = uptime_counts_routes(scenario)
    paths = {name: RequestPath(name, name, (PathStep((name,)),), needs_routes=counts_routes) for name in services}
    entry_points: dict[tuple[str, str], RequestPath] = {}
    quorums: dict[str, tuple[int, int]] = {}
    stores: list[PathStep] = []
    guessed_needs: dict[str, str] = {}
    needs: dict[str, list[set[str]]] = {}  # by service: the services on its path in each stack file
    for version in versions(scenario):
        known = RequestPaths(version)
        for name in filter(services.__contains__, version.services):
            steps = dict.fromkeys((*known.in_front(name), PathStep((name,)), *known.behind(name)))
            paths[name] = paths[name]._replace(steps=tuple(steps), guessed=known.guessed(name))
            needs.setdefault(name, []).append(set(paths[name].services))
            guessed_needs[name] = known.guessed_needs.get(name, "")
            if len(group := roles(version)[name].group) == 1:
                size = max(services[name].desired.values)
                quorums[name] = size, group.members_needed(size)
        for path in known.with_plain_names():
            earlier = entry_points.get((path.name, path.service), path)
            ports_so_far = tuple(dict.fromkeys(earlier.ports + path.ports))
            entry_points[path.name, path.service] = path._replace(ports=ports_so_far)
        stores += [known.step(roles(version)[name].group or (name,)) for name in known.unnamed_stores]

    # A command can publish a port that no file has.
    covered = {name for path in entry_points.values() for name in (path.service, *path.steps[0].services)}
    for name, service in services.items():
        ports = [port for write in service.events if any(service.desired.values) for port in write.event.ports]
        if ports and name not in covered:
            address, _ = addresses_of(name, ports[-1])
            label = "port " + address.partition("/")[0]
            steps = dict.fromkeys((PathStep((name,)), *paths[name].steps))
            entry_points[label, name] = paths[name]._replace(name=label, steps=tuple(steps), ports=(address,))
    options = scenario.origin.overrides
    first = result.stored_specs.scenario_at(0)
    important_starts = starts_without_data(result)
    return Application(
        entry_points=tuple(with_unique_names(list(entry_points.values()))),
        paths=paths,
        quorums=quorums,
        starts_without_data=important_starts,
        all_starts_without_data=all_starts_without_data(result, important_starts),
        entry_names={entry.label: _name(entry) for entry in scenario.timeline},
        unnamed_stores=tuple(dict.fromkeys(stores)),
        stores=tuple(name for name, role in roles(scenario).items() if role.store),
        standbys=tuple(name for name, role in roles(scenario).items() if role.is_standby),
        jobs=tuple(name for name in first.services if is_one_off(first, name)),
        short_names={name: scenario.stack.short_name(name) for name in services},
        on_all_replicas=tuple(dict.fromkeys(_name(entry) for entry in scenario.timeline if _hits_all_replicas(entry))),
        stand_ins=tuple(Variables(scenario.file, options).decisive()) if options.stand_in_env else (),
        unsafe_data=dict(_unsafe_data(scenario)) if is_long(result.history) else {},
        addresses=_addresses(result, specs, entry_points.values()),
        guessed_needs={name: value for name, value in guessed_needs.items() if value},
        changing_needs={name: sorted(set().union(*sets) - sets[0].intersection(*sets)) for name, sets in needs.items()},
        servers=tuple(name for name, role in roles(first).items() if role.is_server),
        host_ports=tuple(name for name in services if _has_fixed_clients(result, name)),
    )


def _has_fixed_clients(result: RunResult, name: str) -> bool:
    service = result.history.services.by_name[name]
    can_move = service.mode == "replicated" and any(write.event.has_host_port for write in service.events)
    return can_move and not result.stored_specs.accepts(name, 0, [Cause.PORT_MOVES])


def _addresses(
    result: RunResult, specs: WrittenSpecs, entry_points: Iterable[RequestPath]
) -> dict[str, list[tuple[Micros, list[str]]]]:
    """Return `Application.addresses`. It has only those of the entry points, because other labels may be secret."""
    known = {address for path in entry_points for address in (*path.ports, *path.addresses)}
    masks = [(version.stack, VariableMask.of(version, in_every_key=True)) for version in versions(result.scenario)]
    by_service: dict[str, list[tuple[Micros, list[str]]]] = {}
    for write in result.trace.of(ServiceChanged):
        _, spec = specs[write.event]
        on_host = (port for port in spec.ports if port.publish_mode is PublishMode.HOST)
        ports = [*write.event.ports, *(f"{p.published_port}->{p.target_port}/{p.protocol}" for p in on_host)]
        addresses = {address for port in ports for address in addresses_of(spec.name, port)}
        for rule in chain.from_iterable(rules_in(settings_of(spec)).values()):
            for stack, mask in masks:
                addresses.update(host + path for host, path in addresses_in(mask.apply(rule)))
                addresses.add(stack.short_name(spec.name))  # stands for a route without a host or path
        by_service.setdefault(spec.name, []).append((write.at, sorted(addresses & known)))
    return by_service


def _unsafe_data(scenario: Scenario) -> Iterator[tuple[str, str]]:
    from swarmsim.scenario.workload.data_safety import unsafe_data

    for harm, name in unsafe_data(scenario).items():
        if harm.cause is not Cause.EMPTY_VOLUME:  # the run itself shows the starts without data
            yield name, harm.text


def _name(entry: TimelineEntry) -> str:
    if entry.step is not None and entry.step.runbook:
        return entry.step.runbook
    return entry.repeats or entry.label


def _hits_all_replicas(entry: TimelineEntry) -> bool:
    if entry.rate is not None and not entry.rate.together:
        return False
    selectors = flatten(entry.targets.get(entry.verb))
    return any(isinstance(selector, TaskSelector) and selector.is_whole_service for selector in selectors)
