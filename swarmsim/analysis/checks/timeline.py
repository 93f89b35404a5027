"""The check *timeline*: every entry fired, and a step was refused if and only if it is marked `refused`.

An entry that did not fire gives UNKNOWN, because the run did not test it. A step whose answer differs from what the
scenario expects gives FAIL.
"""

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace.events import (
    ClientStarted,
    EntryNotFired,
    FaultStarted,
    MomentReached,
    NodeChanged,
    RepairMade,
    StepAnswered,
    StepSent,
)
from swarmsim.trace.recorder import Recorded
from .stopped_rounds import StoppedRounds
from .verdict import FAIL, NOTHING_SEEN, PASS, UNKNOWN, EntryToCheck, Handlers, State, Verdict
from .violation import Violation, violation


class TimelineCheck:
    """Every timeline entry fired, every step with `refused` was refused, and no other step was.

    An entry that did not fire gives UNKNOWN, and a step with the wrong answer gives FAIL.
    """

    name = "timeline"

    def __init__(self, entries: Sequence[EntryToCheck] = ()) -> None:
        self._entries = {entry.label: entry for entry in entries}
        self._fired: dict[str, None] = {}
        self._waiting: dict[tuple[str, str], tuple[str, Micros]] = {}  # (entry, target) -> (verb, when it was sent)
        self._unknown: list[Violation] = []
        self._failures: list[Violation] = []
        self.handlers: Handlers = {
            EntryNotFired: self._on_not_fired,
            FaultStarted: self._on_entry_started,
            MomentReached: self._on_entry_started,
            RepairMade: self._on_entry_started,
            ClientStarted: self._on_entry_started,
            StepSent: self._on_step_sent,
            StepAnswered: self._on_step_answered,
        }
        self._rounds = StoppedRounds(entries)
        self._stopped: set[str] = set()  # the entries that did not fire because their round was stopped
        self._stops: dict[int, tuple[int, int]] = {}  # the round that each of `_failures` stopped, by its position
        if any(entry.round for entry in entries):
            self.handlers[NodeChanged] = self._rounds.on_node_changed

    def verdict(self, end: Micros) -> Verdict:
        unknown = list(self._unknown)
        for (label, target), (verb, at) in self._waiting.items():
            step = label or f"{verb} {target}"
            text = f"`{step}` was sent at {format_seconds(at)} and not answered before the end"
            unknown.append(self._violation("step-not-answered", label, text, at, verb))
        for label in self._entries:
            if label not in self._fired and label not in self._stopped:
                unknown.append(self._violation("entry-not-fired", label, f"`{label}` did not fire", end))
        problems = self._failures + unknown
        if not problems:
            return Verdict(self.name, PASS, NOTHING_SEEN, always=True)
        state: State = FAIL if self._failures else UNKNOWN
        first = problems[0]
        line = first.facts["line"]
        texts = []
        for n, problem in enumerate(problems):
            texts.append(problem.text)
            if n in self._stops:
                texts.append(self._rounds.describe(self._stops[n], self._fired))
        details = tuple(texts[1:])
        return Verdict(self.name, state, first.text, line, details, always=True, violations=tuple(problems))

    def _violation(self, kind: str, label: str, text: str, at: Micros, verb: str = "") -> Violation:
        entry = self._entries.get(label)
        return violation(kind, "{text}", text=text, variant=verb, at=at, line=entry.line if entry else 0)

    def _on_not_fired(self, recorded: Recorded) -> None:
        e: EntryNotFired = recorded.event
        if e.entry in self._entries and self._entries[e.entry].round in self._rounds.refused:
            self._stopped.add(e.entry)
            return
        # So that `verdict` does not report it a second time.
        self._fired[e.entry] = None
        text = f"`{e.entry}` did not fire: {e.reason}"
        self._unknown.append(self._violation("entry-not-fired", e.entry, text, recorded.at))

    def _on_entry_started(self, recorded: Recorded) -> None:
        self._fired[recorded.event.entry] = None
        if (entry := self._entries.get(recorded.event.entry)) and entry.round:
            self._rounds.on_start(*entry.round)

    def _on_step_sent(self, recorded: Recorded) -> None:
        e: StepSent = recorded.event
        self._on_entry_started(recorded)
        self._waiting[e.entry, e.target] = (e.verb, recorded.at)

    def _on_step_answered(self, recorded: Recorded) -> None:
        e: StepAnswered = recorded.event
        self._waiting.pop((e.entry, e.target), None)
        entry = self._entries.get(e.entry)
        refusal = entry.refused if entry else ""
        step = f"{e.verb} {e.target}".strip()
        if e.entry:
            step = f"`{step if e.entry == e.verb else e.entry}`"
        error = e.error.replace("\n", "; ")
        at = format_seconds(recorded.at)
        if not refusal and e.error:
            kind = "step-refused"
            text = f"{step} was refused at {at}: {error}"
            if entry and entry.round and self._rounds.refused.setdefault(entry.round, e.entry) == e.entry:
                self._stops[len(self._failures)] = entry.round
        elif refusal and not e.error:
            kind = "step-accepted"
            text = f"{step} was accepted at {at}, but was expected to be refused with `{refusal}`"
        elif refusal not in e.error:
            kind = "step-refused-differently"
            text = f"{step} was refused at {at}, but not with the expected message `{refusal}`: {error}"
        else:
            return
        self._failures.append(self._violation(kind, e.entry, text, recorded.at, e.verb))
