"""Generates a swarm's timeline as a short sequence of faults and commands, many of them triggered by events.

To pick a trigger, the generator runs the timeline so far (a *preview*) and chooses one of the events that occurred.
"""

from collections.abc import Callable, Sequence
from typing import ClassVar

from swarmsim.api.grouping import group_pairs
from swarmsim.errors import ScenarioError
from swarmsim.scenario.faults.crash import Crash
from swarmsim.scenario.language.selectors import NODE_OF_EVENT
from swarmsim.scenario.loader import Scenario
from .entries import MAX_TRIES, TimelineGenerator
from .setup import Verb, YamlDict

#: An entry waits for at most this many events of its trigger's type.
MAX_TRIGGER_COUNT = 6
#: The probability that a triggered entry is a crash. Interrupted work is the hardest case for a protocol.
CRASH_PROBABILITY = 0.4
#: The verbs that decide whether a later entry is valid, because they add hosts, managers or services, or free a host.
CONTEXT_VERBS = frozenset(("join", "leave", "promote", "create"))
#: Runs a scenario, and returns the time in seconds, the type and the node of each event.
Preview = Callable[[YamlDict], Sequence[tuple[float, str, str]]]


class SequenceGenerator(TimelineGenerator):
    """The base class of the generators for swarms, where each entry must be valid after the previous ones."""

    #: Extra steps, which need objects such as volumes. Only a generator that creates those objects lists any.
    more_verbs: ClassVar[tuple[Verb, ...]] = ()
    #: A cache that saves parsing the services for each entry. `_loaded` is the scenario without its timeline, and
    #: `_loaded_from` is the `repr` of the data that it was loaded from.
    _loaded: Scenario | None = None
    _loaded_from = ""

    def fill(self, preview: Preview | None, file: str) -> None:
        previous_start = now = self.end = self.start_time()
        for _ in range(self.rng.randint(1, self.setup.max_entries)):
            start_at, trigger = now, None
            if preview is not None and self.data["timeline"] and self.rng.random() < self.setup.trigger_probability:
                if picked := self._pick_trigger(preview(self.data), previous_start):
                    event_at, trigger = picked
                    start_at = max(now, event_at)
            entry = self._valid_entry(start_at, trigger, file)
            if entry is None:
                continue
            previous_start = now = start_at
            self.add(entry, now)
            now += self.random_time(1, self.setup.max_gap) if self.rng.random() < 0.7 else 0
        self.add_probe()

    def _pick_trigger(self, events: Sequence[tuple[float, str, str]], since: int) -> tuple[int, YamlDict] | None:
        """Pick an event after `since`, and return its time and a trigger for it. All event types are equally likely."""
        kinds = group_pairs((kind, at) for at, kind, node in events if at * 1000 > since and node)
        if not kinds:
            return None
        kind = self.rng.choice(sorted(kinds))
        count = self.rng.randint(1, min(len(kinds[kind]), MAX_TRIGGER_COUNT))
        return int(kinds[kind][count - 1] * 1000), {"at": f"{since}ms", "when": {"event": kind, "count": count}}

    def _valid_entry(self, now: int, trigger: YamlDict | None, file: str) -> YamlDict | None:
        """Generate an entry that is valid after the previous ones, or return None after `MAX_TRIES` attempts."""
        for _ in range(MAX_TRIES):
            verb = self.rng.choice(self.verbs)
            if trigger and self.rng.random() < CRASH_PROBABILITY:
                verb = Crash
            entry = {**(trigger or {"at": f"{now}ms"}), **self.random_entry(verb)}
            if trigger and verb.selector_fields[verb.verb] == "nodes" and self.rng.random() < 0.7:
                entry[verb.verb] = NODE_OF_EVENT
            if self.budget.allows(entry, now) and self.is_possible(entry, file):
                return entry
        return None

    def is_possible(self, entry: YamlDict, file: str) -> bool:
        """Return whether the entry is valid after the previous ones. Only those that can matter are read again."""
        earlier = [other for other in self.data["timeline"] if not CONTEXT_VERBS.isdisjoint(other)]
        rest = {**self.data, "timeline": []}
        try:
            if self._loaded is None or self._loaded_from != repr(rest):
                self._loaded_from, self._loaded = repr(rest), Scenario.from_data(rest, file)
            self._loaded.then([*earlier, entry])
        except ScenarioError:
            return False
        return True
