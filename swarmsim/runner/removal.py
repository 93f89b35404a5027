"""Removes entries from the scenario of a finished run, and changes as little else as possible.

The other entries keep their labels. Their selectors are resolved afresh, and they have the random streams that they
would have in the edited file.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from swarmsim.analysis.checks.cause import WrittenEntry
from swarmsim.analysis.history.entries import EntryHistory
from swarmsim.api.grouping import group_by
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.language.resolved import Expectation, TimelineEntry
from swarmsim.scenario.language.selectors import TargetOf, flatten
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.scenario.loader import Scenario


def written_entries(scenario: Scenario) -> list[WrittenEntry]:
    """Return the items of `timeline`."""
    items = []
    for index, (first, *_) in group_by(scenario.timeline, lambda entry: entry.index).items():
        name = first.step.runbook if first.step and first.step.runbook else first.label
        items.append(WrittenEntry(index, str(name), scenario.line(("timeline", index))))
    return items


def premises(scenario: Scenario, e: Expectation) -> set[int]:
    """Return the positions of the entries that an expectation names, or whose requests, service or update it needs."""
    names = [time.entry for time in (e.after, e.from_, e.until) if time is not None and time.entry]
    names += [part.entry for part in (*flatten(e.target), *flatten(e.nodes)) if isinstance(part, TargetOf)]
    positions = {scenario.anchors.find(name).index for name in names}
    moments = {entry.index: entry for entry in scenario.timeline if entry.names_moment}
    pending = list(positions)
    while pending:  # a moment also stands for the entry from which it is awaited
        if (moment := moments.get(pending.pop())) and moment.at.entry:
            pending.append(scenario.anchors.find(moment.at.entry).index)
            positions.add(pending[-1])
    for entry in scenario.timeline:
        creates_subject = entry.verb == "create" and entry.targets.get("create") == e.target
        updates_subject = e.property == "update" and e.value != "none" and _may_update(entry, e.target)
        if creates_subject or updates_subject or (entry.verb == "request" and e.property == "lost"):
            positions.add(entry.index)
    return positions


def _may_update(entry: TimelineEntry, service: str) -> bool:
    return entry.verb == "deploy" or (entry.verb in ("update", "rollback") and entry.targets[entry.verb] == service)


def with_their_repairs(scenario: Scenario, history: EntryHistory, positions: Collection[int]) -> list[TimelineEntry]:
    """Return the entries at these positions, and each `recover` or `heal` that ended only their faults."""
    labels = {entry.label for entry in scenario.timeline if entry.index in positions}
    labels |= {repair for repair, faults in history.repairs.items() if faults and labels.issuperset(faults)}
    return [entry for entry in scenario.timeline if entry.label in labels]


def without(scenario: Scenario, history: EntryHistory, removed: Collection[TimelineEntry]) -> Scenario:
    """Return the scenario without these entries, and without the expectations that name them.

    An entry that waited for one of them counts from the time at which that wait ended. If it never did, it goes too,
    and so does a moment.
    """
    labels, positions = {entry.label for entry in removed}, {entry.index for entry in removed}
    ordinals = {(entry.verb, entry.ordinal) for entry in removed}
    timeline, never_due = [], []
    for entry in scenario.timeline:
        if entry.label in labels:
            continue
        if earlier := sum(verb == entry.verb and ordinal < entry.ordinal for verb, ordinal in ordinals):
            entry = replace(entry, ordinal=entry.ordinal - earlier)
        at = entry.at
        awaited = scenario.anchors.awaited(str(at.anchor)) if at.entry else []
        times = history.ended if at.at_end else history.began
        if labels.isdisjoint(awaited):
            timeline.append(entry)
        elif not entry.names_moment and all(label in times for label in awaited):
            since = max(times[label] for label in awaited)
            timeline.append(replace(entry, at=TimeRef(None, since + at.low, since + at.high)))
        else:
            never_due.append(entry)
    if never_due:
        return without(scenario, history, [*removed, *never_due])
    expect = [e for e in scenario.expect if positions.isdisjoint(premises(scenario, e))]
    return scenario.copy_with(timeline=timeline, expect=expect)


def as_edited(whole: Scenario, reduced: Scenario, kept_times: Sequence[tuple[TimelineEntry, Micros]]) -> Scenario:
    """Load the file again with only the items that `reduced` has. Raise `ScenarioError` if a user could not."""
    timeline = {entry.index: whole.data["timeline"][entry.index] for entry in reduced.timeline}
    for entry, at in reversed(kept_times):
        keys = {key: value for key, value in timeline[entry.index].items() if key not in ("when", "wait")}
        timeline[entry.index] = keys | {"at": format_duration(at)}
    expect = [whole.data["expect"][index] for index in dict.fromkeys(e.index for e in reduced.expect)]
    return whole.but(timeline=[timeline[index] for index in sorted(timeline)], expect=expect)


def without_condition(scenario: Scenario, history: EntryHistory, entry: TimelineEntry) -> Scenario:
    """Return the scenario in which an entry no longer waits for its `when`, but begins when it did in the run."""
    began = history.began[entry.label]
    ranges = ((entry.at.low, entry.at.high), entry.wait)
    fixed = replace(entry, at=TimeRef(None, began, began), when=None, has_own_at=True, unused_ranges=ranges)
    return scenario.copy_with(timeline=[fixed if other is entry else other for other in scenario.timeline])
