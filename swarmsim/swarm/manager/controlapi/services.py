"""Serves the control API's requests for services. Follows SwarmKit's manager/controlapi/service.go."""

from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.ids import new_id
from swarmsim.api.objects import Network, Service, Task, UpdateStatus
from swarmsim.api.specs import Global, GlobalJob, Replicated, ReplicatedJob, ServiceSpec
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from swarmsim.swarm.store.transaction import NameConflictError
from .. import validation
from .lookup import PendingResponse, RequestHandlers, find, invalid_argument, refetch


class ServicesApi:
    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.serve: RequestHandlers = {
            m.CreateService: self.create,
            m.UpdateService: self.update,
            m.RemoveService: self.remove,
            m.GetService: self.get,
            m.ListServiceStatuses: self.statuses,
        }

    def create(self, request: m.CreateService, out: Outbox) -> PendingResponse:
        spec = request.spec
        validation.check_service_spec(spec)
        self._check_networks(spec)
        # The ID is "", because the new service has none yet.
        validation.check_port_conflicts(spec, "", self.store.services.values())
        self._check_ingress(spec)
        id = new_id(out.rng)

        def change(tx: Any) -> Any:
            validation.check_references(spec, tx)
            is_job = validation.is_job(spec)
            service = Service(id, spec, job_iteration=0, job_last_execution=tx.now) if is_job else Service(id, spec)
            try:
                return tx.create(service)
            except NameConflictError as error:
                raise ApiError("AlreadyExists", f"{error.text}: service {spec.name} already exists") from None

        return (yield out.update(change))

    def _check_networks(self, spec: ServiceSpec) -> None:
        """Reject explicit use of the ingress network, which published ports imply. Unknown networks pass this check."""
        for attachment in spec.task.networks:
            network = self.store.by_name(Network, attachment.target) or self.store.get(Network, attachment.target)
            if network is not None and network.spec.ingress:
                raise invalid_argument(f'Service cannot be explicitly attached to the ingress network "{network.name}"')

    def _check_ingress(self, spec: ServiceSpec) -> None:
        if validation.needs_ingress(spec) and not any(n.spec.ingress for n in self.store.networks.values()):
            raise ApiError("FailedPrecondition", "service needs ingress network, but no ingress network is present")

    def update(self, request: m.UpdateService, out: Outbox) -> PendingResponse:
        spec, version = request.spec, request.version
        lacks_spec = spec is None and not request.rollback
        if not request.service_id or version is None or lacks_spec:
            raise invalid_argument()
        if spec is not None:
            validation.check_service_spec(spec)
            self._check_networks(spec)
        service = find(self.store, Service, request.service_id)
        if spec is not None and spec.endpoint != service.spec.endpoint:
            validation.check_port_conflicts(spec, service.id, self.store.services.values())

        def change(tx: Any) -> Any:
            current = refetch(tx, Service, service.id, request.service_id)
            if spec is not None:
                validation.check_references(spec, tx)
                validation.check_update(current.spec, spec)
            if request.rollback:
                new = rolled_back(current, tx.now)
            else:
                assert spec is not None, "neither a rollback nor a spec"
                new = with_new_spec(current, spec, version)
            self._check_ingress(new.spec)
            return tx.update(_next_job_iteration(new, tx.now).evolve(version=version))

        return (yield out.update(change))

    def remove(self, request: m.RemoveService, out: Outbox) -> PendingResponse:
        """Delete the service immediately. The orchestrators clean up its tasks later."""
        service = find(self.store, Service, request.service_id)

        def change(tx: Any) -> None:
            # Raises if the service was deleted in the meantime.
            refetch(tx, Service, service.id, request.service_id)
            tx.delete(Service, service.id)

        return (yield out.update(change))

    def get(self, request: m.GetService, out: Outbox) -> Service:
        return find(self.store, Service, request.service)

    def statuses(self, request: m.ListServiceStatuses, out: Outbox) -> tuple[m.ServiceStatus, ...]:
        return tuple(self._status(id) for id in request.services)

    def _status(self, id: str) -> m.ServiceStatus:
        """Count a service's tasks. An unknown or deleted service has no desired tasks, but may have running ones."""
        service = self.store.services.get(id)
        tasks = self.store.tasks_of_service(id)
        if service is not None and service.job_iteration is not None:
            tasks = [t for t in tasks if t.job_iteration == service.job_iteration]
        running = sum(t.status.state is TaskState.RUNNING for t in tasks)
        if service is None:
            return m.ServiceStatus(id, 0, running)
        completed = sum(t.status.state is TaskState.COMPLETE for t in tasks) if validation.is_job(service.spec) else 0
        return m.ServiceStatus(id, _desired_task_count(service, tasks), running, completed)


def _desired_task_count(service: Service, tasks: list[Task]) -> int:
    match service.spec.mode:
        case Replicated(replicas):
            return replicas
        case ReplicatedJob(max_concurrent, _):
            return max_concurrent
        case Global():
            return sum(t.desired_state is TaskState.RUNNING for t in tasks)
        case GlobalJob():
            unfinished = [t for t in tasks if t.status.state is not TaskState.COMPLETE]
            return sum(t.desired_state is TaskState.COMPLETE for t in unfinished)


def with_new_spec(current: Service, spec: ServiceSpec, version: int) -> Service:
    """Return the service with a new spec at the caller's `version`, keeping the old spec for a rollback."""
    return current.evolve(
        previous_spec=current.spec,
        previous_spec_version=current.spec_version,
        spec=spec,
        spec_version=version,
        update_status=None,
    )


def rolled_back(current: Service, now: int) -> Service:
    """Return the service with its current and previous specs swapped."""
    if current.previous_spec is None:
        raise ApiError("FailedPrecondition", f"service {current.id} does not have a previous spec")
    return current.evolve(
        spec=current.previous_spec,
        spec_version=current.previous_spec_version or 0,
        previous_spec=current.spec,
        previous_spec_version=current.spec_version,
        update_status=UpdateStatus(UpdateState.ROLLBACK_STARTED, "manually requested rollback", now),
    )


def _next_job_iteration(service: Service, now: int) -> Service:
    """Start a new iteration if the service is a job, because any update runs a job again."""
    if service.job_iteration is None:
        return service
    return service.evolve(job_iteration=service.job_iteration + 1, job_last_execution=now)
