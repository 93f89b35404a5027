"""Checks the top-level keys of a scenario, and parses those that have simple values, such as `seed` and `without`."""

from collections.abc import Mapping
from typing import Any

from swarmsim.api.values import Micros, is_integer, parse_duration
from swarmsim.errors import ComponentError, Problem, ScenarioError
from swarmsim.text import closest_match, describe_value, quoted_number_error, suggest
from ..files.file_kinds import TOP_KEYS, describe_foreign_file
from ..language.problems import ProblemCollector, unknown_key
from ..language.schema import CHECK_SETS, MAX_SEED
from ..options.overrides import plain_text


def check_keys(data: Any, problems: ProblemCollector) -> None:
    """Report unknown and missing keys. Raise `ScenarioError` if the data is not a scenario at all."""
    if not isinstance(data, Mapping) or not data:
        message = "the file is empty" if not data else f"a scenario must be a mapping, not {_shape(data)}"
        hint = "start with cluster: {managers: 3} and add the services to run"
        raise ScenarioError([Problem(problems.file, 0, f"{message}; {hint}")])
    description = describe_foreign_file(data)
    if description:
        raise ScenarioError([Problem(problems.file, problems.line(("kind",)), f"this is {description}")])
    for key in data:
        if key not in TOP_KEYS and not (isinstance(key, str) and key.startswith("x-")):
            problems.add((key,), unknown_key(key, data, TOP_KEYS, "the scenario"))
    if "cluster" not in data:
        is_misspelled = any(closest_match(str(key), ["cluster"]) for key in data if key not in TOP_KEYS)
        if not is_misspelled:
            problems.add((), "`cluster` is missing; write cluster: {managers: 3, workers: 3}")


def parse_run_length(value: Any) -> Micros:
    """Parse the value of `duration` or `stop_at`."""
    micros = parse_duration(value)
    if not micros:
        raise ValueError(f"`{value}` is out of range; it must be more than 0s and at most ten years")
    return micros


def parse_seed(value: Any) -> int:
    if not is_integer(value) or not 0 <= value <= MAX_SEED:
        text = f"{describe_value(value)} is not a valid seed; expected an integer from 0 to 2^63-1"
        raise ValueError(quoted_number_error(value) or text)
    return value


def parse_name(value: Any) -> str:
    if isinstance(value, dict | list | bool) or not str(value).strip():
        raise ValueError(f"{describe_value(value)} is not a valid name; expected a string")
    return str(value)


def parse_checks(value: Any) -> str:
    if value not in CHECK_SETS:
        hint = f"write {', '.join(CHECK_SETS)}, or add your own checks under `expect`"
        raise ValueError(f"{describe_value(value)} is unknown; {hint}")
    return str(value)


def parse_pins(value: Any) -> tuple[str, ...]:
    """Check the names of hooks. A kind of violation has a dash, and is free text as in a component's `waives`."""
    from swarmsim.components import Dispatcher, Orchestrator, Placement, RestartSupervisor, Updater
    from swarmsim.components.loader import hooks_of

    if not isinstance(value, list | tuple) or not all(isinstance(pin, str) for pin in value):
        raise ValueError(f"{describe_value(value)} is not a list of names; write pins: [choose]")
    hooks = [
        hook for base in (Placement, RestartSupervisor, Orchestrator, Updater, Dispatcher) for hook in hooks_of(base)
    ]
    for pin in value:
        if "-" not in pin and pin not in hooks:
            raise ValueError(f"unknown hook `{pin}`; {suggest(pin, hooks, 'write a hook or a kind of violation')}")
    return tuple(value)


def parse_strict(value: Any) -> bool:
    if not isinstance(value, bool):
        raise ValueError(f"{describe_value(value)} is not a boolean; write strict: true or strict: false")
    return value


def _shape(value: Any) -> str:
    """Describe what is not a mapping without quoting it, because it may be a password or a whole env file."""
    return "a list" if isinstance(value, list | tuple) else "a single value"


def parse_env(data: Mapping[Any, Any], problems: ProblemCollector) -> dict[str, str]:
    env = data.get("env") or {}
    if not isinstance(env, Mapping):
        problems.add(("env",), f"`env` must be a mapping, not {_shape(env)}; write env: {{TAG: '1.27'}}")
        return {}
    for key, value in env.items():
        if isinstance(value, dict | list):
            text = f"variable `{key}` must be a string, not {describe_value(value)}; write {key}: …"
            problems.add(("env", key), text)
    return {str(k): plain_text(v) for k, v in env.items()}


def parse_disabled_rules(data: Mapping[Any, Any], problems: ProblemCollector) -> tuple[str, ...]:
    """Parse a list of rules such as `without: [orphaning]`."""
    if "without" not in data:
        return ()
    from swarmsim.swarm.ablation import RULES

    rules = data["without"]
    if not isinstance(rules, list | tuple):
        example = rules if isinstance(rules, str) and rules in RULES else "orphaning"
        text = f"`without` must be a list of rules, not {describe_value(rules)}; write without: [{example}]"
        problems.add(("without",), text)
        return ()
    for i, rule in enumerate(rules):
        error = unknown_rule_message(rule)
        if error:
            problems.add(("without", i), f"`without`: {error}")
        elif rule in rules[:i]:
            problems.add(("without", i), f"`without`: `{rule}` is listed twice")
    return tuple(map(str, rules))


def unknown_rule_message(name: Any) -> str:
    """Return an error message if there is no rule with this name, and otherwise ""."""
    from swarmsim.swarm.ablation import RULES

    if isinstance(name, str) and name in RULES:
        return ""
    hint = suggest(str(name), RULES, "`swarmsim list rules` shows them all")
    return f"there is no rule {describe_value(name)}; {hint}"


def load_components(data: Mapping[Any, Any], problems: ProblemCollector) -> tuple[type, ...]:
    """Import the classes in `components: [mypackage:BinPack]`. From Python, the items may be classes."""
    if "components" not in data:
        return ()
    items = data["components"]
    if not isinstance(items, list | tuple):
        example = items if isinstance(items, str) and ":" in items else "mypackage:BinPack"
        text = f"`components` must be a list, not {describe_value(items)}; write components: [{example}]"
        problems.add(("components",), text)
        return ()
    from swarmsim.components.loader import check_compatible, load_component

    classes: list[type] = []
    for i, item in enumerate(items):
        try:
            component = problems.check(("components", i), load_component, item, problems.file, key="components")
            if component:
                classes.append(component)
        except ComponentError as error:
            problems.collected.append(error.problem)
    problems.check_key(("components",), check_compatible, classes)
    return tuple(classes)


def is_orchestrator(component: type) -> bool:
    from swarmsim.components import Orchestrator

    return issubclass(component, Orchestrator)
