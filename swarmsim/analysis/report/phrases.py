"""Formats the small phrases that reports have in common: counts and labels."""


def for_count(count: int, singular: str, plural: str) -> str:
    """Return the form of a word that agrees with the count."""
    return singular if count == 1 else plural


def label_suffix(entry: str, verb: str) -> str:
    """Return a timeline entry's label in parentheses, or "" if the label is just its verb."""
    return f" ({entry})" if entry and entry != verb else ""


#: The reason why a task starts while the task that it replaces is still running.
ONE_MINUTE_LIMIT = "Swarm waits only one minute for an old task to stop, whatever its stop_grace_period is"
