"""Reads the output of `docker ... inspect` and responses of the Engine API, and checks every field that swarmsim uses.

Several JSON documents may follow each other, as from a loop or from `--format '{{json .}}'`. Each object is recognised
by its fields, so files may have any name and may mix kinds. The text between documents may be what a terminal adds:
prompts, comments, warnings and HTTP headers.

The responses are those of `GET /nodes`, `/services`, `/tasks`, `/networks` and `/swarm`. In a folder, only `.json`,
`.jsonl` and `.ndjson` files are read. One file may have 256 MiB, also for `--nodes`, and the resulting scenario 1 MiB.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from swarmsim.api.docker_json import responses
from swarmsim.api.docker_json.shapes import IntegerType, Json, Map, Mismatch, read_all
from swarmsim.api.json_input import InputDecoder
from swarmsim.api.specs import NAMESPACE_LABEL
from swarmsim.errors import InputError, Problem, ScenarioError
from swarmsim.text import describe_value, shell_path, shell_quote
from ..compose.reader import MAX_BYTES, STANDARD_INPUT, KeyPath, line_in, parse_yaml, read_text
from ..language.problems import MAX_PROBLEMS
from .error_text import safe_error
from .pasted import is_pasted_output

#: The command that saves each kind of object.
SAVE_COMMANDS = {
    "node": "docker node inspect $(docker node ls -q) > nodes.json",
    "service": "docker service inspect $(docker service ls -q) > services.json",
    "task": "docker inspect $(docker service ps -q $(docker service ls -q)) > tasks.json",
    "network": "docker network inspect $(docker network ls -q) > networks.json",
    "swarm": f"docker info --format {shell_quote('{{json .}}')} > info.json",
}
NODES_COMMAND = SAVE_COMMANDS["node"]

_SHAPES = {
    "node": responses.NODE,
    "service": responses.SERVICE,
    "task": responses.TASK,
    "network": responses.NETWORK,
    "swarm": responses.SWARM,
}
#: For each kind, a field that only the JSON output of `ls` or `ps` has.
_SUMMARY_FIELDS = {"node": "Hostname", "service": "Replicas", "task": "CurrentState", "network": "IPv6"}
#: The limit for one file; the tasks of a large swarm take much more space than any scenario.
MAX_JSON_BYTES = 256 << 20
JSON_SUFFIXES = (".json", ".jsonl", ".ndjson")
_DOCKER_KEY = re.compile(r'"(Spec|LocalNodeState|CurrentState|Replicas)"\s*:')
STACK_KEY = re.compile(r"(?m)^(services|cluster):")
_EXPECTED = {str: "a string", bool: "true or false without quotes", float: "a number without quotes"}
#: Whitespace and lines that a terminal adds: comments, Markdown fences, an HTTP status, warnings, headers such as
#: `Date: ...`, and prompts with a `docker` or `curl` command.
_TERMINAL_NOISE = re.compile(
    r"(?:[\s\ufeff]+|(?:#|//|```|HTTP/\d|WARNING|[A-Z][\w -]{0,60}: |[^\n\"{]{0,200}?\b(?:docker|curl) ).*)*"
)


@dataclass
class InspectedObjects:
    """The objects read so far, by kind, in the shapes of `docker_json.responses`."""

    objects: dict[str, list[Json]] = field(default_factory=lambda: {kind: [] for kind in _SHAPES})
    ignored_count: int = 0  # objects of other kinds
    #: The unchecked specs of the secrets and configs among those other objects, by kind.
    files: dict[str, list[Json]] = field(default_factory=lambda: {"secret": [], "config": []})
    #: The unchecked output of `docker info`. If only its `.Swarm` was saved, that is under the key `Swarm`.
    infos: list[Json] = field(default_factory=list)

    @classmethod
    def of(cls, documents: Iterable[tuple[str, str]]) -> InspectedObjects:
        """Read pairs of a source and its text."""
        inspected = cls()
        for source, text in documents:
            inspected.add(text, source)
        return inspected

    def add(self, text: str, file: str) -> None:
        """Add the objects in the text, or raise `ScenarioError`. An object replaces an earlier one with the same ID."""
        problems = []
        for document in _documents(text, file):
            errors = []
            self.infos += _infos_in(document.data)
            for path, item in _objects_in(document.data):
                kind = _kind(item, file)
                if kind is None:
                    self.ignored_count += 1
                    self._add_if_file(item)
                    continue
                parsed, mismatches = read_all(item, _SHAPES[kind])
                self.objects[kind].append(parsed)
                errors += [(kind, path, mismatch) for mismatch in mismatches]
            problems += _problems(errors[:MAX_PROBLEMS], document, file)
        if problems:
            raise ScenarioError(problems[:MAX_PROBLEMS])
        for kind, objects in self.objects.items():
            by_id = {item.get("ID") or item.get("Id") or index: item for index, item in enumerate(objects)}
            self.objects[kind] = list(by_id.values())

    def _add_if_file(self, item: Any) -> None:
        """Keep the spec of a secret or config. They look alike, but Docker never prints a secret's `Data`."""
        spec = item.get("Spec") if isinstance(item, Mapping) else None
        if isinstance(spec, dict) and "Name" in spec:
            self.files["config" if "Data" in spec else "secret"].append(spec)


def _infos_in(data: Any) -> Iterator[Json]:
    """Yield the outputs of `docker info` in a document, or among its items."""
    items = data if isinstance(data, list) else [data, *(data.values() if isinstance(data, dict) else ())]
    for item in (item for item in items if isinstance(item, dict)):
        if isinstance(item.get("Swarm"), dict):
            yield item
            return
        if "LocalNodeState" in item:
            yield {"Swarm": item}
            return


def stack_of(service: Json) -> str:
    """Return the name of the stack that a real service belongs to, or ""."""
    return str(service["Spec"]["Labels"].get(NAMESPACE_LABEL, ""))


def is_dump(path: str) -> bool:
    """Return whether the path is a folder, or a file with Docker's JSON objects."""
    from swarmsim.trace.reader import is_trace_file

    if Path(path).is_dir():
        return True
    try:
        text = read_text(path, MAX_JSON_BYTES)
    except ScenarioError:
        # Reading it as a dump repeats the error, with a dump's limit. A missing file may be a shipped scenario.
        is_there = path == STANDARD_INPUT or Path(path).exists()
        return is_there and not is_trace_file(path)
    return bool(_DOCKER_KEY.search(text))


def holds_dump(paths: Sequence[str]) -> bool:
    """Return whether Docker's JSON objects are found in these files or folders. Unlike `is_dump`, never guess."""
    with suppress(InputError):
        return any(_DOCKER_KEY.search(text) and not STACK_KEY.search(text) for _, text in read_files(paths))
    return False


def reject_dump(paths: Sequence[str]) -> None:
    """Raise with the command that converts a dump, if one stands where a stack file or a scenario is needed."""
    if holds_dump(paths):
        command = f"swarmsim import {' '.join(map(shell_path, paths))} -o swarm.yaml"
        raise InputError(f"{paths[0]}: this is a dump of a real swarm; use the scenario that this writes: {command}")


def read_files(paths: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each file. A folder stands for its JSON files."""
    for path in paths:
        files = [path]
        if Path(path).is_dir():
            children = (child for child in Path(path).iterdir() if not child.name.startswith("."))
            files = sorted(str(child) for child in children if child.suffix.lower() in JSON_SUFFIXES)
            if not files:
                raise InputError(f"{path}: there are no .json files in this folder")
        yield from ((file, read_text(file, MAX_JSON_BYTES)) for file in files)


class _Document(NamedTuple):
    data: Any
    text: str
    lines_before: int


def inspected_nodes(text: str, file: str) -> list[Any] | None:
    """Return the nodes in the text, or None if it is not from `docker node inspect`. May raise `ScenarioError`."""
    if re.match(r"\s*ID(\s+HOSTNAME\s|:\s+\w{25}\s)", text):
        _fail(file, f"this is Docker's output for people, not JSON; run: {NODES_COMMAND}")
    has_key = r"(?<![\w.-])({})[\"']?\s*:"  # a template that matches `KEY:` in YAML and `"KEY":` in JSON
    is_cluster = re.search(has_key.format("managers"), text) and not re.search(has_key.format("Spec"), text)
    if is_cluster or not re.search(has_key.format("Spec|Description|Hostname"), text):
        return None
    return InspectedObjects.of([(file, text)]).objects["node"] or None


def _fail(file: str, message: str, line: int = 0) -> NoReturn:
    raise ScenarioError([Problem(file, line, message)])


def reject_pasted_output(text: str, file: str) -> None:
    """Raise if the text, which could not be read, is what Docker prints for people."""
    if is_pasted_output(text):
        commands = "".join(f"\n  {command}" for command in SAVE_COMMANDS.values())
        raise InputError(
            f"{file}: this is Docker's output for people, not JSON, and it seldom holds the cause. On a manager, run "
            f"`swarmsim why --from-docker`. Or save a dump there, in an empty folder:{commands}\nThen give that folder "
            "to `swarmsim why`, `import` or `plan --from`."
        )


def _documents(text: str, file: str) -> list[_Document]:
    """Split the text into JSON documents. If that fails, as for JSON with comments, parse all of it as YAML."""
    documents: list[_Document] = []
    decoder = InputDecoder(parse_float=_number)
    start = end = 0  # the position of the latest document in the text
    lines_before = 0
    while (noise := _TERMINAL_NOISE.match(text, end)) and noise.end() < len(text):
        lines_before += text.count("\n", start, noise.end())
        start = noise.end()
        try:
            data, end = decoder.raw_decode(text, start)
        except (ValueError, RecursionError) as error:
            return [_Document(_as_yaml(text, file, error), text, 0)]
        documents.append(_Document(data, text[start:end], lines_before))
    if not documents and text.strip():
        documents.append(_Document(_as_yaml(text, file, None), text, 0))
    return documents


def _as_yaml(text: str, file: str, error: Exception | None) -> Any:
    """Parse the text as YAML. On failure, report the position of the JSON `error` without quoting the data."""
    try:
        data = parse_yaml(text, file=file)[0] if len(text) <= MAX_BYTES else None
    except ScenarioError:
        data = None
    if isinstance(data, list | dict) and any(_kind(item, file) for _, item in _objects_in(data)):
        return data
    if isinstance(data, dict) and data.keys() & {"services", "cluster"}:
        kind = "a scenario" if "cluster" in data else "a stack file"
        hint = "`swarmsim run` and `swarmsim survive` read it as it is"
        _fail(file, f"this is {kind}, not output of `docker ... inspect`; {hint}")
    if isinstance(error, RecursionError):
        _fail(file, "the JSON is nested too deeply to be output of Docker")
    reject_pasted_output(text, file)
    message, line = "this is not JSON", 0
    if isinstance(error, json.JSONDecodeError):
        line = error.lineno
        message = f"this is not valid JSON ({error.msg.removesuffix(' at').lower()} at column {error.colno})"
        rest = text[error.pos :]
        ends_in_string = error.msg.startswith("Unterminated") and "\n" not in rest
        if ends_in_string or not rest.strip():
            message = "the JSON ends too early, so the file is incomplete"
    elif text.lstrip().startswith(("Error", "Cannot connect")):
        message = f"this is an error message from Docker: {safe_error(text.strip().splitlines()[0])}"
    _fail(file, f"{message}; save it again, for example with: {NODES_COMMAND}", line)


def _number(text: str) -> float:
    """Parse a float, and return an int if it is whole, because some tools write integers as 2.0 or 2e9."""
    number = float(text)
    return int(number) if number.is_integer() else number


def _objects_in(data: Any, path: KeyPath = ()) -> Iterator[tuple[KeyPath, Any]]:
    """Yield a document's objects, looking inside nested lists, `docker info` and wrappers like {"nodes": [...]}."""
    children: Any = None  # stays None if `data` is itself an object
    if isinstance(data, list):
        children = enumerate(data)
    elif isinstance(data, Mapping) and ("Swarm" in data or "Cluster" in data):
        children = [(key, data[key]) for key in ("Swarm", "Cluster") if key in data]
    elif isinstance(data, Mapping) and not {"id", "spec", "name"} & {str(key).lower() for key in data}:  # a wrapper
        children = [(key, value) for key, value in data.items() if isinstance(value, list | Mapping)] or None
    # Do not look more than four levels deep.
    if children is None or len(path) > 3:
        yield path, data
        return
    for key, value in children:
        yield from _objects_in(value, (*path, key))


def _kind(item: Any, file: str) -> str | None:
    """Return the kind of an object, or None for secrets, configs, containers and others that are not imported."""
    if not isinstance(item, Mapping):
        return None
    fields = {str(key).lower(): value for key, value in item.items()}
    if set(fields) == {"message"}:
        _fail(file, f"this is an error response from Docker: {safe_error(str(item.get('message')))}")
    for kind, key in _SUMMARY_FIELDS.items():
        if key in item and not {"spec", "ipam"} & set(fields):
            command = "service ps" if kind == "task" else f"{kind} ls"
            _fail(
                file, f"this is the output of `docker {command}`, which lacks most fields; run: {SAVE_COMMANDS[kind]}"
            )
    spec = {str(key).lower() for key in fields["spec"]} if isinstance(fields.get("spec"), Mapping) else set()
    if "desiredstate" in fields or "serviceid" in fields:
        return "task"
    if "tasktemplate" in spec or "endpoint" in fields:
        return "service"
    if "description" in fields or "managerstatus" in fields or "role" in spec:
        return "node"
    if "ipam" in fields:
        return "network"
    return "swarm" if "raft" in spec else None


def _problems(errors: list[tuple[str, KeyPath, Mismatch]], document: _Document, file: str) -> list[Problem]:
    """Convert each (kind, path of the object, mismatch) to a problem. The YAML parser supplies the line numbers."""
    if not errors:
        return []
    try:
        lines = parse_yaml(document.text.replace("\t", " "), file=file)[1] if len(document.text) <= MAX_BYTES else {}
    except ScenarioError:
        lines = {}
    problems = []
    for kind, path, mismatch in errors:
        line = document.lines_before + (line_in(lines)((*path, *mismatch.path)) or 1)
        field_name = ".".join(map(str, mismatch.path))
        problems.append(Problem(file, line, f"`{field_name}` of a {kind} {_describe_mismatch(kind, mismatch)}"))
    return problems


def _describe_mismatch(kind: str, mismatch: Mismatch) -> str:
    path, value, shape = mismatch
    if value is None:
        return f"is missing; save the {kind}s with: {SAVE_COMMANDS[kind]}"
    actual = describe_value(value)
    if isinstance(value, str):
        actual = f"the string {json.dumps(value[:60], ensure_ascii=False)}"
    if {"Env", "Command", "Args", "Test", "Options", "Labels"}.intersection(path):
        actual = "of the wrong type"  # the value may be a password
    if isinstance(shape, set):
        return f"is {actual}; expected one of {', '.join(sorted(shape))}"
    if isinstance(shape, IntegerType):
        return f"is {actual}; expected a whole number{' from 0' if shape.low == 0 else ''} without quotes"
    if isinstance(shape, dict | Map | list):
        return f"is {actual}; expected {'a list' if isinstance(shape, list) else 'an object'}"
    return f"is {actual}; expected {_EXPECTED[shape]}"
