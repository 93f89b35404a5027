"""Bugs to be found: methods in which a line says something else. Only tests plant them."""

from __future__ import annotations

import inspect
import sys
import textwrap
from types import ModuleType
from typing import NamedTuple

import pytest


class Slip(NamedTuple):
    """In that method or function, `right` is written `wrong`."""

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
