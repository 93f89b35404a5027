"""Loads the stacks of `deploy` entries, and lists the images and objects that a scenario's stacks use.

The *main stack* is the one that is deployed at 0s. All stack files are read when the scenario is loaded, so that their
mistakes are reported before the run.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.api.image_names import normalize_reference
from swarmsim.errors import ScenarioError
from swarmsim.text import describe_value, format_names
from ..compose import load_stack
from ..compose.reader import STANDARD_INPUT, KeyPath, read_yaml
from ..compose.source import Source
from ..language.problems import ProblemCollector
from ..language.schema import COMPOSE_KEYS, as_list
from ..language.written_entries import written_entries
from ..steps.deploy import Deploy
from ..steps.update import Update

_NAME = re.compile(r"[A-Za-z0-9][\w.-]*")

#: The kinds of objects that a stack creates besides services, in the order of creation.
OBJECT_KINDS = ("network", "secret", "config")


def stack_name(path: str) -> str:
    """Return the default name of a stack: its file's name without the extension."""
    name = "" if path == STANDARD_INPUT else re.sub(r"[^A-Za-z0-9_-]", "-", Path(path).stem)
    name = name if name[:1].isalnum() else name.strip("-_")
    return name if 0 < len(name) <= 61 else "stack"  # Docker allows 63 characters for STACK_SERVICE


def long_name_warnings(stack: Any) -> list[str]:
    """Return a warning if a stack that is named after its file has a name that Docker refuses only for that reason."""
    limits = [(spec.name, 63) for spec in (*stack.services, *stack.networks)]
    limits += [(spec.name, 64) for spec in (*stack.secrets, *stack.configs)]
    if any(len(name.removeprefix(f"{stack.name}_")) < limit < len(name) for name, limit in limits):
        return ["the stack's name is assumed from the file's name, and is too long for Docker; give yours with --stack"]
    return []


def check_stack_name(name: Any) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        hint = "use letters a to z, digits, - and _, starting with a letter or digit"
        raise ValueError(f"{describe_value(name)} is not a valid stack name; {hint}")
    return name


class DeployEntry(NamedTuple):
    """A `deploy` entry whose stack must be loaded."""

    path: KeyPath
    label: str
    step: Deploy


def read_deploys(
    entries: Sequence[DeployEntry],
    data: Mapping[str, Any],
    file: str,
    env: Mapping[str, str],
    main_stack: Any,
    problems: ProblemCollector,
) -> dict[str, Any]:
    """Load the `compose.Stack` of each `deploy` entry, and return the stacks by the entries' labels."""
    deploys = {}
    for entry in entries:
        name = _resolve_stack_name(entry, main_stack, problems)
        path = (*entry.path, "content")
        contents = read_contents(entry.step.content, len(entry.step.deploy), path, problems)
        if name is not None and contents is not None and (contents or _check_files_exist(entry, file, problems)):
            arguments = _load_arguments(entry.step, name, data, file, env, main_stack)
            arguments["contents"] = contents
            try:
                deploys[entry.label] = load_stack(**arguments, file=file, lines=problems.line, is_redeploy=True)
            except ScenarioError as error:
                problems.add_from(error)
    return deploys


def read_contents(value: Any, file_count: int, path: KeyPath, problems: ProblemCollector) -> list[Source] | None:
    """Return a source for each stack file in the key `content`, which is at `path`. Return None if it is invalid."""
    if value is None:
        return []
    contents = value if isinstance(value, list | tuple) else [value]
    if len(contents) != file_count or not all(isinstance(content, Mapping) for content in contents):
        problems.add(path, "`content` must have the keys of each stack file; write content: {services: {web: …}}")
        return None

    def source(content: Mapping[str, Any], prefix: KeyPath) -> Source:
        return Source.of_content(content, problems.file, lambda keys: problems.line((*prefix, *keys)))

    if contents is not value:
        return [source(value, path)]
    return [source(content, (*path, index)) for index, content in enumerate(contents)]


def _resolve_stack_name(entry: DeployEntry, main_stack: Any, problems: ProblemCollector) -> str | None:
    """Return the entry's `stack:`. The default is the main stack, unless the file's name is that of another stack."""
    step = entry.step
    default = stack_name(step.deploy[0])
    if main_stack is not None and main_stack.name and default not in [other.name for other in main_stack.others]:
        default = main_stack.name
    path = (*entry.path, "stack")
    name: str | None = problems.check(path, check_stack_name, default if step.stack is None else step.stack)
    return name


def _check_files_exist(entry: DeployEntry, file: str, problems: ProblemCollector) -> bool:
    """Return True if all the entry's files exist, and record a problem for each missing file."""
    piped = file == STANDARD_INPUT  # then `-` is valid, although no file has that name
    files = [path for path in entry.step.deploy if not (piped and path == STANDARD_INPUT)]
    missing = [path for path in files if not (Path(file).parent / path).exists()]
    for path in missing:
        text = f"`deploy`: {path}: no such file; the path of a stack file is relative to this file"
        problems.add((*entry.path, "deploy"), text)
    return not missing


def _load_arguments(
    step: Deploy, name: str, data: Mapping[str, Any], file: str, env: Mapping[str, str], main_stack: Any
) -> dict[str, Any]:
    """Return the arguments for `load_stack`. A redeployed stack gets the scenario's Compose sections again."""
    is_main = main_stack is not None and main_stack.name == name
    item = stack_items(data, main_stack).get(name, {}) if main_stack is not None else {}
    owner = data if is_main else item
    sections = {key: owner[key] for key in COMPOSE_KEYS if key in owner}
    return {
        "files": [str(Path(file).parent / path) for path in step.deploy],
        "name": name,
        "env": {**env, **step.env},
        "stand_in": step.stand_in or item.get("stand_in") is True,
        "overlay": sections or None,
        "edits": item.get("set"),
    }


def stacks(main_stack: Any, deploys: Mapping[str, Any]) -> list[Any]:
    return [*([main_stack] if main_stack is not None else []), *deploys.values()]


def images_used(all_stacks: Sequence[Any], steps: Sequence[Any]) -> list[str]:
    """Return the normalized names of all images in these stacks and `update` steps."""
    deployed = [spec.task.container.image for stack in all_stacks for spec in stack.services]
    patched = [step.patch.get("image") for step in steps if isinstance(step, Update)]
    updated = []
    for image in filter(None, patched):
        with suppress(ValueError):  # the entry's own validation reports it
            updated.append(normalize_reference(str(image)))
    return list(dict.fromkeys([*deployed, *updated]))


def stack_names(main_stack: Any, deploys: Mapping[str, Any]) -> list[str]:
    parts = [part for stack in stacks(main_stack, deploys) for part in stack.parts]
    return list(dict.fromkeys(part.name for part in parts if part.name))


def check_known_stack(name: Any, names: Sequence[str]) -> str:
    if name in names:
        return str(name)
    hint = f"the stacks are {format_names(names)}" if names else "the file has no stack"
    raise ValueError(f"unknown stack `{name}`; {hint}")


_STACK_ATTRIBUTES = {"network": "networks", "secret": "secrets", "config": "configs"}


def _created(stack: Any, kind: str) -> list[Any]:
    return [spec for spec in getattr(stack, _STACK_ATTRIBUTES[kind]) if spec.name not in stack.external[kind]]


def _external(stack: Any, kind: str) -> list[Any]:
    return [spec for spec in getattr(stack, _STACK_ATTRIBUTES[kind]) if spec.name in stack.external[kind]]


def created_objects(main_stack: Any) -> list[Any]:
    """Return the networks, secrets and configs that the stack creates, in the order of creation."""
    return [spec for kind in OBJECT_KINDS for spec in _created(main_stack, kind)]


def external_objects(main_stack: Any, deploys: Mapping[str, Any]) -> Iterator[Any]:
    """Yield the external networks, secrets and configs, which must exist before the first command.

    An object that is external to a later `deploy` is skipped if another stack creates it.
    """
    for kind in OBJECT_KINDS:
        yield from _external(main_stack, kind)
        provided = {spec.name for stack in deploys.values() for spec in _created(stack, kind)}
        provided |= {spec.name for spec in getattr(main_stack, _STACK_ATTRIBUTES[kind])}
        for stack in deploys.values():
            for spec in _external(stack, kind):
                if spec.name not in provided:
                    provided.add(spec.name)
                    yield spec


def files_deployed(scenario: str) -> set[Path]:
    """Return the paths of the stack files that a scenario file names, even if the scenario is invalid."""
    try:
        data, _ = read_yaml(scenario)
    except ScenarioError:
        return set()
    if not isinstance(data, Mapping):
        return set()
    entries = written_entries(data).values()
    others = data.get("stacks")
    initial = [data.get("stack"), *(others if isinstance(others, list) else ())]
    items = [item if isinstance(item, Mapping) else {"file": item} for item in initial]
    file_values = [item.get("file") for item in items if "content" not in item]
    file_values += [entry.get("deploy") for entry in entries if "content" not in entry]
    files = [file for item in file_values for file in as_list(item) if isinstance(file, str)]
    return {(Path(scenario).parent / file).resolve() for file in files}


def stack_owners(data: Mapping[str, Any]) -> Iterator[tuple[dict[str, Any], str]]:
    """Yield each mapping that names stack files, with the key that does."""
    for item in (data.get("stack"), *(data.get("stacks") or ())):
        if isinstance(item, dict):
            yield item, "file"
    for entry in written_entries(data).values():
        if "deploy" in entry and "update" not in entry:  # in an update, `deploy` is the Compose key
            yield entry, "deploy"


def has_contents(data: Mapping[str, Any]) -> bool:
    return any("content" in owner for owner, _ in stack_owners(data))


def stack_items(data: Mapping[str, Any], main_stack: Any) -> dict[str, Mapping[str, Any]]:
    """Return the items of `stack:` and `stacks:` as mappings, by stack name."""
    items = {main_stack.name: data["stack"]} if main_stack.name else {}
    items |= {other.name: item for other, item in zip(main_stack.others, data.get("stacks") or (), strict=False)}
    return {name: item if isinstance(item, Mapping) else {"file": item} for name, item in items.items()}


def first_deploy(item: Mapping[str, Any]) -> Deploy:
    """Return the `deploy` step for an item of `stack:` or `stacks:`."""
    return Deploy(deploy=item["file"], with_registry_auth=item.get("with_registry_auth", False))
