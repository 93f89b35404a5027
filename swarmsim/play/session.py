"""Implements a simulation that the page controls: it can be advanced, rewound, branched and saved.

`viewer` describes requests and answers. A `Session` has these operations:

    open                              return the changes since the last answer
    advance    to                     simulate up to that time, or stop earlier if a lot happens
    step                              simulate up to the next event or message
    act        at, action             take an action (see `viewer.action_of`); a past time starts a new branch
    end        at, entry              end the fault with that label
    undo       index                  remove an action
    restore    index                  switch to one of the `branches`
    resume     done, lifted, now      repeat a run from the `journal` of an earlier answer, after a page reload
    configure  without, heartbeats    simulate again with these rules disabled, and with or without every heartbeat;
                                      `rules` instead of `without` lists the rules to enable
    reset                             start over
    details                           return the data of the whole run
    save                              return `file`, its `name`, the `command` that runs it, and that run's `digest`
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any, NamedTuple

from pydantic import NonNegativeInt, TypeAdapter, ValidationError

from ..ablation import RULES
from ..api.values import Micros, format_duration, parse_duration
from ..errors import SwarmsimError
from ..raft.ablation import RULES as RAFT_RULES
from ..runner.description import USE_DIGESTS
from ..runner.live import Simulation
from ..runner.replay import up_to_date
from ..runner.result import Result
from ..runner.run import run
from ..scenario.loader import Scenario
from ..scenario.writer import as_file, as_flow, relocate_paths
from ..web.recording import Recording
from .viewer import MAX_ROWS, Answer, Request, Viewer, action_of, active_fault, required

MINUTE: Micros = 60_000_000
#: The minimum length of `result` if the scenario has no duration.
AT_LEAST: Micros = 2 * MINUTE
#: `advance` works in this many slices, and stops early once it has produced more than this many rows and events.
PARTS, ENOUGH = 50, 3_000
ANSWER_WAIT: Micros = 50_000
#: Sending every heartbeat and probe is too slow in larger clusters.
MAX_NODES_WITH_HEARTBEATS = 30

#: Rules that apply only if this setting of `cluster.raft` is enabled.
RULE_SETTINGS = {"pre-vote": "pre_vote", "check-quorum": "check_quorum", "lease": "check_quorum"}

SAVED_AS = "scenario.yaml"

#: The scenario to play if no file is given. The published port gives the allocator and gossip something to do.
EXAMPLE = {
    "cluster": {"managers": 3, "workers": 3},
    "services": {"web": {"image": "nginx:1.27", "ports": ["8080:80"], "deploy": {"replicas": 6}}},
}
#: `swarmsim play --raft`: Raft as the paper describes it, with the paper's timeouts.
RAFT = {
    "cluster": {
        "managers": 5,
        "only": "raft",
        "probes": "exact",
        "network": {"latency": "10ms..15ms"},
        "raft": {
            "rules": "paper",
            "tick": "clock",
            "election": "150ms..300ms",
            "heartbeat": "50ms",
            "check_quorum": False,
            "transport": "datagrams",
            "fsync": "0s",
        },
    }
}


_JOURNAL = TypeAdapter(
    tuple[
        list[tuple[NonNegativeInt, dict[str, Any], NonNegativeInt | None]],
        list[tuple[NonNegativeInt, str]],
        NonNegativeInt,
    ]
)


class Done(NamedTuple):
    """An action that the user has taken."""

    at: Micros
    #: A timeline entry without `at`.
    words: Mapping[str, Any]
    #: The time at which the user ended this fault.
    ended: Micros | None = None
    label: str = ""

    @property
    def action(self) -> dict[str, Any]:
        return {**self.words, **({} if self.ended is None else {"for": format_duration(self.ended - self.at)})}

    @property
    def entry(self) -> dict[str, Any]:
        return {"at": format_duration(self.at), **self.action}


class Branch(NamedTuple):
    """Everything needed to simulate a run again."""

    scenario: Scenario
    done: tuple[Done, ...] = ()
    #: The time and label of each of the scenario's own faults that the user ended.
    lifted: tuple[tuple[Micros, str], ...] = ()
    now: Micros = 0

    def until(self, at: Micros) -> Branch:
        """Return this branch without the actions after `at`."""
        kept = [
            taken._replace(ended=None) if (taken.ended or 0) > at else taken for taken in self.done if taken.at <= at
        ]
        return Branch(self.scenario, tuple(kept), tuple(fault for fault in self.lifted if fault[0] <= at), at)


def with_heartbeats(scenario: Scenario) -> Scenario:
    """Return the scenario with every heartbeat and probe actually sent, so that the viewer can show them.

    This changes the random timing of a run. A scenario with its own timeline is therefore left unchanged, so that it
    matches `swarmsim run`.
    """
    is_stated = "probes" in scenario.cluster.model_fields_set
    if is_stated or scenario.timeline or len(scenario.hosts) > MAX_NODES_WITH_HEARTBEATS:
        return scenario
    return _changed(scenario, cluster={"probes": "exact"})


def _changed(scenario: Scenario, **changes: Any) -> Scenario:
    changed = scenario.but(**changes)
    changed.name = scenario.name
    return changed


class Session(Viewer):
    """An interactive run. `user_actions` lists its actions, and `branches` the earlier runs that it replaced."""

    guarded = (*Viewer.guarded, "undo", "restore", "resume", "configure", "reset", "save")

    def __init__(self, scenario: Scenario, seed: int | None = None) -> None:
        self.read_only = False
        self.revision = self._epoch = 0
        self.load(scenario, seed)

    def load(self, scenario: Scenario, seed: int | None = None) -> None:
        """Start over with another scenario."""
        self.seed = scenario.seed if seed is None else seed
        self.branches: list[Branch] = []
        self._extended: Micros = 0
        vars(self).pop("_own_length", None)
        self._simulate(Branch(up_to_date(scenario, self.seed)))

    # -- branches --
    @property
    def _branch(self) -> Branch:
        return Branch(self.scenario, tuple(self.done), self._lifted, self.simulation.now)

    def _simulate(self, branch: Branch) -> None:
        """Make `branch` the current run. If one of its actions is impossible, raise and change nothing."""
        scenario = branch.scenario
        if any(verb in taken.words for taken in branch.done for verb in USE_DIGESTS):
            scenario = _changed(scenario, cluster={"digests": True})
        simulation = Simulation(scenario, self.seed)
        recording = Recording(simulation.cluster, MAX_ROWS)
        replayed = []
        todo: list[tuple[Micros, str | Done]] = [*branch.lifted, *((taken.at, taken) for taken in branch.done)]
        for at, change in sorted(todo, key=lambda item: item[0]):
            simulation.advance_to(max(at, simulation.now))
            if isinstance(change, str):
                simulation.wait(simulation.end([active_fault(simulation, change)]))
            else:
                replayed.append(change._replace(label=simulation.act(change.action).entry.label))
        simulation.advance_to(max(branch.now, simulation.now))
        self.scenario, self.done, self._lifted = scenario, replayed, branch.lifted
        self._show(simulation, recording)

    def _switch(self, branch: Branch, keep: bool = True) -> None:
        """Simulate another branch. If `keep` is set and the current branch has actions, save it in `branches`."""
        previous = self._branch
        self._simulate(branch)
        if keep and (previous.done or previous.lifted):
            self.branches.append(previous)

    def _rewound(self, at: Micros) -> tuple[Branch, bool]:
        """Return the current branch up to `at`, and whether any actions were dropped."""
        whole = self._branch
        kept = whole.until(at)
        return kept, kept[:3] != whole[:3]

    # -- actions --
    def act(self, at: Micros, action: Mapping[str, Any]) -> None:
        """Take an action at that time. Later actions move to a branch that can be restored."""
        needs_digests = any(verb in action for verb in USE_DIGESTS) and not self.simulation.cluster.spec.digests
        if at < self.simulation.now or needs_digests:
            kept, drops = self._rewound(at)
            self._switch(kept._replace(done=(*kept.done, Done(at, action))), drops)
            return
        self.simulation.advance_to(at)
        label = self.simulation.act(action).entry.label
        self.done.append(Done(self.simulation.now, action, None, label))
        self.revision += 1

    def end(self, index: int, at: Micros) -> None:
        """End the fault that an action started. Later actions are kept."""
        taken = self._one(index)
        if at <= taken.at:
            raise SwarmsimError("a fault cannot end before it begins; go to a later moment")
        if at < self.simulation.now or "for" in taken.action:
            done = (*self.done[:index], taken._replace(ended=at), *self.done[index + 1 :])
            self._switch(self._branch._replace(done=done, now=max(at, self.simulation.now)), keep=False)
        else:
            self.done[index] = taken._replace(ended=self._lift(taken.label, at))

    def _lift(self, label: str, at: Micros) -> Micros:
        """End an active fault without simulating again. Return the exact time at which it ended."""
        self.simulation.advance_to(at)
        state = active_fault(self.simulation, label)
        self.simulation.wait(self.simulation.end([state]))
        self.revision += 1
        return self.simulation.now

    def undo(self, index: int) -> None:
        """Simulate the run as if that action had never been taken."""
        self._one(index)
        try:
            self._switch(self._branch._replace(done=(*self.done[:index], *self.done[index + 1 :])))
        except SwarmsimError as error:
            raise SwarmsimError(f"a later action depends on this one; undo that first ({error})") from None

    def resume(self, branch: Branch) -> None:
        self._switch(branch, keep=False)

    def _one(self, index: int) -> Done:
        if not 0 <= index < len(self.done):
            raise SwarmsimError("that was undone already")
        return self.done[index]

    # -- operations --
    @property
    def _rules(self) -> list[str]:
        return list(RAFT_RULES if self.scenario.cluster.only else RULES)

    @property
    def _unset_rules(self) -> list[str]:
        """The rules that are off because of the cluster's settings."""
        return [name for name, key in RULE_SETTINGS.items() if not getattr(self.scenario.cluster.raft, key)]

    def setup(self) -> Answer:
        rules = [[name, RULES[name].description] for name in self._rules]
        return super().setup() | {"driven": False, "rules": rules, "unset": self._unset_rules}

    def actions(self) -> Answer:
        def describe(branch: Branch) -> Answer:
            last = as_flow(branch.done[-1].action)[1:-1] if branch.done else ""
            return {"count": len(branch.done), "now": branch.now, "last": last}

        actions = [{"at": taken.at, "text": as_flow(taken.action)[1:-1], "entry": taken.label} for taken in self.done]
        journal = {"done": [[taken.at, taken.words, taken.ended] for taken in self.done], "lifted": self._lifted}
        return {"actions": actions, "branches": list(map(describe, self.branches)), "journal": journal}

    def _size(self) -> int:
        return len(self.simulation.trace) + len(self.recording.rows)

    def op_advance(self, request: Request) -> None:
        simulation, size = self.simulation, self._size()
        start = simulation.now
        duration = min(required(request, "to", int) - start, 10 * MINUTE)
        for part in range(1, PARTS + 1 if duration > 0 else 0):
            simulation.advance_to(max(start + duration * part // PARTS, simulation.now))
            if self._size() - size > ENOUGH:
                break

    def op_step(self, request: Request) -> None:
        simulation, size = self.simulation, self._size()
        latest = simulation.now + MINUTE
        while self._size() == size and simulation.now < latest and not simulation.stopped:
            simulation.advance_to(int(min(simulation.env.peek() + 1, latest)))

    def op_act(self, request: Request) -> None:
        """Take an action, and wait briefly for a command's answer so that a paused page shows its effect."""
        self.act(self._time(request), action_of(request))
        simulation = self.simulation
        state, latest = simulation.timeline.lives[self.done[-1].label], simulation.now + ANSWER_WAIT
        while not state.entry.is_fault and not state.over and simulation.now < latest and not simulation.stopped:
            simulation.advance_to(int(min(simulation.env.peek() + 1, latest)))

    def op_end(self, request: Request) -> None:
        label, at = required(request, "entry", str), self._time(request)
        index = next((i for i, taken in enumerate(self.done) if taken.label == label and taken.at < at), None)
        if at >= self.simulation.now and index is not None:
            self.end(index, at)
        elif at >= self.simulation.now:
            self._end_now(label)
        else:
            kept, drops = self._rewound(at)
            done = tuple(taken._replace(ended=at) if i == index else taken for i, taken in enumerate(kept.done))
            lifted = (*kept.lifted, (at, label)) if index is None else kept.lifted
            self._switch(kept._replace(done=done, lifted=lifted), drops)

    def _end_now(self, label: str) -> None:
        """End a fault from the scenario's own timeline, or one that started in the current microsecond."""
        ended = self._lift(label, self.simulation.now)
        if any(taken.label == label for taken in self.done):
            self.done = [taken._replace(ended=ended) if taken.label == label else taken for taken in self.done]
        else:
            self._lifted = (*self._lifted, (ended, label))

    def _time(self, request: Request) -> Micros:
        """Return the request's `at`, limited to the time simulated so far. The default is now."""
        now = self.simulation.now
        return max(0, min(required(request, "at", int), now)) if "at" in request else now

    def op_undo(self, request: Request) -> None:
        self.undo(required(request, "index", int))

    def op_restore(self, request: Request) -> None:
        index = required(request, "index", int)
        if not 0 <= index < len(self.branches):
            raise SwarmsimError("there is no such branch")
        self._switch(self.branches[index])
        del self.branches[index]

    def op_resume(self, request: Request) -> None:
        try:
            done, lifted, now = _JOURNAL.validate_python([request.get(key) for key in ("done", "lifted", "now")])
        except ValidationError:
            raise SwarmsimError("`done`, `lifted` and `now` are not the journal of a run") from None
        self.resume(Branch(self.scenario, tuple(Done(*taken) for taken in done), tuple(lifted), now))

    def op_configure(self, request: Request) -> None:
        changes: dict[str, Any] = {}
        if "rules" in request:
            enabled, unset = required(request, "rules", list), self._unset_rules
            settings = {RULE_SETTINGS[name]: True for name in unset if name in enabled}
            stay_off = [name for name in unset if RULE_SETTINGS[name] not in settings]
            changes["without"] = [name for name in self._rules if name not in (*enabled, *stay_off)] or None
            changes |= {"cluster": {"raft": settings}} if settings else {}
        if "without" in request:
            changes["without"] = required(request, "without", list) or None
        if "heartbeats" in request:
            probes = "exact" if required(request, "heartbeats", bool) else "lazy"
            changes.setdefault("cluster", {})["probes"] = probes
        branch = self._branch._replace(scenario=_changed(self.scenario, **changes))
        with suppress(SwarmsimError):
            self._switch(branch, keep=False)
            return
        self._switch(Branch(branch.scenario))  # an action is impossible in the changed run, so start over

    def op_reset(self, request: Request) -> None:
        self._switch(Branch(self.scenario))

    def op_save(self, request: Request) -> Answer:
        result = self._result()
        return {"file": self._as_file(result), "name": SAVED_AS, "command": result.again, "digest": result.digest}

    # -- results --
    def _result(self) -> Result:
        result = self.simulation.result(self.scenario.file)
        result.scenario = result.scenario.saved_as(SAVED_AS)
        if result.scenario.file == "Scenario":
            result.scenario.file = SAVED_AS
        return result

    def _as_file(self, result: Result) -> str:
        """Format the scenario file with absolute paths, because the browser decides where it is saved."""
        data = relocate_paths(result.scenario.data, self.scenario.file, None, same_digest=True)
        comments = [f"Question: {self.scenario.question or 'what happens?'}", "Played by hand."]
        return as_file(data, comments, result.stamp)

    @cached_property
    def _own_length(self) -> Micros:
        return self.scenario.duration or max(AT_LEAST, run(self.scenario, self.seed).ended_at)

    @property
    def until(self) -> Micros:
        """The end time of `result`: the scenario's end, but at least a minute after the last action."""
        after_actions = self.done[-1].at + MINUTE if self.done else 0
        return max(self._own_length, after_actions, self._extended, self.simulation.now)

    def go_on(self, by: str = "1m") -> None:
        """Make `result` longer."""
        self._extended = self.until + parse_duration(by)

    @property
    def result(self) -> Result:
        """The result of the whole run. Reading it advances the simulation to `until`."""
        self.simulation.advance_to(self.until)
        return self._result()

    def words(self) -> dict[str, Any]:
        """Return the scenario of `result` as plain data."""
        return self.result.scenario.data

    def as_file(self) -> str:
        """Return a scenario file with which `swarmsim run` reproduces `result`."""
        return self._as_file(self.result)
