"""The faster `dataclass` decorator gives the same classes as the standard one."""

import dataclasses
from typing import Any

import pytest

from swarmsim.api import records


def behaviour(decorator: Any, field_count: int) -> list[object]:
    fields: dict[str, Any] = {f"f{i}": "text" for i in range(field_count)}
    fields["hidden"] = dataclasses.field(default=0, compare=False, repr=False)
    cls = decorator(type("Record", (), {"__annotations__": dict.fromkeys(fields, object), **fields}))
    others = [cls(), cls(1), cls(hidden=1), type("Child", (cls,), {})(), ("text",) * field_count]
    hashed = cls.__hash__ if cls.__hash__ in (None, object.__hash__) else hash(cls())
    return [hashed, *map(repr, others), *(cls() == other for other in others)]


@pytest.mark.parametrize("field_count", [0, 1, 3])
@pytest.mark.parametrize("options", [{}, {"eq": False}, {"frozen": True}, {"frozen": True, "slots": True}])
def test_records_print_compare_and_hash_like_standard_dataclasses(options: dict[str, bool], field_count: int) -> None:
    expected = behaviour(dataclasses.dataclass(**options), field_count)

    assert behaviour(records.dataclass(**options), field_count) == expected


def test_a_class_with_its_own_comparison_is_rejected() -> None:
    with pytest.raises(AssertionError, match="standard decorator"):
        records.dataclass(type("Record", (), {"__eq__": lambda self, other: True}))
