"""Defines a `Plan`: the comparison of the two versions of a stack, with the results of simulating the deploy."""

from collections.abc import Collection
from dataclasses import replace
from functools import cached_property

from swarmsim.advice.findings.entry_points import EntryPoints, LostAddresses
from swarmsim.advice.impact.entry_points import path_impact
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import ContainerBehaviour, ServiceSpec
from swarmsim.api.values import Micros
from swarmsim.scenario.workload.calls import CallGraph, Via
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import count_of
from swarmsim.trace.application import RequestPath
from .changes import Action, ServiceChange
from .comparison import Comparison, crashing_behaviour
from .rollout import Refusal, Rollout, Setup, simulate, with_behaviours
from .setup import setup_of

#: Up to this product of the seeds and the services plus nodes, starting worker processes takes longer than it saves.
SMALL_PLAN = 36


class Plan(Comparison):
    """The prediction for a deploy. Each result is the worst of all seeds."""

    @cached_property
    def setup(self) -> Setup:
        return setup_of(self)

    @cached_property
    def rollouts(self) -> list[Rollout]:
        """The simulated deploys. One seed is enough to find the refusals if no task starts or stops."""
        is_quiet = all(change.action in (Action.UNCHANGED, Action.ORPHANED) for change in self.requested.values())
        is_quiet &= not any(service.state and service.state.is_mid_update for service in self.running.services.values())
        seeds = self.options.seeds[:1] if is_quiet else self.options.seeds
        is_small = len(seeds) * (len(self.before.services) + len(self.scenario.hosts)) <= SMALL_PLAN
        return simulate(self.setup, seeds, self.options.jobs or (1 if is_small else None))

    def with_crashing(self, names: Collection[str]) -> Plan:
        """Return the plan of the same deploy if the new containers of these services exit at once."""

        def new(spec: ServiceSpec) -> ContainerBehaviour:
            return crashing_behaviour(spec) if spec.name in names else spec.task.container.behaviour

        plan = Plan(self.running, self.scenario, self.options._replace(jobs=1))
        plan.setup = with_behaviours(self.setup, running=lambda spec: spec.task.container.behaviour, new=new)
        return self._crashing.setdefault(frozenset(names), plan)

    @cached_property
    def _crashing(self) -> dict[frozenset[str], Plan]:
        """The results of `with_crashing`, so that each is simulated only once."""
        return {}

    @cached_property
    def changes(self) -> dict[str, ServiceChange]:
        """The change to each service. One that is refused, or that the client never reaches, is unchanged."""
        return {
            name: replace(change, action=Action.UNCHANGED) if self.is_held_back(name) else change
            for name, change in self.requested.items()
        }

    def is_held_back(self, name: str) -> bool:
        refused = (refusal.kind != "service" or refusal.name == name for refusal in self.refusals)
        return name in self.sent and any(refused)

    def with_action(self, *actions: Action) -> list[str]:
        return [name for name, change in self.changes.items() if change.action in actions]

    @cached_property
    def refusals(self) -> list[Refusal]:
        by_object = {(r.kind, r.name): r for rollout in reversed(self.rollouts) for r in rollout.refusals}
        return list(by_object.values())

    @property
    def duration(self) -> Micros:
        return max(rollout.duration for rollout in self.rollouts)

    def describe_seeds(self, count: int) -> str:
        """Say what was tried, for a lasting effect that only the simulation shows, with `count` of the seeds."""
        assert count > 0, f"it happens with none of {len(self.rollouts)} seeds"
        return f"Docker's choices are random. This happens with {count} of {count_of(len(self.rollouts), 'seed')}."

    def impact(self, name: str) -> Impact:
        """Return the worst effect on a service."""
        return max(self.impacts_by_seed(name), key=lambda impact: impact.rank, default=Impact())

    def impacts_by_seed(self, name: str) -> list[Impact]:
        """Return the effects on a service. A job is meant to end, so it has none."""
        if name not in self.sent or roles(self.after)[name].role is WorkloadRole.JOB:
            return []
        return [rollout.impacts.get(name, Impact()) for rollout in self.rollouts]

    def is_simulated(self, name: str) -> bool:
        """Return whether the service got a new task with some seed. Otherwise the time of a restart is not known."""
        return any(name in rollout.started for rollout in self.rollouts)

    def is_update_stopped(self, name: str) -> bool:
        """Return whether the service's update ends paused or rolled back with some seed."""
        return any(name in rollout.paused or name in rollout.rolled_back for rollout in self.rollouts)

    def why_blocked(self, name: str) -> str:
        """Return the reason why a task that this deploy asks for never starts, or ""."""
        reasons = (rollout.blocked[name] for rollout in self.rollouts if name in rollout.blocked)
        return "" if self.changes[name].action is Action.UNCHANGED else self.hide_variables(next(reasons, ""))

    @cached_property
    def entry_points(self) -> list[tuple[RequestPath, Impact]]:
        """Each published port and proxy route, with the worst effect on the services behind it."""
        return [(entry, max(by_seed, key=lambda impact: impact.rank)) for entry, by_seed in self.entry_points_by_seed]

    @cached_property
    def entry_points_by_seed(self) -> list[tuple[RequestPath, list[Impact]]]:
        by_seed = zip(*map(self.entry_impacts, self.rollouts), strict=True)
        return [(pairs[0][0], [impact for _, impact in pairs]) for pairs in by_seed]

    def entry_impacts(self, rollout: Rollout) -> list[tuple[RequestPath, Impact]]:
        existing, entries = self._entry_points
        impacts = [(e, path_impact(e.steps, rollout.seen(not existing.isdisjoint(e.addresses)))) for e in entries]
        for index, (entry, impact) in enumerate(impacts):
            is_undone = any(name in rollout.rolled_back for step in entry.steps for name in step.services)
            if entry.routed_service in self.without_route and not is_undone:
                impacts[index] = entry, replace(impact, recovers=False, ends_down=True)
        return impacts

    @cached_property
    def without_route(self) -> set[str]:
        """The services that Traefik is certain to skip after the deploy, although their tasks run."""
        broken = self.calls_after.without_answer(())
        return {
            callee for caller, callee, via in self.calls_after.calls if via is Via.ROUTE and (caller, callee) in broken
        }

    @cached_property
    def calls_before(self) -> CallGraph:
        return self._calls(list(self.before.services.values()))

    @cached_property
    def calls_after(self) -> CallGraph:
        """The graph of the whole swarm, with the services that the deploy leaves alone."""
        deployed = (self.after.services[name] for name in self.sent if not self.is_held_back(name))
        removed = self.with_action(Action.REMOVED)
        return self._calls([*(spec for spec in self.before.services.values() if spec.name not in removed), *deployed])

    def _calls(self, specs: list[ServiceSpec]) -> CallGraph:
        networks = {**{each.name: each for each in self.scenario.stack.networks}, **self.running.networks}
        return CallGraph.of(self.scenario, specs, networks.values(), has_engine_29=self.running.has_engine_29)

    @cached_property
    def _entry_points(self) -> tuple[set[str], list[RequestPath]]:
        """The addresses of the entry points before the deploy, and the entry points after it."""
        cut_off = {lost.service for lost in self.lost_addresses if lost.is_still_wanted}
        entries = [e for e in RequestPaths(self.after).entry_points if self.short_name(e.routed_service) not in cut_off]
        return {address for entry in RequestPaths(self.before).entry_points for address in entry.addresses}, entries

    @cached_property
    def lost_addresses(self) -> list[LostAddresses]:
        """The ports and routes at which the stack answers before the deploy, but not after it."""
        return self.addresses_lost_without(())

    def addresses_lost_without(self, removed: Collection[str]) -> list[LostAddresses]:
        """Return the `lost_addresses` if these services were removed too."""
        remaining = (spec for name, spec in self.calls_after.scenario.services.items() if name not in removed)
        old, new = (
            EntryPoints(specs, self.short_name, self.hide_every_variable)
            for specs in (self.before.services.values(), remaining)
        )
        own = set(map(self.short_name, self.changes))
        return [lost for lost in new.lost_since(old.addresses) if lost.service in own]

    def lost_by(self, name: str) -> list[str]:
        """Return the names of the service's `lost_addresses`."""
        return [each for lost in self.lost_addresses if lost.service == self.short_name(name) for each in lost.names]

    @property
    def starting_services(self) -> list[str]:
        """The services of which the deploy starts containers, so that their times matter."""
        return [name for name in self.sent if self.is_simulated(name) and self.impacts_by_seed(name)]

    def down_behind(self, entry: RequestPath) -> list[str]:
        """Return the services behind an entry point that are down or without their quorum for a while, or are new."""
        services = (name for step in entry.steps for name in step.services if name in self.sent)
        no_quorum = {group[0] for rollout in self.rollouts for group in rollout.quorums if len(group) == 1}
        running = self.running.services
        return [name for name in services if self.impact(name).down or name in no_quorum or name not in running]

    def guessed_behind(self, entry: RequestPath) -> list[str]:
        """Return the services of `down_behind` that the entry point is only assumed to need."""
        certain = {*entry.steps[0].services, entry.service, *self.calls_after.behind(entry.service, Via.NEEDS)}
        return [name for name in self.down_behind(entry) if name not in certain]
