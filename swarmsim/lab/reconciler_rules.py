"""Judges a student's reconciler by what it saw and what it wrote, so it is never blamed for the rest of the swarm."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from .reconciler import Service, Task

TOO_MANY = "Replica count: a task is created only if fewer live tasks exist than the service wants"
ONE_IN_A_SLOT = "Slots: a slot has at most one live task"
NEEDLESS = "Stability: a live task with the current image is stopped only to scale down"
AVAILABLE = "Availability: stopping a task leaves at least replicas - max_unavailable tasks available"
CONVERGENCE = "Convergence: the live tasks come to match the service, and dead tasks are stopped"


class View(NamedTuple):
    """The arguments of one call of `reconcile`."""

    service: Service
    tasks: Sequence[Task]
    nodes: Mapping[str, str]

    def live(self) -> list[Task]:
        wanted = (task for task in self.tasks if not task.stopped and task.state != "ended")
        return [task for task in wanted if self.nodes.get(task.node or "") != "down"]


def _names(tasks: Sequence[Task]) -> str:
    return ", ".join(f"web.{task.slot}" for task in sorted(tasks, key=lambda task: task.slot))


def violation(view: View, created: Sequence[int], stopped: Collection[str]) -> tuple[str, str] | None:
    """The rule that these writes break, and how."""
    (replicas, image, max_unavailable), live = view.service, view.live()
    kept, gone = [task for task in live if task.id not in stopped], [task for task in live if task.id in stopped]
    if created and len(kept) + len(created) > replicas:
        return TOO_MANY, f"it created {len(created)} beside {len(kept)} live tasks, and the service wants {replicas}"
    for slot, count in Counter([*(task.slot for task in kept), *created]).items():
        if count > 1:
            return ONE_IN_A_SLOT, f"slot {slot} now has {count} live tasks"
    current = [task for task in gone if task.image == image]
    if len(current) > max(0, len(live) - replicas):
        where = ", ".join(f"web.{one.slot} ({one.state}, node {view.nodes.get(one.node or '')})" for one in current)
        return NEEDLESS, f"it stopped {where}; there were {len(live)} live tasks, and the service wants {replicas}"
    running, left = [task for task in gone if task.state == "running"], sum(task.state == "running" for task in kept)
    if running and left < replicas - max_unavailable:
        seen = f"it stopped {_names(running)}, which leaves {left} available"
        return AVAILABLE, f"{seen}; the service needs {replicas} - {max_unavailable}"
    return None


def work_left(view: View) -> str:
    """What a reconciler still has to do; "" if it is done or has to wait for a task to start."""
    live, service = view.live(), view.service
    if len(live) != service.replicas:
        return f"{len(live)} tasks are live, and the service wants {service.replicas}"
    if dead := [task for task in view.tasks if not task.stopped and task not in live]:
        return f"these dead tasks are not stopped: {_names(dead)}"
    outdated = [task for task in live if task.image != service.image]
    if outdated and all(task.state == "running" for task in live if task.image == service.image):
        return f"these tasks do not have the image {service.image}: {_names(outdated)}"
    return ""
