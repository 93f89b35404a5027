"""Answers the live page's JSON requests about a simulation, without I/O or threads.

A `Viewer` never advances the clock, so it can show a simulation that other code drives. `session.Session` adds the
operations of `swarmsim play`.

    viewer = Viewer(simulation)
    answer = viewer.handle({"op": "open"})
    answer = viewer.handle({"op": "act", "action": {"crash": "m1"}, "since": answer["position"]})

A request names an operation in `op`. The method `op_NAME` handles it, so a subclass can add operations. Times are in
microseconds. Every request may have two more keys:

    since      the `position` of the last answer; the new answer then contains only later data
    revision   the `revision` of the last answer; if it is outdated, requests that change the run are rejected

An answer has `ok` (otherwise `error`, and `stale` for an outdated revision), `now`, `revision`, `position`, and the new
`data` (`web.updates`) and `recording` (`web.recording`). `setup` is present when the page has to start over, and
`actions` when they have changed.
"""

import json
from collections.abc import Callable, Mapping
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.web.data import run_data
from swarmsim.analysis.web.pace import initial_pace
from swarmsim.analysis.web.recording import Recording
from swarmsim.analysis.web.updates import LiveUpdates
from swarmsim.api.json_input import parse_json
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.runner.progress import EntryState
from swarmsim.text import capitalize_first, describe_value
from .forms import read_form, suggestions, verbs

Request = Mapping[str, Any]
Answer = dict[str, Any]

#: Messages are no longer recorded after this many rows: about 100 MB, or a few hours of a small swarm.
MAX_ROWS = 300_000


class StaleRevisionError(SwarmsimError):
    """The page that sent the request shows an earlier list of actions."""


class Viewer:
    """A view of one simulation. Create it before advancing, because earlier messages are not recorded."""

    #: Operations that a read-only viewer, or a page with an outdated revision, may not use.
    guarded: tuple[str, ...] = ("act", "end")

    def __init__(self, simulation: Simulation, read_only: bool = False) -> None:
        self.read_only = read_only
        # Incremented whenever the run is changed.
        self.revision = 0
        # Counts the simulations shown, so that a position in an earlier one is recognized.
        self._epoch = 0
        self._show(simulation, Recording(simulation.cluster, MAX_ROWS))

    def _show(self, simulation: Simulation, recording: Recording) -> None:
        """Switch all pages to this simulation."""
        self.simulation, self.recording = simulation, recording
        self._updates = LiveUpdates(simulation.trace)
        self._epoch += 1
        self.revision += 1

    # -- requests --
    def handle_json(self, text: str | bytes) -> str:
        return answer_json(self.handle, text)

    def handle(self, request: Any) -> Answer:
        """Answer a request. An invalid request changes nothing, and its error is reported in the answer."""
        if not isinstance(request, Mapping):
            return {"ok": False, "error": 'a request must be a JSON object such as {"op": "open"}'}
        try:
            answer = {"ok": True, **self._serve(request)}
        except SwarmsimError as error:
            answer = {"ok": False, "error": error_text(error), "stale": isinstance(error, StaleRevisionError)}
        return self._changes_since(request) | answer

    def _serve(self, request: Request) -> Answer:
        op = required(request, "op", str)
        serve = getattr(self, f"op_{op}", None)
        if serve is None:
            raise SwarmsimError(f"unknown operation {describe_value(op)}")
        if op in self.guarded and self.read_only:
            raise SwarmsimError("this page can only watch the simulation")
        if op in self.guarded and request.get("revision", self.revision) != self.revision:
            raise StaleRevisionError(
                "The run was changed in another tab, so nothing was done. This page is up to date now."
            )
        return dict(serve(request) or {})

    def _changes_since(self, request: Request) -> Answer:
        self.recording.poll()  # an action may have changed a server since the last event
        position = [self._epoch, len(self.simulation.trace), len(self.recording.rows)]
        since = request.get("since")
        if not _is_earlier_position(since, position):
            since = None
        _, events, rows = since or (0, 0, 0)
        return {
            "now": self.simulation.now,
            "stopped": self.simulation.stopped,
            "revision": self.revision,
            "position": position,
            "data": self._updates.changes_after(events),
            "recording": self.recording.rows_since(rows),
            **({} if since else {"setup": self.setup()}),
            **({} if since and request.get("revision") == self.revision else self.actions()),
        }

    def setup(self) -> Answer:
        """Return the settings that stay constant while one simulation is shown."""
        scenario = self.simulation.scenario
        return {
            "title": capitalize_first(scenario.question) or scenario.name,
            "driven": True,  # other code advances the clock, so the page offers no controls for it
            "pace": initial_pace(self.simulation.cluster.spec),
            "verbs": [] if self.read_only else verbs(bool(scenario.cluster.only)),
            "spare": list(scenario.spare),
            "without": list(scenario.without),
            "heartbeats": scenario.cluster.probes == "exact",
        }

    def actions(self) -> Answer:
        """Return the actions that can be undone and the branches that can be restored. A plain viewer has none."""
        return {"actions": [], "branches": []}

    # -- operations --
    def op_open(self, request: Request) -> None:
        """Do nothing. Every answer already includes the latest changes."""

    def op_details(self, request: Request) -> Answer:
        """Return the whole run's data, including what updates omit: the timeline, verdicts and Docker's tables."""
        simulation = self.simulation
        violated = [verdict for verdict in simulation.result().verdicts if verdict.broken]
        return {"details": run_data(History(simulation.trace), violated, simulation.scenario), "data": None}

    def op_names(self, request: Request) -> Answer:
        """Return the `names` that a form suggests, by the kind of object."""
        return {"names": suggestions(self.simulation)}

    def op_act(self, request: Request) -> None:
        self.simulation.act(action_of(request))
        self.revision += 1

    def op_end(self, request: Request) -> None:
        """End the fault whose label is `entry`: restart a node, or heal a partition."""
        self.simulation.wait(self.simulation.end([active_fault(self.simulation, required(request, "entry", str))]))
        self.revision += 1


def answer_json(handle: Callable[[Any], Answer], text: str | bytes) -> str:
    try:
        request = parse_json(text)
    except ValueError, RecursionError:
        request = None
    return json.dumps(handle(request), separators=(",", ":"), check_circular=False)


def _is_earlier_position(since: Any, position: list[int]) -> bool:
    """Return whether a request's `since` is a position of this simulation: [epoch, trace events, recorded rows]."""
    if not isinstance(since, list) or len(since) != 3 or any(type(number) is not int for number in since):
        return False
    epoch, events, rows = since
    return bool(epoch == position[0] and 0 <= events <= position[1] and 0 <= rows <= position[2])


def required[T](request: Request, key: str, kind: type[T]) -> T:
    value = request.get(key)
    if type(value) is not kind:
        raise SwarmsimError(f"`{key}` must be of type {kind.__name__}, not {describe_value(value)}")
    return value


def action_of(request: Request) -> dict[str, Any]:
    """Return the request's `action`, a timeline entry without `at`, or build it from a form's `verb` and `texts`."""
    if "texts" not in request:
        return required(request, "action", dict)
    texts = required(request, "texts", dict)
    return read_form(required(request, "verb", str), {name: required(texts, name, str) for name in texts})


def active_fault(simulation: Simulation, label: str) -> EntryState:
    state = simulation.timeline.states.get(label)
    if state is None or not state.entry.is_fault or not state.is_active:
        raise SwarmsimError(f"the fault {describe_value(label)} is not active at this time")
    if state.entry.duration_range is not None:
        raise SwarmsimError(f"`{label}` has a duration and ends by itself")
    return state


def error_text(error: SwarmsimError) -> str:
    """Format an error without file names or lines, because an action does not come from a file."""
    if isinstance(error, ScenarioError):
        return "\n".join(problem.text for problem in error.problems)
    return str(error)
