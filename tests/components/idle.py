"""Components that act only in some scenarios, or never."""

from contextlib import suppress
from typing import Any

from swarmsim.components import ApiError, Availability, Invariant, Orchestrator, RawNode, Service, Task, Updater


class Periodic(Orchestrator):
    """Calls `step` every 10 s."""

    owns = ("replicas", "availability", "labels")

    def begin(self, out: Any) -> None:
        out.start(self.loop(out))

    def handle(self, changes: Any, out: Any) -> None:
        pass

    def loop(self, out: Any) -> Any:
        while True:
            yield out.sleep(10_000_000)
            with suppress(ApiError):
                yield from self.step(out)

    def step(self, out: Any) -> Any:
        yield from ()


class ScalesFrontend(Periodic):
    def step(self, out: Any) -> Any:
        service = self.store.by_name(Service, "frontend")
        if service is not None and service.spec.mode.replicas != 3:
            yield from self.api.scale(service, 3, out)


class WaitsForLabel(Periodic):
    def step(self, out: Any) -> Any:
        for node in list(self.store.nodes.values()):
            if "gpu" in node.spec.labels and "seen" not in node.spec.labels:
                yield from self.api.set_labels(node, {**node.spec.labels, "seen": "yes"}, out)


class RepeatsSpecs(Periodic):
    def step(self, out: Any) -> Any:
        service = self.store.by_name(Service, "web")
        yield from self.api.scale(service, service.spec.mode.replicas, out)
        yield from self.api.set_availability(self.store.nodes["m1"], Availability.ACTIVE, out)


class RewritesTask(Periodic):
    def step(self, out: Any) -> Any:
        yield out.update(lambda tx: tx.update(tx.all(Task)[0]))


class IsRefused(Periodic):
    def step(self, out: Any) -> Any:
        yield from self.api.rollback(self.store.by_name(Service, "web"), out)


class MovesOnce(Periodic):
    def step(self, out: Any) -> Any:
        if out.now < 15_000_000:
            yield from self.move(next(iter(self.store.tasks.values())), out)


class Backwards(Updater):
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)

    def order(self, slots: Any) -> Any:
        return slots[::-1]


class Voter(RawNode):
    def may_vote_for(self, *args: Any) -> Any:
        return super().may_vote_for(*args)


class WatchesWeb(Invariant):
    def at_end(self, swarm: Any) -> bool:
        return len(swarm.containers("web")) < 100


class WatchesFrontend(Invariant):
    def at_end(self, swarm: Any) -> bool:
        return len(swarm.containers("frontend")) < 100


class WatchesEvents(Invariant):
    def on_event(self, event: Any, swarm: Any) -> None:
        pass
