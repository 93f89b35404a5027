"""Handles the actions of a live simulation: parses each as a timeline entry, starts it, and records it for export."""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any

from swarmsim.api.values import Micros, format_duration, plain_value
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.files.writer import relocate_paths
from swarmsim.scenario.language.problems import ProblemCollector
from swarmsim.scenario.language.repetition import REPEAT_KEYS
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import CountOf, KnownNames, NodeGroup, NodeNames, flatten
from swarmsim.scenario.language.time_refs import AnchorResolver
from swarmsim.scenario.loader import Scenario, check_live_entries, live_entries_of
from swarmsim.scenario.steps.api_request import ApiRequest
from swarmsim.text import describe_value
from swarmsim.world.sim import rng
from .progress import EntryState
from .targets import NoMatch, resolve_nodes
from .timeline import TimelineRunner

#: The file name that error messages show for an action.
ACTION_FILE_NAME = "<action>"


class LiveActions:
    """The actions taken so far. `entries` is the timeline to export: the scenario's entries, then the actions."""

    def __init__(self, scenario: Scenario, timeline: TimelineRunner) -> None:
        self.original = scenario
        self.timeline = timeline
        self.cluster = timeline.cluster
        self.entries: list[Mapping[str, Any]] = list(scenario.data.get("timeline") or ())
        self.reader = live_entries_of(scenario)

    def known(self) -> KnownNames:
        """Update and return the names that selectors may use now, with the nodes' current roles and labels."""
        known, nodes = self.reader.known, self.cluster.store().nodes
        known.managers, known.workers = self.cluster.managers, self.cluster.workers
        known.labels = {name: node.spec.labels for name, node in nodes.items() if node.spec.labels}
        return known

    def begin(self, action: Mapping[str, Any]) -> EntryState:
        if not isinstance(action, Mapping):
            raise SwarmsimError(f'an action must be a mapping such as {{"crash": "w1"}}, not {describe_value(action)}')
        if "at" in action:
            raise SwarmsimError("an action takes effect immediately; remove `at`, and advance the simulation first")
        settings = {key: _copy_setting(key, value) for key, value in action.items()}
        data = {"at": format_duration(self.cluster.env.now), **settings, "live": True}
        self.known()  # called for its side effect: the reader must see the current roles and labels
        entry = self._read(data)
        if entry.action.uses_digests and not self.cluster.spec.digests:
            raise SwarmsimError(
                f"`{entry.verb}` needs image digests, which this simulation was started without; "
                "start it with `digests: true` under `cluster:`"
            )
        try:
            resolved = self._resolve_groups(entry)
            if resolved:
                data |= resolved
                entry = self._read(data)
            state = self.timeline.begin_now(entry)
        except NoMatch as reason:
            raise SwarmsimError(f"`{entry.verb}`: {reason}") from None
        self.reader.register(entry)
        self.entries.append(data)
        if isinstance(entry.action, ApiRequest) and entry.action.refused is None:
            state.ended.callbacks.append(lambda _: self._expect_refusal(state))
        return state

    def _expect_refusal(self, state: EntryState) -> None:
        """Record that a request was refused, so that no check fails and a replay expects the same refusal.

        A refusal is not a failure here, because a client of the Engine API handles its own errors.
        """
        if state.error:
            entry, refused = state.entry, state.error.removeprefix("Error response from daemon: ").strip()
            self.entries[entry.index] = {**self.entries[entry.index], "refused": refused}
            state.entry = replace(entry, action=entry.action.model_copy(update={"refused": refused}))

    def _read(self, data: Mapping[str, Any]) -> TimelineEntry:
        problems = ProblemCollector(ACTION_FILE_NAME, lambda path: 0)
        entry = self.reader.read(len(self.entries), data, problems)
        if entry is not None:
            check_live_entries(self.original, [entry], problems)
        problems.raise_if_any()
        assert entry is not None, "an action was rejected without a problem"
        return entry

    def _resolve_groups(self, entry: TimelineEntry) -> dict[str, Any]:
        """Resolve groups and ranges to names now, because a file would resolve them by the roles and labels at 0s."""
        random_source = rng.stream(self.timeline.seed, "action", entry.stream)
        resolved: dict[str, Any] = {}
        for key, selector in entry.targets.items():
            if entry.action.ends_all or not any(_must_resolve_now(part) for part in flatten(selector)):
                continue
            if entry.action.has_groups:
                groups = (resolve_nodes(group, self.cluster, random_source, {}) for group in selector.parts)
                resolved[key] = [list(names) for names, _ in groups]
                continue
            names, _ = resolve_nodes(selector, self.cluster, random_source, {})
            resolved[key.rstrip("_")] = names[0] if len(names) == 1 else list(names)
        return resolved

    def set_end(self, faults: Sequence[EntryState], until: Micros) -> None:
        """Set the duration of open-ended faults so that they end at `until`, in both the export and the trace."""
        for state in faults:
            if not state.is_open_ended:
                raise SwarmsimError(f"`{state.entry.label}` is not an active fault without a duration")
            if state.entry.step or any(key in self.entries[state.entry.index] for key in REPEAT_KEYS):
                raise SwarmsimError(f"`{state.entry.label}` is a repeated entry and cannot be ended; give it a `for`")
        for state in faults:
            entry, duration = state.entry, until - (state.fired_at or 0)
            self.entries[entry.index] = {**self.entries[entry.index], "for": format_duration(duration)}
            state.entry = replace(entry, action=entry.action.model_copy(update={"for_": (duration, duration)}))
            self.timeline.record_duration(state, until)

    def scenario(self, seed: int, file: str) -> Scenario:
        """Return the original scenario with the actions added, ending at the current time."""
        original, now, states = self.original, self.cluster.env.now, self.timeline.states.values()
        timeline = [state.entry for state in states]
        anchors = AnchorResolver(timeline, None)
        # Use `stop_at` if entries or expectations are still to come, because `duration` would be rejected.
        original_may_go_on = original.stops_early or original.duration is None or now < original.duration
        has_open_expectations = bool(original.expect) and original_may_go_on
        stops_early = has_open_expectations or original.has_rates or any(state.fired_at is None for state in states)
        data = {key: value for key, value in original.data.items() if key not in _REWRITTEN_KEYS}
        if original.has_rounds:  # their number depends on `duration`
            data["duration"], stops_early = original.data["duration"], True
        data["timeline"] = list(self.entries)
        if original.data.get("expect"):
            data["expect"] = original.data["expect"]
        data |= {"stop_at" if stops_early else "duration": format_duration(now), "seed": seed}
        if file != original.file:
            data = relocate_paths(data, original.file, file, same_digest=True)
        exported = original.copy_with(
            file=file, data=data, timeline=timeline, anchors=anchors, seed=seed, duration=now, stops_early=stops_early
        )
        return exported.saved_as(file)


_REWRITTEN_KEYS = ("timeline", "expect", "duration", "stop_at", "seed")


def _copy_setting(key: str, value: Any) -> Any:
    """Return a setting as plain data that the caller cannot change later."""
    if callable(value) and hasattr(value, "__name__"):
        raise SwarmsimError(f"`{key}` needs a value, not a function; call it, as in {value.__name__}()")
    try:
        return deepcopy(plain_value(value))
    except TypeError, RecursionError:  # an iterator, or an object of the running simulation
        raise SwarmsimError(f"`{key}` takes only plain values, such as names, numbers and lists of them") from None


def _must_resolve_now(selector: Any) -> bool:
    """Return True for a group, a count or several names, which may come from a range such as `w1..w3`."""
    return isinstance(selector, NodeGroup | CountOf) or (isinstance(selector, NodeNames) and len(selector.names) > 1)
