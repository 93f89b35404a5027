"""Decides the findings that `plan` and `survive` share, apart from those on data in `data_risks.py` and `writers.py`.

A *doubt* is the reason why a harm only warns, in complete sentences. It is "" for an error.
"""

from __future__ import annotations

from typing import NamedTuple

from swarmsim.api.specs import PublishMode, UpdateOrder
from swarmsim.text import Predicate
from ..compose.findings import WorkloadRole
from .dependencies import dependencies
from .facts import ServiceFacts, doubt_about_nodes
from .roles import ServiceRole, roles

PORT_REASON = "clients of the old address are not served until somebody changes DNS or a floating address"
PORT_ADVICE = "pin it to the node that its clients use, let a floating address follow it, or use mode: ingress"
_DOUBT_ABOUT_INSTANCES = "Its role is a guess. If it must not run twice, write x-sim: {role: singleton}."
_DOUBT_ABOUT_CLIENTS = "The file names no client of it. If each node needs its own, write x-sim: {accept: split-data}."


class Flaw(NamedTuple):
    predicate: Predicate
    reason: str  # a sentence without capital letter and full stop
    advice: str  # an order without capital letter and full stop
    doubt: str = ""

    @property
    def effect(self) -> str:
        return self.predicate.form()


def doubt_about_instances(role: ServiceRole) -> str:
    return "" if role.declared else _DOUBT_ABOUT_INSTANCES


def second_instance(facts: ServiceFacts) -> Flaw | None:
    """Report a singleton whose old and new container overlap in every update."""
    role = roles(facts.scenario)[facts.name]
    if role.role is not WorkloadRole.SINGLETON or facts.update.order is not UpdateOrder.START_FIRST:
        return None
    reason = "with start-first, the new container starts while the old one still works"
    predicate = Predicate("runs", "run", "twice in an update")
    return Flaw(predicate, reason, "stop the old container first", doubt_about_instances(role))


def blocks_its_updates(facts: ServiceFacts) -> bool:
    """Return whether start-first finds no place for a new task, because of a host port or `max_replicas_per_node`."""
    is_full = facts.capacity is not None and 0 < facts.capacity <= facts.size
    return is_full and not facts.is_job and facts.update.order is UpdateOrder.START_FIRST


def moving_port(facts: ServiceFacts, leaves_its_node: bool) -> Flaw | None:
    """Report a port in host mode whose task must leave its node, or has a spare node to go to."""
    if not (facts.has_host_port and facts.replicas and (leaves_its_node or len(facts.eligible) > facts.replicas)):
        return None
    port = next(p for p in facts.spec.ports if p.publish_mode is PublishMode.HOST and p.published_port)
    verb = "must move" if facts.update.order is UpdateOrder.START_FIRST else "can move"
    return Flaw(Predicate(verb, verb, f"port {port.published_port} to another node"), PORT_REASON, PORT_ADVICE)


def split_data(facts: ServiceFacts) -> Flaw | None:
    """Report a global database that is no cluster. With a label in its constraints, it is usually on one node."""
    role = roles(facts.scenario)[facts.name]
    is_database = role.store == "database" and role.role is WorkloadRole.STATEFUL
    if not is_database or facts.replicas is not None or facts.size < 2 or facts.option_for_nodes == "--label":
        return None
    if (facts.has_volume and not facts.data_sources) or facts.seems_to_share_its_data:
        return None  # the tasks have the same files, or none that last
    needed = (each.services for own in dependencies(facts.scenario).values() for each in own)
    doubt = "" if any(facts.name in services for services in needed) else _DOUBT_ABOUT_CLIENTS
    if facts.option_for_nodes:
        doubt = doubt_about_nodes(facts.option_for_nodes)
    return Flaw(
        Predicate("is", "are", "a separate database on each node"),
        f"each of its {facts.size} tasks has its own data, and connections to its name are spread over them",
        "merge the copies, and run one replica that is pinned to its node",
        doubt,
    )
