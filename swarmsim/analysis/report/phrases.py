"""Formats the small phrases that reports have in common: counts, labels and Docker's errors."""

from __future__ import annotations

import re


def for_count(count: int, singular: str, plural: str) -> str:
    """Return the form of a word that agrees with the count."""
    return singular if count == 1 else plural


def strip_error(error: str) -> str:
    """Return Docker's error message on one line, without the prefixes that the engine and gRPC add."""
    return re.sub(r"(Error response from daemon: )?(rpc error: code = \w+ desc = )?", "", error).replace("\n", "; ")


#: Docker also shows only the first 12 digits of an image ID.
_DIGEST = re.compile(r"(sha256:[0-9a-f]{12})[0-9a-f]{52}")


def with_short_digests(text: str) -> str:
    return _DIGEST.sub(r"\1", text)


def label_suffix(entry: str, verb: str) -> str:
    """Return a timeline entry's label in parentheses, or "" if the label is just its verb."""
    return f" ({entry})" if entry and entry != verb else ""


def format_times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"


#: The reason why a task starts while the task that it replaces is still running.
ONE_MINUTE_LIMIT = "Swarm waits only one minute for an old task to stop, whatever its stop_grace_period is"
