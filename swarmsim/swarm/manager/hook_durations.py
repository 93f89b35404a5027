"""Reads the durations that the hooks of a user's component return, or wait for. Not part of SwarmKit."""

from collections.abc import Callable
from contextlib import suppress
from math import isfinite
from numbers import Real
from typing import Any, cast

from swarmsim.api.values import UNITS, Micros, as_micros, warn_about_unit
from swarmsim.errors import ComponentError, SwarmsimError


def ask_duration(hook: Callable[[Any], Any], argument: object, default: Micros = 0) -> Micros:
    """Call a hook, and return its answer in microseconds. `default` is the user's setting, which had a unit.

    A bare number that was probably meant as seconds gets a warning at once, because the run may then take very long.
    It is also added to the set that `components.call_counts` attaches to the hook, for the warnings of the run.
    """
    answer = hook(argument)
    if type(answer) is int and (answer >= UNITS["ms"] or answer == default):
        return answer
    name, duration = getattr(hook, "__name__", "hook"), _read(answer)
    if duration is None or not isfinite(duration):
        raise ComponentError.at(hook, f'`{name}` returned {answer!r}; return a duration, such as "15s"')
    if 0 < duration < UNITS["ms"] and isinstance(answer, Real):
        warn_about_unit(answer, f"`{name}`")
        getattr(hook, "swarmsim_bare_numbers", set[Micros]()).add(duration)
    return duration


def read_wait(value: object) -> Micros:
    """Read the time that an orchestrator wants to wait. The traceback of the `ValueError` has the user's line."""
    duration = _read(value)
    if duration is None or not duration >= 0:
        raise ValueError(f'cannot wait for {value!r}; give a duration that is not negative, such as "15s"')
    return duration


def _read(value: Any) -> Micros | None:
    with suppress(SwarmsimError):
        duration = as_micros(value)
        return duration if isinstance(cast(object, duration), Real) else None
    return None
