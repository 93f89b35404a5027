"""Which entries each server's log holds over time, and which of them it has applied."""

from collections.abc import Callable
from typing import Any, NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.history.logs import CLASH, LOST, EntrySpan, LogAnomaly, LogHistories
from swarmsim.trace.events import DiskWiped, EntriesAppended, EntriesApplied, RaftRestarted, SnapshotInstalled
from swarmsim.trace.recorder import Trace
from .story import Story, figure_8, us

END = 60.0


def log_spans(trace: Trace, name: str, end: float = END) -> list[EntrySpan]:
    """Return the spans of the entries that the run wrote, without the five that a pre-formed log starts with."""
    merged = merge_spans(LogHistories(trace, us(end)).logs[name].spans)
    return sorted(entry for entry in merged if entry.last > 5)


def span(first: int, last: int, term: int, start: float, until: float, applied: float | None = None) -> EntrySpan:
    return EntrySpan(first, last, term, us(start), us(until), None if applied is None else us(applied))


def anomalies_of(trace: Trace) -> list[LogAnomaly]:
    return LogHistories(trace, us(END)).anomalies


def merge_spans(spans: list[EntrySpan]) -> list[EntrySpan]:
    """Join the spans of consecutive entries that have the same term and times."""
    merged: list[EntrySpan] = []
    for each in sorted(spans, key=lambda each: (repr(each[2:]), each.first)):
        if merged and merged[-1][2:] == each[2:] and merged[-1].last == each.first - 1:
            merged[-1] = merged[-1]._replace(last=each.last)
        else:
            merged.append(each)
    return merged


# ---- log contents ----


def test_an_entry_lasts_from_durable_to_overwritten_or_the_end() -> None:
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2, 2, 2)
    story.writes(30, "m1", 7, 3)

    assert log_spans(story.end(END), "m1") == [span(6, 6, 2, 10, 60), span(7, 7, 3, 30, 60), span(7, 8, 2, 10, 30)]


def test_rewritten_entry_keeps_its_span_and_later_entries_are_truncated() -> None:
    """EntriesAppended replaces everything from its first index on (a follower without `cut-conflicts-only`)."""
    story = Story(3, 0)
    story.writes(10, "m2", 6, 2, 2)
    story.writes(20, "m2", 6, 2)

    assert log_spans(story.end(END), "m2") == [span(6, 6, 2, 10, 60), span(7, 7, 2, 10, 20)]


def test_entry_applied_before_it_is_durable_counts_as_applied_once_it_is_written() -> None:
    """A leader may commit with others' acknowledgements while its own disk is slow (Raft dissertation, 10.2.1)."""
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2)
    story.applies(11, "m1", 6, 2, 2)
    story.writes(12, "m1", 7, 2)

    assert log_spans(story.end(END), "m1") == [span(6, 6, 2, 10, 60, applied=11), span(7, 7, 2, 12, 60, applied=12)]


def test_applying_a_different_term_does_not_mark_the_logged_entry_as_applied() -> None:
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2)
    story.applies(11, "m1", 6, 3)

    assert log_spans(story.end(END), "m1") == [span(6, 6, 2, 10, 60)]


def test_a_restart_with_a_shorter_log_has_lost_the_end() -> None:
    story = Story(3, 0)
    story.writes(10, "m2", 6, 2, 2, 2)
    story.crash(20, "m2")
    story.comes_back(30, "m2", last=6)

    assert log_spans(story.end(END), "m2") == [span(6, 6, 2, 10, 60), span(7, 8, 2, 10, 30)]


def test_restart_may_find_entries_that_reached_the_disk_during_the_crash() -> None:
    """The event has only the last term. If the previous known entry has that term too, so do all in between."""
    same_term, later_term = Story(3, 0), Story(3, 0)
    for story, term in ((same_term, 2), (later_term, 4)):
        story.writes(10, "m2", 6, 2)
        story.add(30, RaftRestarted("m2", 4, "", 5, 8, term))

    assert log_spans(same_term.end(END), "m2") == [span(6, 6, 2, 10, 60), span(7, 8, 2, 30, 60)]
    assert log_spans(later_term.end(END), "m2")[1:] == [span(7, 7, 0, 30, 60), span(8, 8, 4, 30, 60)]


def test_restart_may_find_its_last_entry_overwritten_during_the_crash() -> None:
    story = Story(3, 0)
    story.writes(10, "m2", 6, 2)
    story.add(30, RaftRestarted("m2", 3, "", 5, 6, 3))

    assert log_spans(story.end(END), "m2") == [span(6, 6, 2, 10, 30), span(6, 6, 3, 30, 60)]


def test_snapshot_replaces_the_whole_log() -> None:
    story = Story(3, 0)
    story.writes(10, "m3", 6, 2)
    story.add(20, SnapshotInstalled("m3", 40, 3))
    story.writes(30, "m3", 41, 3)

    assert log_spans(story.end(END), "m3") == [
        EntrySpan(1, 40, 3, us(20), us(60), us(20), snapshot=True),
        span(6, 6, 2, 10, 20),
        span(41, 41, 3, 30, 60),
    ]


def test_a_wiped_disk_has_no_log() -> None:
    story = Story(3, 0)
    story.writes(10, "m3", 6, 2)
    story.add(20, DiskWiped("m3", ("agent",)))
    story.add(30, DiskWiped("m3", ("agent", "raft")))

    assert log_spans(story.end(END), "m3") == [span(6, 6, 2, 10, 30)]


def test_initial_logs_are_prefixes_of_one_log_and_reveal_each_others_terms() -> None:
    trace = Trace()
    for name, last in (("m1", 8), ("m2", 6), ("m3", 3)):
        trace.record(RaftRestarted(name, 2, "m1", 6, last, 1 if last == 3 else 2), 0, 0)

    spans = LogHistories(trace, us(1)).logs["m1"].spans

    rows = [(entry.first, entry.last, entry.term, entry.applied) for entry in sorted(merge_spans(spans))]
    assert rows == [(1, 2, 0, 0), (3, 3, 1, 0), (4, 5, 0, 0), (6, 6, 2, 0), (7, 8, 2, None)]


class ReferenceLog(NamedTuple):
    """A log as a list of terms, of which the first `base` come from a snapshot. Term 0 means unknown."""

    terms: list[int]
    base: int = 0

    def cut(self, last: int) -> ReferenceLog:
        return ReferenceLog(self.terms[:last], self.base) if last >= self.base else ReferenceLog([0] * last, last)


@settings(deadline=None)
@given(st.lists(st.tuples(st.sampled_from("wwwasrx"), st.integers(1, 9), st.integers(1, 4)), max_size=30))
def test_entry_spans_match_a_list_of_terms_at_each_second(ops: list[tuple[str, int, int]]) -> None:
    """The reference keeps a copy of the whole log for each second."""
    trace = Trace()
    kept = [ReferenceLog([])]
    for second, op in enumerate(ops, 1):
        event, log = OPERATIONS[op[0]](kept[-1], second, *op[1:])
        trace.record(event, us(second), 0)
        kept.append(log)

    spans = merge_spans(LogHistories(trace, us(len(kept))).logs["m1"].spans) if ops else []

    for second, log in enumerate(kept):
        present = [(i, x.term) for x in spans if x.start <= us(second) < x.until for i in range(x.first, x.last + 1)]
        assert sorted(present) == list(enumerate(log.terms, 1))


def write(log: ReferenceLog, second: int, index: int, count: int) -> tuple[Any, ReferenceLog]:
    """Write a new leader's entries or, if `count` is odd, rewrite existing ones."""
    first = max(1, min(index, len(log.terms) + 1))
    known = log.terms[first - 1 : first - 1 + count] if count % 2 and first > log.base else []
    terms = known or [second] * count
    kept = log.cut(first - 1)
    return EntriesAppended("m1", second, first, tuple(terms)), ReferenceLog(kept.terms + terms, kept.base)


def restart(log: ReferenceLog, second: int, index: int, _: int) -> tuple[Any, ReferenceLog]:
    kept = log.cut(min(index, len(log.terms)))
    last_term = kept.terms[-1] if kept.terms else 0
    return RaftRestarted("m1", second, "", 0, len(kept.terms), last_term), kept


OPERATIONS: dict[str, Callable[[ReferenceLog, int, int, int], tuple[Any, ReferenceLog]]] = {
    "w": write,
    "r": restart,
    "a": lambda log, second, index, _: (EntriesApplied("m1", second, 1, tuple(log.terms[:index])), log),
    "s": lambda log, second, index, _: (SnapshotInstalled("m1", index, second), ReferenceLog([second] * index, index)),
    "x": lambda log, second, index, _: (DiskWiped("m1", ("raft",)), ReferenceLog([])),
}


# ---- anomalies ----


def test_a_contradiction_and_the_loss_of_a_committed_entry_are_marked() -> None:
    """Raft Figure 8 (d): m5's entry of term 3 replaces an entry of term 2 that three servers have applied."""
    trace = figure_8()

    anomalies = [(sign.server, sign.at / 1e6, sign.first, sign.kind) for sign in anomalies_of(trace)]

    lost = [("m2", 5.7, 6, LOST), ("m3", 5.7, 6, LOST)]  # m4 never had it
    assert anomalies == [*lost, *((name, 5.8, 6, CLASH) for name in ("m5", "m2", "m3", "m4"))]


def test_overwriting_an_unapplied_entry_is_not_an_anomaly() -> None:
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2, 2)
    story.writes(20, "m1", 6, 3)
    story.applies(21, "m1", 6, 3)

    assert not anomalies_of(story.end(END))


@pytest.mark.parametrize(
    "event",
    [RaftRestarted("m2", 2, "", 5, 6), SnapshotInstalled("m2", 6, 2), DiskWiped("m2", ("raft",))],
    ids=lambda event: type(event).__name__,
)
def test_losing_an_entry_that_another_server_applied_is_an_anomaly(event: object) -> None:
    story = Story(3, 0)
    for name in ("m1", "m2"):
        story.writes(10, name, 6, 2, 2)
    story.applies(11, "m1", 6, 2, 2)
    story.add(20, event)

    first = 6 if isinstance(event, DiskWiped) else 7
    assert anomalies_of(story.end(END)) == [LogAnomaly("m2", us(20), first, LOST)]


def test_installing_an_older_snapshot_loses_entries() -> None:
    story = Story(3, 0)
    story.add(20, SnapshotInstalled("m3", 40, 2))
    story.add(30, SnapshotInstalled("m3", 11, 2))

    assert anomalies_of(story.end(END)) == [LogAnomaly("m3", us(30), 12, LOST)]
