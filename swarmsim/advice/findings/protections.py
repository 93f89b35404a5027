"""Compares the settings that protect a service in two versions of a stack, for `plan` and `survive --baseline`.

A baseline records them and gets committed, so they are only numbers, Docker's keywords and yes-or-no facts.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from swarmsim.api.docker_json.formats import enum_to_json
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.health import DEFAULT_INTERVAL, DEFAULT_RETRIES, DEFAULT_TIMEOUT, health_check
from swarmsim.api.specs import DEFAULT_MONITOR, NO_RESOURCES, Resources
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import RiskKind, data_risks
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.proxies import routes_of
from swarmsim.scenario.workload.roles import ASKS_FOR_ONE, roles
from swarmsim.scenario.workload.times import ContainerTimes
from swarmsim.text import Predicate, count_of, format_length

CONSTRAINTS = "deploy.placement.constraints"
ORDER, PARALLELISM = "deploy.update_config.order", "deploy.update_config.parallelism"
#: Docker's keywords, the weakest first.
_CONDITIONS, _ACTIONS = ("none", "on-failure", "any"), ("continue", "pause", "rollback")


class Settings(NamedTuple):
    """The effective values of one service. A count of 0 means no limit, as in Docker."""

    healthcheck: bool
    preferences: int  # how many name a label; Docker ignores the others
    replicas: int  # for a global service, its nodes
    max_replicas_per_node: int
    condition: str
    max_attempts: int
    has_local_data: bool
    allowed_nodes: int
    excluded_nodes: int
    order: str
    parallelism: int
    delay: Micros
    monitor: Micros
    failure_action: str
    # A baseline from before 0.14.0 lacks the rest. With these defaults, nothing counts as lost.
    disables_healthcheck: bool = True
    interval: Micros = 0  # like `timeout` and `retries`, 0 if no health check is known
    timeout: Micros = 0
    retries: int = 0
    given_labels: int = 0  # how many preferences name a label of the user's own nodes
    stop_grace_period: Micros = 0

    @property
    def time_to_notice_a_hang(self) -> Micros:
        return self.retries * (self.interval + self.timeout)

    @classmethod
    def of(cls, facts: ServiceFacts) -> Settings | None:
        """Return None for a job or a one-off task, which is meant to end."""
        if facts.is_job or roles(facts.scenario)[facts.name].role is WorkloadRole.JOB:
            return None
        labels = ("node.labels.", "engine.labels.")
        check = facts.container.healthcheck or health_check(facts.container)  # without a test, it adjusts the image's
        is_disabled = check is not None and check.test[:1] == ("NONE",)
        check = None if is_disabled else check
        return cls(
            healthcheck=facts.has_healthcheck,
            preferences=sum(text.lower().startswith(labels) for text in facts.placement.preferences),
            replicas=facts.size,
            max_replicas_per_node=facts.placement.max_replicas,
            condition=enum_to_json(facts.restart.condition),
            max_attempts=facts.restart.max_attempts,
            has_local_data=bool(facts.local_data),
            allowed_nodes=len(facts.matching),
            excluded_nodes=len(facts.scenario.hosts) - len(facts.matching),
            order=enum_to_json(facts.update.order),
            parallelism=facts.update.parallelism,
            delay=facts.update.delay,
            monitor=facts.update.monitor or DEFAULT_MONITOR,
            failure_action=enum_to_json(facts.update.failure_action),
            disables_healthcheck=is_disabled,
            interval=check.interval or DEFAULT_INTERVAL if check else 0,
            timeout=check.timeout or DEFAULT_TIMEOUT if check else 0,
            retries=check.retries or DEFAULT_RETRIES if check else 0,
            given_labels=sum(_is_given_label(facts, text) for text in facts.placement.preferences),
            stop_grace_period=facts.container.stop_grace,
        )

    @classmethod
    def from_json(cls, keys: Mapping[str, Any]) -> Settings:
        """Read the result of `_asdict`. Other data raises `LookupError`, `TypeError` or `ValueError`."""
        keywords = {"condition": _CONDITIONS, "failure_action": _ACTIONS, "order": ("stop-first", "start-first")}
        keys = {**cls._field_defaults, **keys}
        for name in cls._fields:
            if not (keys[name] in keywords[name] if name in keywords else isinstance(keys[name], int)):
                raise ValueError(f"`{name}` has an invalid value")
        return cls(*(keys[name] for name in cls._fields))


def _is_given_label(facts: ServiceFacts, preference: str) -> bool:
    """An assumed cluster gets each label that a preference names, so such a label shows nothing."""
    owner, _, label = preference.partition(".labels.")
    hosts = facts.scenario.hosts
    is_on_a_node = any(label in (host.labels if owner.lower() == "node" else host.engine_labels) for host in hosts)
    return is_on_a_node and not re.search(rf"[:.,]{re.escape(label)}=", " ".join(facts.scenario.assumed))


class Protection(NamedTuple):
    key: str  # in the stack file, below the service
    predicate: Predicate  # says that it is lost
    show: Callable[[Settings], object]
    is_weaker: Callable[[Settings, Settings], bool]  # takes the old and the new settings
    #: Whether the new service has a use for it. It has none if `plan` or `survive` would advise against it.
    is_useful: Callable[[ServiceFacts], bool] = lambda facts: True


class Loss(NamedTuple):
    key: str
    predicate: Predicate
    change: str  # such as `deploy.replicas: 3 → 1`
    is_accepted: bool


def lost_protections(old: Settings | None, facts: ServiceFacts) -> list[Loss]:
    """Return what a service has lost since it had the `old` settings."""
    new = Settings.of(facts)
    if old is None or new is None:
        return []
    rows = (_LAST_REPLICA,) if facts.replicas == 0 else PROTECTIONS
    lost = {row.key: row for row in rows if row.is_weaker(old, new) and row.is_useful(facts)}
    accepted = lost if facts.accepts(Cause.PROTECTION_LOST) else facts.container.behaviour.accept
    return [
        Loss(key, row.predicate, f"{key}: {row.show(old)} → {row.show(new)}", key in accepted)
        for key, row in lost.items()
    ]


def _is_singleton(facts: ServiceFacts) -> bool:
    """A role that is guessed from the very settings which have changed excuses nothing."""
    role = roles(facts.scenario)[facts.name]
    return role.role is WorkloadRole.SINGLETON and role.reason != ASKS_FOR_ONE


def _may_have_replicas(facts: ServiceFacts) -> bool:
    role = roles(facts.scenario)[facts.name]
    runs_once = (_is_singleton(facts) and role.runs_alone) or (role.needs_one_writer and not role.group)
    return facts.replicas is not None and not runs_once


def _may_start_first(facts: ServiceFacts) -> bool:
    role = roles(facts.scenario)[facts.name]
    runs_once = role.role in (WorkloadRole.STATEFUL, WorkloadRole.MEMBER) or _is_singleton(facts)
    is_full = not facts.has_spare_room or (facts.capacity is not None and facts.scenario.is_size_assumed)
    return not (runs_once or is_full or facts.has_host_port or facts.uses_host_network or _lacks_resources(facts))


def _reserved(facts: ServiceFacts) -> Resources:
    return facts.spec.task.resources.reservations if facts.spec.task.resources else NO_RESOURCES


def _lacks_resources(facts: ServiceFacts) -> bool:
    """Return whether the reservations of the services on its nodes leave no room for one more container."""
    services = (ServiceFacts(facts.scenario, name) for name in facts.scenario.services)
    rivals = [other for other in services if all(host in facts.eligible for host in other.eligible)]
    hosts = [Resources(nano_cpus=round(host.cpus * 1e9), memory_bytes=host.memory) for host in facts.eligible]
    for kind in ("memory_bytes", "nano_cpus"):
        if own := getattr(_reserved(facts), kind):
            usable = sum(getattr(host, kind) // own * own for host in hosts)
            if sum(getattr(_reserved(other), kind) * other.size for other in rivals) + own > usable:
                return True
    return False


def _can_leave_data(facts: ServiceFacts) -> bool:
    layout = data_layout(facts.scenario, facts.name)
    can_move = any(risk.kind is RiskKind.ANY_NODE and not risk.is_minor for risk in data_risks(layout, layout))
    return can_move and not facts.accepts(Cause.EMPTY_VOLUME)


def _now_covers_all(old_limit: int, old: Settings, new_limit: int, new: Settings) -> bool:
    return 0 < old_limit < old.replicas and new.replicas > 1 and not 0 < new_limit < new.replicas


def _delay_matters(own: Settings) -> bool:
    """Docker watches a new task for at least the delay, so that also gives a rollback more time."""
    return 0 < own.parallelism < own.replicas or (own.failure_action == "rollback" and own.delay >= own.monitor)


def _no_longer(singular: str, plural: str, rest: str) -> Predicate:
    return Predicate(f"no longer {singular}", f"no longer {plural}", rest)


def _slower_check(key: str, show: Callable[[int], object]) -> Protection:
    return Protection(
        f"healthcheck.{key}",
        Predicate("now takes", "now take", "more than twice as long to notice a hang"),
        lambda own: f"{show(getattr(own, key))} (up to {format_length(own.time_to_notice_a_hang)} in all)",
        lambda old, new: (
            0 < 2 * old.time_to_notice_a_hang < new.time_to_notice_a_hang and getattr(new, key) > getattr(old, key)
        ),
    )


def _is_cut_short(facts: ServiceFacts) -> bool:
    times = ContainerTimes.of(facts.scenario, facts.name)
    return times.may_be_killed and not times.never_stops


#: All that a service loses if it is scaled to 0. One with a port or a route loses its entry points instead.
_LAST_REPLICA = Protection(
    "deploy.replicas",
    _no_longer("has", "have", "any replica"),
    lambda own: own.replicas,
    lambda old, new: old.replicas > 0,
    lambda facts: not (facts.spec.ports or any(routes_of(facts.spec))),
)
PROTECTIONS = (
    Protection(
        "healthcheck",
        _no_longer("has", "have", "a health check"),
        lambda own: "enabled" if own.healthcheck else "disabled" if own.disables_healthcheck else "the image's, if any",
        lambda old, new: (
            (old.healthcheck and not new.healthcheck) or (new.disables_healthcheck and not old.disables_healthcheck)
        ),
    ),
    _slower_check("interval", format_duration),
    _slower_check("timeout", format_duration),
    _slower_check("retries", str),
    Protection(
        "stop_grace_period",
        Predicate("is now killed before it has", "are now killed before they have", "shut down"),
        lambda own: format_duration(own.stop_grace_period),
        lambda old, new: new.stop_grace_period < old.stop_grace_period,
        _is_cut_short,
    ),
    Protection(
        "deploy.replicas",
        _no_longer("has", "have", "a second replica"),
        lambda own: own.replicas,
        lambda old, new: old.replicas > new.replicas == 1,
        _may_have_replicas,
    ),
    Protection(
        "deploy.placement.preferences",
        Predicate("now spreads its", "now spread their", "replicas by a label that no node has"),
        lambda own: f"{count_of(own.given_labels, 'label')} of your nodes",
        lambda old, new: new.given_labels < old.given_labels and min(old.replicas, new.replicas) > 1,
        lambda facts: facts.replicas is not None,
    ),
    Protection(  # of two rows with one key, the later one is reported
        "deploy.placement.preferences",
        _no_longer("spreads its", "spread their", "replicas by a label"),
        lambda own: count_of(own.preferences, "label"),
        lambda old, new: new.preferences < old.preferences and min(old.replicas, new.replicas) > 1,
        lambda facts: facts.replicas is not None,
    ),
    Protection(
        "deploy.placement.max_replicas_per_node",
        Predicate("may now have all its", "may now have all their", "replicas on one node"),
        lambda own: f"{own.max_replicas_per_node or 'all'} of {own.replicas}",
        lambda old, new: _now_covers_all(old.max_replicas_per_node, old, new.max_replicas_per_node, new),
        lambda facts: facts.replicas is not None and not facts.has_host_port,
    ),
    Protection(
        CONSTRAINTS,
        Predicate("can now restart on a node without its", "can now restart on a node without their", "data"),
        lambda own: count_of(own.allowed_nodes, "node"),
        lambda old, new: (
            old.has_local_data and new.allowed_nodes > old.allowed_nodes and new.excluded_nodes < old.excluded_nodes
        ),
        _can_leave_data,
    ),
    Protection(
        "deploy.restart_policy.condition",
        Predicate("is", "are", "now restarted in fewer cases"),
        lambda own: own.condition,
        lambda old, new: _CONDITIONS.index(new.condition) < _CONDITIONS.index(old.condition),
    ),
    Protection(
        "deploy.restart_policy.max_attempts",
        Predicate("now gets", "now get", "fewer restarts"),
        lambda own: own.max_attempts or "no limit",
        lambda old, new: (
            "none" not in (old.condition, new.condition)
            and new.max_attempts > 0
            and not 0 < old.max_attempts <= new.max_attempts
        ),
    ),
    Protection(
        ORDER,
        _no_longer(
            "starts the new container before it stops", "start the new container before they stop", "the old one"
        ),
        lambda own: own.order,
        lambda old, new: (old.order, new.order) == ("start-first", "stop-first"),
        _may_start_first,
    ),
    Protection(
        PARALLELISM,
        Predicate("now updates all its", "now update all their", "replicas at once"),
        lambda own: f"{own.parallelism or 'all'} of {own.replicas}",
        lambda old, new: _now_covers_all(old.parallelism, old, new.parallelism, new),
    ),
    Protection(
        "deploy.update_config.delay",
        Predicate("now waits", "now wait", "for a shorter time after each step of an update"),
        lambda own: format_duration(own.delay),
        lambda old, new: (
            new.delay < old.delay and _delay_matters(old) and _delay_matters(new._replace(delay=old.delay))
        ),
    ),
    Protection(
        "deploy.update_config.monitor",
        Predicate("is", "are", "now watched for a shorter time after an update"),
        lambda own: format_duration(own.monitor),
        lambda old, new: new.monitor < old.monitor and old.failure_action != "continue",
    ),
    Protection(
        "deploy.update_config.failure_action",
        Predicate("now does", "now do", "less to stop or undo a failed update"),
        lambda own: own.failure_action,
        lambda old, new: _ACTIONS.index(new.failure_action) < _ACTIONS.index(old.failure_action),
    ),
)
