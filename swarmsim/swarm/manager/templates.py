"""Finds invalid Go templates in container specs, so that the control API can reject them.

Follows SwarmKit's template/{expand,context}.go. The agent expands a template like `{{.Node.Hostname}}` in a hostname,
an environment value or a mount. An *action* is the text between the braces. This module checks only actions that
are a plain field path or a single identifier, and accepts all others.
"""

import re

from swarmsim.api.specs import ContainerSpec

#: The objects that a template may use, and the Go types of their fields.
_CONTEXT = {
    "Service": {"ID": "string", "Name": "string", "Labels": "map[string]string"},
    "Node": {"ID": "string", "Hostname": "string", "Platform": "template.Platform"},
    "Task": {"ID": "string", "Name": "string", "Slot": "string"},
}
_ACTION = re.compile(r"\{\{-?\s*(.*?)\s*-?\}\}", re.DOTALL)  # `{{ action }}` or `{{- action -}}`
_FIELD_PATH = re.compile(r"(?:\.[A-Za-z_]\w*)+", re.ASCII)  # such as `.Node.ID`
_IDENTIFIER = re.compile(r"[A-Za-z_]\w*", re.ASCII)
#: The keywords and functions that are valid as a whole action.
_BUILT_IN_NAMES = frozenset({"break", "continue", "else", "end", "false", "nil", "print", "println", "true"})


class TemplateError(ValueError):
    """An invalid template, with the same message as in Go."""


def check_templates(container: ContainerSpec) -> None:
    """Raise `TemplateError` for the first value that cannot be expanded, in the order of expand.go."""
    for entry in container.env:
        _check("env", entry.partition("=")[2])
    for mount in container.mounts:
        for text in (mount.source, mount.target):
            _check("mounts", text)
    _check("hostname", container.hostname)


def _check(field: str, text: str) -> None:
    if "{{" not in text:
        return
    problem = "1: unclosed action" if "{{" in _ACTION.sub("", text) else ""
    for action in _ACTION.finditer(text):
        problem = problem or _action_error(action.group(1), action.start(1))
    if problem:
        raise TemplateError(f"expanding {field} failed: template: expansion:{problem}")


def _action_error(action: str, column: int) -> str:
    """Return Go's error for an action, starting with its line number (always 1), or "" if it is accepted."""
    if _IDENTIFIER.fullmatch(action) and action not in _BUILT_IN_NAMES:
        return f'1: function "{action}" not defined'
    if not _FIELD_PATH.fullmatch(action):
        return ""
    first, *rest = action[1:].split(".")
    if rest:
        column += 1 + len(first)  # Go gives a path the position of its second field
    prefix = f'1:{column}: executing "expansion" at <{action}>: '
    if first not in _CONTEXT:
        return f"{prefix}can't evaluate field {first} in type *template.Context"
    if rest and rest[0] not in _CONTEXT[first]:
        fields = "; ".join(f"{name} {kind}" for name, kind in _CONTEXT[first].items())
        return f"{prefix}can't evaluate field {rest[0]} in type struct {{ {fields} }}"
    return ""
