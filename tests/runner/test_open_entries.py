"""`OpenEntries` counts unfinished entries incrementally, and agrees with a scan of all entries."""

from dataclasses import dataclass

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

import swarmsim
from swarmsim.runner.open_entries import OpenEntries
from swarmsim.runner.progress import EntryState
from swarmsim.scenario.language.time_refs import STEADY, TimeRef


@dataclass
class Entry:
    label: str
    at: TimeRef
    when: object = None
    fired: bool = False
    over: bool = False
    has_end: bool = True


def time_ref(anchor: str | None) -> TimeRef:
    return TimeRef(low=0, high=0, anchor=anchor)


def waits(entry: Entry, entries: dict[str, Entry], steady: bool) -> bool:
    """Return whether the entry is waiting, by following its chain of anchors (the reference implementation)."""
    if entry.fired:
        return False
    if entry.when is not None:
        return True
    if entry.at.anchor is None:
        return False
    if entry.at.anchor == STEADY:
        return not steady
    return waits(entries[entry.at.anchor], entries, steady)


@st.composite
def timelines(draw: st.DrawFn) -> dict[str, Entry]:
    """Generate entries that are anchored to nothing, to `steady` or to an earlier entry. Some have a condition."""
    entries: dict[str, Entry] = {}
    for i in range(draw(st.integers(1, 8))):
        anchor = draw(st.sampled_from([None, STEADY, *entries]))
        entries[f"e{i}"] = Entry(f"e{i}", time_ref(anchor), draw(st.sampled_from([None, None, "condition"])))
    return entries


@pytest.mark.slow
@seed(1)
@given(timelines(), st.data())
def test_counts_match_a_scan_of_all_entries(entries: dict[str, Entry], data: st.DataObject) -> None:
    listed = data.draw(st.permutations(list(entries.values())))
    counted = OpenEntries(listed, lambda at: [str(at.anchor)])  # type: ignore[arg-type]
    steady = False
    for _ in range(12):
        unfinished = [entry for entry in entries.values() if not entry.over]
        assert counted.waiting == sum(waits(entry, entries, steady) for entry in unfinished)
        assert counted.under_way == len(unfinished) - counted.waiting
        label = data.draw(st.sampled_from([STEADY, *entries]))
        if label == STEADY:
            steady = True
            counted.mark_steady()
        elif not entries[label].fired and data.draw(st.booleans()):
            entries[label].fired = True
            counted.mark_fired(label)
        else:
            entries[label].over = True
            counted.mark_finished(label)


def test_entries_are_not_polled_repeatedly(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = 0
    over = EntryState.is_finished

    def counting(state: EntryState) -> bool:
        nonlocal asked
        asked += 1
        return bool(over.__get__(state))

    monkeypatch.setattr(EntryState, "is_finished", property(counting))
    timeline = [{"at": f"{i}s", "drain" if i % 2 else "activate": "w1"} for i in range(1, 51)]

    assert swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, timeline=timeline)).passed

    assert 0 < asked <= 2 * len(timeline)
