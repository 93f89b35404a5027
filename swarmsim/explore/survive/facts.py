"""What the spec of a service and the cluster say about it, as far as diagnoses and fixes depend on that."""

from __future__ import annotations

from functools import cached_property

from ...api.constraints import ConstraintError, matches, parse_constraints
from ...api.health import Health, first_verdict, health_check
from ...api.mounts import local_data, shared_data
from ...api.specs import (
    GlobalJob,
    Placement,
    PublishMode,
    Replicated,
    ReplicatedJob,
    RestartPolicy,
    UpdateConfig,
    UpdateOrder,
)
from ...api.values import Micros
from ...scenario.loader import Scenario
from ...scenario.placeable import subject_of
from ...scenario.schema import HostWords


class Facts:
    """About one service, given by its full name. Missing parts of the spec have Docker's defaults."""

    def __init__(self, scenario: Scenario, name: str) -> None:
        self.scenario = scenario
        self.name = name
        self.spec = scenario.services[name]
        self.container = self.spec.task.container
        self.placement = self.spec.task.placement or Placement()
        self.update = self.spec.update or UpdateConfig()
        self.rollback = self.spec.rollback or UpdateConfig()
        self.restart = self.spec.task.restart or RestartPolicy()
        self.replicas = self.spec.mode.replicas if isinstance(self.spec.mode, Replicated) else None  # None: global
        self.is_job = isinstance(self.spec.mode, ReplicatedJob | GlobalJob)
        self.local_data = local_data(self.container)
        self.has_healthcheck = health_check(self.container) is not None

    @property
    def is_single_writer(self) -> bool:
        """Would a second container of a slot endanger its data? Then it gets no more replicas and no start-first."""
        return bool(self.local_data) or (self.replicas == 1 and bool(shared_data(self.container)))

    @property
    def starts_first(self) -> bool:
        """Does an update or a rollback start the new container before it stops the old one?"""
        return UpdateOrder.START_FIRST in (self.update.order, self.rollback.order)

    @property
    def startup(self) -> Micros:
        """How long after its start a container may fail its health probes."""
        behaviour = self.container.behaviour
        return (behaviour.health or behaviour.listen)[1]

    @property
    def is_unhealthy_at_first(self) -> bool:
        """Can its health check give up before the program has started?"""
        check = health_check(self.container)
        return check is not None and first_verdict(check, self.startup).health is Health.UNHEALTHY

    @property
    def has_host_port(self) -> bool:
        ports = self.spec.endpoint.ports if self.spec.endpoint is not None else ()
        return any(port.publish_mode is PublishMode.HOST and port.published_port for port in ports)

    @cached_property
    def eligible(self) -> list[HostWords]:
        """The active nodes that satisfy its constraints."""
        try:
            constraints = parse_constraints(self.placement.constraints)
        except ConstraintError:
            return []
        active = (host for host in self.scenario.hosts if host.availability == "active")
        return [host for host in active if matches(constraints, subject_of(host))]

    @property
    def is_confined(self) -> bool:
        """Do its constraints leave it a single node?"""
        return len(self.eligible) == 1 and bool(self.placement.constraints)

    @property
    def capacity(self) -> int | None:
        """How many of its tasks fit on the eligible nodes at once, if host ports or a limit per node restrict that."""
        per_node = 1 if self.has_host_port else self.placement.max_replicas
        return per_node * len(self.eligible) if per_node else None
