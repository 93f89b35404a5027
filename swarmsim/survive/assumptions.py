"""What the results assume because a stack file cannot say it. Each assumption takes one line for the whole stack."""

from __future__ import annotations

import re
from collections.abc import Iterator

from ..api.health import health_check
from ..api.specs import is_within
from ..compose.findings import Role
from ..report.phrases import both, comma
from .entry_points import Paths
from .facts import Facts
from .roles import roles

#: What every Linux host with Docker has.
_ON_EVERY_HOST = re.compile(
    r"(/(etc|usr|tmp|var|var/log|var/lib|mnt|media|home)|/(var/run|run|dev|proc|sys|lib|usr/(s?bin|lib|share|src)|"
    r"var/lib/docker|var/log/(journal|syslog|auth\.log|messages)|etc/(localtime|timezone|hostname|hosts|machine-id|"
    r"os-release|passwd|group|resolv\.conf|ssl/certs|docker))(/.*)?)?/?"
)


def assumptions(paths: Paths, most: int) -> list[str]:
    """Each lists at most `most` items."""
    return [line for find in (_dependencies, _unnamed_stores, _host_paths, _peers) for line in find(paths, most)]


def _dependencies(paths: Paths, most: int) -> Iterator[str]:
    short = paths.scenario.stack.short
    assumed = {name: [one for one in found if one.evidence] for name, found in paths.dependencies.items()}
    is_short = sum(map(len, assumed.values())) <= most
    users: dict[str, list[str]] = {}
    for name, found in assumed.items():
        if needed := ["|".join(map(short, one.services)) + f" ({one.evidence})" * is_short for one in found]:
            users.setdefault(both(needed, most + 1), []).append(short(name))
    texts = [f"{both(names, most)} need{'s' * (len(names) == 1)} {needed}" for needed, names in users.items()]
    if texts:
        singles = ([short(one.services[0]) for one in found if len(one.services) == 1] for found in assumed.values())
        names = next(filter(None, singles), ["SERVICE"])
        first = names[0] if len(names) == 1 else f"[{', '.join(names)}]"
        listed = "; ".join(texts[:most] + [f"{len(texts) - most} more"] * (len(texts) > most))
        yield f"assumed (*): {listed}; confirm with x-sim: {{needs: {first}}}, or deny with needs: []"


def _unnamed_stores(paths: Paths, most: int) -> Iterator[str]:
    """Host names are often built into an image."""
    scenario, role = paths.scenario, roles(paths.scenario)
    steps = (step for name in scenario.services for step in paths.behind(name))
    known = {name for step in steps for name in step.services}
    known |= {name for name, spec in scenario.services.items() if "prometheus" in spec.task.container.image}
    unused = [scenario.stack.short(name) for name in scenario.services if role[name].store and name not in known]
    clients = (name for name in scenario.services if not role[name].store and role[name].role is not Role.JOB)
    if unused and not all(map(scenario.stack.declares_needs, clients)):
        yield f"no service names {comma(unused, most)}; if one needs it, give it x-sim: {{needs: {unused[0]}}}"


def _host_paths(paths: Paths, most: int) -> Iterator[str]:
    found: dict[str, None] = {}
    for name in paths.scenario.services:
        found |= dict.fromkeys(assumed_host_paths(Facts(paths.scenario, name)))
    if found:
        yield f"assumed to exist on every node: {both(list(found), most)}; a node without it rejects the task"


def assumed_host_paths(facts: Facts) -> list[str]:
    """The bind mounts that are taken to exist on several nodes, although nothing says so."""
    behaviour = facts.container.behaviour
    described = [path for _, some in (*behaviour.paths, *behaviour.missing) for path in some]
    return [path for path in own_host_paths(facts) if len(facts.eligible) > 1 and not is_within(path, described)]


def own_host_paths(facts: Facts) -> list[str]:
    """The bind mounts that somebody must have put on the node."""
    binds = (mount.source for mount in facts.container.mounts if mount.type == "bind")
    return [path for path in binds if not _ON_EVERY_HOST.fullmatch(path) and not facts.container.behaviour.shares(path)]


def _peers(paths: Paths, most: int) -> Iterator[str]:
    scenario = paths.scenario
    waiting = [
        scenario.stack.short(name)
        for name, spec in scenario.services.items()
        if health_check(spec.task.container) and not scenario.stack.declares_needs(name) and _has_peers(paths, name)
    ]
    if waiting:
        yield (
            f"assumed: the health check of {both(waiting, most)} passes without peers. A name resolves only once its "
            "task is healthy, so otherwise none starts; try that with x-sim: {needs: {PEER: unhealthy}}"
        )


def _has_peers(paths: Paths, name: str) -> bool:
    """It is a member of a cluster, looks up its own replicas, or names a service that names it in turn."""
    container = paths.scenario.services[name].task.container
    own = "|".join(map(re.escape, (name, paths.scenario.stack.short(name))))
    looks_up = re.search(rf"\btasks\.({own})(?![\w-])", " ".join((*container.env, *container.command, *container.args)))
    others = (other for one in paths.dependencies[name] for other in one.services)
    is_mutual = any(
        name in back.services and health_check(paths.scenario.services[other].task.container)
        for other in others
        for back in paths.dependencies[other]
    )
    return bool(roles(paths.scenario)[name].group or looks_up) or is_mutual
