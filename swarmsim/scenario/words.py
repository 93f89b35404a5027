"""The words of the language, and how to speak of them: what a name may be, did you mean, lists for people.

Reserved words are refused with "not yet", so that later versions add words and change none
(docs/scenarios.md#reserved-words).
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Sequence

from pydantic import BaseModel

from .. import faults, workload

VERBS: dict[str, type[BaseModel]] = {**workload.BY_VERB, **faults.BY_VERB}

#: Of later versions; refused with "not yet" (docs/scenarios.md#reserved-words).
KEYS_NOT_YET = ("sometime",)
GROUPS = ("nodes", "managers", "workers", "followers")

#: What neither a host nor an entry may be called: words of selectors and times, and the verbs of the first release.
#: Never add to it. A file may already use any other word as a name, including a verb that is added later.
RESERVED = frozenset({
    "all", "any", "at", "end", "every", "followers", "for", "leader", "majority", "managers", "minority", "name",
    "node", "nodes", "none", "of", "one", "others", "parallel", "peers", "running", "sometime", "steady", "target",
    "times", "via", "wait", "when", "workers",
    "activate", "api", "campaign", "change_members", "clock", "corrupt", "crash", "create", "delay", "demote", "deploy",
    "disk", "drain", "drop_message", "duplicate", "freeze", "join", "kill", "label", "leave", "loss", "partition",
    "pause", "promote", "propose", "read", "remove", "remove_node", "remove_stack", "reorder", "rollback", "scale",
    "set_timer", "slow", "update", "update_swarm", "wipe",
})  # fmt: skip

_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_-]*")
_HOST = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9])?)*")
_NUMBERS = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve")


def check_name(value: object) -> str:
    """A `name:` of an entry: letters, digits, `-`, `_`, and no word of the language."""
    if not isinstance(value, str) or not _NAME.fullmatch(value):
        raise ValueError(f"`{value}` is not a valid name; use letters, digits, - and _, starting with a letter")
    if value in RESERVED:
        raise ValueError(f"`{value}` is a reserved word and cannot be used as a name; for example, write `my-{value}`")
    return value


def check_host(value: object) -> str:
    """A node's name: a hostname, and no word of the language."""
    if not isinstance(value, str) or not _HOST.fullmatch(value) or ".." in value or len(value) > 253:
        raise ValueError(f"`{value}` is not a valid hostname; use letters, digits, -, _ and single dots")
    if value in RESERVED or value.isdigit() or value.endswith((".target", ".end")):
        raise ValueError(f"`{value}` is a reserved word and cannot be used as a node name; write `node-{value}`")
    return value


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """The known word that is closest, or ""."""
    known = list(known)
    folded = {k.lower(): k for k in reversed(known)}
    if word.lower() in folded:
        return folded[word.lower()]
    close = difflib.get_close_matches(word, known, n=1, cutoff=0.6)
    return close[0] if close else ""


def listed(names: Sequence[str], most: int = 12) -> str:
    """`a, b, c`, cut where it would be long."""
    if len(names) <= most:
        return ", ".join(names)
    return ", ".join(names[: most - 2]) + f" and {len(names) - most + 2} more"


def number_word(n: int) -> str:
    """`six`; digits where the word is long."""
    return _NUMBERS[n] if n < len(_NUMBERS) else str(n)


def count_of(n: int, thing: str) -> str:
    """`1 node`, `2 nodes`."""
    return f"{n} {thing}" + ("" if n == 1 else "s")
