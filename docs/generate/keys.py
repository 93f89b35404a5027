"""Describes the keys of a pydantic model as a table."""

from __future__ import annotations

from pydantic import BaseModel

from .markdown import linked, table


def key_table(model: type[BaseModel]) -> str:
    rows = [(f"`{field.alias or name}`", linked(field.description or "")) for name, field in model.model_fields.items()]
    return table(("key", "meaning"), rows)
