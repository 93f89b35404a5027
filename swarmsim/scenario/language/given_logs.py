"""Parses `cluster.raft.logs`, the terms of the entries with which each server starts, and refuses impossible logs.

The logs are checked against Log Matching (Raft section 5.3). They are not checked against the elections that must have
preceded them: no server knows of a commit, so Raft is safe from any logs that match.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

from swarmsim.api.values import is_integer
from swarmsim.text import quoted_number_error

MAX_ENTRIES = 500
MAX_TERM = 10_000


def parse_logs(value: Any) -> dict[str, tuple[int, ...]]:
    if not isinstance(value, Mapping):
        raise ValueError("give each server a list of terms; write {m1: [1, 1, 2], m2: [1]}")
    logs = {str(name): _parse_terms(name, terms) for name, terms in value.items()}
    _check_log_matching(logs)
    return logs


def _parse_terms(name: str, terms: Any) -> tuple[int, ...]:
    if not isinstance(terms, list | tuple):
        raise ValueError(f"the log of {name} must be a list of terms; write {name}: [1, 1, 2]")
    if len(terms) > MAX_ENTRIES:
        raise ValueError(f"the log of {name} has {len(terms)} entries; the limit is {MAX_ENTRIES}")
    for index, term in enumerate(terms, 1):
        if not is_integer(term) or not 1 <= term <= MAX_TERM:
            text = f"index {index} of {name} has no valid term; write a number from 1 to {MAX_TERM}"
            raise ValueError(quoted_number_error(term) or text)
    for index, (previous, term) in enumerate(pairwise(terms), 2):
        if term < previous:
            raise ValueError(
                f"{name} has term {term} at index {index}, after term {previous}; the terms in a log never decrease"
            )
    return tuple(terms)


def _check_log_matching(logs: Mapping[str, Sequence[int]]) -> None:
    """Check that the entries of each term follow the same entries in every log.

    A term has one leader, and a log that has an entry of that term equals the leader's log up to there. This also
    refuses [1, 2] beside [1, 1, 2], although they share no entry of term 2.
    """
    starts: dict[int, tuple[str, str]] = {}  # term -> the first server that has it, and where it begins in that log
    for name, terms in logs.items():
        for index, (previous, term) in enumerate(pairwise((0, *terms)), 1):
            if term == previous:
                continue
            start = f"at index {index} after term {previous}" if previous else "at index 1"
            other, other_start = starts.setdefault(term, (name, start))
            if start != other_start:
                raise ValueError(
                    f"{other} and {name} breach Log Matching: term {term} begins {other_start} on {other}, but {start} "
                    f"on {name}; both must equal the log of that term's leader up to there"
                )
