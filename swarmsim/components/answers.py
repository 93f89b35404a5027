"""Remembers what the hooks of components have returned, so that a later exception in swarmsim can point to a hook.

An answer of another type than the declared one is no error in itself, because Python accepts many substitutes.
"""

from collections.abc import Callable
from types import NoneType
from typing import Any, NamedTuple

from swarmsim.errors import ComponentError

_SCALARS = {NoneType: "None", bool: "bool", int: "int", float: "float", str: "str"}


class Hook(NamedTuple):
    function: Callable[..., Any]
    name: str
    returns: str  # the return annotation of the method that it overrides

    def wrong_types(self) -> frozenset[type]:
        """Return the simple types that it may not return. Any value can be ignored, or be tested for truth."""
        declared = self.returns.replace("Micros", "int | float | str").split(" | ")
        accepts_all = self.returns in ("None", "bool")
        return frozenset(kind for kind, name in _SCALARS.items() if name not in declared and not accepts_all)


#: The hook and the type of the latest answer of the run that had a wrong type (True), and of any other (False).
LATEST: dict[bool, tuple[Hook, type]] = {}


def error_at_hook(text: str) -> ComponentError | None:
    """Return an error at the hook that most likely caused an exception, or None if no hook has answered."""
    if True in LATEST:
        hook, kind = LATEST[True]
        return ComponentError.at(hook.function, f"`{hook.name}` must return `{hook.returns}`, not `{_SCALARS[kind]}`")
    if False in LATEST:
        hook, kind = LATEST[False]
        return ComponentError.at(hook.function, f"{text}; before that, `{hook.name}` returned a `{kind.__name__}`")
    return None
