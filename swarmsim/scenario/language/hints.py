"""Finds the verb or key that a word can only mean. Any other word gets candidates from `compose/candidates.py`."""

from collections.abc import Collection

from swarmsim.text import misspelled_names

MAX_LISTED = 8

#: Words that can mean nothing else where their replacement is allowed. None of them is accepted in a file.
#: Each is a key, or `key: value` if only that value is meant. The first replacement that is allowed applies.
RENAMES = {
    "events": "timeline", "faults": "timeline", "steps": "timeline", "expectations": "expect", "assertions": "expect",
    "poweroff": "crash", "power_off": "crash", "cordon": "pause", "uncordon": "activate", "undrain": "activate",
    "upgrade": "update", "packet_loss": "loss", "latency": "by, delay", "delay": "by", "rate": "share",
    "percent": "share", "loss": "share", "to": "replicas", "count": "replicas", "duration": "for", "role": "as",
    "mttf": "mtbf", "status: drain": "availability", "state: drain": "availability", "manager_status": "reachability",
    "status: ready": "state", "status: down": "state", "status: running": "state", "update_status": "update",
    "update_state": "update", "recovered_within": "restored_within", "recovers_within": "restored_within",
}  # fmt: skip
#: Words that have one reading only for a single node. Several nodes could be meant together or one by one.
RENAMES_FOR_ONE_NODE = {"isolate": "partition", "disconnect": "partition", "node": "nodes", "on": "nodes"}

#: The words that an error lists first.
_COMMON_KEYS = (
    "cluster", "services", "timeline", "expect", "duration", "crash", "partition", "recover", "heal", "scale",
    "running", "restored_within", "serving", "update", "drain", "kill", "state", "role", "within", "after", "at", "for",
)  # fmt: skip


def renamed_word(word: str, known: Collection[str]) -> str:
    """Return the known word that `RENAMES` has for a key or for `key: value`, or ""."""
    return next((name for name in RENAMES.get(word.lower(), "").split(", ") if name in known), "")


def intended_word(word: str, known: Collection[str]) -> str:
    """Return the only known word of which this is another name or a misspelling, or ""."""
    names = misspelled_names(word, known)
    return renamed_word(word, known) or (names[0] if len(names) == 1 else "")


def likely_keys(known: Collection[str]) -> str:
    """List the known words, or the commonest ones if there are too many."""
    if len(known) <= MAX_LISTED:
        return ", ".join(known)
    keys = dict.fromkeys(word for word in (*_COMMON_KEYS, *known) if word in known)
    return f"{', '.join(list(keys)[:MAX_LISTED])} and others"
