"""`run`, `load`, `Scenario` and `Result` at their place in the first release. Import them from `swarmsim` instead."""

from __future__ import annotations

from importlib import import_module
from typing import Any

__all__ = ["Result", "Scenario", "load", "run"]  # noqa: F822


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module("swarmsim"), name)
