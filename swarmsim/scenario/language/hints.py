"""Finds the verb or key that a user meant. A word that only looks similar may mean the opposite, so it gets no hint."""

from __future__ import annotations

from collections.abc import Collection
from difflib import SequenceMatcher

from swarmsim.text import closest_match

#: Words of other tools that have a counterpart here.
_SYNONYMS = {
    "reboot": "stop_engine",
    "shutdown": "stop_engine",
    "poweroff": "crash",
    "cordon": "pause",
    "uncordon": "activate",
    "undrain": "activate",
    "unpause": "activate",
    "upgrade": "update",
    "mttf": "mtbf",
    "retries": "retry",
    "repeat": "every",
}


def intended_word(word: str, known: Collection[str]) -> str:
    """Return the known word of which this is a synonym, a misspelling, or a longer or shorter form. Else return ""."""
    word = word.lower()
    if _SYNONYMS.get(word) in known:
        return _SYNONYMS[word]
    return closest_match(word, [name for name in known if _is_form_of(word, name.lower())])


def _is_form_of(word: str, name: str) -> bool:
    if sorted(word) == sorted(name) or name.startswith(word) or word.removeprefix(name) in ("s", "es", "ed", "ing"):
        return True
    if word[:1] != name[:1]:
        return False  # `undeploy` is not `deploy`, and `lock` is not `clock`
    same = sum(block.size for block in SequenceMatcher(None, word, name).get_matching_blocks())
    return max(len(word), len(name)) - same <= (1 if len(name) < 8 else 2)
