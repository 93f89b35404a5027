"""Reads the documented attributes of a student's server into a `ServerState`."""

from collections.abc import Iterable, Sequence
from typing import Any

from .raft import Command, Entry
from .raft_rules import SNAPSHOT_POSITION, ServerState, term_at
from .rules import INTERFACE, Rule

ATTRIBUTES = ("role", "current_term", "voted_for", "log", "commit_index")
SNAPSHOT_ATTRIBUTES = ("snapshot_index", "snapshot_term")


class MalformedState(Exception):
    """An attribute has a value that the checker cannot work with."""

    def __init__(self, problem: str, attribute: str, rule: Rule = INTERFACE) -> None:
        self.problem, self.attribute, self.rule = problem, attribute, rule


def read_state(server: Any, names: Sequence[str], old_log: tuple[Entry, ...]) -> ServerState:
    """Return a copy of the state. Its log is `old_log` itself if they are equal. `names` are those of all servers."""
    values: list[Any] = [getattr(server, attribute, ...) for attribute in ATTRIBUTES]
    role, term, vote, log, commit = values
    if role not in ("follower", "candidate", "leader"):
        raise MalformedState('self.role must be "follower", "candidate" or "leader"', "role")
    term, commit = _natural_number(term, "current_term"), _natural_number(commit, "commit_index")
    if vote is not None and vote not in names:
        raise MalformedState("self.voted_for must be the name of a server, or None", "voted_for")
    if type(log) is not list or set(map(type, log)) - {Entry}:
        raise MalformedState("self.log must be a list of Entry", "log")
    new_log = tuple(log)
    if new_log == old_log:
        new_log = old_log
    elif invalid := next(filter(_is_invalid_entry, new_log), None):
        problem = f"self.log has {invalid!r}; it starts empty, and an entry has a term from 1 and a Command or None"
        raise MalformedState(problem, "log")
    return ServerState(role, term, vote, new_log, commit)


def with_snapshot(
    state: ServerState, server: Any, old_log: tuple[Entry, ...], committed: Iterable[Entry]
) -> ServerState:
    """Fill in the entries that the server's snapshot replaces: those of its earlier log, or else the committed ones."""
    index, term = (_natural_number(getattr(server, attribute, ...), attribute) for attribute in SNAPSHOT_ATTRIBUTES)
    source = old_log if term_at(old_log, index) == term else tuple(committed)
    if term_at(source, index) != term:
        problem = f"snapshot_index is {index} and snapshot_term is {term}, but "
        if index > len(source):
            raise MalformedState(f"{problem}that entry is not committed", "snapshot_index", SNAPSHOT_POSITION)
        problem += f"that entry has term {term_at(source, index)}"
        raise MalformedState(problem, "snapshot_term", SNAPSHOT_POSITION)
    log = source[:index] + state.log
    return state._replace(log=old_log if log == old_log else log, snapshot_index=index)


def _natural_number(value: Any, attribute: str) -> int:
    if type(value) is not int or value < 0:
        raise MalformedState(f"self.{attribute} must be an integer from 0", attribute)
    return value


def _is_invalid_entry(entry: Any) -> bool:
    return type(entry.term) is not int or entry.term < 1 or not isinstance(entry.command, Command | None)
