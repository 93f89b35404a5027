"""The actions of a live simulation: each is read as a timeline entry, begun, and kept for the exported scenario."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy, deepcopy
from dataclasses import replace
from typing import Any

from ..api.values import Micros, format_duration
from ..errors import SwarmsimError, said
from ..scenario.loader import Scenario, check_live_entries, live_entries_of
from ..scenario.moments import Moments
from ..scenario.problems import Problems
from ..scenario.repeated import KEYS as REPEATS
from ..scenario.schema import Entry
from ..scenario.selectors import CountOf, Group, Known, Names, flat
from ..scenario.writer import moved
from ..sim import rng
from ..workload.api_request import ApiRequest
from .description import USE_DIGESTS
from .targets import NoMatch, resolve_nodes
from .timeline import Fate, Timeline

#: Stands for the file name in error messages.
HERE = "<action>"


class Actions:
    """`entries` is the exported timeline: the scenario's own entries, then the actions."""

    def __init__(self, scenario: Scenario, timeline: Timeline) -> None:
        self.start = scenario
        self.timeline = timeline
        self.cluster = timeline.cluster
        self.entries: list[Mapping[str, Any]] = list(scenario.words.get("timeline") or ())
        self.reader = live_entries_of(scenario)

    def known(self) -> Known:
        """What selectors may name now, with the roles and labels that the nodes have now."""
        known, nodes = self.reader.known, self.cluster.store().nodes
        known.managers, known.workers = self.cluster.managers, self.cluster.workers
        known.labels = {name: node.spec.labels for name, node in nodes.items() if node.spec.labels}
        return known

    def begin(self, action: Mapping[str, Any]) -> Fate:
        if not isinstance(action, Mapping):
            raise SwarmsimError(f'an action must be a mapping such as {{"crash": "w1"}}, not {said(action)}')
        if "at" in action:
            raise SwarmsimError("an action takes effect immediately; remove `at`, and advance the simulation first")
        words = {"at": format_duration(self.cluster.env.now), **deepcopy(dict(action)), "live": True}
        self.known()
        entry = self._read(words)
        if entry.verb in USE_DIGESTS and not self.cluster.spec.digests:
            raise SwarmsimError(
                f"`{entry.verb}` needs image digests, which this simulation was started without; "
                "start it with `digests: true` under `cluster:`"
            )
        try:
            pinned = self._pinned(entry)
            if pinned:
                words |= pinned
                entry = self._read(words)
            fate = self.timeline.begin_now(entry)
        except NoMatch as reason:
            raise SwarmsimError(f"`{entry.verb}`: {reason}") from None
        self.reader.keep(entry)
        self.entries.append(words)
        if isinstance(entry.what, ApiRequest) and entry.what.refused is None:
            fate.ended.callbacks.append(lambda _: self._expect_refusal(fate))
        return fate

    def _expect_refusal(self, fate: Fate) -> None:
        """A client of the API handles its own errors, so a refusal fails no check. A replay must be refused alike."""
        if fate.error:
            entry, refused = fate.entry, fate.error.removeprefix("Error response from daemon: ").strip()
            self.entries[entry.index] = {**self.entries[entry.index], "refused": refused}
            fate.entry = replace(entry, what=entry.what.model_copy(update={"refused": refused}))

    def _read(self, words: Mapping[str, Any]) -> Entry:
        problems = Problems(HERE, lambda path: 0)
        entry = self.reader.read(len(self.entries), words, problems)
        if entry is not None:
            check_live_entries(self.start, [entry], problems)
        problems.stop()
        assert entry is not None, "an action was rejected without a problem"
        return entry

    def _pinned(self, entry: Entry) -> dict[str, Any]:
        """The names that groups and ranges stand for now. In a file, they would mean the roles and labels at 0s."""
        dice = rng.stream(self.timeline.seed, "action", entry.stream)
        found: dict[str, Any] = {}
        for key, aim in entry.aims.items():
            if not any(_depends_on_roles(part) for part in flat(aim)):
                continue
            names, _ = resolve_nodes(aim, self.cluster, dice, {})
            found[key.rstrip("_")] = names[0] if len(names) == 1 else list(names)
        return found

    def limit(self, faults: Sequence[Fate], until: Micros) -> None:
        """Give faults without a duration the one that ends them at `until`, in the export and in the trace."""
        for fate in faults:
            if not fate.entry.is_fault or fate.entry.lasts is not None or fate.begun_at is None or fate.ended_at:
                raise SwarmsimError(f"`{fate.entry.label}` is not an active fault without a duration")
            if any(key in self.entries[fate.entry.index] for key in REPEATS):
                raise SwarmsimError(f"`{fate.entry.label}` is a repeated entry and cannot be ended; give it a `for`")
        trace = self.cluster.trace
        for fate in faults:
            entry, lasts = fate.entry, until - (fate.begun_at or 0)
            self.entries[entry.index] = {**self.entries[entry.index], "for": format_duration(lasts)}
            fate.entry = replace(entry, what=entry.what.model_copy(update={"for_": (lasts, lasts)}))
            trace.amend(fate.started, trace[fate.started].event._replace(duration=lasts))

    def scenario(self, seed: int, file: str) -> Scenario:
        """The scenario that was started from, with the actions, ending now."""
        start, now, lives = self.start, self.cluster.env.now, self.timeline.lives.values()
        made = copy(start)
        made.timeline = [life.entry for life in lives]
        made.moments = Moments(made.timeline, None)
        made.seed, made.duration = seed, now
        # `duration` is refused if entries or expectations lie after it.
        expects_more = bool(start.expect) and (start.stops_early or start.duration is None or now < start.duration)
        made.stops_early = expects_more or any(life.begun_at is None for life in lives)
        words = {key: value for key, value in start.words.items() if key not in _REWRITTEN}
        words["timeline"] = list(self.entries)
        if start.words.get("expect"):
            words["expect"] = start.words["expect"]
        words |= {"stop_at" if made.stops_early else "duration": format_duration(now), "seed": seed}
        made.words = words if file == start.file else moved(words, start.file, file, same_digest=True)
        made.file = file
        return made.saved_as(file)


_REWRITTEN = ("timeline", "expect", "duration", "stop_at", "seed")


def _depends_on_roles(selector: Any) -> bool:
    return isinstance(selector, Group | CountOf) or (isinstance(selector, Names) and len(selector.names) > 1)
