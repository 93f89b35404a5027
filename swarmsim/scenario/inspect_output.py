"""Reads the output of `docker node inspect`, and checks the type of every field that swarmsim uses."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ..compose.reader import KeyPath, line_in, parse_yaml
from ..errors import Problem, ScenarioError, said
from .problems import MAX_PROBLEMS

COMMAND = "docker node inspect $(docker node ls -q) > nodes.json"


class Required(NamedTuple):
    """A field that must be present. All others may be missing or null."""

    shape: Any


#: A shape is a type, a set of allowed strings, a list of one shape, or a mapping of fields. The key `*` is any field.
_LABELS = {"*": object}
_NODE = {
    "ID": str,
    "Spec": Required({"Role": {"manager", "worker"}, "Availability": {"active", "pause", "drain"}, "Labels": _LABELS}),
    "Description": Required(
        {
            "Hostname": str,
            "Platform": {"OS": str, "Architecture": str},
            "Resources": {
                "NanoCPUs": int,
                "MemoryBytes": int,
                "GenericResources": [{"*": Required({"Kind": Required(str), "Value": Required(object)})}],
            },
            "Engine": {"Labels": _LABELS, "Plugins": [{"Type": Required(str), "Name": Required(str)}]},
        }
    ),
    "Status": {"State": {"unknown", "down", "ready", "disconnected"}},
    "ManagerStatus": {"Leader": bool},
}
_EXPECTED = {str: "a string", int: "a whole number without quotes", bool: "true or false without quotes"}
_SPACE = re.compile(r"\s*")


class _Document(NamedTuple):
    data: Any
    text: str
    lines_before: int


def inspected_nodes(text: str, file: str) -> list[Any] | None:
    """The nodes in the text, or None if it is not from `docker node inspect`. Raises `ScenarioError`.

    Several JSON documents may follow each other, as from a loop over the nodes or from `--format '{{json .}}'`.
    """
    if re.match(r"\s*(ID:\s+\w{25}\s|ID\s+HOSTNAME\s)", text):
        raise ScenarioError([Problem(file, 0, f"this is Docker's output for people, not JSON; run: {COMMAND}")])
    documents = _json_documents(text) or [_Document(parse_yaml(text, file=file)[0], text, 0)]
    nodes = [node for document in documents for _, node in _entries(document.data)]
    if not any(isinstance(node, Mapping) and ("Spec" in node or "Description" in node) for node in nodes):
        if any(isinstance(node, Mapping) and "Hostname" in node for node in nodes):
            problem = f"this is the output of `docker node ls`, which lacks labels and resources; run: {COMMAND}"
            raise ScenarioError([Problem(file, 0, problem)])
        return None
    problems = [problem for document in documents for problem in _problems(document, file)]
    if problems:
        raise ScenarioError(problems[:MAX_PROBLEMS])
    return nodes


def _json_documents(text: str) -> list[_Document]:
    """Empty if the text is not JSON."""
    documents: list[_Document] = []
    decoder, end, lines, start = json.JSONDecoder(parse_float=_number), 0, 0, 0
    while (space := _SPACE.match(text, end)) and space.end() < len(text):
        lines, start = lines + text.count("\n", start, space.end()), space.end()
        try:
            data, end = decoder.raw_decode(text, start)
        except (ValueError, RecursionError):
            return []
        documents.append(_Document(data, text[start:end], lines))
    return documents


def _number(text: str) -> float:
    """Some tools write whole numbers as 2.0 or 2e9."""
    number = float(text)
    return int(number) if number.is_integer() else number


def _entries(data: Any) -> list[tuple[KeyPath, Any]]:
    return [((index,), node) for index, node in enumerate(data)] if isinstance(data, list) else [((), data)]


def _problems(document: _Document, file: str) -> list[Problem]:
    wrong = [(place, *one) for place, node in _entries(document.data) for one in _mismatches(node, _NODE, ())]
    if not wrong:
        return []
    line = line_in(parse_yaml(document.text.replace("\t", " "), file=file)[1])
    problems = []
    for place, path, text in wrong:
        field = f"`{'.'.join(map(str, path))}` of a node" if path else "a node"
        problems.append(Problem(file, document.lines_before + line((*place, *path)), f"{field} {text}"))
    return problems


def _mismatches(value: Any, shape: Any, path: KeyPath) -> Iterator[tuple[KeyPath, str]]:
    """The places where a value does not have the shape, and what is wrong there."""
    found = f"the string {json.dumps(value[:60], ensure_ascii=False)}" if isinstance(value, str) else said(value)
    if isinstance(shape, dict):
        if not isinstance(value, Mapping):
            yield path, f"is {found}; expected an object"
            return
        for key in value if "*" in shape else shape:
            inner = shape.get(key, shape.get("*"))
            if value.get(key) is not None:
                yield from _mismatches(value[key], inner.shape if isinstance(inner, Required) else inner, (*path, key))
            elif isinstance(inner, Required):
                yield (*path, key), f"is missing; save the nodes with: {COMMAND}"
    elif isinstance(shape, list):
        if not isinstance(value, list):
            yield path, f"is {found}; expected a list"
            return
        for index, item in enumerate(value):
            yield from _mismatches(item, shape[0], (*path, index))
    elif isinstance(shape, set):
        if not isinstance(value, str) or value not in shape:
            yield path, f"is {found}; expected one of {', '.join(sorted(shape))}"
    elif shape is not object and type(value) is not shape:
        yield path, f"is {found}; expected {_EXPECTED[shape]}"


__all__ = ["COMMAND", "inspected_nodes"]
