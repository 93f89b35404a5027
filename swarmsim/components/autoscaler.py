"""An example orchestrator: scales services to their load, which Swarm does not do."""

from collections.abc import Sequence
from contextlib import suppress
from math import ceil

from swarmsim.api.objects import Service
from swarmsim.api.specs import Replicated
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros, as_micros
from swarmsim.errors import ApiError
from swarmsim.machine import SECOND, Outbox
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.signals import Work


class Autoscaler(Orchestrator):
    """Give each replicated service that gets requests one replica for every 50 requests per second, from 2 to 8.

    To change the numbers, override the class attributes in a subclass.
    """

    owns: Sequence[str] = ["replicas"]  # it may override the operator's `scale`
    requests_per_replica = 50
    min_replicas = 2
    max_replicas = 8
    interval: Micros | str = 10 * SECOND
    cool_down: Micros | str = 30 * SECOND  # how long it leaves a service alone after anyone has changed it

    def begin(self, out: Outbox) -> None:
        out.start(self.loop(out))

    def loop(self, out: Outbox) -> Work:
        while True:
            yield out.sleep(self.interval)
            for service in list(self.store.services.values()):
                load = self.load(service)
                wanted = min(max(ceil(load / self.requests_per_replica), self.min_replicas), self.max_replicas)
                if load and self.may_scale(service, out.now) and service.spec.mode != Replicated(wanted):
                    with suppress(ApiError):  # the service has just changed, so the next round decides again
                        yield from self.api.scale(service, wanted, out)

    def may_scale(self, service: Service, now: Micros) -> bool:
        """Return whether scaling is safe. It would resume a paused update, and keep one from rolling back."""
        status = service.update_status
        is_settled = status is None or status.state in (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)
        has_cooled_down = now - service.updated_at >= as_micros(self.cool_down)
        return isinstance(service.spec.mode, Replicated) and is_settled and has_cooled_down
