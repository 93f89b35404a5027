"""One run of the reconciler lab: a whole swarm, with a student's reconciler in place of the orchestrator."""

from collections.abc import Container
from contextlib import nullcontext
from typing import Any, ClassVar

from swarmsim.analysis.web.failure_page import page_of_failure, page_of_pass
from swarmsim.analysis.web.recording import MAX_REPORT_ROWS, Recording
from swarmsim.api.ids import new_id
from swarmsim.api.objects import Service as StoredService
from swarmsim.api.objects import Task as StoredTask
from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros, parse_duration
from swarmsim.machine import SECOND, Outbox
from swarmsim.runner.batch.interruptions import INTERRUPTIONS
from swarmsim.runner.live import Simulation
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.signals import Work
from swarmsim.swarm.manager.orchestrator.task import new_task, set_desired_state
from swarmsim.swarm.store import Transaction
from swarmsim.swarm.store.actions import Change
from swarmsim.trace.events import RunEnded
from swarmsim.world.sim import rng
from .call_log import CallLog
from .calls import HandlerCall
from .reconciler import Service, ServiceReconciler, Task
from .reconciler_memory import PastCall, decision_of, describe_call, describe_lost_memory, perform
from .reconciler_rules import GROUPS, SAFETY_RULES, ReconcileCall, rule_for_dead, violation, work_left
from .reconciler_schedules import REPLICAS, SCHEDULES
from .rules import ENDLESS, Rule
from .submission import LOG_HEADING, Lab, LabFailure, LabOutcome, LabScenario, Submission

#: A reconciler may leave work undone for `MAX_IDLE_TIME` while nothing changes. A run lasts for `DURATION`.
MAX_IDLE_TIME, DURATION = 30 * SECOND, 300 * SECOND
#: At most this many tasks are created per call. More is already a failure, and would only clutter the animation.
MAX_CREATED = 30
#: A run goes on after a safety rule is broken, to see whether the work gets done, but only this many times.
MAX_VIOLATIONS = 100
#: The default number of runs. Of so many consecutive seeds, one plays each directed case of the stage.
RUNS = 50
_CRASH_POINTS = ("before_write", "after_write")
_WORKERS = ("w1", "w2", "w3")
_NODE_STATES = {NodeState.READY: "ready", NodeState.DOWN: "down"}

#: The actions of each stage. Repeating an action makes it more likely.
_VERBS = {
    "replicas": ["scale", "scale", "kill", "squeeze"],
    "dead-node": ["scale", "kill", "crash", "partition"],
    "leader-change": ["scale", "kill", "crash", "depose", "depose"],
    "rolling-update": ["scale", "kill", "crash", "depose", "update", "update", "update", "hang", "squeeze"],
}
_DURING_UPDATE = ({"scale": 3}, {"scale": 3}, {"scale": 4}, {"scale": 8}, {"kill": 3})


def scenario(stage: str, seed: int) -> LabScenario:
    for position, (name, actions) in enumerate(SCHEDULES[stage].items()):
        if position == -seed % RUNS:
            return {"cluster": {}, "timeline": actions, "schedule": name}
    random_source = rng.stream(seed, "lab", stage)
    timeline: list[dict[str, Any]] = []
    at = 0
    for number in range(random_source.randint(3, 7)):
        at += random_source.choice((1, 1, 2, 5, 15))
        verb = random_source.choice(_VERBS[stage])
        if verb == "squeeze":  # scale down while tasks in random slots are starting, so that the choice matters
            replicas = random_source.randint(5, 6)
            timeline.append({"at": f"{at}s", "scale": replicas})
            at += 5
            timeline += [{"at": f"{at}s", "kill": 3}, {"at": f"{at}.3s", "scale": replicas - 1}]
            continue
        node = random_source.choice(_WORKERS)
        targets = {"scale": random_source.randint(0, 8), "kill": 1, "update": number + 2, "hang": number + 2}
        duration = {"for": f"{random_source.choice((5, 30, 60))}s"} if verb in ("crash", "partition", "depose") else {}
        timeline.append({"at": f"{at}s", verb: targets.get(verb, node), **duration})
    # Change the replicas in the middle of an update, so that one call has to share the budget between two jobs.
    if "update" in _VERBS[stage] and random_source.random() < 0.5:
        timeline += [{"at": f"{at + 1}s", "scale": 6}, {"at": f"{at + 20}s", "update": 9}]
        at += 20 + random_source.choice((0, 0, 3))
        timeline.append({"at": f"{at}.5s", **random_source.choice(_DURING_UPDATE)})
    # Add an update that hangs, and another to replace it. They come last, because a later action can free a stuck
    # update.
    if "hang" in _VERBS[stage] and random_source.random() < 0.4:
        timeline += [{"at": f"{at + 15}s", "hang": 10}, {"at": f"{at + 17}s", "update": 11}]
    return {"cluster": {}, "timeline": timeline}


def _entry(action: dict[str, Any]) -> tuple[dict[str, Any], str]:
    """Convert an action to a timeline entry and a description. The target of `update` and `hang` is an image's tag."""
    verb, target = next((key, value) for key, value in action.items() if key != "at")
    update = {"update": "web", "image": f"web:{target}"}
    entries: dict[str, tuple[dict[str, Any], str]] = {
        "scale": ({"scale": "web", "replicas": target}, f"scale to {target}"),
        "kill": ({"kill": f"{target} of web"}, f"kill {target} of the containers"),
        "kill_slot": ({"kill": f"web.{target}"}, f"kill the container of web.{target}"),
        "keep_killing": ({"kill": "1 of web", "every": "5s", "times": target}, f"kill a container {target} times"),
        "fail": ({"fail_tasks": target}, f"let new tasks on {target} fail"),
        "crash": ({"crash": target}, f"crash {target}"),
        "partition": ({"partition": target}, f"cut {target} off"),
        "depose": ({"crash": "leader"}, "crash the leader"),
        "update": (update | {"x-sim": {"pull": "1s..3s"}}, f"update to web:{target}"),
        "hang": (update | {"x-sim": {"pull": "1h"}}, f"update to web:{target}, which never starts"),
    }
    entry, text = entries[verb]
    duration = f", for {action['for']}" if "for" in action else ""
    return {key: action[key] for key in ("at", "for") if key in action} | entry, text + duration


def _task(task: StoredTask) -> Task:
    state = task.status.state
    lab_state = "starting" if state < TaskState.RUNNING else "ended"
    if state is TaskState.RUNNING:
        lab_state = "running"
    image = task.spec.container.image.partition("@")[0]
    return Task(task.id, task.slot, image, task.node_id or None, lab_state, task.desired_state > TaskState.RUNNING)


class StudentOrchestrator(ReplicatedOrchestrator):
    """An orchestrator that calls the student's class (one instance per leader) and writes its decisions atomically."""

    run: ClassVar[ReconcilerLabRun]
    _reconciler: Any = None
    _work_left: tuple[Rule, str] | None = None
    _last_call: HandlerCall | None = None

    def begin(self, out: Outbox) -> Work:
        yield from self.handle((), out)

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work:
        run = self.run
        service = next(iter(self.store.services.values()), None)
        if service is None or run.failure or run.crash_due:
            return
        view = self._view(service)
        call = self._last_call = HandlerCall(self.node, out.now, "reconcile", view.arguments())
        past = PastCall(view, is_first=self._reconciler is None)
        run.remember(past)
        try:
            self._reconciler = self._reconciler or run.submission.create("Reconciler", ServiceReconciler)
            if run.log:
                tasks = sorted(view.tasks, key=lambda task: task.slot)
                run.log.begin_call(call, self._reconciler, view.service, view.nodes, *tasks)
            created, stopped = perform(run.submission, self._reconciler, call, view)
        except BaseException as error:
            run.failure = run.submission.failure(error, self.node, out.now, call)
            return
        finally:
            if call.trace and run.log:
                run.call_notes[call] = describe_call(view, self._reconciler)
        past.decision = decision_of(view, created, stopped)
        if ignored := [task for task in view.dead() if task.id not in stopped]:
            details = f"your reconciler did not stop these dead tasks: {view.describe(ignored)}"
            run.neglected = LabFailure(rule_for_dead(ignored), details, out.now)
        if broken := violation(view, created, stopped):
            rule, mistake, effect = broken
            run.on_violation(run.submission.violation(rule, f"your reconciler {mistake}", out.now, call, effect))
        self._work_left = None if created or stopped else work_left(view)
        out.set_timer(("patience",), MAX_IDLE_TIME)
        if stopped:
            run.note(f"{self.node}: stops {view.describe(task for task in view.tasks if task.id in stopped)}")
        if created:
            run.note(f"{self.node}: creates {', '.join(f'web.{slot}' for slot in created)}")
        if created or stopped:
            crash_point = run.crash_point_of_write()
            if crash_point == "before_write":
                run.crash_due = "crash the leader before the writes of its last call take effect"
                return
            yield out.update(lambda tx: self._write(tx, service, created, stopped, out))
            if crash_point == "after_write":
                run.crash_due = "crash the leader just after the writes of its last call"
        past.is_committed, run.is_writing = True, False

    def on_timer(self, name: Any, out: Outbox) -> None:
        if self._work_left and not self.run.failure:
            rule, work = self._work_left
            details = f"your reconciler has done nothing for {MAX_IDLE_TIME // SECOND} s, but {work}"
            self.run.failure = self.run.submission.violation(rule, details, out.now, self._last_call)

    def _view(self, service: StoredService) -> ReconcileCall:
        tasks = sorted(map(_task, self.store.tasks_of_service(service.id)), key=lambda task: task.id)
        nodes = {id: _NODE_STATES.get(node.status.state, "unknown") for id, node in self.store.nodes.items()}
        mode: Any = service.spec.mode
        image = service.spec.task.container.image.partition("@")[0]
        return ReconcileCall(Service(mode.replicas, image, self.run.max_unavailable), tasks, nodes)

    def _write(self, tx: Transaction, service: StoredService, slots: list[int], stop: list[str], out: Outbox) -> None:
        for id in stop:
            set_desired_state(id, TaskState.SHUTDOWN, out.cause)(tx)
        for slot in slots[:MAX_CREATED]:
            tx.create(new_task(None, service, slot, "", tx.now, new_id(out.rng)))


class ReconcilerLabRun:
    simulation: Simulation

    def __init__(self, submission: Submission, seed: int, record: bool) -> None:
        random_source = rng.stream(seed, "lab", "service")
        self.submission = submission
        self.log = CallLog(lambda: self.simulation.now) if record else None
        self.replicas = random_source.randint(3, 6)
        self.max_unavailable = random_source.randint(1, 2)
        self.failure: LabFailure | None = None  # the failure that has ended the run
        self.until: Container[str] = SAFETY_RULES  # the safety rules that end the run
        self.violations: list[LabFailure] = []  # of the safety rules
        self.is_writing = False  # the writes that broke a rule are in progress; the animation should show them
        self.neglected: LabFailure | None = None  # describes the latest call that has left dead tasks alone
        self.calls: list[PastCall] = []
        self.call_notes: dict[HandlerCall | None, list[str]] = {}  # the state and variables of each traced call
        self.steps: list[tuple[Micros, str]] = []  # the description of each action
        self.crash_due = ""  # that of the crash point that has just been reached
        self._crash_point: dict[str, Any] = {}
        self._writes = 0  # since the time of `_crash_point`

    def swarm(self, managers: int, workers: int, actions: list[dict[str, Any]], is_directed: bool = False) -> Scenario:
        cluster: dict[str, Any] = {"managers": managers, "workers": workers}
        if is_directed:
            self.replicas, self.max_unavailable = REPLICAS, 1
            cluster["nodes"] = {f"m{number + 1}": {"availability": "drain"} for number in range(managers)}
        self.steps = [(0, f"create web with {self.replicas} replicas and max_unavailable {self.max_unavailable}")]
        timeline = []
        for action in actions:
            if action.keys().isdisjoint(_CRASH_POINTS):
                entry, text = _entry(action)
                timeline.append(entry)
                self.steps.append((parse_duration(action["at"]), text))
            else:
                self._crash_point = action
        web = {"image": "web:1", "deploy": {"replicas": self.replicas}, "x-sim": {"pull": "1s..3s"}}
        keys = {"cluster": cluster, "services": {"web": web}, "timeline": timeline, "components": [StudentOrchestrator]}
        return Scenario.from_data(keys, "Scenario")

    def crash_point_of_write(self) -> str:
        """Count a write. Return the one of `_CRASH_POINTS` that applies to it, or ""."""
        if self.failure or not self._crash_point or self.simulation.now < parse_duration(self._crash_point["at"]):
            return ""
        self._writes += 1
        return next((side for side in _CRASH_POINTS if self._crash_point.get(side) == self._writes), "")

    def remember(self, call: PastCall) -> None:
        if not self.violations:  # only the first mistake is explained
            self.calls.append(call)

    def note(self, text: str) -> None:
        if self.log is not None:
            self.log.note(text)

    def on_violation(self, failure: LabFailure) -> None:
        if self.neglected:
            notes = (*failure.notes, *self.neglected.lines_as_cause())
            failure = failure._replace(notes=notes, may_follow_from=self.neglected.rule)
        self.violations.append(failure)
        if failure.rule in self.until or len(self.violations) == MAX_VIOLATIONS:
            self.failure, self.is_writing = failure, True

    def broken(self) -> list[LabFailure]:
        """Return the first violation, since later ones may be its consequences, and the failure that ended the run."""
        first = self.violations[:1]
        if self.failure is None or self.failure in self.violations or (first and self.failure.rule is ENDLESS):
            return first
        return [*first, self.failure]

    def execute(self) -> None:
        env = self.simulation.env
        while env.peek() <= DURATION and not self.failure:
            env.step()
            if self.crash_due:
                self.note(self.crash_due)
                self.steps.append((env.now, self.crash_due))
                self.simulation.act(INTERRUPTIONS[0])
                self.crash_due = ""
        while self.failure and self.is_writing and env.peek() <= self.failure.at + SECOND:
            env.step()


def run(
    submission: Submission, stage: str, data: LabScenario, seed: int, record: bool, until: Container[str] = ()
) -> LabOutcome:
    is_directed = "schedule" in data
    seed = 1 if is_directed else seed
    lab_run = StudentOrchestrator.run = ReconcilerLabRun(submission, seed, record)
    lab_run.until = until
    swarm = lab_run.swarm(3 if "depose" in _VERBS[stage] else 1, len(_WORKERS), data["timeline"], is_directed)
    lab_run.simulation = Simulation(swarm, seed, gossip=False)
    recording = Recording(lab_run.simulation.cluster, MAX_REPORT_ROWS) if record else None
    with nullcontext() if lab_run.log is None else lab_run.log.capturing():
        lab_run.execute()
    del StudentOrchestrator.run  # so that the run can be freed
    failure, trace = lab_run.failure, lab_run.simulation.trace
    steps = sorted(lab_run.steps, key=lambda step: step[0])
    actions = [f"{at / SECOND:6.3f} s  {text}" for at, text in steps]
    broken = lab_run.broken()
    if broken and broken[0].rule is not ENDLESS and (lost := describe_lost_memory(submission, lab_run.calls)):
        explained = broken[0]._replace(notes=(*lost, *broken[0].notes))
        failure = explained if failure is broken[0] else failure
        broken[0] = explained
    elif failure:
        failure = failure._replace(notes=(*failure.notes, *lab_run.call_notes.get(failure.call, ())))
    if recording is None or lab_run.log is None:
        return LabOutcome(failure, actions, broken=broken)
    now, last = lab_run.simulation.now, trace.events[-1]
    viewer_data = {"recording": recording.rows_since(), "pace": {"speed": 1}, "heartbeats": False, "view": "cluster"}
    viewer_data["calls"] = lab_run.log.viewer_data(failure.call if failure else None)
    if failure is None:
        page = page_of_pass(trace, now, actions, viewer_data)
    else:
        explanation = failure.explanation(broken)
        lab_run.log.note_failure(failure, explanation)
        past_steps = [(at, text) for at, text in reversed(steps) if at <= failure.at]
        viewer_data["causes"] = [*failure.viewer_causes(explanation), *past_steps]
        trace.record(RunEnded("a rule is broken"), now, last.seq if last.at == now else 0)
        page = page_of_failure(trace, failure.rule, failure.details, actions, viewer_data, failure.faulty_line)
    return LabOutcome(failure, actions, page, LOG_HEADING + lab_run.log.text(), broken)


LAB = Lab(dict.fromkeys(_VERBS, RUNS), scenario, run, GROUPS)
