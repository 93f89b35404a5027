"""The stacks of a scenario: the one that it begins with, and those that `deploy` entries bring.

Stack files are read when the scenario is, so that no mistake in one waits for its moment.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ..compose.images import sent
from ..compose.reader import STANDARD_INPUT, read_yaml
from ..errors import ScenarioError, said
from ..workload.deploy import Deploy
from ..workload.update import Update
from .problems import Problems
from .schema import COMPOSE_KEYS
from .words import listed

_NAME = re.compile(r"[A-Za-z0-9][\w.-]*")

#: The kinds of what a stack makes besides services, in the order in which it is made.
KINDS = ("network", "secret", "config")


def stack_name(path: str) -> str:
    """What a stack is called whose name nobody says: as its file, without the ending."""
    return "stack" if path == STANDARD_INPUT else re.sub(r"[^A-Za-z0-9_-]", "-", Path(path).stem)


def check_stack_name(name: Any) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise ValueError(f"{said(name)} is not a valid stack name; use letters, digits, - and _")
    return name


class Wanted(NamedTuple):
    """A `deploy` entry: where it stands in the timeline, how it is called, what it says."""

    at: int  # its index
    label: str
    step: Deploy


def read_deploys(
    entries: Sequence[Wanted], data: Mapping[str, Any], file: str, env: Mapping[str, str], own: Any, problems: Problems
) -> dict[str, Any]:
    """The `compose.Stack` of each `deploy` entry, by its label. `own`: the one that the scenario begins with."""
    found = {}
    for entry in entries:
        name = _name(entry, own, problems)
        if name is not None and _there(entry, file, problems):
            words = _words(entry.step, name, data, file, env, own)
            stack = _read(words, file, problems)
            if stack is not None:
                found[entry.label] = stack
    return found


def _name(entry: Wanted, own: Any, problems: Problems) -> str | None:
    step = entry.step
    default = stack_name(step.deploy[0])
    if own is not None and own.name and default not in [other.name for other in own.others]:
        default = own.name
    path = ("timeline", entry.at, "stack")
    name: str | None = problems.check(path, lambda: check_stack_name(default if step.stack is None else step.stack))
    return name


def _there(entry: Wanted, file: str, problems: Problems) -> bool:
    piped = file == STANDARD_INPUT  # then `-` is there, though no file has that name
    files = [one for one in entry.step.deploy if not (piped and one == STANDARD_INPUT)]
    missing = [one for one in files if not (Path(file).parent / one).exists()]
    for one in missing:
        text = f"`deploy`: {one}: no such file; the path of a stack file is relative to this file"
        problems.add(("timeline", entry.at, "deploy"), text)
    return not missing


def _words(
    step: Deploy, name: str, data: Mapping[str, Any], file: str, env: Mapping[str, str], own: Any
) -> dict[str, Any]:
    """What `load_stack` is asked. Over the scenario's own stack its Compose keys lie again."""
    mine = own is not None and own.name == name
    item = stack_items(data, own).get(name, {}) if own is not None else {}
    stand_in = item.get("stand_in") is True
    sections = {key: (data if mine else item)[key] for key in COMPOSE_KEYS if key in (data if mine else item)}
    return {
        "files": [str(Path(file).parent / one) for one in step.deploy],
        "name": name,
        "env": {**env, **step.env},
        "stand_in": step.stand_in or stand_in,
        "overlay": sections or None,
        "edits": item.get("set"),
    }


def _read(words: dict[str, Any], file: str, problems: Problems) -> Any:
    from ..compose import load_stack

    try:
        return load_stack(**words, file=file, lines=problems.line, again=True)
    except ScenarioError as error:
        problems.adopt(error)
        return None


def stacks(own: Any, deploys: Mapping[str, Any]) -> list[Any]:
    return [*([own] if own is not None else []), *deploys.values()]


def images_used(all_stacks: Sequence[Any], steps: Sequence[Any]) -> list[str]:
    """The images that services have at some time, as the client sends them."""
    files = [spec.task.container.image for one in all_stacks for spec in one.services]
    words = [step.patch.get("image") for step in steps if isinstance(step, Update)]
    updated = []
    for image in filter(None, words):
        with suppress(ValueError):  # told where it stands
            updated.append(sent(str(image)))
    return list(dict.fromkeys([*files, *updated]))


def stack_names(own: Any, deploys: Mapping[str, Any]) -> list[str]:
    return list(dict.fromkeys(stack.name for one in stacks(own, deploys) for stack in one.parts if stack.name))


def known_stack(name: Any, names: Sequence[str]) -> str:
    if name in names:
        return str(name)
    there = f"the stacks are {listed(names)}" if names else "the file has no stack"
    raise ValueError(f"unknown stack `{name}`; {there}")


_LISTS = {"network": "networks", "secret": "secrets", "config": "configs"}


def _made(stack: Any, kind: str) -> list[Any]:
    return [spec for spec in getattr(stack, _LISTS[kind]) if spec.name not in stack.external[kind]]


def _external(stack: Any, kind: str) -> list[Any]:
    return [spec for spec in getattr(stack, _LISTS[kind]) if spec.name in stack.external[kind]]


def own_objects(own: Any) -> list[Any]:
    """The networks, secrets and configs that the scenario's own stack makes, in the order of their making."""
    return [spec for kind in KINDS for spec in _made(own, kind)]


def taken_to_be_there(own: Any, deploys: Mapping[str, Any]) -> Iterator[Any]:
    """What is external to the stacks of the scenario: it exists before the first command.

    What one `deploy` calls external and another stack makes is left to that other.
    """
    for kind in KINDS:
        yield from _external(own, kind)
        known = {spec.name for stack in deploys.values() for spec in _made(stack, kind)}
        known |= {spec.name for spec in getattr(own, _LISTS[kind])}
        for stack in deploys.values():
            for spec in _external(stack, kind):
                if spec.name not in known:
                    known.add(spec.name)
                    yield spec


def files_deployed(scenario: str) -> set[Path]:
    """The stack files that a scenario names; whether all of it can be read does not matter."""
    try:
        words, _ = read_yaml(scenario)
    except ScenarioError:
        return set()
    if not isinstance(words, Mapping):
        return set()
    timeline = words.get("timeline")
    entries = [entry for entry in timeline if isinstance(entry, Mapping)] if isinstance(timeline, list) else []
    others = words.get("stacks")
    first = [words.get("stack"), *(others if isinstance(others, list) else ())]
    named = [*(one.get("file") if isinstance(one, Mapping) else one for one in first)]
    named += [entry.get("deploy") for entry in entries]
    files = [file for one in named for file in (one if isinstance(one, list) else [one]) if isinstance(file, str)]
    return {(Path(scenario).parent / file).resolve() for file in files}


def stack_items(data: Mapping[str, Any], own: Any) -> dict[str, Mapping[str, Any]]:
    """What `stack:` and `stacks:` say of each stack that is deployed at 0s, by its name."""
    items = {own.name: data["stack"]} if own.name else {}
    items |= {other.name: item for other, item in zip(own.others, data.get("stacks") or (), strict=False)}
    return {name: item if isinstance(item, Mapping) else {"file": item} for name, item in items.items()}


def first_deploy(item: Mapping[str, Any]) -> Deploy:
    """The `deploy` step that one of them stands for."""
    return Deploy(deploy=item["file"], with_registry_auth=item.get("with_registry_auth", False))
