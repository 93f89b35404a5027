"""Keeps the examples of Hypothesis the same in every run.

`derandomize` is not enough, because Hypothesis also draws literals from the files of the project's imported modules.
The examples of a test would depend on which tests ran before it, and would change with any message in swarmsim. There
is no setting for this, but Hypothesis reads each module only once, so it is shown the modules without their files.
"""

import pkgutil
import sys
from functools import cache
from importlib import import_module
from types import ModuleType

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim

_hidden: set[ModuleType] = set()


def hide_literals() -> None:
    """Keep the literals of swarmsim, and of every module imported so far, out of all later examples."""
    _import_all_of_swarmsim()
    modules = {module for module in list(sys.modules.values()) if isinstance(module, ModuleType)} - _hidden
    if not modules:
        return
    with pytest.MonkeyPatch.context() as patch:
        for module in modules:
            patch.setitem(vars(module), "__file__", None)
        _draw_many_values()
        # Hypothesis looks only if the number of modules has changed, and a new module may have replaced an old one.
        patch.setitem(sys.modules, f"{__name__}_again", sys.modules[__name__])
        _draw_many_values()
    _hidden.update(modules)


@cache
def _import_all_of_swarmsim() -> None:
    """Otherwise a test could import a module while it draws examples."""
    for module in pkgutil.walk_packages(swarmsim.__path__, "swarmsim."):
        if not module.name.endswith("__main__"):
            import_module(module.name)


@settings(max_examples=3, derandomize=True, deadline=None)
@given(st.tuples(*[st.integers()] * 100))
def _draw_many_values(values: tuple[int, ...]) -> None:
    """Make Hypothesis look for literals, which it does for one value in twenty."""
