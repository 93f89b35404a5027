"""Keeps the parts of a request that our specs have no field for.

A spec's `unsimulated` is the difference between the JSON that the engine would store and the JSON that we write for the
spec's other fields, as the text of a JSON merge patch (RFC 7386). It is usually empty. It is compared like any other
field, so a change in it makes tasks outdated.
"""

from __future__ import annotations

import json
from typing import Any

from .shapes import Json


def difference(written: Json, stored: Json) -> str:
    """The patch that turns `written` into `stored`; empty if they are equal."""
    patch = _patch(written, stored)
    return json.dumps(patch, sort_keys=True) if patch else ""


def restored(written: Json, patch: str) -> Json:
    return _apply(written, json.loads(patch)) if patch else written


def _patch(old: Json, new: Json) -> Json:
    patch: Json = {key: None for key in old if key not in new}
    for key, value in new.items():
        if key not in old or old[key] != value:
            both = isinstance(value, dict) and isinstance(old.get(key), dict)
            patch[key] = _patch(old[key], value) if both else value
    return patch


def _apply(old: Any, patch: Json) -> Json:
    new = dict(old) if isinstance(old, dict) else {}
    for key, value in patch.items():
        if value is None:
            new.pop(key, None)
        else:
            new[key] = _apply(new.get(key), value) if isinstance(value, dict) else value
    return new
