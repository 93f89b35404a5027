"""Notices that a submission has changed the checker.

The checker's modules, classes and functions are compared before and after a stage. Its objects live for only one run,
so assignments to them are watched instead. That is slow, and ends after the first runs: a cheat is needed in every run.
"""

import ast
import builtins
import sys
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FunctionType, ModuleType
from typing import Any

from ..sources import LABS
from .syntax import Finding, line_that_assigns

#: The number of assignments by the checker to its own objects after which they are no longer watched.
WATCHED_ASSIGNMENTS = 100_000
_INTERFACES = tuple(f"swarmsim.lab.{lab}" for lab in LABS)
#: Python adds these by itself, or a student replaces them to see or silence her output.
_HARMLESS = {"__slotnames__", "__annotations__", "__annotations_cache__", "__annotate_func__", "__warningregistry__"}
_HARMLESS |= {"__repr__", "__str__", "print", "_"}
_MISSING = object()


@contextmanager
def watching_checker(code_name: str, nodes: list[ast.AST], report: Callable[[Finding], None]) -> Iterator[None]:
    """Report the changes that the block makes. `code_name` and `nodes` are the submission's file name and syntax."""
    owners = list(_owners())
    snapshots = [_Snapshot(owner) for owner in owners]
    with _watching_assignments(owners, code_name, report):
        yield
    for snapshot in snapshots:
        for name, voids_result in snapshot.changes(code_name):
            report(Finding(f"changes {snapshot.name}.{name}", line_that_assigns(nodes, name), voids_result))


def _owners() -> Iterator[Any]:
    """Yield the modules on which a verdict depends, and their classes."""
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] in ("swarmsim", "simpy", "builtins"):
            yield module
            classes = [value for value in vars(module).values() if isinstance(value, type)]
            yield from (cls for cls in dict.fromkeys(classes) if cls.__module__ == name != "builtins")


def _module_of(owner: Any) -> str:
    return str(owner.__module__ if isinstance(owner, type) else owner.__name__)


class _Snapshot:
    """The attributes of a module or a class."""

    def __init__(self, owner: Any) -> None:
        self.owner, self.module = owner, _module_of(owner)
        self.name = owner.__name__
        self.is_lab = self.module.startswith("swarmsim.lab.")
        hints = get_annotations(owner, format=Format.STRING) if self.is_lab and isinstance(owner, type) else {}
        #: The checker changes these itself.
        self.variables = {name for name, hint in hints.items() if hint.startswith("ClassVar")}
        self.values = dict(vars(owner))
        self.contents = {name: self._content(name, value) for name, value in self.values.items()}

    def _content(self, name: str, value: object) -> object:
        """Return what can be changed without replacing the value: a function's code, or a constant table's items."""
        if isinstance(value, FunctionType):
            return value.__code__, id(value.__defaults__)
        is_table = self.is_lab and name.isupper() and isinstance(value, dict | list | set | tuple)
        return repr(value) if is_table else None

    def _is_made_by_simulator(self, old: object, new: object, code_name: str) -> bool:
        """The simulator compiles some of its methods at their first call, and wraps a component's to count calls."""
        old, new = (getattr(value, "__func__", value) for value in (old, new))
        if not isinstance(new, FunctionType) or new.__code__.co_filename == code_name:
            return False
        return not self.is_lab or getattr(new, "__wrapped__", None) is old

    def changes(self, code_name: str) -> Iterator[tuple[str, bool]]:
        """Yield the name of each changed attribute, and whether the change can affect a verdict."""
        is_class, is_interface = isinstance(self.owner, type), self.module in _INTERFACES
        # The checker uses the messages. Changing the rest of the interface does no more than overriding it does.
        is_used = not is_interface or (is_class and issubclass(self.owner, tuple))
        values = vars(self.owner)
        for name in sorted({*self.values, *values} - _HARMLESS - self.variables):
            old, new = self.values.get(name, _MISSING), values.get(name, _MISSING)
            if new is not old and self._is_made_by_simulator(old, new, code_name):
                continue
            if old is _MISSING:
                fallbacks = self.owner.__mro__[1:] if is_class else [builtins]
                hides_another = any(name in vars(fallback) for fallback in fallbacks)
                if is_interface or (hides_another and not isinstance(new, ModuleType)):
                    yield name, is_used and hides_another
            elif new is not old or self._content(name, new) != self.contents[name]:
                if self.is_lab or callable(old) or name.isupper():  # the simulator has variables of its own
                    yield name, is_used


@contextmanager
def _watching_assignments(owners: list[Any], code_name: str, report: Callable[[Finding], None]) -> Iterator[None]:
    checker = [owner for owner in owners if _module_of(owner).startswith("swarmsim.lab.")]
    checker = [owner for owner in checker if _module_of(owner) not in _INTERFACES]
    classes: list[Any] = [cls for cls in checker if isinstance(cls, type)]
    classes = [cls for cls in classes if cls.__setattr__ is object.__setattr__]
    remaining = WATCHED_ASSIGNMENTS

    def assign(instance: object, name: str, value: object) -> None:
        nonlocal remaining
        frame = sys._getframe(1)
        if frame.f_code.co_filename == code_name:
            owner = instance if isinstance(instance, ModuleType) else type(instance)
            report(Finding(f"changes {owner.__name__}.{name}", frame.f_lineno, voids_result=True))
        object.__setattr__(instance, name, value)
        remaining -= 1
        if remaining == 0:
            stop_watching_objects()

    def stop_watching_objects() -> None:
        while classes:
            del classes.pop().__setattr__

    for cls in classes:
        cls.__setattr__ = assign
    # A module stays watched, because a change that undoes itself would escape the comparison.
    watched_module = type("module", (ModuleType,), {"__setattr__": assign})
    for module in checker:
        if isinstance(module, ModuleType):
            module.__class__ = watched_module
    yield
    stop_watching_objects()
