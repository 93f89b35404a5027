"""Loads the stacks that are deployed at 0s, and checks the dependencies (`x-sim: {needs: …}`) between services."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from swarmsim.api.behaviour import dependency_cycles
from swarmsim.api.health import health_check
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.errors import ScenarioError
from swarmsim.text import closest_match, describe_value, format_names, without_secrets
from ..compose import load_inline, load_stack
from ..compose.reader import STANDARD_INPUT, KeyPath
from ..language.problems import ProblemCollector, unknown_key
from ..language.schema import COMPOSE_KEYS
from .deploys import check_stack_name, read_contents, stack_name

_KEYS = ("file", "name", "stand_in", "with_registry_auth", "set", "content")


def load_main_stack(data: Mapping[str, Any], file: str, env: Mapping[str, str], problems: ProblemCollector) -> Any:
    """Load the stack from `stack:` and the scenario's own Compose sections. Return None if it is invalid."""
    sections = {key: data[key] for key in COMPOSE_KEYS if key in data}
    try:
        if "stack" not in data:
            return load_inline(sections, file=file, base=Path(file).parent, env=env, lines=problems.line)
        arguments = _stack_arguments(data["stack"], ("stack",), file, problems)
        if arguments is not None:
            return load_stack(**arguments, env=env, overlay=sections or None, file=file, lines=problems.line)
    except ScenarioError as error:
        problems.add_from(error)
    return None


def _stack_arguments(
    item: Any, path: KeyPath, file: str, problems: ProblemCollector, extra_keys: Sequence[str] = ()
) -> Any:
    """Convert `stack:` or an item of `stacks:` to arguments for `load_stack`. Return None if it is invalid."""
    key = path[0]
    problems_before = len(problems.collected)
    if isinstance(item, str):
        item = {"file": item}
    if not isinstance(item, Mapping):
        hint = "; several stacks go under stacks:" if isinstance(item, list) and key == "stack" else ""
        problems.add(path, f"`{key}` must be a file, not {describe_value(item)}; write stack: shop.yml{hint}")
        return None
    for item_key in item:
        if item_key not in (*_KEYS, *extra_keys):
            problems.add((*path, item_key), unknown_key(item_key, item, (*_KEYS, *extra_keys), f"`{key}`"))
    files = item.get("file")
    files = files if isinstance(files, list) else [files]
    if not files or not all(isinstance(f, str) and f for f in files):
        problems.add(path, f"`file` is missing in `{key}`; write stack: {{file: shop.yml}}")
        return None
    for flag in ("stand_in", "with_registry_auth"):
        if not isinstance(item.get(flag, False), bool):
            problems.add((*path, flag), f"`{flag}`: {describe_value(item[flag])} is not a boolean; write true or false")
    if not isinstance(item.get("set", {}), Mapping):
        problems.add((*path, "set"), "`set` must be a mapping; write set: {services.web.deploy.replicas: 5}")
    name = item.get("name", stack_name(files[0]))
    problems.check_key((*path, "name"), check_stack_name, name)
    contents = read_contents(item.get("content"), len(files), (*path, "content"), problems)
    if len(problems.collected) > problems_before:
        return None
    paths = [f if f == STANDARD_INPUT else str(Path(file).parent / f) for f in files]
    options = {"stand_in": item.get("stand_in", False), "edits": item.get("set"), "contents": contents}
    return {"files": paths, "name": name, **options}


def with_other_stacks(
    main_stack: Any, data: Mapping[str, Any], file: str, env: Mapping[str, str], problems: ProblemCollector
) -> Any:
    """Return the main stack combined with those under `stacks:`, or None if any of them is invalid."""
    items = data.get("stacks")
    if items is None or (main_stack is not None and main_stack.others):  # `others` is set if it is already combined
        return main_stack
    if not isinstance(items, list | tuple):
        text = f"`stacks` must be a list, not {describe_value(items)}; write stacks: [proxy.yml, shop.yml]"
        problems.add(("stacks",), text)
        return None
    problems_before = len(problems.collected)
    others = [_load_other_stack(item, ("stacks", i), file, env, problems) for i, item in enumerate(items)]
    if main_stack is None:  # the others were loaded to report their problems too
        return None
    names, services = [main_stack.name], {spec.name for spec in main_stack.services}
    for i, other in enumerate(others):
        if other is None:
            continue
        duplicates = [spec.name for spec in other.services if spec.name in services]
        if other.name in names:
            problems.add(("stacks", i), f"two stacks are called `{other.name}`; give one of them another name")
        elif duplicates:
            problems.add(("stacks", i), f"two stacks have a service `{duplicates[0]}`; give one of them another name")
        names.append(other.name)
        services |= {spec.name for spec in other.services}
    return None if len(problems.collected) > problems_before else main_stack.combined_with(others)


def _load_other_stack(item: Any, path: KeyPath, file: str, env: Mapping[str, str], problems: ProblemCollector) -> Any:
    arguments = _stack_arguments(item, path, file, problems, extra_keys=("services",))
    if arguments is None:
        return None
    overlay = {"services": item["services"]} if isinstance(item, Mapping) and "services" in item else None
    try:
        return load_stack(
            **arguments, env=env, overlay=overlay, file=file, lines=lambda at: problems.line((*path, *at))
        )
    except ScenarioError as error:
        problems.add_from(error)
        return None


# ---- needs -----------------------------------------------------------------------------------------------


def apply_depends_on(data: Mapping[str, Any], stacks: Sequence[Any], problems: ProblemCollector) -> None:
    """Treat Compose's `depends_on` as `needs` if the scenario has the top-level key `depends_on: needs`."""
    value = data.get("depends_on", "ignored")
    if value not in ("ignored", "needs"):
        problems.add(("depends_on",), f"`depends_on`: {describe_value(value)} is not valid; write needs or ignored")
    if value == "needs":
        for stack in stacks:
            stack.treat_depends_on_as_needs()


def check_needs(stacks: Sequence[Any], problems: ProblemCollector) -> None:
    """Check that every needed service exists, and that a service which needs itself has more than one replica."""
    known = [spec.name for stack in stacks for spec in stack.services]
    for stack in stacks:
        graph = {spec.name: [name for name, _ in _needs(spec)] for spec in stack.services}
        for service, needed in graph.items():
            for name in (name for name in needed if name not in known):
                text = f"{stack.short_name(service)} needs `{name}`, but there is no such service"
                hint = _unknown_service_hint(name, stack, known)
                problems.collected.append(stack.problem_with_needs(service, f"{text}; {hint}"))
        for spec in stack.services:
            if spec.name in graph[spec.name] and spec.mode == Replicated(1):
                name = stack.short_name(spec.name)
                text = f"{name} needs {name}: circular dependency, and its only replica has no peer; remove this need"
                problems.collected.append(stack.problem_with_needs(spec.name, text))


def _unknown_service_hint(name: str, stack: Any, known: Sequence[str]) -> str:
    elsewhere = [full for full in known if full.endswith(f"_{name}")]
    close = elsewhere[0] if elsewhere else closest_match(name, [*map(stack.short_name, known), *known])
    if close:
        return f"did you mean `{close}`?"
    services = format_names(list(dict.fromkeys(known)))
    return f"the services are {services}; refer to a service of another stack as STACK_SERVICE"


def needs_warnings(stacks: Sequence[Any], options: bool) -> list[str]:
    """Warn where `depends_on` and `needs` behave unexpectedly. With `options`, suggest a flag instead of a key."""
    warnings = []
    ignored = dict.fromkeys(
        f"{a} on {without_secrets(b, b)}" for stack in stacks for a, b in stack.ignored_depends_on()
    )
    if ignored:
        examples = ", ".join(list(ignored)[:3]) + (f" and {len(ignored) - 3} more" if len(ignored) > 3 else "")
        hint = "add --depends-on-as-needs" if options else "write depends_on: needs at the top of the scenario"
        warnings.append(
            f"swarm ignores depends_on ({examples}) and starts all services at once; if they exit without each other, "
            f"{hint}, or use x-sim: {{needs: SERVICE}}"
        )
    for stack in stacks:
        for spec in stack.services:
            if health_check(spec.task.container) is None and any(effect == "unhealthy" for _, effect in _needs(spec)):
                warnings.append(f"{spec.name} has no health check, so it fails requests instead of turning unhealthy")
    for peers in deadlocked_services([spec for stack in stacks for spec in stack.services]):
        warnings.append(
            f"the health checks of {', '.join(peers)} wait for their peers, but a name resolves only once its task is "
            "healthy, so they never start; let the health check pass without the peers"
        )
    return list(dict.fromkeys(warnings))


def deadlocked_services(specs: Sequence[ServiceSpec]) -> list[tuple[str, ...]]:
    """Return the groups of services that wait for each other in a cycle before they become healthy."""
    checked = (spec for spec in specs if health_check(spec.task.container) is not None)
    graph = {spec.name: [name for name, effect in _needs(spec) if effect != "fail"] for spec in checked}
    return dependency_cycles(graph)


def _needs(spec: ServiceSpec) -> tuple[tuple[str, str], ...]:
    """Return the name of each needed service, and the effect that its absence has on this service."""
    return spec.task.container.behaviour.needs
