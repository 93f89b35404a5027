"""Implements a simulation that the page controls: it can be advanced, rewound, branched and saved.

`viewer` describes requests and answers. A `Session` has these operations:

    open                              return the changes since the last answer
    advance    to                     simulate up to that time, or stop earlier if a lot happens
    step                              simulate up to the next event or message
    act        at, action             take an action (see `viewer.action_of`); a past time starts a new branch
    end        at, entry              end the fault with that label
    undo       index                  remove the action at that index of `actions`, which may be the end of a fault
    restore    index                  switch to one of the `branches`
    resume     done, lifted, now,     repeat a run after a page reload; `done` (the actions), `lifted` (the ended
               branches               faults) and the optional `branches` come from the `journal` of an earlier answer
    configure  without, heartbeats    simulate again with these rules disabled, and with or without every heartbeat;
                                      a request may list the `rules` to enable instead
    reset                             start over
    details                           return the data of the whole run
    names                             return the names of the nodes, services and so on, for the forms
    save                              return `file`, its `name`, the `command` that runs it, and that run's `digest`
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from pydantic import NonNegativeInt, TypeAdapter, ValidationError

from swarmsim.analysis.web.recording import Recording
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.runner.replay import adjust_session
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.deployment.deploys import has_contents
from swarmsim.scenario.files.writer import as_file, as_flow, relocate_paths
from swarmsim.scenario.language.network_and_raft import TEXTBOOK
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import merged
from swarmsim.scenario.portable import without_secrets
from swarmsim.swarm.ablation import RULES
from swarmsim.swarm.raft.ablation import RULES as RAFT_RULES
from swarmsim.tools import judged_run
from .viewer import MAX_ROWS, Answer, Request, Viewer, action_of, active_fault, required

MINUTE: Micros = 60_000_000
#: The minimum length of a run whose scenario has no duration.
MIN_DURATION: Micros = 2 * MINUTE
#: One request simulates at most this much further.
MAX_ADVANCE: Micros = 10 * MINUTE
#: `advance` works in `ADVANCE_SLICES` slices, and stops after the slice in which its new rows and events exceed
#: `MAX_OUTPUT_PER_ADVANCE`.
ADVANCE_SLICES, MAX_OUTPUT_PER_ADVANCE = 50, 3_000
ANSWER_WAIT: Micros = 50_000  # the longest time that `act` waits for the answer to a command
#: Sending every heartbeat and probe is too slow in larger clusters.
MAX_NODES_WITH_HEARTBEATS = 30

#: Rules that apply only if this setting of `cluster.raft` is enabled.
RULE_SETTINGS = {"pre-vote": "pre_vote", "check-quorum": "check_quorum", "lease": "check_quorum"}

DOWNLOAD_NAME = "scenario.yaml"

#: The scenario to play if no file is given. The published port gives the allocator and gossip something to do.
EXAMPLE = {
    "cluster": {"managers": 3, "workers": 3},
    "services": {"web": {"image": "nginx:1.27", "ports": ["8080:80"], "deploy": {"replicas": 6}}},
}
#: Textbook Raft, except that the logs begin with a snapshot, as in a swarm.
RAFT = {"cluster": {"managers": 5, **merged(TEXTBOOK, {"raft": {"start": None}})}}

_Time = NonNegativeInt
#: Validates the branches of `resume`. Each has the actions as (at, data, ended), the ended faults as (at, label), and
#: the time.
_JOURNAL = TypeAdapter(list[tuple[list[tuple[_Time, dict[str, Any], _Time | None]], list[tuple[_Time, str]], _Time]])


class UserAction(NamedTuple):
    """An action that the user has taken."""

    at: Micros
    data: Mapping[str, Any]  # a timeline entry without `at`
    ended: Micros | None = None  # the time at which the user ended this fault
    label: str = ""

    @property
    def action(self) -> dict[str, Any]:
        return {**self.data, **({} if self.ended is None else {"for": format_duration(self.ended - self.at)})}

    @property
    def shown(self) -> dict[str, Any]:
        """The action without the content and the variables of a stack file that the page sent."""
        hidden = ("content", "env") if "content" in self.data else ()
        return {key: value for key, value in self.action.items() if key not in hidden}

    @property
    def text(self) -> str:
        return as_flow(self.shown)[1:-1]

    @property
    def entry(self) -> dict[str, Any]:
        return {"at": format_duration(self.at), **self.action}


class SessionBranch(NamedTuple):
    """Everything needed to simulate a run again."""

    scenario: Scenario
    user_actions: tuple[UserAction, ...] = ()
    #: The time and label of each of the scenario's own faults that the user ended.
    ended_faults: tuple[tuple[Micros, str], ...] = ()
    now: Micros = 0
    #: Those of its `changes` that a lesson's solution made. The user may make equal ones, so they must be remembered.
    solution: tuple[tuple[Micros, Any], ...] = ()

    @property
    def changes(self) -> tuple[tuple[Micros, Any], ...]:
        return (*((taken.at, taken.data) for taken in self.user_actions), *self.ended_faults)

    def until(self, at: Micros) -> SessionBranch:
        """Return this branch without the actions after `at`."""
        earlier = [taken for taken in self.user_actions if taken.at <= at]
        actions = tuple(taken._replace(ended=None) if (taken.ended or 0) > at else taken for taken in earlier)
        ended_faults = tuple((time, label) for time, label in self.ended_faults if time <= at)
        return self._replace(user_actions=actions, ended_faults=ended_faults, now=at)

    @property
    def listed(self) -> list[Answer]:
        """The actions as the page lists them: `user_actions`, and after them each end of a fault, marked `ends`."""
        ends = [(taken.ended, taken.label) for taken in self.user_actions if taken.ended is not None]
        ends += self.ended_faults
        actions = [
            {"at": taken.at, "text": taken.text, "action": taken.shown, "entry": taken.label}
            for taken in self.user_actions
        ]
        return actions + [{"at": at, "text": f"end: {label}", "entry": label, "ends": True} for at, label in ends]

    def without(self, index: int) -> SessionBranch:
        """Return this branch without one of the `listed` actions. Without its end, a fault goes on."""
        if not 0 <= index < len(self.listed):
            raise SwarmsimError("that was undone already")
        if index < len(self.user_actions):
            return self._replace(user_actions=(*self.user_actions[:index], *self.user_actions[index + 1 :]))
        label = self.listed[index]["entry"]
        actions = tuple(taken._replace(ended=None) if taken.label == label else taken for taken in self.user_actions)
        return self._replace(user_actions=actions, ended_faults=tuple(e for e in self.ended_faults if e[1] != label))


def with_heartbeats(scenario: Scenario) -> Scenario:
    """Return the scenario with every heartbeat and probe actually sent, so that the viewer can show them.

    This changes the random timing of a run. A scenario with its own timeline is therefore left unchanged, so that it
    matches `swarmsim run`.
    """
    sets_probes = "probes" in scenario.cluster.model_fields_set
    if sets_probes or scenario.timeline or len(scenario.hosts) > MAX_NODES_WITH_HEARTBEATS:
        return scenario
    return _modified_copy(scenario, cluster={"probes": "exact"})


def _uses_digests(action: Mapping[str, Any]) -> bool:
    return any(verb in action and kind.uses_digests for verb, kind in VERBS.items())


def _modified_copy(scenario: Scenario, **changes: Any) -> Scenario:
    return scenario.but(**changes).copy_with(name=scenario.name)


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
        self.branches: list[SessionBranch] = []
        self._simulate(SessionBranch(adjust_session(scenario, self.seed)))

    # -- branches --
    @property
    def _branch(self) -> SessionBranch:
        actions = tuple(self.user_actions)
        return SessionBranch(self.scenario, actions, self._ended_faults, self.simulation.now, self._solution)

    def _simulate(self, branch: SessionBranch) -> None:
        """Make `branch` the current run. If one of its actions is impossible, raise and change nothing."""
        scenario = branch.scenario
        if any(_uses_digests(taken.data) for taken in branch.user_actions):
            scenario = _modified_copy(scenario, cluster={"digests": True})
        simulation, recording = self._create_simulation(scenario)
        replayed = self._replay(simulation, branch)
        self.scenario, self.user_actions, self._ended_faults = scenario, replayed, branch.ended_faults
        self._solution = tuple(change for change in branch.solution if change in branch.changes)
        self._show(simulation, recording)

    def _create_simulation(self, scenario: Scenario) -> tuple[Simulation, Recording]:
        simulation = judged_run.Simulation(scenario, self.seed)
        return simulation, Recording(simulation.cluster, MAX_ROWS)

    def _start_action(self, simulation: Simulation, action: Mapping[str, Any]) -> str:
        """Return the label of the action's timeline entry. A subclass returns "" for an action that has none."""
        return simulation.act(action).entry.label

    def _replay(self, simulation: Simulation, branch: SessionBranch) -> list[UserAction]:
        """Take the branch's actions in a new simulation, and return them with their new labels."""
        replayed = []
        actions = [(taken.at, taken) for taken in branch.user_actions]
        changes: list[tuple[Micros, str | UserAction]] = [*branch.ended_faults, *actions]
        for at, change in sorted(changes, key=lambda item: item[0]):
            simulation.advance_to(max(at, simulation.now))
            if isinstance(change, str):  # the label of a fault to end
                simulation.wait(simulation.end([active_fault(simulation, change)]))
            else:
                replayed.append(change._replace(label=self._start_action(simulation, change.action)))
        simulation.advance_to(max(branch.now, simulation.now))
        return replayed

    def _switch(self, branch: SessionBranch, keep: bool = True) -> None:
        """Simulate another branch. If `keep` is set and the current branch has actions, save it in `branches`."""
        previous = self._branch
        self._simulate(branch)
        if keep and (previous.user_actions or previous.ended_faults):
            self.branches.append(previous)

    def _rewind(self, at: Micros) -> tuple[SessionBranch, bool]:
        """Return the current branch up to `at`, and whether any actions were dropped."""
        whole = self._branch
        kept = whole.until(at)
        return kept, kept.user_actions != whole.user_actions or kept.ended_faults != whole.ended_faults

    # -- actions --
    def act(self, at: Micros, action: Mapping[str, Any]) -> None:
        """Take an action at that time. Later actions move to a branch that can be restored."""
        needs_digests = _uses_digests(action) and not self.simulation.cluster.spec.digests
        if at < self.simulation.now or needs_digests:
            kept, has_dropped = self._rewind(at)
            self._switch(kept._replace(user_actions=(*kept.user_actions, UserAction(at, action))), keep=has_dropped)
            return
        self.simulation.advance_to(at)
        label = self._start_action(self.simulation, action)
        self.user_actions.append(UserAction(self.simulation.now, action, None, label))
        self.revision += 1

    def end(self, index: int, at: Micros) -> None:
        """End the fault that an action started. Later actions are kept."""
        taken = self._action_at(index)
        if at <= taken.at:
            raise SwarmsimError("a fault cannot end before it begins; go to a later moment")
        if at < self.simulation.now or "for" in taken.action:
            actions = (*self.user_actions[:index], taken._replace(ended=at), *self.user_actions[index + 1 :])
            self._switch(self._branch._replace(user_actions=actions, now=max(at, self.simulation.now)), keep=False)
        else:
            self.user_actions[index] = taken._replace(ended=self._end_fault(taken.label, at))

    def _end_fault(self, label: str, at: Micros) -> Micros:
        """End an active fault without simulating again. Return the exact time at which it ended."""
        self.simulation.advance_to(at)
        state = active_fault(self.simulation, label)
        self.simulation.wait(self.simulation.end([state]))
        self.revision += 1
        return self.simulation.now

    def undo(self, index: int) -> None:
        """Simulate the run as if that action had never been taken."""
        remaining = self._branch.without(index)
        try:
            self._switch(remaining)
        except SwarmsimError as error:
            raise SwarmsimError(f"a later action depends on this one; undo that first ({error})") from None

    def resume(self, branch: SessionBranch) -> None:
        self._switch(branch, keep=False)

    def _action_at(self, index: int) -> UserAction:
        if not 0 <= index < len(self.user_actions):
            raise SwarmsimError("that was undone already")
        return self.user_actions[index]

    # -- operations --
    @property
    def _rules(self) -> list[str]:
        return list(RAFT_RULES if self.scenario.cluster.only else RULES)

    @property
    def _unset_rules(self) -> list[str]:
        """The rules that are off because their setting in `cluster.raft` is off."""
        return [name for name, key in RULE_SETTINGS.items() if not getattr(self.scenario.cluster.raft, key)]

    def setup(self) -> Answer:
        rules = [[name, RULES[name].description] for name in self._rules]
        return super().setup() | {"driven": False, "rules": rules, "unset": self._unset_rules}

    def actions(self) -> Answer:
        def describe(branch: SessionBranch) -> Answer:
            listed = sorted(branch.listed, key=lambda action: action["at"])  # `_switch` keeps no empty branch
            last = listed[-1]
            return {"count": len(listed), "now": branch.now, "last": last["text"], "last_action": last.get("action")}

        def done(branch: SessionBranch) -> list[Any]:
            return [[taken.at, taken.data, taken.ended] for taken in branch.user_actions]

        # A solution is not saved, because `resume` would make it the user's own.
        branches = [[done(branch), branch.ended_faults, branch.now] for branch in self.branches if not branch.solution]
        journal: Answer = {"done": done(self._branch), "lifted": self._ended_faults, "branches": branches}
        if self._solution:
            journal["has_solution"] = True
        return {"actions": self._branch.listed, "branches": list(map(describe, self.branches)), "journal": journal}

    def _output_size(self) -> int:
        return len(self.simulation.trace) + len(self.recording.rows)

    def op_advance(self, request: Request) -> None:
        simulation, size = self.simulation, self._output_size()
        start = simulation.now
        duration = min(required(request, "to", int) - start, MAX_ADVANCE)
        if duration <= 0:
            return
        for part in range(1, ADVANCE_SLICES + 1):
            simulation.advance_to(max(start + duration * part // ADVANCE_SLICES, simulation.now))
            if self._output_size() - size > MAX_OUTPUT_PER_ADVANCE:
                break

    def op_step(self, request: Request) -> None:
        simulation, size = self.simulation, self._output_size()
        latest = simulation.now + MINUTE
        while self._output_size() == size and simulation.now < latest and not simulation.stopped:
            simulation.advance_past_next_event(latest)

    def op_act(self, request: Request) -> None:
        """Take an action, and wait briefly for a command's answer so that a paused page shows its effect."""
        self.act(self._time(request), action_of(request))
        simulation = self.simulation
        state, latest = simulation.timeline.states.get(self.user_actions[-1].label), simulation.now + ANSWER_WAIT
        if state is None:
            return
        while simulation.now < latest and not (state.entry.is_fault or state.is_finished or simulation.stopped):
            simulation.advance_past_next_event(latest)

    def op_end(self, request: Request) -> None:
        """End the fault with the label `entry`. For a past time, rewind the run to that time first."""
        label, at = required(request, "entry", str), self._time(request)
        index = next((i for i, taken in enumerate(self.user_actions) if taken.label == label and taken.at < at), None)
        if at >= self.simulation.now and index is not None:
            self.end(index, at)
        elif at >= self.simulation.now:
            self._end_other(label, at)
        else:
            kept, has_dropped = self._rewind(at)
            actions = [taken._replace(ended=at) if i == index else taken for i, taken in enumerate(kept.user_actions)]
            ended_faults = (*kept.ended_faults, (at, label)) if index is None else kept.ended_faults
            self._switch(kept._replace(user_actions=tuple(actions), ended_faults=ended_faults), keep=has_dropped)

    def _end_other(self, label: str, at: Micros) -> None:
        """End a fault from the scenario's own timeline, or one that started in the current microsecond."""
        ended = self._end_fault(label, at)
        if any(taken.label == label for taken in self.user_actions):
            self.user_actions = [
                taken._replace(ended=ended) if taken.label == label else taken for taken in self.user_actions
            ]
        else:
            self._ended_faults = (*self._ended_faults, (ended, label))

    def _time(self, request: Request) -> Micros:
        """Return the request's `at`, or now. A page, which sends `since`, cannot act beyond what has been simulated."""
        now = self.simulation.now
        at = max(0, required(request, "at", int)) if "at" in request else now
        if "since" in request:
            return min(at, now)
        if at > now + MAX_ADVANCE:
            raise SwarmsimError(f"`at` is more than {format_duration(MAX_ADVANCE)} ahead; send `advance` first")
        return at

    def op_undo(self, request: Request) -> None:
        self.undo(required(request, "index", int))

    def op_restore(self, request: Request) -> None:
        index = required(request, "index", int)
        if not 0 <= index < len(self.branches):
            raise SwarmsimError("there is no such branch")
        self._switch(self.branches[index])
        del self.branches[index]

    def op_resume(self, request: Request) -> None:
        earlier = required(request, "branches", list) if "branches" in request else []
        try:
            journals = _JOURNAL.validate_python([[request.get(key) for key in ("done", "lifted", "now")], *earlier])
        except ValidationError:
            raise SwarmsimError("`done`, `lifted` and `now` are not the journal of a run") from None
        current, *branches = (
            SessionBranch(self.scenario, tuple(UserAction(*taken) for taken in done), tuple(lifted), now)
            for done, lifted, now in journals
        )
        self.resume(current)
        self.branches = [branch for branch in branches if branch.listed] or self.branches

    def op_configure(self, request: Request) -> None:
        changes: dict[str, Any] = {}
        if "rules" in request:
            enabled, unset = required(request, "rules", list), self._unset_rules
            settings = {RULE_SETTINGS[name]: True for name in unset if name in enabled}
            # A rule that stays off because of its setting need not be listed in `without` as well.
            stay_off = [name for name in unset if RULE_SETTINGS[name] not in settings]
            changes["without"] = [name for name in self._rules if name not in (*enabled, *stay_off)] or None
            if settings:
                changes["cluster"] = {"raft": settings}
        if "without" in request:
            changes["without"] = required(request, "without", list) or None
        if "heartbeats" in request:
            probes = "exact" if required(request, "heartbeats", bool) else "lazy"
            changes.setdefault("cluster", {})["probes"] = probes
        self.change_scenario(_modified_copy(self.scenario, **changes))

    def change_scenario(self, scenario: Scenario) -> None:
        """Simulate the run again with another scenario. If an action is impossible then, start over."""
        with suppress(SwarmsimError):
            self._switch(self._branch._replace(scenario=scenario), keep=False)
            return
        self._switch(SessionBranch(scenario))

    def op_reset(self, request: Request) -> None:
        self._switch(SessionBranch(self.scenario))

    def op_save(self, request: Request) -> Answer:
        result = self._result()
        if has_contents(result.scenario.data):  # a stack from the page, which the file carries
            scenario = Scenario.from_data(without_secrets(result.scenario.data), self.scenario.file)
            result = run(scenario.saved_as(DOWNLOAD_NAME), self.seed)
        # The paths are absolute, because the browser decides where the file is saved.
        data = relocate_paths(result.scenario.data, self.scenario.file, None, same_digest=True)
        file = as_file(data, [f"Question: {self.question}", "Played by hand."], result.stamp)
        return {"file": file, "name": DOWNLOAD_NAME, "command": result.again, "digest": result.digest}

    @property
    def question(self) -> str:
        return self.scenario.question or "what happens?"

    # -- results --
    def _result(self) -> Result:
        result = self.simulation.result(self.scenario.file)
        saved = result.scenario.saved_as(DOWNLOAD_NAME)
        # "Scenario" is the placeholder name of a scenario that has no file.
        if saved.file == "Scenario":
            saved.file = DOWNLOAD_NAME
        return replace(result, scenario=saved)
