"""Orchestrators with a bug that only an interruption shows, and their correct twins."""

from collections.abc import Iterator
from typing import Any

from swarmsim.components import Invariant, Orchestrator, Service, Swarm, TaskState, UpdateState

Work = Iterator[Any]


class Forgets(Orchestrator):
    """Scales green up and then blue down, but only while green has one replica."""

    owns = ("replicas",)

    def begin(self, out: Any) -> Work:
        yield from self.handle((), out)

    def handle(self, changes: Any, out: Any) -> Work:
        blue, green = (self.store.by_name(Service, name) for name in ("blue", "green"))
        if blue and green and self.is_due(blue.spec.mode.replicas, green.spec.mode.replicas):
            yield from self.api.scale(green, 2, out)
            yield from self.finish(self.store.by_name(Service, "blue"), out)

    def is_due(self, blue: int, green: int) -> bool:
        return green == 1

    def finish(self, blue: Service, out: Any) -> Work:
        yield from self.api.scale(blue, 0, out)


class Resumes(Forgets):
    def is_due(self, blue: int, green: int) -> bool:
        return blue > 0 and green > 0


class ResumesLate(Resumes):
    """Needs a minute for the second write, and starts that wait again under a new leader."""

    def finish(self, blue: Service, out: Any) -> Work:
        yield out.sleep("1m")
        yield from super().finish(blue, out)


class Repeats(Resumes):
    """Adds a replica to green instead of setting their number."""

    def handle(self, changes: Any, out: Any) -> Work:
        blue, green = (self.store.by_name(Service, name) for name in ("blue", "green"))
        if blue and green and self.is_due(blue.spec.mode.replicas, green.spec.mode.replicas):
            yield from self.api.scale(green, green.spec.mode.replicas + 1, out)
            yield from self.finish(blue, out)


class RunsAJob(Resumes):
    def handle(self, changes: Any, out: Any) -> Work:
        blue, green, job = (self.store.by_name(Service, name) for name in ("blue", "green", "job"))
        if job and self.is_due(blue.spec.mode.replicas, green.spec.mode.replicas):
            yield from self.api.update(job, job.spec, out)
            yield from self.finish(blue, out)


class Raises(Resumes):
    """Finishes only a switch that it remembers having begun."""

    def is_due(self, blue: int, green: int) -> bool:
        if green == 1:
            self.has_begun = True
        return super().is_due(blue, green) and self.has_begun


class Stamps(Resumes):
    """Leaves the time of the switch in a label."""

    def finish(self, blue: Service, out: Any) -> Work:
        spec = blue.spec.evolve(mode=blue.spec.mode.evolve(replicas=0), labels={"stopped": str(out.now)})
        yield from self.api.update(blue, spec, out)


class StampsOnPurpose(Stamps):
    waives = ("different-end/labels",)


class ForgetsAnUpdate(Forgets):
    """Its second write starts an update that fails, and that SwarmKit then pauses."""

    owns = ("replicas", "spec")

    def finish(self, blue: Service, out: Any) -> Work:
        yield from self.api.update(blue, blue.spec.with_container(image="missing:1"), out)


class ForgetsAPassword(ForgetsAnUpdate):
    def finish(self, blue: Service, out: Any) -> Work:
        yield from self.api.update(blue, blue.spec.with_container(env=("PASSWORD=hunter2",)), out)


class Follows(Orchestrator):
    """Stops blue once the update of green has completed."""

    owns = ("replicas",)

    def begin(self, out: Any) -> Work:
        yield from self.handle((), out)

    def handle(self, changes: Any, out: Any) -> Work:
        blue, green = (self.store.by_name(Service, name) for name in ("blue", "green"))
        if green and green.update_status and green.update_status.state is UpdateState.COMPLETED:
            if blue.spec.mode.replicas:
                yield from self.api.scale(blue, 0, out)


class NeverRests(Orchestrator):
    waives = ("never-rests",)

    def begin(self, out: Any) -> None:
        out.start(self.loop(out))

    def handle(self, changes: Any, out: Any) -> None:
        pass

    def loop(self, out: Any) -> Work:
        while True:
            yield out.sleep("1m")
            node = self.store.nodes["w1"]
            yield from self.api.set_labels(node, {"seen": str(out.now)}, out)


class OneLeader(Invariant):
    """Holds only in a run without an election."""

    def check(self, swarm: Swarm) -> str | None:
        return f"{swarm.leader} leads" if swarm.leader not in (None, "m1") else None


class Reloads(Forgets):
    """Restarts blue once green has a replica, and records that in a label."""

    how, records_first = "move", True

    def handle(self, changes: Any, out: Any) -> Work:
        green = self.store.by_name(Service, "green")
        if green and green.spec.mode.replicas and not green.spec.labels:
            yield out.sleep("20s")  # a new leader has resumed any update by then
            for step in (self._record, self._restart) if self.records_first else (self._restart, self._record):
                yield from step(out)

    def _record(self, out: Any) -> Work:
        green = self.store.by_name(Service, "green")
        yield from self.api.update(green, green.spec.evolve(labels={"blue": "restarted"}), out)

    def _restart(self, out: Any) -> Work:
        blue = self.store.by_name(Service, "blue")
        if self.how == "move":
            tasks = (task for task in self.store.tasks.values() if task.service_id == blue.id)
            yield from self.move(next(task for task in tasks if task.desired_state is TaskState.RUNNING), out)
        elif self.how == "force":
            task = blue.spec.task.evolve(force_update=blue.spec.task.force_update + 1)
            yield from self.api.update(blue, blue.spec.evolve(task=task), out)
        else:
            for replicas in (0, 2):
                yield from self.api.scale(self.store.by_name(Service, "blue"), replicas, out)


class RefersToGreen(Forgets):
    def handle(self, changes: Any, out: Any) -> Work:
        blue, green = (self.store.by_name(Service, name) for name in ("blue", "green"))
        if blue and green and not blue.spec.labels:
            labels = {"next": green.id, f"uses-{green.id[:12]}": "yes"}
            yield from self.api.update(blue, blue.spec.evolve(labels=labels), out)
