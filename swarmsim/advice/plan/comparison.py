"""Compares the new stack files with the running stack: the part of a plan that needs no simulation."""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from swarmsim.api.behaviour import settings_from_labels
from swarmsim.api.findings import Category
from swarmsim.api.present import CURRENT
from swarmsim.api.specs import ContainerBehaviour, FailureAction, Mount, Placement, Replicated, ServiceSpec, UpdateOrder
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.compose import Stack, origin
from swarmsim.scenario.deployment.placement_check import constraints_of, satisfies
from swarmsim.scenario.deployment.stacks import deadlocked_services
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import expanded
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import data_mounts, label_of
from swarmsim.scenario.workload.times import ContainerTimes
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.text import join_and, suggest
from .changes import Action, ServiceChange, compare, sent_spec
from .old_containers import Settings, behaviour_of, old_settings, with_stop_of, would_fail
from .running import RunningStack

#: How long the new containers of `--fail-update` run. This is within Docker's default `monitor` period.
_CRASH_AFTER: Micros = 200_000


def crashing_behaviour(spec: ServiceSpec) -> ContainerBehaviour:
    """Return the behaviour of a service whose containers fail just after they have started."""
    return replace(spec.task.container.behaviour, run=(_CRASH_AFTER, _CRASH_AFTER), exit=1)


class Options(NamedTuple):
    prune: bool = False
    resolve_image: str = "always"
    max_downtime: Micros | None = None
    seeds: Sequence[int] = (1, 2, 3)
    jobs: int | None = None
    requests: Sequence[str] = ()  # as in `--request`
    failing: Sequence[str] = ()  # the services whose new version crashes, by their names in the file
    fail_on: Collection[Category] | None = None


@dataclass
class Comparison:
    """The stack of `scenario`, compared with `running`. Services have their full names."""

    running: RunningStack
    scenario: Scenario  # the new files, on the nodes of the starting point
    options: Options

    @cached_property
    def stack(self) -> Stack:
        """The stack that is deployed, without any others that the scenario has."""
        stack: Stack = self.scenario.stack
        return stack.part_defining("")

    def short_name(self, name: str) -> str:
        return name.removeprefix(f"{self.stack.name}_")

    def full_name(self, option: str, name: str) -> str:
        """Return the full name of a service that an option names, or raise `SwarmsimError`."""
        services = {self.short_name(spec.name): spec.name for spec in self.stack.services}
        if option == "--request":
            services |= {self.short_name(name): name for name in self.running.services}
            services |= {spec.name: spec.name for spec in self.running.other_services}
        if name not in services and name not in services.values():
            hint = suggest(name, services, f"the services are {join_and(list(services), 12)}")
            raise SwarmsimError(f"{option}: there is no service {name}; {hint}")
        return services.get(name, name)

    # -- the two versions of the stack --
    @cached_property
    def sent(self) -> dict[str, ServiceSpec]:
        """The specs that Docker's client would send."""
        own, running, mode = self.stack.services, self.running.services, self.options.resolve_image
        sent = {s.name: sent_spec(running[s.name], s, mode) if s.name in running else s for s in own}
        failing = [self.full_name("--fail-update", name) for name in self.options.failing]
        for name in [*failing, *filter(self.fails_on_its_lock, sent)]:
            sent[name] = sent[name].with_container(behaviour=crashing_behaviour(sent[name]))
        return sent

    def kept_mounts(self, name: str) -> list[Mount]:
        """Return the mounts with data that both the old and the new containers of a service write to."""
        old = self.running.services[name].spec.task.container
        sources = {expanded(mount, name).source for mount in data_mounts(old)}
        return [m for m in ServiceFacts(self.scenario, name).data_mounts if expanded(m, name).source in sources]

    def is_locked_out(self, name: str) -> bool:
        """Return whether a new container must start beside the old one, which has locked the files of its volume."""
        new, running = ServiceFacts(self.scenario, name), self.running.services.get(name)
        if running is None or new.update.order is not UpdateOrder.START_FIRST:
            return False
        if not roles(self.scenario)[name].locks_data or new.capacity is not None or running.spec.mode == Replicated(0):
            return False
        has_no_other_node = new.replicas is None or (
            len(new.eligible) == 1 and not set(running.nodes) - {new.eligible[0].name}
        )
        has_same_volume = any(label_of(mount) in new.local_volumes for mount in self.kept_mounts(name))
        sent = sent_spec(running, new.spec, self.options.resolve_image)
        return has_no_other_node and has_same_volume and compare(running, sent, ()).outdated is not None

    def fails_on_its_lock(self, name: str) -> bool:
        """Return whether the lock ends the update. Otherwise Docker stops the old container, and a restart succeeds."""
        new = ServiceFacts(self.scenario, name)
        return self.is_locked_out(name) and (new.has_healthcheck or new.update.failure_action is FailureAction.ROLLBACK)

    @cached_property
    def after(self) -> Scenario:
        """The stack after the deploy, for looking up the facts and roles of its services."""
        return self._with_services(list(map(self.running.adapt_service, self.sent.values())))

    @cached_property
    def before(self) -> Scenario:
        """The stack before the deploy."""
        stopped = {name for name, service in self.running.services.items() if service.spec.mode == Replicated(0)}
        running_names = {*self.running.services, *(self.scenario.services.keys() - self.sent.keys())}
        specs = []
        for name, service in self.running.services.items():
            behaviour, own = behaviour_of(service.spec, self._old_settings[name]), service.spec.task.container.behaviour
            is_met = (running_names - stopped).union(dict(own.needs))  # a new need cannot have been unmet so far
            needs = tuple(need for need in behaviour.needs if need[0] in running_names and need[0] in is_met)
            behaviour = replace(behaviour, needs=needs, starts_on=service.nodes or own.starts_on)
            specs.append(self.running.adapt_service(service.spec.with_container(behaviour=behaviour)))
        return self._with_services([*specs, *self.running.other_services])

    @cached_property
    def with_data(self) -> Scenario:
        """The stack as `before`, but a service in an unfinished update has the spec that has written its data."""
        specs = dict(self.before.services)
        for name, service in self.running.services.items():
            if service.state and service.state.spec_with_data != CURRENT:
                older = self.running.adapt_service(service.spec_named(service.state.spec_with_data))
                task = older.with_container(behaviour=specs[name].task.container.behaviour).task
                specs[name] = replace(specs[name], task=task)
        return self.before if specs == self.before.services else self._with_services([*specs.values()])

    @cached_property
    def _old_settings(self) -> dict[str, Settings]:
        """The `x-sim` settings of each running service's containers."""
        deadlocked = {name for group in deadlocked_services(self.stack.services) for name in group}
        settings: dict[str, Settings] = {}
        for name, service in self.running.services.items():
            settings[name] = own = self._settings_in(self.running.files, service.spec)
            if name in self.sent:
                new = self._settings_in(self.stack, self.scenario.services[name])
                fails = name in deadlocked or any(would_fail(spec, new) for spec in (service.spec, self.sent[name]))
                is_replaced = compare(service, self.sent[name], ()).outdated is not None
                settings[name] = old_settings(own, new, new_fails=fails, is_replaced=is_replaced)
        return settings

    def _settings_in(self, files: Stack | None, spec: ServiceSpec) -> Settings:
        """Return a service's `x-sim` settings, with the full names of its needs. A swarm has only those in labels."""
        needs = spec.task.container.behaviour.needs
        if files is not None:
            settings = origin.x_sim_settings(files, spec.name)
        else:
            settings = settings_from_labels({**spec.labels, **spec.task.container.labels})
            full_names = {self.short_name(name): name for name in self.running.services}
            needs = tuple((full_names.get(name, name), reaction) for name, reaction in needs)
        return settings | {"needs": needs} if needs else settings

    def _with_services(self, specs: Sequence[ServiceSpec]) -> Scenario:
        stack = self.scenario.stack.with_specs(lambda spec: spec)  # a copy, because roles are cached by stack
        others = (spec for other in stack.others for spec in other.services)
        return self.scenario.copy_with(stack=stack, services={spec.name: spec for spec in (*specs, *others)})

    @cached_property
    def times(self) -> dict[str, ContainerTimes]:
        """The times of each service that is deployed. The containers that stop are the old ones."""
        times = {}
        for name, spec in self.sent.items():
            old = self.running.services[name].spec if name in self.running.services else spec
            container = replace(spec.task.container, stop_grace_period=old.task.container.stop_grace_period)
            new = origin.x_sim_settings(self.stack, name)
            times[name] = ContainerTimes(with_stop_of(self._old_settings.get(name, new), new), container)
        return times

    # -- where the tasks are --
    def possible_nodes(self, name: str) -> list[str]:
        """Return the nodes on which the running service has tasks or, if that is not known, could have them."""
        old = ServiceFacts(self.before, name)
        if known := old.container.behaviour.starts_on:
            return list(dict.fromkeys(known))
        return self.assumed_data_nodes(name) or [host.name for host in old.eligible or old.matching]

    def data_nodes(self, name: str) -> tuple[list[str], bool]:
        """Return the nodes that may have the running service's local data, and whether all of them do."""
        old = ServiceFacts(self.before, name)
        running = self.running.services.get(name)
        if running and running.has_unlocated_data:
            return [host.name for host in old.matching], len(old.matching) == 1
        recorded = running.data_nodes if running else ()
        if known := recorded or [*filter(None, old.container.behaviour.starts_on)]:
            return list(dict.fromkeys(known)), True
        nodes = [node for node in self.possible_nodes(name) if node] or [host.name for host in old.matching]
        return nodes, len(nodes) <= max(1, old.replicas or len(nodes))

    def assumed_data_nodes(self, name: str) -> list[str]:
        """Return the nodes to which the deploy newly confines a service with local data, if its node is not known.

        Whoever pins such a service is assumed to know where its data is.
        """
        old = ServiceFacts(self.before, name)
        if name not in self.sent or old.container.behaviour.starts_on or not old.depends_on_its_node:
            return []
        kept = [host.name for host in old.eligible if host in ServiceFacts(self.after, name).matching]
        return kept if len(kept) < len(old.eligible) else []

    def excluded_nodes(self, name: str) -> list[str]:
        """Return the nodes that may have a task of the service, but not meet its new constraints.

        No other scheduling key moves a running task (`nodeMatches` in SwarmKit's orchestrator/task.go).
        """
        old, new = ServiceFacts(self.before, name), ServiceFacts(self.after, name)
        if replace(old.placement, platforms=()) == replace(new.placement, platforms=()):
            return []
        constraints = constraints_of(new.spec)
        if constraints is None or (self.assumed_labels(name) and not old.depends_on_its_node):
            return self.possible_nodes(name)
        matching = [host.name for host in self.after.hosts if satisfies(host, constraints)]
        return [node for node in self.possible_nodes(name) if node not in matching]

    def assumed_labels(self, name: str) -> list[str]:
        """Return the service's new constraints that the nodes meet only because their labels are assumed."""
        assumed = " ".join(self.scenario.assumed)
        labels = ((text, re.search(r"\.labels\.([^\s=!]+)\s*==", text)) for text in self._added_constraints(name))
        return [text for text, label in labels if label and re.search(rf"[:.]{re.escape(label[1])}=", assumed)]

    def assumed_hostnames(self, name: str) -> list[str]:
        """Return the service's new constraints that the nodes meet only because their names are assumed."""
        assumed = re.split(r"[ ,]", " ".join(self.scenario.assumed))
        names = ((text, re.match(r"node\.hostname\s*==\s*(\S+)", text)) for text in self._added_constraints(name))
        return [text for text, hostname in names if hostname and hostname[1] in assumed]

    def _added_constraints(self, name: str) -> list[str]:
        running = self.running.services.get(name)
        old = (running.spec.task.placement or Placement()).constraints if running else ()
        return [text for text in ServiceFacts(self.after, name).placement.constraints if text not in old]

    def takes_over_data(self, name: str, running: str) -> bool:
        """Return whether a service writes to the data of another, running one after the deploy, but not before."""
        added = _data_sources(self.after, name) - _data_sources(self.before, name)
        return name != running and bool(added) and not added.isdisjoint(_data_sources(self.before, running))

    def successors(self, running: str) -> list[str]:
        return [name for name in self.sent if self.takes_over_data(name, running)]

    # -- what changes --
    @cached_property
    def requested(self) -> dict[str, ServiceChange]:
        """The change to each service if Docker refuses nothing."""
        running = self.running.services
        changes = {}
        for name, spec in self.sent.items():
            if name in running:
                changes[name] = compare(running[name], spec, self.excluded_nodes(name))
            else:
                changes[name] = ServiceChange(name, Action.CREATED)
        dropped = Action.REMOVED if self.options.prune else Action.ORPHANED
        return changes | {name: ServiceChange(name, dropped) for name in running if name not in changes}

    def port_holders(self, name: str) -> list[str]:
        """Return the stack's other running services that publish a port which this service asks for."""
        others = ((other, service.spec) for other, service in self.running.services.items() if other != name)
        held = published_ports(self.running.services[name].spec) if name in self.running.services else set()
        taken = published_ports(self.sent[name]) - held
        return [other for other, spec in others if taken and taken & published_ports(spec)]

    def assumed_externals(self, kind: str) -> list[str]:
        """Return the external objects of which the starting point cannot tell whether they exist."""
        names = () if kind in self.running.complete_kinds else self.stack.external[kind]
        return [name for name in names if name not in getattr(self.running, f"{kind}s")]

    @property
    def versions(self) -> list[tuple[Stack, Mapping[str, str]]]:
        """The new files and any older ones, each with its variables."""
        old = [(self.running.files, self.running.variables)] if self.running.files else []
        return [(self.stack, self.scenario.data.get("env") or {}), *old]

    @cached_property
    def hide_variables(self) -> Callable[[str], str]:
        """A function that replaces the values of variables by their names."""
        return VariableMask(self.versions).apply

    @cached_property
    def hide_every_variable(self) -> Callable[[str], str]:
        """Like `hide_variables`, for text that may come from a command or the environment."""
        return VariableMask(self.versions, in_every_key=True).apply


def _data_sources(scenario: Scenario, name: str) -> set[str]:
    spec = scenario.services.get(name)
    return {expanded(mount, name).source for mount in data_mounts(spec.task.container)} - {""} if spec else set()


def published_ports(spec: ServiceSpec) -> set[tuple[int, str]]:
    return {(port.published_port, port.protocol) for port in spec.ports if port.published_port}
