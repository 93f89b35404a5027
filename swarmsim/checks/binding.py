"""From a scenario's words to what the evaluators take: moments become microseconds, selectors become names.

An entry began when its fault started or its step was sent. The scenario is known by its shape alone (`ScenarioLike`),
because checks stand below the language.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Protocol

from ..api.values import Micros
from ..history import History
from .verdict import Counts, Entry, Expectation


class MomentLike(Protocol):
    @property
    def anchor(self) -> str | None: ...
    @property
    def low(self) -> Micros: ...
    @property
    def entry(self) -> str | None: ...
    @property
    def at_end(self) -> bool: ...


class ExpectedLike(Protocol):
    """`scenario.schema.Expectation`."""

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
    """`scenario.loader.Scenario`: what it expects, its entries, and which entry an anchor means."""

    @property
    def expect(self) -> Sequence[Any]: ...
    @property
    def timeline(self) -> Sequence[Any]: ...
    @property
    def moments(self) -> Any: ...


class Binding:
    """Finds names and moments in the history; `expectations` and `entries` are for after the run."""

    def __init__(self, scenario: ScenarioLike, history: History) -> None:
        self.scenario = scenario
        self.happened = history.entries
        self.history = history

    def entries(self) -> list[Entry]:
        timeline = self.scenario.timeline
        return [Entry(e.label, e.line, getattr(e.what, "refused", None) or "", e.verb == "api") for e in timeline]

    def expectations(self) -> list[Expectation]:
        return [replace(self._bind(words), batches=self._batches(words)) for words in self.scenario.expect]

    def _batches(self, words: ExpectedLike) -> tuple[tuple[str, Expectation], ...]:
        """Bind the expectation once for each batch. A node that some batches hit is left out of the others."""
        every = [(moment.entry, self._bind(words, moment)) for moment in words.batches]
        if words.subject != "node":
            return tuple(every)
        hit_by_any = {name for label, _ in every for name in self.happened.hit.get(label, ())}
        batches = []
        for label, e in every:
            skipped = hit_by_any.difference(self.happened.hit.get(label, ()))
            names = tuple(name for name in e.names if name not in skipped)
            if names or e.missing:
                batches.append((label, replace(e, names=names)))
        return tuple(batches)

    def _bind(self, words: ExpectedLike, batch: MomentLike | None = None) -> Expectation:
        """`batch` takes the place of `after`, also in a `.target` that names the same entry."""
        missing: list[str] = []
        renamed = {} if batch is None else {words.batches[0].entry: batch.entry}
        names = self._names(words, missing, renamed)
        after, from_, until = (self._moment(m, missing) for m in (batch or words.after, words.from_, words.until))
        wanted: Counts | str | None = words.counts if words.counts is not None else words.state or words.check
        return Expectation(
            words.subject,
            names,
            words.aspect,
            wanted,
            words.text,
            words.line,
            words.within,
            after,
            from_ or 0,
            until,
            words.after is None and words.from_ is None and words.until is None,
            words.error,
            words.bound,
            words.waived,
            missing[0] if missing else "",
            state=words.state,
            nothing_happens=words.nothing_happens,
            must_last=words.must_last,
            restored_within=words.restored_within,
        )

    def condition(self, words: Any) -> Expectation:
        """What a trigger waits for, with the names that can be found by now."""
        return self._bind(words)

    def _moment(self, moment: MomentLike | None, missing: list[str]) -> Micros | None:
        if moment is None:
            return None
        at: Micros | None = 0
        if moment.entry is not None:
            label = self.scenario.moments.find(moment.entry).label
            at = (self.happened.ended if moment.at_end else self.happened.began).get(label)
            if at is None:
                missing.append(self._never(label, moment))
        elif moment.anchor is not None:
            at = self.happened.steady_at
            if at is None:
                missing.append("`steady` was never reached")
        return None if at is None else at + moment.low

    def _never(self, label: str, moment: MomentLike) -> str:
        if moment.at_end and label not in self.happened.not_fired:
            return f"`{label}` did not end before the run did"
        return self._did_not_fire(label)

    def _names(self, words: ExpectedLike, missing: list[str], renamed: Mapping[Any, Any]) -> tuple[str, ...]:
        if words.target is None:
            return ()
        if isinstance(words.target, str):
            return (self._service(words.target) if words.subject == "service" else words.target,)
        names: dict[str, None] = {}
        for part in _flat(words.target):
            entry = getattr(part, "entry", None)
            if entry is None:
                names.update(dict.fromkeys(part.names))
                continue
            label = self.scenario.moments.find(entry).label
            label = renamed.get(label, label)
            if label in self.happened.hit:
                names.update(dict.fromkeys(self.happened.hit[label]))
            else:
                missing.append(self._did_not_fire(label))
        return tuple(names)

    def _service(self, name: str) -> str:
        """`web` stands for `shop_web`, if the user's command has created that."""
        if getattr(self.scenario, "command", None) is None or name in self.scenario.services:  # type: ignore[attr-defined]
            return name
        names = self.history.services.by_name
        found = [full for full in names if full.endswith(f"_{name}")]
        return found[0] if len(found) == 1 and name not in names else name

    def _did_not_fire(self, label: str) -> str:
        reason = self.happened.not_fired.get(label)
        return f"`{label}` did not fire: {reason}" if reason is not None else f"`{label}` did not fire"


def _flat(selector: Any) -> Iterable[Any]:
    parts = getattr(selector, "parts", None)
    return [leaf for part in parts for leaf in _flat(part)] if parts is not None else [selector]
