"""Replaces the values of variables by their names, in text that quotes an image, a path or another setting."""

import re
from collections.abc import Iterable, Mapping

from ..compose import Stack, origin
from ..compose.interpolation import Use, uses_in
from ..loader import Scenario

#: A shorter value would match other text by chance.
MIN_LENGTH = 3
#: The keys whose values no plan shows.
_NEVER_QUOTED = ("environment", "command", "entrypoint", "healthcheck", "logging")


def variable_uses(stack: Stack) -> list[Use]:
    return [use for data in origin.file_contents(stack) for use in uses_in(data, (), "", lambda path: 0)]


def image_variables(stack: Stack) -> list[Use]:
    """Return the variables in the services' images, except in those that a later file replaces."""
    uses: dict[str, list[Use]] = {}
    for data in origin.file_contents(stack):
        for name, body in (data.get("services") or {}).items():
            if isinstance(body, Mapping) and "image" in body:
                uses[name] = uses_in(body["image"], ("services", name, "image"), "", lambda path: 0)
    return [use for own in uses.values() for use in own]


class VariableMask:
    """The values to hide. `versions` has each version of the stack with the variables that it was read with."""

    def __init__(self, versions: Iterable[tuple[Stack, Mapping[str, str]]], in_every_key: bool = False) -> None:
        self._names: dict[str, str] = {}  # by value
        for stack, variables in versions:
            for use in variable_uses(stack):
                is_quoted = len(use.path) > 2 and use.path[2] not in _NEVER_QUOTED and str(use.path[0])[:2] != "x-"
                if (is_quoted or in_every_key) and len(value := str(variables.get(use.name, ""))) >= MIN_LENGTH:
                    self._names[value] = use.name
                    self._names[value.replace("$", "$$")] = use.name  # as a suggested setting writes it

    @classmethod
    def of(cls, scenario: Scenario, in_every_key: bool = False) -> VariableMask:
        variables = scenario.data.get("env") or {}
        return cls([(part, variables) for part in scenario.stack.parts] if variables else [], in_every_key)

    def apply(self, text: str) -> str:
        return _replace(self._names, text)

    def apply_to_page(self, page: str, code: str) -> str:
        """Mask a page with embedded JSON. Numbers and the words of its `code` stay, or it would no longer work."""
        names = {}
        for value, name in self._names.items():
            if value not in code and not re.fullmatch(r"[\d.,-]+", value):
                names[value] = name
        return _replace(names, page)


def _replace(names: Mapping[str, str], text: str) -> str:
    if not names:
        return text
    values = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    return re.sub(rf"(?<![^\W_])({values})(?![^\W_])", lambda match: f"${{{names[match[0]]}}}", text)
