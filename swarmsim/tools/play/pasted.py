"""Reads a scenario that came from a link or a text field. It may contain data only: no code, and no other files.

A stack is allowed if the scenario carries its `content`.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.scenario.compose.reader import line_in, parse_yaml
from swarmsim.scenario.language.problems import Path, ProblemCollector
from swarmsim.scenario.language.written_entries import written_entries
from swarmsim.scenario.loader import Scenario

#: The name of the text in error messages.
NAME = "scenario.yaml"
MAX_CHARACTERS, MAX_NODES = 100_000, 200


def scenario_of_text(text: str) -> Scenario:
    """Parse a scenario from text. Raise `SwarmsimError` with the line of each problem."""
    check_length(text)
    with with_line_numbers():
        data, lines = parse_yaml(text, file=NAME, version="1.2")
        problems = ProblemCollector(NAME, line_in(lines))
        for path in external_references(data):
            reason = "loads Python code" if path == ("components",) else "reads another file"
            problems.add(path, f"`{path[-1]}` {reason}, which is not possible here; use `swarmsim play FILE` for that")
        if problems.collected:
            raise ScenarioError(problems.collected)
        scenario = Scenario.from_parsed(data, NAME, problems.line, text)
    if len(scenario.hosts) > MAX_NODES:
        raise SwarmsimError(f"the playground shows at most {MAX_NODES} nodes; use `swarmsim run` for larger clusters")
    return scenario


def check_length(text: str) -> None:
    if len(text) > MAX_CHARACTERS:
        raise SwarmsimError(f"the scenario is longer than {MAX_CHARACTERS:,} characters")


@contextmanager
def with_line_numbers() -> Iterator[None]:
    """Turn the problems of a text into one error, which has their lines but no file name."""
    try:
        yield
    except ScenarioError as error:
        messages = (f"line {item.line}: {item.text}" if item.line else item.text for item in error.problems)
        raise SwarmsimError("\n".join(messages)) from None


def _items(value: Any) -> list[tuple[Any, Any]]:
    if isinstance(value, Mapping):
        return list(value.items())
    return list(enumerate(value)) if isinstance(value, list | tuple) else []


def _has_content(item: Any) -> bool:
    return isinstance(item, Mapping) and item.get("content") is not None


def external_references(data: Any) -> Iterator[Path]:
    """Yield the path of each key that refers to code or to another file."""
    for section, content in _items(data):
        stacks = {"stack": [content], "stacks": [item for _, item in _items(content)] or [content]}.get(section, [])
        if section == "components" or not all(map(_has_content, stacks)):
            yield (section,)
        items: dict[Path, Any] = {(section, name): item for name, item in _items(content)}
        if section == "timeline":
            items |= written_entries(data)
        for path, item in items.items():
            keys = dict(_items(item))
            if section in ("secrets", "configs") and "file" in keys:
                yield (*path, "file")
            if section == "timeline" and "deploy" in keys and "update" not in keys and not _has_content(item):
                yield (*path, "deploy")
            if section in ("services", "timeline"):
                if "env_file" in keys:
                    yield (*path, "env_file")
                if "env_file" in dict(_items(keys.get("service"))):
                    yield (*path, "service", "env_file")
