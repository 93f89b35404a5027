"""Parses JSON that comes from a user, with a limit on its nesting.

`json` accepts far deeper values than the recursive functions that later copy, check or print them.
"""

import json
from typing import Any

MAX_DEPTH = 100


class InputDecoder(json.JSONDecoder):
    """Raises `RecursionError` beyond `MAX_DEPTH` levels, as `json` itself does when its stack is full."""

    def raw_decode(self, s: str, idx: int = 0) -> tuple[Any, int]:
        value, end = super().raw_decode(s, idx)
        if end - idx > 2 * MAX_DEPTH:  # a shorter text cannot be too deep
            _check_depth(value)
        return value, end


def _check_depth(value: Any) -> None:
    level: list[Any] = [[value]]
    for _ in range(MAX_DEPTH + 1):
        groups = (item.values() if isinstance(item, dict) else item for item in level)
        level = [child for group in groups for child in group if isinstance(child, (dict, list))]
        if not level:
            return
    raise RecursionError(f"nested more than {MAX_DEPTH} levels deep")


def parse_json(text: str | bytes) -> Any:
    return json.loads(text, cls=InputDecoder)
