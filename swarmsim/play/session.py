"""A simulation that the page drives: it can be advanced, rewound, branched and saved.

`viewer` describes requests and answers. A `Session` has these operations:

    open                              what is new
    advance    to                     simulate up to that time, or less if a lot happens
    step                              simulate up to the next event or message
    act        at, action             a time in the past starts a new branch; see also `viewer.action_of`
    end        at, entry              end the fault with that label
    undo       index                  remove an action
    restore    index                  switch to one of the `branches`
    resume     done, lifted, now      repeat a run from the `journal` of an earlier answer, after a reload
    configure  without, heartbeats    simulate again with these rules disabled, and with or without every heartbeat;
                                      `rules` instead of `without` lists all that are to be in force
    reset                             start over
    details                           the data of the whole run
    save                              `file`, its `name`, the `command` that runs it, and the `digest` of that run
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
from ..scenario.writer import as_file, as_flow, moved
from ..web.recording import Recording
from .viewer import MAX_ROWS, Answer, Request, Viewer, action_of, active_fault, required

MINUTE: Micros = 60_000_000
#: `result` covers at least this much of a scenario that has no duration.
AT_LEAST: Micros = 2 * MINUTE
#: One request advances in this many parts, and stops after the part in which it has produced this many rows and events.
PARTS, ENOUGH = 50, 3_000
ANSWER_WAIT: Micros = 50_000
#: Sending every heartbeat and probe is too slow in larger clusters.
MAX_NODES_WITH_HEARTBEATS = 30

#: Rules that are in force only with this key of `cluster.raft`.
RULE_SETTINGS = {"pre-vote": "pre_vote", "check-quorum": "check_quorum", "lease": "check_quorum"}

#: The name of the download.
SAVED_AS = "scenario.yaml"

#: What is played if no file is named. The published port gives the allocator and gossip something to do.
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
    """An action. `ended`: the time at which this fault was ended by hand."""

    at: Micros
    words: Mapping[str, Any]
    ended: Micros | None = None
    label: str = ""

    @property
    def action(self) -> dict[str, Any]:
        return {**self.words, **({} if self.ended is None else {"for": format_duration(self.ended - self.at)})}

    @property
    def entry(self) -> dict[str, Any]:
        return {"at": format_duration(self.at), **self.action}


class Branch(NamedTuple):
    """All that is needed to simulate a run again. `lifted`: when faults of the scenario itself were ended by hand."""

    scenario: Scenario
    done: tuple[Done, ...] = ()
    lifted: tuple[tuple[Micros, str], ...] = ()
    now: Micros = 0

    def until(self, at: Micros) -> Branch:
        """Without what was done after that time."""
        done = [one._replace(ended=None) if (one.ended or 0) > at else one for one in self.done if one.at <= at]
        return Branch(self.scenario, tuple(done), tuple(one for one in self.lifted if one[0] <= at), at)


def with_heartbeats(scenario: Scenario) -> Scenario:
    """The scenario with every heartbeat and probe really sent, so that the picture can show them.

    That changes the random timing of a run. So a scenario with a timeline of its own is left as `swarmsim run` runs it.
    """
    is_stated = "probes" in scenario.cluster.model_fields_set
    if is_stated or scenario.timeline or len(scenario.hosts) > MAX_NODES_WITH_HEARTBEATS:
        return scenario
    return _changed(scenario, cluster={"probes": "exact"})


def _changed(scenario: Scenario, **words: Any) -> Scenario:
    changed = scenario.but(**words)
    changed.name = scenario.name
    return changed


class Session(Viewer):
    """`done` lists the actions of the current run, and `branches` the runs that it has replaced."""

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
        """Make it the current run. If one of its actions is not possible, this raises and nothing changes."""
        scenario = branch.scenario
        if any(verb in one.words for one in branch.done for verb in USE_DIGESTS):
            scenario = _changed(scenario, cluster={"digests": True})
        simulation = Simulation(scenario, self.seed)
        recording = Recording(simulation.cluster, MAX_ROWS)
        done = []
        todo: list[tuple[Micros, str | Done]] = [*branch.lifted, *((one.at, one) for one in branch.done)]
        for at, what in sorted(todo, key=lambda one: one[0]):
            simulation.advance_to(max(at, simulation.now))
            if isinstance(what, str):
                simulation.wait(simulation.end([active_fault(simulation, what)]))
            else:
                done.append(what._replace(label=simulation.act(what.action).entry.label))
        simulation.advance_to(max(branch.now, simulation.now))
        self.scenario, self.done, self._lifted = scenario, done, branch.lifted
        self._show(simulation, recording)

    def _switch(self, branch: Branch, keep: bool = True) -> None:
        """Simulate another branch. With `keep`, the current one can be restored if anything was done in it."""
        left = self._branch
        self._simulate(branch)
        if keep and (left.done or left.lifted):
            self.branches.append(left)

    def _rewound(self, at: Micros) -> tuple[Branch, bool]:
        """The current branch up to that time, and whether that drops anything."""
        whole = self._branch
        kept = whole.until(at)
        return kept, kept[:3] != whole[:3]

    # -- actions --
    def act(self, at: Micros, words: Mapping[str, Any]) -> None:
        """Take an action at that time. Later actions move to a branch that can be restored."""
        needs_digests = any(verb in words for verb in USE_DIGESTS) and not self.simulation.cluster.spec.digests
        if at < self.simulation.now or needs_digests:
            kept, drops = self._rewound(at)
            self._switch(kept._replace(done=(*kept.done, Done(at, words))), drops)
            return
        self.simulation.advance_to(at)
        label = self.simulation.act(words).entry.label
        self.done.append(Done(self.simulation.now, words, None, label))
        self.revision += 1

    def end(self, index: int, at: Micros) -> None:
        """End the fault that an action began. Later actions stay."""
        one = self._one(index)
        if at <= one.at:
            raise SwarmsimError("a fault cannot end before it begins; go to a later moment")
        if at < self.simulation.now or "for" in one.action:
            done = (*self.done[:index], one._replace(ended=at), *self.done[index + 1 :])
            self._switch(self._branch._replace(done=done, now=max(at, self.simulation.now)), keep=False)
        else:
            self.done[index] = one._replace(ended=self._lift(one.label, at))

    def _lift(self, label: str, at: Micros) -> Micros:
        """End an active fault without simulating again; returns the exact time."""
        self.simulation.advance_to(at)
        fate = active_fault(self.simulation, label)
        self.simulation.wait(self.simulation.end([fate]))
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
        """Those that the cluster's settings leave off."""
        return [name for name, key in RULE_SETTINGS.items() if not getattr(self.scenario.cluster.raft, key)]

    def setup(self) -> Answer:
        rules = [[name, RULES[name].said] for name in self._rules]
        return super().setup() | {"driven": False, "rules": rules, "unset": self._unset_rules}

    def actions(self) -> Answer:
        def described(branch: Branch) -> Answer:
            last = as_flow(branch.done[-1].action)[1:-1] if branch.done else ""
            return {"count": len(branch.done), "now": branch.now, "last": last}

        actions = [{"at": one.at, "text": as_flow(one.action)[1:-1], "entry": one.label} for one in self.done]
        journal = {"done": [[one.at, one.words, one.ended] for one in self.done], "lifted": self._lifted}
        return {"actions": actions, "branches": list(map(described, self.branches)), "journal": journal}

    def _size(self) -> int:
        return len(self.simulation.trace) + len(self.recording.rows)

    def op_advance(self, request: Request) -> None:
        simulation, size = self.simulation, self._size()
        start = simulation.now
        by = min(required(request, "to", int) - start, 10 * MINUTE)
        for part in range(1, PARTS + 1 if by > 0 else 0):
            simulation.advance_to(max(start + by * part // PARTS, simulation.now))
            if self._size() - size > ENOUGH:
                break

    def op_step(self, request: Request) -> None:
        simulation, size = self.simulation, self._size()
        latest = simulation.now + MINUTE
        while self._size() == size and simulation.now < latest and not simulation.stopped:
            simulation.advance_to(int(min(simulation.env.peek() + 1, latest)))

    def op_act(self, request: Request) -> None:
        """A command's answer is awaited briefly, so that a paused page shows its effect."""
        self.act(self._time(request), action_of(request))
        simulation = self.simulation
        fate, latest = simulation.timeline.lives[self.done[-1].label], simulation.now + ANSWER_WAIT
        while not fate.entry.is_fault and not fate.over and simulation.now < latest and not simulation.stopped:
            simulation.advance_to(int(min(simulation.env.peek() + 1, latest)))

    def op_end(self, request: Request) -> None:
        label, at = required(request, "entry", str), self._time(request)
        index = next((i for i, one in enumerate(self.done) if one.label == label and one.at < at), None)
        if at >= self.simulation.now and index is not None:
            self.end(index, at)
        elif at >= self.simulation.now:
            self._end_now(label)
        else:
            kept, drops = self._rewound(at)
            done = tuple(one._replace(ended=at) if i == index else one for i, one in enumerate(kept.done))
            lifted = (*kept.lifted, (at, label)) if index is None else kept.lifted
            self._switch(kept._replace(done=done, lifted=lifted), drops)

    def _end_now(self, label: str) -> None:
        """For a fault of the scenario itself, or one that began in this very microsecond."""
        ended = self._lift(label, self.simulation.now)
        if any(one.label == label for one in self.done):
            self.done = [one._replace(ended=ended) if one.label == label else one for one in self.done]
        else:
            self._lifted = (*self._lifted, (ended, label))

    def _time(self, request: Request) -> Micros:
        """The page can act at any time that has been simulated. The default is the latest."""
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
        self.resume(Branch(self.scenario, tuple(Done(*one) for one in done), tuple(lifted), now))

    def op_configure(self, request: Request) -> None:
        words: dict[str, Any] = {}
        if "rules" in request:
            wanted, unset = required(request, "rules", list), self._unset_rules
            settings = {RULE_SETTINGS[name]: True for name in unset if name in wanted}
            stay_off = [name for name in unset if RULE_SETTINGS[name] not in settings]
            words["without"] = [name for name in self._rules if name not in (*wanted, *stay_off)] or None
            words |= {"cluster": {"raft": settings}} if settings else {}
        if "without" in request:
            words["without"] = required(request, "without", list) or None
        if "heartbeats" in request:
            probes = "exact" if required(request, "heartbeats", bool) else "lazy"
            words.setdefault("cluster", {})["probes"] = probes
        branch = self._branch._replace(scenario=_changed(self.scenario, **words))
        with suppress(SwarmsimError):
            self._switch(branch, keep=False)
            return
        self._switch(Branch(branch.scenario))  # an action does not fit the changed run, so it starts over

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
        """Its paths are absolute, because the browser decides where it is saved."""
        words = moved(result.scenario.words, self.scenario.file, None, same_digest=True)
        comments = [f"Question: {self.scenario.question or 'what happens?'}", "Played by hand."]
        return as_file(words, comments, result.stamp)

    @cached_property
    def _own_length(self) -> Micros:
        return self.scenario.duration or max(AT_LEAST, run(self.scenario, self.seed).ended_at)

    @property
    def until(self) -> Micros:
        """The end of `result`: that of the scenario, but at least a minute after the last action."""
        after_actions = self.done[-1].at + MINUTE if self.done else 0
        return max(self._own_length, after_actions, self._extended, self.simulation.now)

    def go_on(self, by: str = "1m") -> None:
        """Make `result` longer."""
        self._extended = self.until + parse_duration(by)

    @property
    def result(self) -> Result:
        """The whole run. Asking for it simulates up to `until`."""
        self.simulation.advance_to(self.until)
        return self._result()

    def words(self) -> dict[str, Any]:
        """The scenario of `result`."""
        return self.result.scenario.words

    def as_file(self) -> str:
        """A scenario file with which `swarmsim run` repeats `result`."""
        return self._as_file(self.result)
