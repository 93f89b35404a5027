"""Finds the declared words that are near an unknown one, and shows each with its meaning (docs/running.md#errors).

A candidate must account for every part of the unknown word, in its name, its values or its description. So `disk_full`
finds `disk` with `is: full`, and `remove_secret` does not find `remove`.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from swarmsim.api.behaviour import SETTINGS
from swarmsim.text import lower_first, misspelled_names

MAX_CANDIDATES = 3
#: The scores of a match with the whole key, a part of its name or a value, a search term, and its description.
_KEY, _NAME, _TERM, _TEXT = 5, 3, 2, 1

#: By key, the words that people use for it and that its description lacks. They only lead to candidates.
SEARCH_TERMS = {
    "timeline": "events", "expect": "assert assertions expectations", "defaults": "resources", "memory": "ram",
    "crash": "down fail failure lose outage poweroff reboot", "stop_engine": "daemon reboot restart",
    "recover": "ready restart restore resume revive start unfreeze unpause up", "heal": "reconnect restore unblock",
    "activate": "resume unpause", "freeze": "hang pause", "partition": "block disconnect firewall isolate split",
    "kill": "crash stop", "unhealthy": "hang",
    "remove": "delete rm", "remove_stack": "undeploy", "update": "restart rolling", "join": "add",
    "api": "add delete docker rm rotate", "registry": "down outage", "clock": "skew", "at": "time", "via": "from on",
    "for": "downtime duration time", "peers": "between from to", "direction": "one_way oneway", "nodes": "on",
    "every": "interval repeat", "times": "count repeat", "within": "eventually time timeout",
    "uptime": "availability down downtime", "restored_within": "downtime max recovered recovery", "lost": "failed",
    "running": "count replicas tasks", "serving": "available healthy ready", "started": "restarts", "state": "status",
    "starts_without_data": "data loss",
    "availability": "status", "reachability": "status", "leader": "quorum", "caught_up": "raft", "stop": "shutdown",
    "start": "boot delay slow", "listen": "boot delay ready slow start warmup", "run": "crash lifetime",
    "health": "boot delay ready slow start unhealthy", "needs": "depends", "until": "during for",
    "reached_within": "eventually sometime", "from": "always during for never",
}  # fmt: skip
_PARTICLES = ("a", "an", "and", "in", "is", "it", "of", "on", "or", "that", "the", "to", "with")
_PLAIN_VALUE = re.compile(r"[\w.%= -]{1,40}")


class Keyword(NamedTuple):
    """A key or a verb that the language declares."""

    key: str
    description: str
    read: Callable[[Any], Any] | None = None  # raises `ValueError` for a value that does not fit the key
    values: tuple[str, ...] = ()  # the fixed words among its values
    settings: tuple[str, ...] = ()  # the keys beside it that have fixed values, such as `is: full`
    place: str = ""  # where it belongs, unless that is where the unknown word is
    topic: str = ""  # more text to search, which is not shown

    def accepts(self, value: Any) -> bool:
        if self.read is not None and value is not None:
            with suppress(ValueError, TypeError):
                self.read(value)
                return True
        return False


def x_sim_keywords(place: str = "") -> list[Keyword]:
    keywords = []
    for key, (read, schema, description) in SETTINGS.items():
        is_text = "title" not in schema and "enum" not in schema and schema.get("type") != "integer"
        values = (*schema.get("enum", ()), *re.findall(r"`(\w+)`", schema.get("title", "")))
        keywords.append(Keyword(key, description, None if is_text else read, values, place=place))
    return keywords


def nearest(unknown: str, value: Any, keywords: Iterable[Keyword]) -> list[Keyword]:
    """Return the best candidates for `unknown: value`. Those that can take the value come first."""
    matches = [(word.accepts(value), score, word) for word in keywords if (score := _score(unknown, word))]
    # A match in the description alone counts only if there is no better one, and if few descriptions have the word.
    if len(matches) > MAX_CANDIDATES or any(score > _TEXT for _, score, _ in matches):
        matches = [(fits, score, word) for fits, score, word in matches if score > _TEXT]
    if any(score == _KEY for _, score, _ in matches):  # beside a misspelled key, only a search term can be meant
        matches = [(fits, score, word) for fits, score, word in matches if score in (_KEY, _TERM)]
    if any(fits for fits, _, _ in matches):
        matches = [(fits, score, word) for fits, score, word in matches if fits or score > _TERM]
    matches.sort(key=lambda match: -match[1] - 2 * match[0])
    return [word for _, _, word in matches[:MAX_CANDIDATES]]


def with_candidates(text: str, unknown: str, value: Any, keywords: list[Keyword], command: str) -> tuple[str, str]:
    """Return the message for an unknown word and its offer. Without candidates, `command` says what lists all words."""
    named = [word for word in keywords if text.endswith(f"did you mean `{word.key}`?")]
    matches = nearest(unknown, value, keywords) or named
    if not matches or matches != named:
        text = text.rpartition("; ")[0]
    return text, format_candidates(unknown, value, matches) or command


def _score(unknown: str, word: Keyword) -> float:
    """Return how well the word accounts for the parts of `unknown`, or 0 if it leaves one out."""
    if unknown == word.key or (misspelled_names(unknown, [word.key]) and (len(unknown) > 3 or not word.place)):
        return _KEY
    others = SEARCH_TERMS.get(word.key, "")
    if unknown in others.split() and not word.place:
        return _TERM
    name, parts = _stems(word.key), _stems(unknown)
    if len(parts) > 1:  # `delete_volume` uses another word for the first part of `remove_volume`
        others += " " + SEARCH_TERMS.get(word.key.partition("_")[0], "")
    sources = (
        (_NAME, name + _stems(" ".join((*word.values, *word.settings)).replace(": true", ""))),
        (_TERM, _stems(others)),
        (_TEXT, _stems(re.sub(r"`.*?`|docs/\S*| and its \w+", "", f"{word.description} {word.topic}"))),
    )
    scores = [next((score for score, stems in sources if _is_among(part, stems)), 0) for part in parts]
    unmatched = [stem for stem in name if not any(_is_among(part, (stem,)) for part in parts)]
    is_other_object = 0 < len(unmatched) < len(name) and min(scores) < _TERM  # `remove_stack` for `remove_secret`
    if not parts or not all(scores) or is_other_object or (word.place and (unmatched or min(scores) < _NAME)):
        return 0
    return sum(scores) / len(scores) - 0.5 * (0 < len(unmatched) < len(name))


@lru_cache(maxsize=2048)
def _stems(text: str) -> tuple[str, ...]:
    keywords = [word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", text)]
    return tuple(re.sub(r"(?<=\w{3})(e?s|ed|ing|e|y)$", "", word) for word in keywords if word not in _PARTICLES)


def _is_among(part: str, stems: tuple[str, ...]) -> bool:
    """Return True if the part is one of the stems, or a long one continues, as `startup` continues `start`."""
    return any(part == stem or (len(stem) > 4 and part.startswith(stem)) for stem in stems)


def format_candidates(unknown: str, value: Any, keywords: list[Keyword]) -> str:
    rows = [_row(unknown, value, word) for word in keywords]
    width = max((len(keys) for keys, _ in rows), default=0)
    return "\n  ".join(["You may want:", *(f"{keys:{width}}    {text}" for keys, text in rows)]) if rows else ""


def _row(unknown: str, value: Any, word: Keyword) -> tuple[str, str]:
    """Return how to write the word, with the user's value if that fits, and its meaning."""
    parts = {*_stems(unknown), *_stems(f"{value}" if isinstance(value, str) else "")}
    if value is False or unknown.startswith("un"):
        parts.add("never")
    shown = next((text for text in word.values if not parts.isdisjoint(_stems(text))), "…")
    if word.accepts(value) and _PLAIN_VALUE.fullmatch(str(value)):
        shown = str(value).lower() if isinstance(value, bool) else str(value)
    settings = [text for text in word.settings if parts.difference(_stems(word.key)).intersection(_stems(text))]
    first, *others = re.split(r"(?<=\.)\s+", word.description)
    meaning = " ".join([first, *(sentence for sentence in others if f"`{shown}`" in sentence)])
    place = f"belongs {word.place}: " if word.place else ""
    keys = ", ".join([f"{word.key}: {shown}", *settings[:1]])
    return keys, f"{place}{lower_first(meaning)}".removesuffix(".").removesuffix(": ")
