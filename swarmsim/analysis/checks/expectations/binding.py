"""Resolves a scenario's expectations against a run: anchors become microseconds, and selectors become node names.

An anchor such as `crash` or `crash.end` names the start or end of a timeline entry. An entry starts when its fault
starts or its step is sent. An entry that is repeated, or applied to a few nodes at a time, has several *batches*.
"""

from dataclasses import replace
from typing import Any, Protocol

from swarmsim.analysis.history import History
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros
from swarmsim.scenario.language.expectation import Expectation
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.text import format_seconds
from swarmsim.trace.events import ObjectChanged
from ..verdict import Batch, BoundExpectation, EntryToCheck

_NEED_ROUTES = ("reachable_within", "serving", "lost")
#: Routes and requests are computed from the trace, which has the faults but not the settings of the network.
_DEAD_LINK = "routes ignore a loss of 100% under `cluster.network.links`; write it as a `loss` fault at 0s"


class ScenarioLike(Protocol):
    """The fields of `scenario.loader.Scenario` that checks need. That class imports the cluster, and they must not."""

    expect: list[Expectation]
    timeline: list[Any]
    anchors: Any
    duration: Micros | None
    services: dict[str, Any]
    known: Any
    components: tuple[type, ...]
    command: Any
    by_invariants: bool
    keeps_standard_checks: bool
    link_overrides: tuple[Any, ...]

    @property
    def has_rates(self) -> bool: ...


class ScenarioBinding:
    """A resolver of a scenario's names and times. Call `expectations` and `entries` only after the run."""

    def __init__(self, scenario: ScenarioLike, history: History) -> None:
        self.scenario = scenario
        self.entry_history = history.entries
        self.history = history

    def entries(self) -> list[EntryToCheck]:
        entries = []
        for entry in self.scenario.timeline:
            if entry.rate is not None:
                continue  # some seeds draw no failure
            refused = getattr(entry.action, "refused", None) or ""  # only steps have this key
            turn = entry.step.turn if entry.step else ()
            entries.append(
                EntryToCheck(
                    entry.label, entry.line, refused, is_request=entry.verb == "api", round=entry.round, turn=turn
                )
            )
        return entries

    def expectations(self) -> list[BoundExpectation]:
        expectations = [replace(self._bind(source), batches=self._batches(source)) for source in self.scenario.expect]
        if any(link.loss == 1 for link in self.scenario.link_overrides):
            return [replace(e, not_measured=_DEAD_LINK) if e.property in _NEED_ROUTES else e for e in expectations]
        return expectations

    def _batches(self, source: Expectation) -> tuple[Batch, ...]:
        """Bind the expectation once per batch. Each batch leaves out the nodes that only other batches affected."""
        batches = []
        for anchor in source.batches:
            assert anchor.entry is not None, f"`{source.text}`: the batch at {anchor} belongs to no entry"
            batches.append(Batch(anchor.entry, self._bind(source, anchor)))
        if source.subject != "node" or source.is_moment:
            return tuple(batches)
        affected_by = self.entry_history.affected_nodes
        all_affected = {name for batch in batches for name in affected_by.get(batch.label, ())}
        narrowed = []
        for label, e in batches:
            skipped = all_affected.difference(affected_by.get(label, ()))
            names = tuple(name for name in e.names if name not in skipped)
            if names or e.missing:
                narrowed.append(Batch(label, replace(e, names=names)))
        return tuple(narrowed)

    def condition(self, source: Expectation) -> BoundExpectation:
        """Bind a trigger's condition, using the names that can be resolved so far."""
        return self._bind(source)

    def _bind(self, source: Expectation, batch: TimeRef | None = None) -> BoundExpectation:
        """Resolve one expectation. `batch` replaces `after`, including in a `.target` of the same entry or runbook."""
        missing: list[str] = []  # the reasons why a time or a name could not be resolved
        anchor = batch or source.after
        names = self._resolve_names(source, batch, missing)
        events = self.events(source.target, missing) if source.subject == "event" else None
        nodes = None if source.nodes is None or events else self._resolve_nodes(source.nodes, batch, missing)
        seen_by = None if source.seen_by is None else self._resolve_nodes(source.seen_by, batch, missing)
        # A node does not observe itself, so the only observer is judged only if no other node is named. It then fails.
        names = tuple(name for name in names if seen_by != (name,)) or names
        after = self.resolve_time(anchor, missing)
        duration = self.scenario.anchors.duration
        if source.is_moment and after is not None and duration is not None and after > duration:
            # A run with rates or rounds goes on after its `duration`, but without further failures.
            missing.append(f"{format_seconds(after)} is beyond the `duration` of {format_seconds(duration)}")
        from_ = self.resolve_time(source.from_, missing)
        until = self.resolve_time(source.until, missing)
        if source.property == "uptime" and until is None:
            # A run that is stopped before its `duration` proves nothing about the rest.
            # Without one, `stop_at` sets the period only for failures that are drawn at a rate.
            until = self.scenario.anchors.duration or (self.scenario.duration if self.scenario.has_rates else None)
        if source.restored_within is not None and anchor is not None and anchor.entry:
            # Outages count from the beginning of the entry, even if the deadline counts from its end.
            from_ = self.entry_history.disturbed_since(self._label(anchor.entry))
        services = names if source.subject in ("service", "event") else ()
        return BoundExpectation(
            subject=source.subject,
            names=names,
            property=source.property,
            expected=source.value,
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
            waived_for=source.target if source.waived else None,
            missing=missing[0] if missing else "",
            state=source.state,
            nothing_happens=source.nothing_happens,
            must_last=source.must_last,
            restored_within=source.restored_within,
            nodes=nodes,
            per=source.per,
            seen_by=seen_by,
            is_moment=source.is_moment,
            entry=self._label(anchor.entry) if anchor is not None and anchor.entry else "",
            not_measured=next(filter(None, map(self._why_unknown, services)), ""),
            events=events,
            includes_start=source.from_ is None or source.from_.anchor is None,
        )

    def _why_unknown(self, service: str) -> str:
        """Keep a misspelt name from passing `running: 0`, since any name may be that of a component's service."""
        if not self.scenario.components or service in (*self.scenario.known.services, *self.history.services.by_name):
            return ""
        return f"the file has no service `{service}`, and no component created it"

    def resolve_time(self, point: TimeRef | None, missing: list[str]) -> Micros | None:
        """Return the time in microseconds. If its anchor never occurred, add the reason to `missing` instead."""
        if point is None:
            return None
        if point.anchor is None:
            return point.low
        if point.entry is None:
            at = self.entry_history.steady_at
        elif point.at_end:
            at = self.entry_history.ended.get(self._label(point.anchor))
        else:
            at = self.entry_history.began.get(self._label(point.entry))
        if at is None:
            missing.append(self._why_unresolved(point))
            return None
        return at + point.low

    def _why_unresolved(self, point: TimeRef) -> str:
        if point.entry is None:
            return "`steady` was never reached"
        label = self._label(str(point.anchor))
        if point.at_end and label not in self.entry_history.not_fired:
            return f"`{label}` did not end before the run did"
        return self._did_not_fire(label)

    def _resolve_names(self, source: Expectation, batch: TimeRef | None, missing: list[str]) -> tuple[str, ...]:
        """Return the service or the nodes that the expectation is about."""
        if source.target is None or source.waived:
            return ()
        if source.subject == "service":
            return (self._resolve_service(source.target),)
        if source.subject == "event":
            values = (v for key, values in source.target.accepted if source.target.names_service(key) for v in values)
            return tuple(dict.fromkeys(self._resolve_service(value.partition(".")[0]) for value in values if value))
        if isinstance(source.target, str):
            return (source.target,)  # `leader: any` or `leader: none`
        return self._resolve_nodes(source.target, batch, missing)

    def events(self, events: Any, missing: list[str]) -> Any:
        """Return an `EventCondition` with the names of its nodes, its services' full names, and its networks' IDs."""

        def resolve(key: str, value: Any) -> tuple[str, ...]:
            if not isinstance(value, str):
                return self._resolve_nodes(value, None, missing)
            if events.names_network(key):
                return (value, *(r.event.id for r in self.history.trace.of(ObjectChanged) if r.event.name == value))
            service, dot, slot = value.partition(".")
            return (self._resolve_service(service) + dot + slot if events.names_service(key) else value,)

        accepted = ((key, tuple(name for v in values for name in resolve(key, v))) for key, values in events.accepted)
        return replace(events, accepted=tuple(accepted))

    def _resolve_nodes(self, selector: Any, batch: TimeRef | None, missing: list[str]) -> tuple[str, ...]:
        """Return the selected nodes. For a `.target` whose entry did not fire, add the reason to `missing`."""
        names: list[str] = []
        for part in _flatten(selector):
            if not hasattr(part, "entry"):  # only `NAME.target` has an entry
                names += part.names
                continue
            label = self._label(part.entry)
            if batch is not None:
                label = self.scenario.anchors.in_batch(part.written, batch.entry)
            if label in self.entry_history.affected_nodes:
                names += self.entry_history.affected_nodes[label]
            else:
                missing.append(self._did_not_fire(label))
        return tuple(dict.fromkeys(names))

    def _resolve_service(self, name: str) -> str:
        """Expand a short name (web) to the full one (shop_web), if the user's logic has created that service."""
        created = self.history.services.by_name
        if name in self.scenario.known.services or name in created:
            return name
        matches = [full for full in created if full.endswith(f"_{name}")]
        return matches[0] if len(matches) == 1 else name

    def _label(self, entry: str) -> str:
        """Return the label under which the trace records the entry that an anchor names; of several, the last."""
        labels: list[str] = self.scenario.anchors.awaited(entry)
        return max(labels, key=lambda label: self.entry_history.ended.get(label, FOREVER))

    def _did_not_fire(self, label: str) -> str:
        reason = self.entry_history.not_fired.get(label)
        return f"`{label}` did not fire: {reason}" if reason is not None else f"`{label}` did not fire"


def _flatten(selector: Any) -> list[Any]:
    """Return the simple selectors in a selector, which may be a list of lists."""
    if not hasattr(selector, "parts"):
        return [selector]
    return [leaf for part in selector.parts for leaf in _flatten(part)]
