"""Chooses the reads of a program that `test --crash-points` disturbs, and describes what happened at one.

Each belongs to a commit, so their number follows the changes and the kinds of read, and not the number of polls.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Any

from swarmsim.analysis.judging.commits import OWN, Commit
from swarmsim.analysis.judging.end_state import PROGRAM, EndState
from swarmsim.api.grouping import group_by
from swarmsim.api.values import Micros
from swarmsim.scenario.language.schema import ProgramCrashPoint
from swarmsim.text import join_and
from ..serve.read_log import EVENTS, SentRead

#: A read that follows a write within this time could also have overtaken the orchestrator.
MAX_RACE: Micros = 100_000
_TEXTS = {
    "fail_read": "At {time}, {side} {commit}, `{read}` failed: the swarm had no leader (status 500).",
    "end_events": "At {time}, the stream of `{read}` ended, so it did not report that {commit}.",
    "early_read": "At {time}, {commit}, and `{read}` was answered before {stage} had reacted.",
    "kill_task": "At {time}, {side} {commit}, the container of {task} died, and `{read}` showed it as not running.",
}


class ReadPoints:
    """The reads of the undisturbed run."""

    def __init__(self, reads: Sequence[SentRead] = ()) -> None:
        self._by_kind = group_by(reads, attrgetter("kind"))

    def find(self, commit: Commit, kind: str, before: bool) -> SentRead | None:
        """Return the last read of a kind before the commit, or the first one after it."""
        reads = self._by_kind.get(kind, [])
        index = bisect_left(reads, commit.at, key=attrgetter("at")) - before
        return reads[index] if 0 <= index < len(reads) else None

    def cases(self, commits: Sequence[Commit]) -> Iterator[tuple[Commit, dict[str, Any], Micros]]:
        """Yield each commit with the keys of a `ProgramCrashPoint` and the time at which that disturbs the program."""
        tried, kinds = set(), sorted(self._by_kind.keys() - {EVENTS})
        for commit in sorted(commit for commit in commits if not commit.changes_nothing):
            if commit.rank != OWN and self.find(commit, EVENTS, before=True):
                yield commit, {"effect": "end_events", "read": EVENTS}, commit.at
            nearest = [read for before in (True, False) for kind in kinds if (read := self.find(commit, kind, before))]
            racing = [read for read in nearest if read.shows_tasks and 0 <= read.at - commit.at <= MAX_RACE]
            if commit.rank == OWN and racing:
                first = min(racing, key=attrgetter("at"))
                for before in (True, False):
                    yield commit, {"effect": "early_read", "read": first.kind, "before": before}, commit.at
            for read in nearest:
                if (read.kind, read.number) not in tried:
                    tried.add((read.kind, read.number))
                    for effect in ("fail_read", "kill_task") if read.victims else ("fail_read",):
                        yield commit, {"effect": effect, "read": read.kind, "before": read.at < commit.at}, read.at

    def settings(self, point: ProgramCrashPoint, commit: Commit) -> tuple[dict[str, Any], Micros] | None:
        """Return the keys with which the server finds the point's read, and its time. None means that there is none."""
        if point.effect in ("end_events", "early_read"):
            return {"at": f"{commit.at - 1}us"}, commit.at
        read = self.find(commit, point.read, point.before)
        if read is None or (point.effect == "kill_task" and not read.victims):
            return None
        task = read.victims.get(commit.target) or min(read.victims.values(), default="")
        return {"number": read.number, "task": task}, read.at


def is_at_read(point: ProgramCrashPoint) -> bool:
    return point.effect in _TEXTS


def describe_read(point: ProgramCrashPoint, at: Micros, commit: str, state: EndState) -> str:
    """Say what the program got, and what it then wrote. `commit` describes the write that the point belongs to."""
    side, stage = ("before", "the orchestrator") if point.before else ("after", "the scheduler")
    fields = {"time": f"{at / 1e6:.3f} s", "read": point.read, "task": point.task}
    text = _TEXTS[point.effect].format(**fields, commit=commit, side=side, stage=stage)
    later = [write for write in state.main_writes() if write.writer == PROGRAM and write.at > at]
    telling = [write for write in later if write.fact.is_telling] or later
    actions = join_and([state.describe_write(write) for write in telling[:2]]) if telling else "changed nothing more"
    return f"{text} The program then {actions}."
