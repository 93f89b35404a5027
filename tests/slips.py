"""Injects bugs for tests to find, by replacing a piece of a function's source text."""

from __future__ import annotations

import inspect
import sys
import textwrap
from types import ModuleType
from typing import NamedTuple

import pytest


class Slip(NamedTuple):
    """A bug in a method or function of `owner`, made by replacing the source text `right` with `wrong`."""

    owner: type | ModuleType
    method: str
    right: str
    wrong: str

    def plant(self, monkeypatch: pytest.MonkeyPatch) -> None:
        method = getattr(self.owner, self.method)
        source = textwrap.dedent(inspect.getsource(method))
        assert source.count(self.right) == 1, f"{self.method} says no longer: {self.right}"
        names: dict[str, object] = {}
        exec(source.replace(self.right, self.wrong), vars(sys.modules[method.__module__]), names)
        planted = names[self.method]
        if isinstance(self.owner, ModuleType) and inspect.isfunction(planted):  # others may have imported it
            monkeypatch.setattr(method, "__code__", planted.__code__)
        else:
            monkeypatch.setattr(self.owner, self.method, planted)
