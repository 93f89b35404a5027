"""Resolves a scenario's expectations against a run: anchors become microseconds, and selectors become node names.

An anchor such as `crash` or `crash.end` names the start or end of a timeline entry. An entry starts when its fault
starts or its step is sent. An entry that is repeated, or applied to a few nodes at a time, has several *batches*.
Protocols such as `ScenarioLike` describe the scenario's types, so that this module need not import them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Protocol

from swarmsim.api.values import Micros
from ..history import History
from .verdict import BoundExpectation, Counts, EntryToCheck


class TimePointLike(Protocol):
    @property
    def anchor(self) -> str | None: ...
    @property
    def low(self) -> Micros: ...
    @property
    def entry(self) -> str | None: ...
    @property
    def at_end(self) -> bool: ...


class ExpectationLike(Protocol):
    """The fields of `scenario.language.resolved.Expectation`."""

    line: int
    text: str
    subject: str
    target: Any
    aspect: str
    counts: Counts | None
    state: str
    error: str
    within: tuple[Micros, Micros] | None
    after: Any
    from_: Any
    until: Any
    bound: Micros | None
    waived: bool
    check: str
    nothing_happens: bool
    must_last: bool
    restored_within: Micros | None
    batches: tuple[Any, ...]


class ScenarioLike(Protocol):
    """The parts of `scenario.loader.Scenario` that checks need: its expectations, its timeline and its anchors."""

    @property
    def expect(self) -> Sequence[Any]: ...
    @property
    def timeline(self) -> Sequence[Any]: ...
    @property
    def anchors(self) -> Any: ...


class ScenarioBinding:
    """A resolver of a scenario's names and times. Call `expectations` and `entries` only after the run."""

    def __init__(self, scenario: ScenarioLike, history: History) -> None:
        self.scenario = scenario
        self.entry_history = history.entries
        self.history = history

    def entries(self) -> list[EntryToCheck]:
        return [
            EntryToCheck(e.label, e.line, getattr(e.action, "refused", None) or "", is_request=e.verb == "api")
            for e in self.scenario.timeline
        ]

    def expectations(self) -> list[BoundExpectation]:
        return [replace(self._bind(source), batches=self._batches(source)) for source in self.scenario.expect]

    def _batches(self, source: ExpectationLike) -> tuple[tuple[str, BoundExpectation], ...]:
        """Bind the expectation once per batch. Each batch leaves out the nodes that only other batches affected."""
        bound = [(anchor.entry, self._bind(source, anchor)) for anchor in source.batches]
        if source.subject != "node":
            return tuple(bound)
        all_affected = {name for label, _ in bound for name in self.entry_history.affected_nodes.get(label, ())}
        batches = []
        for label, e in bound:
            skipped = all_affected.difference(self.entry_history.affected_nodes.get(label, ()))
            names = tuple(name for name in e.names if name not in skipped)
            if names or e.missing:
                batches.append((label, replace(e, names=names)))
        return tuple(batches)

    def _bind(self, source: ExpectationLike, batch: TimePointLike | None = None) -> BoundExpectation:
        """Resolve one expectation. `batch` replaces `after`, including in a `.target` that names the same entry."""
        missing: list[str] = []  # the reasons why a time or a name could not be resolved
        renamed = {} if batch is None else {source.batches[0].entry: batch.entry}
        names = self._resolve_names(source, missing, renamed)
        after = self._resolve_time(batch or source.after, missing)
        from_ = self._resolve_time(source.from_, missing)
        until = self._resolve_time(source.until, missing)
        if source.restored_within is not None and (anchor := batch or source.after) and anchor.entry:
            from_ = self.entry_history.began.get(self.scenario.anchors.find(anchor.entry).label)
        expected: Counts | str | None = source.counts if source.counts is not None else source.state or source.check
        return BoundExpectation(
            subject=source.subject,
            names=names,
            property=source.aspect,
            expected=expected,
            text=source.text,
            line=source.line,
            within=source.within,
            after=after,
            from_=from_ or 0,
            until=until,
            at_end=source.after is None and source.from_ is None and source.until is None,
            error=source.error,
            bound=source.bound,
            waived=source.waived,
            missing=missing[0] if missing else "",
            state=source.state,
            nothing_happens=source.nothing_happens,
            must_last=source.must_last,
            restored_within=source.restored_within,
        )

    def condition(self, source: Any) -> BoundExpectation:
        """Bind a trigger's condition, using the names that can be resolved so far."""
        return self._bind(source)

    def _resolve_time(self, point: TimePointLike | None, missing: list[str]) -> Micros | None:
        if point is None:
            return None
        at: Micros | None = 0
        if point.entry is not None:
            label = self.scenario.anchors.find(point.entry).label
            at = (self.entry_history.ended if point.at_end else self.entry_history.began).get(label)
            if at is None:
                missing.append(self._why_unresolved(label, point))
        elif point.anchor is not None:
            at = self.entry_history.steady_at
            if at is None:
                missing.append("`steady` was never reached")
        return None if at is None else at + point.low

    def _why_unresolved(self, label: str, point: TimePointLike) -> str:
        if point.at_end and label not in self.entry_history.not_fired:
            return f"`{label}` did not end before the run did"
        return self._did_not_fire(label)

    def _resolve_names(
        self, source: ExpectationLike, missing: list[str], renamed: Mapping[Any, Any]
    ) -> tuple[str, ...]:
        if source.target is None:
            return ()
        if isinstance(source.target, str):
            return (self._resolve_service(source.target) if source.subject == "service" else source.target,)
        names: dict[str, None] = {}
        for part in _flatten(source.target):
            entry = getattr(part, "entry", None)
            if entry is None:
                names.update(dict.fromkeys(part.names))
                continue
            label = self.scenario.anchors.find(entry).label
            label = renamed.get(label, label)
            if label in self.entry_history.affected_nodes:
                names.update(dict.fromkeys(self.entry_history.affected_nodes[label]))
            else:
                missing.append(self._did_not_fire(label))
        return tuple(names)

    def _resolve_service(self, name: str) -> str:
        """Expand a short name (web) to the full one (shop_web), if the user's command has created that service."""
        if getattr(self.scenario, "command", None) is None or name in self.scenario.services:  # type: ignore[attr-defined]
            return name
        names = self.history.services.by_name
        matches = [full for full in names if full.endswith(f"_{name}")]
        return matches[0] if len(matches) == 1 and name not in names else name

    def _did_not_fire(self, label: str) -> str:
        reason = self.entry_history.not_fired.get(label)
        return f"`{label}` did not fire: {reason}" if reason is not None else f"`{label}` did not fire"


def _flatten(selector: Any) -> Iterable[Any]:
    parts = getattr(selector, "parts", None)
    return [leaf for part in parts for leaf in _flatten(part)] if parts is not None else [selector]
