"""Parses the keys of a fault that happens at a rate: `mtbf`, `mttr` and `together` (docs/uptime.md).

Such an entry is a repeated entry whose repetitions depend on the seed, so `runner/rates.py` draws them during the run.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from swarmsim.api.values import TEN_YEARS, UNITS, Micros, parse_any_duration
from ..faults.base import Fault, Repair
from .problems import Path, ProblemCollector
from .selectors import NodeNames, flatten, is_static
from .vocabulary import VERBS

RATE_KEYS = ("mtbf", "mttr", "together")
#: The most failures that the rates of a scenario may give on average.
MAX_FAILURES = 20_000
#: `mtbf` stands for a rate, and not for a time that a run must reach. A rare disaster may have a long one.
MAX_MTBF: Micros = 100 * UNITS["y"]


class Rate(NamedTuple):
    mtbf: Micros
    mttr: Micros | None  # None if the fault has `for`, or needs no repair
    together: bool

    def sources(self, selector: Any) -> dict[str, Any]:
        """Divide a selector into the parts that fail independently, by the name of each one's random stream."""
        if self.together:
            return {"together": selector}
        sources: dict[str, Any] = {}
        for number, part in enumerate(flatten(selector)):
            if is_static(part):
                sources |= {name: NodeNames((name,)) for name in part.names}
            else:
                sources[getattr(part, "name", None) or f"selector {number}"] = part
        return sources


def parse_rate(verb: str, data: Mapping[Any, Any], path: Path, problems: ProblemCollector) -> Rate | None:
    """Return None if the entry has no rate, or after a problem."""
    keys = [key for key in RATE_KEYS if key in data]
    if not keys:
        return None
    if text := _why_not_possible(verb, keys[0], data):
        problems.add((*path, keys[0]), text)
        return None
    mtbf = problems.check_key((*path, "mtbf"), parse_mean, data["mtbf"], MAX_MTBF)
    mttr = problems.check_key((*path, "mttr"), parse_mean, data["mttr"]) if "mttr" in data else None
    return None if mtbf is None else Rate(mtbf, mttr, data.get("together", False))


def _why_not_possible(verb: str, key: str, data: Mapping[Any, Any]) -> str:
    kind = VERBS[verb]
    if not issubclass(kind, Fault) or issubclass(kind, Repair):
        return f"`{key}` applies only to faults; to repeat `{verb}` at random times, write every: 1d..3d, times: 10"
    if "mtbf" not in data:
        return f"`{key}` requires `mtbf`, the mean time from a repair to the next failure; write mtbf: 30d"
    for other in ("every", "times", "parallel", "crash_point"):
        if other in data:
            return f"`mtbf` and `{other}` cannot be used in the same entry"
    if not isinstance(data.get("together", False), bool):
        return "`together` must be true or false"
    if "mttr" in data and "for" in data:
        return "`mttr` and `for` both give the time to repair; keep one of them"
    if "for_" not in kind.model_fields:
        return f"`{verb}` happens at once and needs no repair; remove `mttr`" if "mttr" in data else ""
    if "mttr" not in data and data.get("for") is None and verb != "unhealthy":  # that one ends with its container
        return "`mtbf` requires a time to repair; write mttr: 1h, or for: 30m..2h"
    return ""


def parse_mean(value: Any, limit: Micros = TEN_YEARS) -> Micros:
    if isinstance(value, str) and ".." in value:
        raise ValueError(f"`{value}` is a range, but the times already vary around this mean; write one duration")
    if value in (0, "0") or not (mean := parse_any_duration(value)):
        raise ValueError("a mean time must be more than zero; for example, write 12h")
    if mean > limit:
        raise ValueError(f"`{value}` is too long; write at most {limit // UNITS['y']}y")
    return mean
