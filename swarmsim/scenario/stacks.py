"""Further stacks on the same cluster (`stacks:`), and what the services of all stacks need of one another."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ..api.behaviour import cycles
from ..api.health import health_check
from ..api.specs import Replicated, ServiceSpec
from ..compose.source import KeyPath
from ..errors import ScenarioError, said
from .deploys import check_stack_name, stack_name
from .problems import Problems, keyed, unknown_key
from .words import did_you_mean, listed

_KEYS = ("file", "name", "stand_in", "with_registry_auth", "set")


def stack_words(words: Any, path: KeyPath, file: str, problems: Problems, more: Sequence[str] = ()) -> Any:
    """`stack:`, or an item of `stacks:`, as arguments of `load_stack`; None if it is wrong. Paths start at `file`."""
    key, before = path[0], len(problems.found)
    if isinstance(words, str):
        words = {"file": words}
    if not isinstance(words, Mapping):
        hint = "; several stacks go under stacks:" if isinstance(words, list) and key == "stack" else ""
        problems.add(path, f"`{key}` must be a file, not {said(words)}; write stack: shop.yml{hint}")
        return None
    for one in words:
        if one not in (*_KEYS, *more):
            problems.add((*path, one), unknown_key(one, words, (*_KEYS, *more), f"`{key}`"))
    files = words.get("file")
    files = files if isinstance(files, list) else [files]
    if not files or not all(isinstance(f, str) and f for f in files):
        problems.add(path, f"`file` is missing in `{key}`; write stack: {{file: shop.yml}}")
        return None
    for flag in ("stand_in", "with_registry_auth"):
        if not isinstance(words.get(flag, False), bool):
            problems.add((*path, flag), f"`{flag}`: {said(words[flag])} is not a boolean; write true or false")
    if not isinstance(words.get("set", {}), Mapping):
        problems.add((*path, "set"), "`set` must be a mapping; write set: {services.web.deploy.replicas: 5}")
    name = words.get("name", stack_name(files[0]))
    problems.check((*path, "name"), lambda: keyed("name", lambda: check_stack_name(name)))
    if len(problems.found) > before:
        return None
    base = Path(file).parent
    paths = [str(base / f) for f in files]
    return {"files": paths, "name": name, "stand_in": words.get("stand_in", False), "edits": words.get("set")}


def with_other_stacks(own: Any, data: Mapping[str, Any], file: str, env: Mapping[str, str], problems: Problems) -> Any:
    """The scenario's own stack together with those of `stacks:`; None if one of them is wrong."""
    items = data.get("stacks")
    if own is None or items is None or own.others:
        return own
    if not isinstance(items, list | tuple):
        problems.add(("stacks",), f"`stacks` must be a list, not {said(items)}; write stacks: [proxy.yml, shop.yml]")
        return None
    before = len(problems.found)
    others = [_read(item, ("stacks", i), file, env, problems) for i, item in enumerate(items)]
    names, services = [own.name], {spec.name for spec in own.services}
    for i, other in enumerate(others):
        if other is None:
            continue
        twice = [spec.name for spec in other.services if spec.name in services]
        if other.name in names:
            problems.add(("stacks", i), f"two stacks are called `{other.name}`; give one of them another name")
        elif twice:
            problems.add(("stacks", i), f"two stacks have a service `{twice[0]}`; give one of them another name")
        names.append(other.name)
        services |= {spec.name for spec in other.services}
    return None if len(problems.found) > before else own.beside(others)


def _read(item: Any, path: KeyPath, file: str, env: Mapping[str, str], problems: Problems) -> Any:
    from ..compose import load_stack

    words = stack_words(item, path, file, problems, more=("services",))
    if words is None:
        return None
    overlay = {"services": item["services"]} if isinstance(item, Mapping) and "services" in item else None
    try:
        return load_stack(**words, env=env, overlay=overlay, file=file, lines=lambda at: problems.line((*path, *at)))
    except ScenarioError as error:
        problems.adopt(error)
        return None


# ---- needs -----------------------------------------------------------------------------------------------


def apply_depends_on(data: Mapping[str, Any], stacks: Sequence[Any], problems: Problems) -> None:
    """`depends_on: needs` at the top of a scenario."""
    value = data.get("depends_on", "ignored")
    if value not in ("ignored", "needs"):
        problems.add(("depends_on",), f"`depends_on`: {said(value)} is not valid; write needs or ignored")
    for stack in stacks if value == "needs" else ():
        stack.treat_depends_on_as_needs()


def check_needs(stacks: Sequence[Any], problems: Problems) -> None:
    """Every needed service must exist in some stack, and a service can need itself only if it has peers."""
    known = [spec.name for stack in stacks for spec in stack.services]
    for stack in stacks:
        graph = {spec.name: [name for name, _ in _needs(spec)] for spec in stack.services}
        for service, needed in graph.items():
            for name in (name for name in needed if name not in known):
                text = f"{stack.short(service)} needs `{name}`, but there is no such service"
                problems.found.append(stack.problem_with_needs(service, f"{text}; {_instead(name, stack, known)}"))
        for spec in stack.services:
            if spec.name in graph[spec.name] and spec.mode == Replicated(1):
                name = stack.short(spec.name)
                text = f"{name} needs {name}: circular dependency, and its only replica has no peer; remove this need"
                problems.found.append(stack.problem_with_needs(spec.name, text))


def _instead(name: str, stack: Any, known: Sequence[str]) -> str:
    elsewhere = [full for full in known if full.endswith(f"_{name}")]
    close = elsewhere[0] if elsewhere else did_you_mean(name, [*map(stack.short, known), *known])
    if close:
        return f"did you mean `{close}`?"
    return (
        f"the services are {listed(list(dict.fromkeys(known)))}; refer to a service of another stack as STACK_SERVICE"
    )


def needs_warnings(stacks: Sequence[Any], options: bool) -> list[str]:
    """What a user may expect of `depends_on` and `needs` and will not get. `options`: suggest a flag, not a key."""
    found = []
    ignored = dict.fromkeys(f"{a} on {b}" for stack in stacks for a, b in stack.ignored_depends_on())
    if ignored:
        first = ", ".join(list(ignored)[:3]) + (f" and {len(ignored) - 3} more" if len(ignored) > 3 else "")
        how = "add --depends-on-as-needs" if options else "write depends_on: needs at the top of the scenario"
        found.append(
            f"swarm ignores depends_on ({first}) and starts all services at once; if they exit without each other, "
            f"{how}, or use x-sim: {{needs: SERVICE}}"
        )
    for stack in stacks:
        for spec in stack.services:
            if health_check(spec.task.container) is None and any(how == "unhealthy" for _, how in _needs(spec)):
                found.append(f"{spec.name} has no health check, so it fails requests instead of turning unhealthy")
    for peers in deadlocked([spec for stack in stacks for spec in stack.services]):
        found.append(
            f"the health checks of {', '.join(peers)} wait for their peers, but a name resolves only once its task is "
            "healthy, so they never start; let the health check pass without the peers"
        )
    return list(dict.fromkeys(found))


def deadlocked(specs: Sequence[ServiceSpec]) -> list[tuple[str, ...]]:
    """The groups of services in which each becomes healthy only after another one has."""
    checked = (spec for spec in specs if health_check(spec.task.container) is not None)
    return cycles({spec.name: [name for name, how in _needs(spec) if how != "fail"] for spec in checked})


def _needs(spec: ServiceSpec) -> tuple[tuple[str, str], ...]:
    return spec.task.container.behaviour.needs
