"""Checks a student's reconciler by its inputs and writes only, so it is never blamed for the rest of the swarm."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from swarmsim.text import count_of
from .reconciler import Service, Task
from .rules import ERRORS, Rule, RuleGroup, Severity

SAFE_COUNT = RuleGroup("replica-safety", Severity.SAFETY)
SAFE_STOPS = RuleGroup("stop-safety", Severity.SAFETY)
SAFE_AVAILABILITY = RuleGroup("availability-safety", Severity.SAFETY)
REPLICA_PROGRESS = RuleGroup("replica-progress", Severity.STALL)
NODE_PROGRESS = RuleGroup("node-progress", Severity.STALL)
UPDATE_PROGRESS = RuleGroup("update-progress", Severity.STALL)
GROUPS = SAFE_COUNT, SAFE_STOPS, SAFE_AVAILABILITY, ERRORS, REPLICA_PROGRESS, NODE_PROGRESS, UPDATE_PROGRESS

TOO_MANY = Rule(SAFE_COUNT, "Replica count: a task is created only if fewer live tasks exist than the service wants")
ONE_IN_A_SLOT = Rule(SAFE_COUNT, "Slots: a slot has at most one live task")
NEEDLESS = Rule(SAFE_STOPS, "Stability: a live task with the current image is stopped only to scale down")
AVAILABLE = Rule(
    SAFE_AVAILABILITY, "Availability: stopping a task leaves at least replicas - max_unavailable tasks available"
)
SAFETY_RULES = TOO_MANY, ONE_IN_A_SLOT, NEEDLESS, AVAILABLE
CONVERGENCE = Rule(
    REPLICA_PROGRESS, "Convergence: the live tasks come to match the service, and dead tasks are stopped"
)
LOST_TASKS = Rule(NODE_PROGRESS, "Convergence: the tasks on a node that is down are stopped and replaced")
UPDATED = Rule(UPDATE_PROGRESS, "Convergence: all live tasks come to have the service's image")


class ReconcileCall(NamedTuple):
    """The arguments of one call of `reconcile`."""

    service: Service
    tasks: Sequence[Task]
    nodes: Mapping[str, str]

    def arguments(self) -> tuple[Service, list[Task], dict[str, str]]:
        """Return copies, which the student's code may change."""
        return self.service, list(self.tasks), dict(self.nodes)

    def dead(self) -> list[Task]:
        live = self.live()
        return [task for task in self.tasks if not task.stopped and task not in live]

    def live(self) -> list[Task]:
        active = (task for task in self.tasks if not task.stopped and task.state != "ended")
        return [task for task in active if self.nodes.get(task.node or "") != "down"]

    def describe(self, tasks: Iterable[Task], with_nodes: bool = False) -> str:
        """Format tasks in slot order, grouping equal ones: `web.1, web.2 (running, image web:1)`."""
        groups: dict[str, list[str]] = {}
        for task in sorted(tasks, key=lambda task: task.slot):
            node = self.nodes.get(task.node or "", "ready")
            facts = f"{task.state}, image {task.image}" + ("" if node == "ready" else f", node {node}")
            place = f" on {task.node}" if with_nodes and task.node else ""
            groups.setdefault(facts, []).append(f"web.{task.slot}{place}")
        return " and ".join(f"{', '.join(names)} ({facts})" for facts, names in groups.items())


def violation(view: ReconcileCall, created: Sequence[int], stopped: Collection[str]) -> tuple[Rule, str, object] | None:
    """Return the rule that these writes break, the mistake, and the slot or task ID of the wrong write, or None."""
    replicas, image, max_unavailable = view.service
    live = view.live()
    kept = [task for task in live if task.id not in stopped]
    removed = [task for task in live if task.id in stopped]
    if created and len(kept) + len(created) > replicas:
        details = f"added {len(created)} to the {len(kept)} live tasks, but the service wants {replicas}"
        return TOO_MANY, details, created[-1]
    for slot, count in Counter([*(task.slot for task in kept), *created]).items():
        if count > 1:
            action = "created a task in" if slot in created else "stopped too few tasks in"
            return ONE_IN_A_SLOT, f"{action} slot {slot}, which now has {count} live tasks", slot
    removed_up_to_date = [task for task in removed if task.image == image]
    if len(removed_up_to_date) > max(0, len(live) - replicas):
        counts = f"there were {len(live)} live tasks, and the service wants {replicas}"
        return NEEDLESS, f"stopped {view.describe(removed_up_to_date)}; {counts}", removed_up_to_date[-1].id
    removed_running = [task for task in removed if task.state == "running"]
    available = sum(task.state == "running" for task in kept)
    if removed_running and available < replicas - max_unavailable:
        counts = f"{count_of(available, 'task')} available instead of at least {replicas - max_unavailable}"
        details = f"stopped {view.describe(removed_running)}, which leaves {counts}"
        starting = view.describe(task for task in kept if task.state == "starting")
        return AVAILABLE, f"{details}. It kept {starting}" if starting else details, removed_running[-1].id
    return None


def rule_for_dead(tasks: Iterable[Task]) -> Rule:
    return CONVERGENCE if any(task.state == "ended" for task in tasks) else LOST_TASKS


def work_left(view: ReconcileCall) -> tuple[Rule, str] | None:
    """Return the rule that asks for more work, and that work. Return None if it is done, or must wait for a task."""
    live, service = view.live(), view.service
    if dead := view.dead():
        return rule_for_dead(dead), f"these dead tasks are not stopped: {view.describe(dead)}"
    if len(live) != service.replicas:
        return CONVERGENCE, f"the service wants {count_of(service.replicas, 'live task')} and has {len(live)}"
    outdated = [task for task in live if task.image != service.image]
    if outdated and all(task.state == "running" for task in live if task.image == service.image):
        return UPDATED, f"these tasks do not have the image {service.image}: {view.describe(outdated)}"
    return None
