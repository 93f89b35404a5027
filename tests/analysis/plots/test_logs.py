"""A row for each server: which entries its log holds over time, and which of them it has applied."""

from __future__ import annotations

from collections.abc import Callable
from itertools import combinations
from typing import Any, NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from matplotlib.collections import PolyCollection
from matplotlib.colors import to_rgb

from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import CLASH, LOST, EntrySpan, LogAnomaly, LogHistories
from swarmsim.analysis.plots import style
from swarmsim.analysis.plots.logs import (
    KEYS,
    MARKERS,
    TERM_COLORS,
    UNAPPLIED_HATCH,
    lay_out_logs,
    level_ends,
    logs,
    logs_height,
    merge_spans,
    term_color,
)
from swarmsim.trace.events import DiskWiped, EntriesAppended, EntriesApplied, RaftRestarted, SnapshotInstalled
from swarmsim.trace.recorder import Trace
from .extremes import hundreds_of_terms_and_thousands_of_entries
from .story import Story, figure_8, us
from .test_style import DEFICIENCIES, contrast, distance, linear

END = 60.0


def log_spans(trace: Trace, name: str, end: float = END) -> list[EntrySpan]:
    """Return the spans of the entries that the run wrote, without the five that a pre-formed log starts with."""
    merged = merge_spans(LogHistories(trace, us(end)).logs[name].spans, 1)
    return sorted(entry for entry in merged if entry.last > 5)


def span(first: int, last: int, term: int, start: float, until: float, applied: float | None = None) -> EntrySpan:
    return EntrySpan(first, last, term, us(start), us(until), None if applied is None else us(applied))


def anomalies_of(trace: Trace) -> list[LogAnomaly]:
    return LogHistories(trace, us(END)).anomalies


def panel_texts(trace: Trace) -> list[str]:
    return [t.get_text() for t in logs(trace).texts]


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

    rows = [(entry.first, entry.last, entry.term, entry.applied) for entry in merge_spans(spans, 1)]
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

    spans = merge_spans(LogHistories(trace, us(len(kept))).logs["m1"].spans, 1) if ops else []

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


# ---- bars -------------------------------------------------------------------------------------------------


def test_adjacent_entries_with_the_same_term_and_times_share_a_bar() -> None:
    story = Story(3, 0)
    story.writes(10, "m1", 6, *[2] * 10, 3)
    story.applies(11, "m1", 6, *[2] * 10, 3)

    assert log_spans(story.end(END), "m1") == [span(6, 15, 2, 10, 60, applied=11), span(16, 16, 3, 10, 60, applied=11)]
    assert [(bar.low, bar.high) for bar in lay_out_logs(History(story.trace), us(END)).bars["m1"]] == [(0, 0), (1, 1)]


def test_preformed_entries_are_hidden_unless_the_run_overwrites_their_indices() -> None:
    above, below = Story(3, 0), Story(3, 0)
    above.writes(10, "m1", 6, 2)
    below.writes(10, "m1", 5, 3)

    assert [bar.span for bar in lay_out_logs(History(above.end(END)), us(END)).bars["m2"]] == []
    assert [bar.span for bar in lay_out_logs(History(below.end(END)), us(END)).bars["m2"]] == [
        span(5, 5, 0, 0, 60, applied=0)
    ]


def test_index_has_the_same_height_in_all_rows() -> None:
    """m1 has 6 to 8 in one bar, m2 only 6 and 7: two levels for both."""
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2, 2, 2)
    story.writes(11, "m2", 6, 2, 2)

    layout = lay_out_logs(History(story.end(END)), us(END))

    assert layout.ends == [7, 8]
    assert [(name, bar.low, bar.high) for name, bars in layout.bars.items() for bar in bars] == [
        ("m1", 0, 1),
        ("m2", 0, 0),
    ]


@settings(deadline=None)
@given(
    st.lists(st.lists(st.tuples(st.integers(1, 300), st.integers(1, 9), st.integers(1, 5)), max_size=40), max_size=4),
    st.integers(4, 30),
)
def test_there_are_no_more_levels_than_a_row_has_room_for(spans: list[list[tuple[int, int, int]]], most: int) -> None:
    servers = [sorted(span(first, first + n, term, 0, 1) for first, n, term in server) for server in spans]
    last = max((entry.last for server in servers for entry in server), default=0)

    ends = level_ends(servers, 1, most)

    assert len(ends) <= most
    assert ends == sorted(set(ends))
    assert ends[-1:] == ([last] if last else [])


def test_levels_at_which_a_term_ends_are_kept_if_there_are_too_many() -> None:
    """There are a hundred entries with different start times, and a conflict at index 57."""
    first = [span(i, i, 2, i, 200) for i in range(1, 101)]
    second = [*(span(i, i, 2, i, 200) for i in range(1, 57)), span(57, 57, 3, 90, 200)]

    ends = level_ends([first, second], 1, 10)

    assert {56, 57, 100} <= set(ends)


def test_a_thousand_entries_are_a_few_bars_and_one_label() -> None:
    story = Story(3, 0)
    for k in range(100):
        for name in story.managers:
            story.writes(1 + 0.01 * k, name, 6 + 10 * k, *[2] * 10)

    trace = story.end(END)

    assert len(lay_out_logs(History(trace), us(END)).bars["m1"]) <= 50
    assert panel_texts(trace).count("index 6 to 1005, term 2") == 3


def test_log_with_too_many_terms_is_labeled_with_their_range() -> None:
    assert panel_texts(hundreds_of_terms_and_thousands_of_entries()).count("terms 3 to 302") == 9


def test_height_and_bar_count_are_bounded_for_any_log_size() -> None:
    layout = lay_out_logs(History(hundreds_of_terms_and_thousands_of_entries()), us(610))

    assert logs_height(layout) < 4.5
    assert sum(map(len, layout.bars.values())) < 700


def test_run_without_log_entries_gets_a_note() -> None:
    assert "no log entries in this run" in panel_texts(Story(3, 0).end(END))


# ---- appearance ----


def test_figure_8_shows_the_conflicting_entries_and_their_markers() -> None:
    """The same index has term 2 on some servers and term 3 on others, and both entries are applied."""
    texts = panel_texts(figure_8())

    assert (
        texts.count("index 6, term 2") + texts.count("6: term 2") == 5
    )  # m1 and m2 before and after it is applied, m3 once
    assert texts.count("index 6, term 3") >= 4
    assert {MARKERS[CLASH].label, MARKERS[LOST].label} <= set(texts)


def test_unapplied_entries_are_hatched_and_paler() -> None:
    story = Story(1, 0)
    story.writes(10, "m1", 6, 2)
    story.applies(30, "m1", 6, 2)

    bars = [c for c in logs(story.end(END)).collections if isinstance(c, PolyCollection) and c.get_zorder() == 2]

    spans = {c.get_hatch(): [p.get_extents().intervalx.tolist() for p in c.get_paths()] for c in bars}
    assert spans == {UNAPPLIED_HATCH: [[10, 30]], None: [[30, 60]]}
    assert contrast(linear(term_color(2, False)), linear("white")) < contrast(
        linear(term_color(2, True)), linear("white")
    )


def test_the_log_of_a_host_that_is_off_is_covered_with_grey() -> None:
    story = Story(3, 0)
    story.writes(10, "m2", 6, 2)
    story.crash(20, "m2")
    story.comes_back(40, "m2", last=6)

    axes = logs(story.end(END))

    grey = [c for c in axes.collections if isinstance(c, PolyCollection) and c.get_alpha()]
    assert [(p.get_extents().intervalx.tolist(), p.get_extents().intervaly.tolist()) for p in grey[0].get_paths()] == [
        ([20, 40], [1, 2])
    ]
    assert "off" in panel_texts(story.trace)


def test_legend_has_only_the_keys_that_occur() -> None:
    story = Story(3, 0)
    story.writes(10, "m1", 6, 2)
    plain = panel_texts(story.end(END))
    snapshot = Story(3, 0)
    snapshot.add(10, SnapshotInstalled("m2", 6, 2))

    labels = [key.label for key in (*KEYS.values(), *MARKERS.values())]

    assert [text for text in plain if text in labels] == ["not applied"]
    assert KEYS["snapshot"].label in panel_texts(snapshot.end(END))


def test_legend_has_a_swatch_for_each_term_and_no_state_has_a_color() -> None:
    story = Story(1, 0)
    story.writes(10, "m1", 6, 2, 3, 8)

    assert {"term 2, 8", "term 3"} <= set(panel_texts(story.end(END)))
    assert all(len(set(to_rgb(key.color))) == 1 for key in KEYS.values())
    assert KEYS["applied"].color != "white"  # which means that there is no entry


def test_each_level_has_its_indices_at_the_left_edge() -> None:
    story = Story(1, 0)
    story.writes(10, "m1", 6, 2, 2, 2)
    story.writes(20, "m1", 9, 3)

    assert {"6–8", "9"} <= set(panel_texts(story.end(END)))


def test_text_on_bars_has_enough_contrast() -> None:
    """WCAG 2: 4.5 to 1."""
    for term in range(len(TERM_COLORS) + 1):
        for solid in (False, True):
            assert contrast(linear(style.INK), linear(term_color(term, solid))) >= 4.5


@pytest.mark.parametrize("deficiency", DEFICIENCIES)
def test_term_colors_are_distinguishable_with_color_blindness(deficiency: str) -> None:
    colours = [linear(term_color(term, True)) for term in range(1, len(TERM_COLORS) + 1)]
    seen = [[sum(w * c for w, c in zip(row, rgb, strict=True)) for row in DEFICIENCIES[deficiency]] for rgb in colours]

    for a, b in combinations(seen, 2):
        assert distance(tuple(a), tuple(b)) > 0.09
