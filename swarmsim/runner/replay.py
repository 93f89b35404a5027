"""Replays a saved session so that it does what its client intended (docs/serve.md#sessions-of-other-releases).

A session is a scenario that was recorded from a live simulation. It first runs exactly as written, and is adjusted only
if that run differs from the recording:

1. Its actions are repeated in a live simulation, by a client that uses the current versions and IDs, and that waits
   until each action has its recorded outcome. A wait postpones all later actions and the end of the run.
2. If the checks are undecided at the end, the run is extended.

Both steps only rewrite the scenario. The verdicts always come from an ordinary run of it, with all checks enabled.

A request with an old version, ID, join token or unlock key gets the current one, but one that was refused as `out of
sequence` gets a wrong version again. An action waits for up to 128 s. A refusal that depended on timing is repeated
without sending the request. A run is not extended until a fault ends or another entry begins, and `--set duration=…`
fixes its end. Nothing waits if entries follow the recorded ones, or if a postponed action could hide a failure. Steps
other than `api` wait only if the file says that the session passed. If the session names no release, an ID is matched
by the names in the requests, or if only one object fits, and stacks are deployed in file order.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from swarmsim.analysis.checks import FAIL, UNKNOWN, Applications, Convergence, TimelineCheck
from swarmsim.analysis.checks.verdict import COMMAND_VERDICT
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import CONNECTION_BROKEN, ApiError, SwarmsimError
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.sections.entries import is_live
from swarmsim.scenario.steps.api_references import OUT_OF_SEQUENCE, References
from swarmsim.scenario.steps.api_request import ApiRequest
from swarmsim.scenario.steps.daemon.rules import Daemon
from swarmsim.text import format_seconds
from swarmsim.trace.events import EntryNotFired, FaultStarted, ServiceChanged, StepAnswered
from .live import Simulation
from .result import Result

SECOND: Micros = 1_000_000
#: How long one action may wait: enough for an engine's start, the longest backoff between managers, and an election.
MAX_WAIT: Micros = 128 * SECOND
#: How much longer than the recording a run may last.
MAX_EXTENSION: Micros = 3600 * SECOND

#: Errors that depend on when a request arrives, not on its content.
_TRANSIENT = re.compile(
    "Cannot connect to the Docker daemon|error during connect|context deadline exceeded|does not have a leader"
    "|lost leader|not a swarm manager|needs to be unlocked|is not down|is in use by task|loss of quorum"
    f"|{OUT_OF_SEQUENCE}|{CONNECTION_BROKEN}"
)
_TRANSLATED_NOTE = "requests use the current versions and IDs"
#: Requests that a host forwards to the leader.
_TO_LEADER = re.compile(r"\w+ /(services|nodes|secrets|configs|swarm/update)")


def replay(scenario: Scenario, run: Callable[[Scenario], Result]) -> Result:
    """Run a session, adjusting it if needed. `run` runs a scenario as written. The result has the final scenario."""
    exact = run(scenario)
    if scenario.stamp is not None and scenario.stamp.is_same_run(exact.digest):
        return exact
    may_extend = scenario.recorded_end is not None and scenario.recorded_end == scenario.duration
    result = _extend_until_decided(exact, run) if may_extend else exact
    if not _differs_from_recording(result):
        return result
    client = _ReplayClient(scenario, exact.seed)
    if not client.can_replay:
        return result
    adjusted = client.adjusted()
    if client.shift and _has_failure_to_keep(exact):
        return exact
    return _extend_until_decided(run(adjusted), run) if may_extend else run(adjusted)


def adjust_session(scenario: Scenario, seed: int | None) -> Scenario:
    """Return the scenario from which to start a live simulation. A session gets the adjustments of `replay`."""
    if not any(entry.live for entry in scenario.timeline):
        return scenario
    return replay(scenario, lambda variant: Simulation(variant, seed, live=False).run_to_end()).scenario


def _recorded_error(scenario: Scenario, entry: TimelineEntry) -> str | None:
    """Return the error that a recorded action got: "" if it succeeded, and None if the file does not record it.

    Faults and API requests are saved with their outcome. Other steps are known to have succeeded if the session passed.
    """
    if entry.is_fault:
        return ""
    if isinstance(entry.action, ApiRequest) or _has_passed(scenario):
        return getattr(entry.action, "refused", "") or ""
    return None


def _has_passed(scenario: Scenario) -> bool:
    return scenario.stamp is not None and scenario.stamp.state == "PASS"


def _is_as_recorded(recorded_error: str | None, error: str) -> bool:
    """Return whether `error` matches a result of `_recorded_error`. An unknown outcome (None) matches anything."""
    if recorded_error is None:
        return True
    return recorded_error in error if recorded_error else not error


def _errors(result: Result) -> dict[str, str]:
    """Return the error of each step that got a response, by label; "" means success."""
    return {answer.event.entry: answer.event.error for answer in result.trace.of(StepAnswered)}


def _differs_from_recording(result: Result) -> bool:
    """Return True if a recorded action had a different outcome than in the recording, or reached another service."""
    services = {change.event.id: f"service {change.event.service}" for change in result.trace.of(ServiceChanged)}
    errors = _errors(result)
    not_fired = {event.event.entry for event in result.trace.of(EntryNotFired)}
    for entry in (entry for entry in result.scenario.timeline if entry.live):
        names = entry.action.names if isinstance(entry.action, ApiRequest) else {}
        if entry.label in not_fired or any(services.get(id, name) != name for id, name in names.items()):
            return True
        if entry.label in errors and not _is_as_recorded(_recorded_error(result.scenario, entry), errors[entry.label]):
            return True
    return False


def _has_failure_to_keep(result: Result) -> bool:
    """Return True if the run has a failure that the recording may have had too. Postponing actions could hide it.

    That is a refused action whose outcome was not recorded, or a failed check that a refused request does not excuse.
    """
    scenario, errors = result.scenario, _errors(result)
    without_outcome = (entry for entry in scenario.timeline if entry.live and _recorded_error(scenario, entry) is None)
    if any(errors.get(entry.label) for entry in without_outcome):
        return True
    passed = _has_passed(scenario)
    excusable = [TimelineCheck.name, Convergence.name, Applications.name]
    # An expectation with a deadline is excused only if the recording is known to have passed.
    excusable += [e.text for e in scenario.expect if passed or (e.until is None and e.within is None)]
    return any(verdict.state is FAIL and verdict.name not in excusable for verdict in result.standard_verdicts)


class _ReplayClient:
    """A client that repeats the recorded actions. After an unexpected outcome it starts over, to undo any effects."""

    def __init__(self, scenario: Scenario, seed: int) -> None:
        self.scenario, self.seed = scenario, seed
        self.entries = [entry for entry in scenario.timeline if entry.live]
        #: `written` is the timeline as in the file, and `timeline` is the same after the last attempt's changes.
        self.written: list[Mapping[str, Any]] = list(scenario.data["timeline"])
        self.timeline = list(self.written)
        #: How much later than in the recording the last action was taken.
        self.shift: Micros = 0
        self.notes: list[str] = []
        #: `delays` postpones actions, and `not_sent` lists the requests to skip, both by entry index.
        self.delays: dict[int, Micros] = {}
        self.not_sent: set[int] = set()
        #: An index into the timeline: only actions before it may wait. At first all may, unless the user has added an
        #: entry after the first recorded action. Waiting could hide the effect of that entry, so then none may.
        self.waits_before = len(self.written) if all(map(is_live, self.written[self.entries[0].index :])) else 0

    @property
    def can_replay(self) -> bool:
        """True if the actions have fixed times in ascending order, as recorded actions do."""
        times = [entry.at.low for entry in self.entries]
        is_fixed = all(entry.at.anchor is None and entry.at.low == entry.at.high for entry in self.entries)
        return is_fixed and times == sorted(times)

    def adjusted(self) -> Scenario:
        """Repeat attempts until one needs no retry, and return the scenario with that attempt's timeline."""
        file_entries = [data for data in self.written if not is_live(data)]
        start = self.scenario.but(timeline=file_entries, expect=None, duration=None, stop_at=None)
        while (entry := self._attempt(start)) is not None:
            delay = self.delays.pop(entry.index, 0)
            if isinstance(entry.action, ApiRequest) and _TRANSIENT.search(entry.action.refused or ""):
                self.not_sent.add(entry.index)
            elif delay < MAX_WAIT and entry.index < self.waits_before:
                self.delays[entry.index] = 2 * delay if delay else SECOND
            else:  # waiting does not help, so the run will show the failure at its recorded time
                self.waits_before = min(self.waits_before, entry.index)
        return self.scenario.adjusted(self.timeline, self.shift, self.notes)

    def _attempt(self, start: Scenario) -> TimelineEntry | None:
        """Take all actions. Return the first one with an unexpected outcome that another attempt might fix."""
        simulation = Simulation(start, self.seed)
        references = References([entry.action for entry in self.entries if isinstance(entry.action, ApiRequest)])
        self.timeline, self.shift, self.notes = list(self.written), 0, []
        for entry in self.entries:
            due = entry.at.low + self.shift
            may_wait = entry.index < self.waits_before
            data = {key: value for key, value in self.written[entry.index].items() if key not in ("at", "live")}
            # "" if the action should succeed, and None if its outcome was not recorded.
            expected_error = _recorded_error(self.scenario, entry)
            simulation.advance_to(max(simulation.now, due + self.delays.get(entry.index, 0)))
            via = entry.via or simulation.cluster.first_manager()
            if isinstance(entry.action, ApiRequest) and via in simulation.cluster.hosts:
                daemon = Daemon(simulation.cluster, via)
                if may_wait and not expected_error:
                    _wait_until_ready(simulation, daemon, entry.action, due + MAX_WAIT)
                untranslated = data
                data = references.translate(daemon, entry.action, untranslated)
                # The same error, with the current IDs.
                expected_error = data.get("refused") or ""
                if data != untranslated and _TRANSLATED_NOTE not in self.notes:
                    self.notes.insert(0, _TRANSLATED_NOTE)
            if entry.index in self.not_sent:
                data["not_sent"] = True
                self.notes.append(f"`{entry.label}` is not sent, because its refusal depended on the timing")
            at, error = _act(simulation, data, awaits_answer=expected_error is not None and not entry.is_fault)
            self.timeline[entry.index] = {"at": format_duration(at), **data, "live": True}
            self.shift = at - entry.at.low
            if at - due >= SECOND // 10:
                self.notes.append(f"`{entry.label}` waits {format_seconds(at - due)} for the swarm")
            may_skip = isinstance(entry.action, ApiRequest) and _TRANSIENT.search(expected_error or "")
            is_unexpected = not _is_as_recorded(expected_error, error) and entry.index not in self.not_sent
            if is_unexpected and (may_wait or may_skip):
                return entry
        return None


def _wait_until_ready(simulation: Simulation, daemon: Daemon, request: ApiRequest, limit: Micros) -> None:
    """Advance until the engine is up and, if the request needs it, has a leader. This avoids most retries."""
    while simulation.now < limit and not simulation.stopped:
        with suppress(ApiError):
            is_ready = daemon.view() if _TO_LEADER.match(request.api) else daemon.host.up
            if is_ready:
                return
        simulation.advance(SECOND // 10)


def _act(simulation: Simulation, data: Mapping[str, Any], awaits_answer: bool) -> tuple[Micros, str]:
    """Take an action, and return its time and its error."""
    try:
        state = simulation.act(data)
    except SwarmsimError as error:  # the action has no target, such as `crash: leader` during an election
        return simulation.now, str(error)
    at = simulation.now
    if awaits_answer:
        simulation.wait(state.ended)
    return at, state.error


def _extend_until_decided(result: Result, run: Callable[[Scenario], Result]) -> Result:
    """Return the first extended run whose checks are decided, or `result` if there is none.

    No entry may start and no fault may end in the added time, because that could hide a failure.
    """
    if not _is_undecided(result) or any(result.trace.of(EntryNotFired)):
        return result
    scenario, end = result.scenario, result.ended_at
    fault_ends = (start.at + start.event.duration for start in result.trace.of(FaultStarted) if start.event.duration)
    limit = min([MAX_EXTENSION, *(at - end - 1 for at in fault_ends if at > end)])
    added: Micros = 0
    while added < limit:
        added = min(2 * added if added else 5 * SECOND, limit)
        note = f"the run lasts {format_seconds(added)} longer, until its checks are decided"
        longer = run(scenario.adjusted(scenario.data.get("timeline") or [], added, [note]))
        if not _is_undecided(longer):
            return longer
    return result


def _is_undecided(result: Result) -> bool:
    states = {verdict.state for verdict in result.standard_verdicts if verdict.name != COMMAND_VERDICT}
    return UNKNOWN in states and FAIL not in states and result.why_ended == "duration"
