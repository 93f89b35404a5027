"""Makes texts comparable between runs although they contain a generated ID, a time or a random value."""

import re
from collections import defaultdict
from collections.abc import Hashable, Mapping
from dataclasses import astuple, is_dataclass
from typing import Any, NamedTuple

from swarmsim.trace.events import ObjectChanged, ServiceChanged, TaskChanged
from swarmsim.trace.recorder import Trace

WILDCARD = "*"
#: An ID is also recognised by a prefix of at least this length.
SHORT_ID = 8
_POSSIBLE_ID = re.compile(rf"[0-9a-z]{{{SHORT_ID},25}}")


class Pattern(NamedTuple):
    constant: set[str]  # the texts that are the same in all runs
    shapes: list[tuple[str, str]]  # what comes before and after the time or ID in the others, longest first


#: The pattern of the texts in each place, such as the names of secrets or the values of one label.
Patterns = dict[Hashable, Pattern]


class Normalizer:
    """Replaces each ID of one run by what it names, and what matches a pattern by `*`."""

    def __init__(self, trace: Trace, patterns: Patterns, secrets: Mapping[bytes, bytes]) -> None:
        self.patterns, self.secrets = patterns, secrets
        self.texts: dict[Hashable, set[str]] = defaultdict(set)  # all that it has seen, for `patterns_between`
        self._names: dict[str, str] = {}
        for recorded in trace.of(ServiceChanged, ObjectChanged, TaskChanged):
            event = recorded.event
            name = event.service if isinstance(event, ServiceChanged) else event.name
            if isinstance(event, TaskChanged):
                self._names[event.task[:SHORT_ID]] = name
            else:
                self._names[event.id[:SHORT_ID]] = f"the removed {name}" if event.action == "REMOVE" else name

    def normalize(self, value: Any, place: Hashable) -> Any:
        """Return the value of a field with all texts in it normalized."""
        if isinstance(value, bytes):
            value = _as_text(self.secrets.get(value, value))
        if is_dataclass(value) and not isinstance(value, type):
            value = astuple(value)
        if isinstance(value, tuple):
            return tuple(self.normalize(item, place) for item in value)
        if type(value) is not str:
            return value
        text = _POSSIBLE_ID.sub(self._name_id, value)
        self.texts[place].add(text)
        return generalize(text, self.patterns.get(place))

    def _name_id(self, word: re.Match[str]) -> str:
        name = self._names.get(word[0][:SHORT_ID])
        return word[0] if name is None else f"<ID of {_POSSIBLE_ID.sub(self._name_id, name)}>"


def _as_text(data: bytes) -> str:
    """Return binary data as one word, so that two random keys do not seem to begin or end alike."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data.hex()


def patterns_between(own: Mapping[Any, set[str]], other: Mapping[Any, set[str]]) -> Patterns:
    """Compare two runs without faults. A text that only the first has gets a shape that also fits the second's."""
    patterns: Patterns = {}
    for place, texts in own.items():
        if partners := sorted(other.get(place, set()) - texts):
            shapes = {min((_shape(text, item) for item in partners), key=_by_length) for text in texts - other[place]}
            patterns[place] = Pattern(texts & other[place], sorted(shapes, key=_by_length))
    return patterns


def _common_start(first: str, second: str) -> str:
    differences = (index for index, (a, b) in enumerate(zip(first, second, strict=False)) if a != b)
    return first[: next(differences, len(second))]


def _shape(first: str, second: str) -> tuple[str, str]:
    """Return the whole words with which both texts begin, and those with which they end."""
    prefix = re.sub(r"\A[^\W_]*", "", _common_start(first, second)[::-1])[::-1]
    suffix = _common_start(first[len(prefix) :][::-1], second[len(prefix) :][::-1])[::-1]
    # Digits that follow in the same line, such as the seconds of a time, can be equal by chance.
    return prefix, re.sub(r"\A[^\W_]*(?:[^\w\n]|[\d_])*", "", suffix)


def _by_length(shape: tuple[str, str]) -> tuple[int, tuple[str, str]]:
    return -sum(map(len, shape)), shape


def generalize(text: str, pattern: Pattern | None) -> str:
    """Return the text with `*` in place of its time or ID, if it has one."""
    if not pattern or text in pattern.constant:
        return text
    for prefix, suffix in pattern.shapes:
        if len(text) > len(prefix) + len(suffix) and text.startswith(prefix) and text.endswith(suffix):
            return f"{prefix}{WILDCARD}{suffix}"
    return text
