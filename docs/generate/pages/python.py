"""The public names, with their signatures and docstrings."""

import inspect
from annotationlib import Format
from collections.abc import Iterator
from enum import Enum
from importlib import import_module
from textwrap import indent
from typing import Any

from swarmsim.scenario.faults import Fault
from swarmsim.scenario.language.vocabulary import VERBS
from ..markdown import docstring, linked, summary
from ..public_names import DESCRIPTIONS, MEMBERS, NAMES

#: Users receive or subclass these classes, so their constructors are left out.
_BUILT_BY_SWARMSIM = {
    "Dispatcher", "Measure", "NodeInfo", "Outbox", "RawNode", "RestartSupervisor", "Result", "Swarm", "Transaction",
    "Updater", "CrashPoints", "PointGroup",
}  # fmt: skip


def page() -> Iterator[str]:
    yield "# Python names"
    yield "The [version policy](../formats.md#version-policy) covers these names. See [how to use them](../python.md)."
    homes: dict[int, str] = {}  # the module under which each class or function is described
    for module, names in NAMES.items():
        yield f"## `{module}`"
        imported: dict[str, Any] = {name: _import(module, name) for name in names.split()}
        for name in sorted(imported, key=lambda name: name in MEMBERS):
            value = imported[name]
            if callable(value) and homes.setdefault(id(value), module) != module:
                yield f"- **`{name}`**: The same as `{homes[id(value)]}.{name}`."
            elif name in MEMBERS:
                yield f"### `{name}`"
                yield _entry(module, name, value)
                for member in MEMBERS[name].split():
                    yield _item(_entry(name, member, getattr(value, member, None)))
                if name == "Cluster":
                    yield _verb_methods()
            else:
                yield _item(_entry(module, name, value))
    yield "## `swarmsim.trace.events`"
    yield "This module has a class for each of the [events](events.md)."


def _verb_methods() -> str:
    """Link to the page of each fault and step that has no entry of its own."""
    links = []
    for verb, model in VERBS.items():
        if verb not in MEMBERS["Cluster"].split():
            links.append(f"[`{verb}`]({'faults' if issubclass(model, Fault) else 'steps'}.md#{verb})")
    return f"These faults and steps are methods too: {', '.join(links)}."


def _item(text: str) -> str:
    return "- " + indent(text, "  ").lstrip()


def _import(module: str, name: str) -> object:
    owner = import_module(module)
    return getattr(owner, name) if hasattr(owner, name) else import_module(f"{module}.{name}")


def _entry(owner: str, name: str, value: Any) -> str:
    declared = next((text for key, text in DESCRIPTIONS.items() if f".{owner}.{name}".endswith(f".{key}")), "")
    if isinstance(value, str) and not declared:
        return f'**`{name} = "{value}"`**'
    text = linked(declared) or _own_description(value)
    assert text, f"{owner}.{name} needs a docstring, or an entry in DESCRIPTIONS"
    if inspect.isclass(value) and issubclass(value, Enum):
        return f"**`{name}`**: {text} Its members are {', '.join(f'`{member.name}`' for member in value)}."
    return f"**`{name}{_parameters(value)}`**: {text}"


def _own_description(value: object) -> str:
    if inspect.ismodule(value):
        return summary(value)
    if not callable(value) and not hasattr(value, "__get__"):  # a constant has only the docstring of its type
        return ""
    text = docstring(value)
    return text if "." in text else ""  # a record without a docstring gets its name or signature as one


def _parameters(value: Any) -> str:
    """Return the signature without `self` and the annotations, many of which name internal types."""
    if inspect.isclass(value):
        if value.__name__ in _BUILT_BY_SWARMSIM or issubclass(value, Exception):
            return ""
        value = value.__new__ if issubclass(value, tuple) else value.__init__
    if not inspect.isfunction(inspect.unwrap(value)) or value.__module__.startswith("matplotlib"):
        return ""
    signature = inspect.signature(value, annotation_format=Format.FORWARDREF)
    parameters = [p for p in signature.parameters.values() if p.name != "self" and p.name[0] != "_"]
    shown = [p.replace(annotation=p.empty, default=_default(p)) for p in parameters]
    return str(inspect.Signature(shown)).replace("=Ellipsis", "=...")


def _default(parameter: inspect.Parameter) -> object:
    value = parameter.default
    return value if value in (parameter.empty, None, ()) or type(value) in (bool, int, float, str) else ...
