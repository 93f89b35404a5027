"""Preserves the parts of an Engine API request for which our specs have no field.

A spec's `unsimulated` field is a JSON merge patch (RFC 7386), stored as text and usually empty. It turns the JSON that
we generate from the spec's other fields into the JSON that the engine would store. It is compared like any other field,
so changing it makes tasks outdated.
"""

import json
from typing import Any

from .shapes import Json


def make_patch(generated: Json, stored: Json) -> str:
    """Return the patch that turns `generated` into `stored`, or "" if they are equal."""
    patch = _patch(generated, stored)
    return json.dumps(patch, sort_keys=True) if patch else ""


def apply_patch(generated: Json, patch: str) -> Json:
    return _apply(generated, json.loads(patch)) if patch else generated


def _patch(old: Json, new: Json) -> Json:
    patch: Json = {key: None for key in old if key not in new}
    for key, value in new.items():
        if key not in old or old[key] != value:
            both_objects = isinstance(value, dict) and isinstance(old.get(key), dict)
            patch[key] = _patch(old[key], value) if both_objects else value
    return patch


def _apply(old: Any, patch: Json) -> Json:
    new = dict(old) if isinstance(old, dict) else {}
    for key, value in patch.items():
        if value is None:
            new.pop(key, None)
        else:
            new[key] = _apply(new.get(key), value) if isinstance(value, dict) else value
    return new
