"""Lists the assumptions that `survive` makes where a stack file is silent, one line per kind of assumption."""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from swarmsim.api.findings import WorkloadRole
from swarmsim.api.health import health_check
from swarmsim.api.specs import RestartCondition
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.facts import LONG_DELAY, ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.text import join_and, join_commas


class Assumption(NamedTuple):
    text: str
    #: The wording in the JSON report, if it differs. Scripts may match it, so it never changes.
    in_json: str = ""


def assumptions(paths: RequestPaths, limit: int, for_json: bool = False, excuses: Sequence[str] = ()) -> list[str]:
    """Return one line per assumption, each listing at most `limit` items. Those that can hide an error come first.

    `excuses` are further lines, about the roles that excuse a failure.
    """
    items = [*_resources(paths, limit), *map(Assumption, excuses)]
    for find in (_peers, _repeated_scripts, _host_paths, _dependencies, _unreferenced_stores):
        items += find(paths, limit)
    hide = VariableMask.of(paths.scenario).apply
    return [hide(item.in_json if for_json and item.in_json else item.text) for item in items]


def _resources(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    scenario = paths.scenario
    reserving = (name for name in scenario.services if ServiceFacts(scenario, name).reserves_made_up_resources)
    if names := join_and([scenario.stack.short_name(name) for name in reserving], limit):
        yield Assumption(f"the nodes' made-up memory and CPUs fit the reservations of {names}; give yours with --nodes")


def _repeated_scripts(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    """Point out the services that look like one-off tasks, but are restarted. A long delay is meant as a schedule."""
    scenario = paths.scenario
    scripts = (ServiceFacts(scenario, name) for name, role in roles(scenario).items() if role.seems_to_end)
    scripts = (each for each in scripts if roles(scenario)[each.name].role is not WorkloadRole.JOB)  # see `job-repeats`
    restarted = (each for each in scripts if each.restart.condition is RestartCondition.ANY and not each.is_job)
    names = [scenario.stack.short_name(each.name) for each in restarted if (each.restart.delay or 0) < LONG_DELAY]
    if names:
        yield Assumption(
            f"{join_and(names, limit)} may be meant to run once, but the default restart policy runs a task again and "
            "again; for a one-off task, set restart_policy.condition: on-failure and x-sim: {role: job}"
        )


def _dependencies(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    short_name = paths.scenario.stack.short_name
    assumed = {name: [dep for dep in deps if dep.evidence] for name, deps in paths.dependencies.items()}
    show_evidence = sum(map(len, assumed.values())) <= limit
    users: dict[str, list[str]] = {}  # the services that have the same dependencies, by the text that lists them
    for name, deps in assumed.items():
        needed = []
        for dep in deps:
            services = "|".join(map(short_name, dep.services))
            needed.append(f"{services} ({dep.evidence})" if show_evidence else services)
        if needed:
            users.setdefault(join_and(needed, limit + 1), []).append(short_name(name))
    texts = [f"{join_and(names, limit)} need{'s' if len(names) == 1 else ''} {text}" for text, names in users.items()]
    if texts:
        caller, example = next(iter(paths.guessed_needs.items()))
        place = (
            f" in {short_name(caller)} (and likewise in the others, each with its own list)" if len(texts) > 1 else ""
        )
        listed = "; ".join(texts[:limit])
        if len(texts) > limit:
            listed += f"; {len(texts) - limit} more"
        yield Assumption(
            f"entry points, and results marked *, assume that {listed}; confirm with x-sim: {{needs: {example}}}"
            f"{place}, or write needs: [] if that is wrong",
            f"assumed (*): {listed}; confirm with x-sim: {{needs: {example}}}, or deny with needs: []",
        )


def _unreferenced_stores(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    """Point out data stores that no service refers to. Their host names may be built into an image."""
    if unused := [paths.scenario.stack.short_name(name) for name in paths.unnamed_stores]:
        others = ", and list its other needs there too" if paths.guessed_needs else ""
        setting = f"x-sim: {{needs: {as_flow({unused[0]: 'fail'})}}}"
        yield Assumption(
            f"the file does not show which services use {join_and(unused, limit)}, so an outage there affects "
            f"nothing else in this report; add {setting} to each service that needs {unused[0]}{others}",
            f"no service names {join_commas(unused, limit)}; if one needs it, give it {setting}",
        )


def _host_paths(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    services = (ServiceFacts(paths.scenario, name) for name in paths.scenario.services)
    if host_paths := [path for facts in services for path in facts.assumed_host_paths]:
        yield Assumption(
            f"assumed to exist on every node: {join_and(host_paths, limit)}; a node without it rejects the task"
        )


def _peers(paths: RequestPaths, limit: int) -> Iterator[Assumption]:
    """Point out services whose health check may need a peer, in which case none of them would start."""
    scenario = paths.scenario
    waiting = [
        scenario.stack.short_name(name)
        for name, spec in scenario.services.items()
        if health_check(spec.task.container) and not scenario.stack.declares_needs(name) and _has_peers(paths, name)
    ]
    if waiting:
        yield Assumption(
            f"assumed: the health check of {join_and(waiting, limit)} passes without peers. A name resolves only "
            "once its task is healthy, so otherwise none starts; try that with x-sim: {needs: {PEER: unhealthy}}"
        )


def _has_peers(paths: RequestPaths, name: str) -> bool:
    """Return whether the service is a cluster member, looks up its own replicas, or has a mutual dependency."""
    container = paths.scenario.services[name].task.container
    own_names = "|".join(map(re.escape, (name, paths.scenario.stack.short_name(name))))
    settings = " ".join((*container.env, *container.command, *container.args))
    looks_up = re.search(rf"\btasks\.({own_names})(?![\w-])", settings)  # such as `tasks.db`
    others = (other for dep in paths.dependencies[name] for other in dep.services)
    is_mutual = any(
        name in dependency.services and health_check(paths.scenario.services[other].task.container)
        for other in others
        for dependency in paths.dependencies[other]
    )
    return bool(roles(paths.scenario)[name].group or looks_up) or is_mutual
