"""Keeps a class with its name in options and scenario keys, because the name may later mean another class."""

from typing import Any


class ClassText(str):
    """The text for a `value` that is a class, or a list with classes. Only the text is printed and saved."""

    value: Any

    @classmethod
    def of(cls, text: str, value: Any) -> ClassText:
        result = cls(text)
        result.value = value
        return result


def with_classes_of(source: str, text: str) -> str:
    """Return `text`, which was derived from `source`, with the classes that `source` stands for."""
    return ClassText.of(text, source.value) if isinstance(source, ClassText) else text


def reference_to(item: Any) -> Any:
    """Return an item for a scenario's `components`. A class that can be imported is written as its name."""
    from swarmsim.components.loader import is_importable, name_of

    return ClassText.of(name_of(item), item) if isinstance(item, type) and is_importable(item) else item
