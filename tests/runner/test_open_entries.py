"""Entries that are not over are counted as things change, and the counts are what asking each of them would give."""

from __future__ import annotations

from dataclasses import dataclass

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

import swarmsim
from swarmsim.runner.open_entries import OpenEntries
from swarmsim.runner.timeline import EntryState
from swarmsim.scenario.time_refs import STEADY, TimeRef


@dataclass
class Entry:
    label: str
    at: TimeRef
    when: object = None
    begun: bool = False
    over: bool = False


def moment(anchor: str | None) -> TimeRef:
    return TimeRef(low=0, high=0, anchor=anchor)


def waits(entry: Entry, entries: dict[str, Entry], steady: bool) -> bool:
    """The obvious way: from entry to anchor, up to what it hangs on in the end."""
    if entry.begun:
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
    """Each entry hangs on nothing, on `steady`, or on an earlier one; some have a condition."""
    entries: dict[str, Entry] = {}
    for i in range(draw(st.integers(1, 8))):
        anchor = draw(st.sampled_from([None, STEADY, *entries]))
        entries[f"e{i}"] = Entry(f"e{i}", moment(anchor), draw(st.sampled_from([None, None, "condition"])))
    return entries


@seed(1)
@given(timelines(), st.data())
def test_the_counts_are_those_of_asking_every_entry(entries: dict[str, Entry], data: st.DataObject) -> None:
    listed = data.draw(st.permutations(list(entries.values())))
    counted = OpenEntries(listed, lambda at: str(at.anchor))  # type: ignore[arg-type]
    steady = False
    for _ in range(12):
        left = [entry for entry in entries.values() if not entry.over]
        assert counted.waiting == sum(waits(entry, entries, steady) for entry in left)
        assert counted.under_way == len(left) - counted.waiting
        what = data.draw(st.sampled_from([STEADY, *entries]))
        if what == STEADY:
            steady = True
            counted.mark_steady()
        elif not entries[what].begun and data.draw(st.booleans()):
            entries[what].begun = True
            counted.mark_fired(what)
        else:
            entries[what].over = True
            counted.mark_finished(what)


def test_no_entry_is_asked_again_and_again_whether_it_is_over(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = 0
    over = EntryState.is_finished

    def counting(fate: EntryState) -> bool:
        nonlocal asked
        asked += 1
        return bool(over.__get__(fate))

    monkeypatch.setattr(EntryState, "is_finished", property(counting))
    timeline = [{"at": f"{i}s", "drain" if i % 2 else "activate": "w1"} for i in range(1, 51)]

    assert swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, timeline=timeline)).passed

    assert 0 < asked <= 2 * len(timeline)
