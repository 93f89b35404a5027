"""A spec that a user's orchestrator writes with `tx.update` goes through the control API (docs/components.md)."""

from typing import Any

import pytest

from swarmsim.api.objects import Node, Service, UpdateStatus
from swarmsim.api.specs import (
    Global,
    NetworkAttachmentConfig,
    Replicated,
)
from swarmsim.api.states import NodeRole, UpdateState
from swarmsim.errors import ApiError, ComponentMisuse
from swarmsim.machine import Outbox
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.signals import Work
from .world import (
    Leader,
    cluster,
    node,
    service,
)

PREVIOUS = service("web", image="v:1").spec
CURRENT = service("web", image="v:2").spec
SCALED = CURRENT.evolve(mode=Replicated(3))
ROLLING_BACK = UpdateStatus(UpdateState.ROLLBACK_STARTED, "by a component")
WEB = Service("web", CURRENT, 20, previous_spec=PREVIOUS, previous_spec_version=10)
NODE = node("n1")


def write(old: Any, *others: Any, strict: bool = False, **changes: Any) -> Any:
    """Store the objects at version 1, let a component change `old`, and return what is then stored."""

    class Writer(Orchestrator):
        def begin(self, out: Outbox) -> Work:
            self.api.requires_spec_versions = strict
            yield out.update(lambda tx: tx.update(tx.get(type(old), old.id).evolve(**changes)))

    leader = Leader(cluster())
    leader.fake.create(old, *others)
    leader.start(Writer)
    return leader.store.get(type(old), old.id)


def test_a_new_spec_gets_a_version_and_the_old_spec_is_kept() -> None:
    web = write(WEB, spec=SCALED)

    assert (web.spec, web.spec_version) == (SCALED, 1)
    assert (web.previous_spec, web.previous_spec_version) == (CURRENT, 20)


def test_a_write_that_leaves_the_spec_alone_is_not_an_update() -> None:
    web = write(WEB, update_status=ROLLING_BACK)

    assert (web.spec_version, web.previous_spec, web.update_status) == (20, PREVIOUS, ROLLING_BACK)


def test_invariant_checks_require_the_component_to_set_the_version() -> None:
    assert write(WEB, strict=True, spec=SCALED, spec_version=1).spec == SCALED
    with pytest.raises(ComponentMisuse, match="the new spec has no version"):
        write(WEB, strict=True, spec=SCALED)


def test_an_outdated_object_gets_the_stores_error_which_a_component_can_catch() -> None:
    with pytest.raises(ApiError, match="update out of sequence"):
        write(WEB, version=0, spec=SCALED, spec_version=10)  # as read before the last update


def test_the_component_is_not_blamed_if_the_current_spec_is_refused_too() -> None:
    web = service("web", networks=(NetworkAttachmentConfig("back"),))

    with pytest.raises(ApiError, match="network back not found"):
        write(web, spec=web.spec.evolve(mode=Replicated(3)))


@pytest.mark.parametrize("mark", [{"spec_version": 10}, {"update_status": ROLLING_BACK}])
def test_the_previous_spec_with_its_version_or_a_rollback_status_is_a_rollback(mark: dict[str, Any]) -> None:
    web = write(WEB, spec=PREVIOUS, **mark)

    assert (web.spec, web.spec_version) == (PREVIOUS, 10)
    assert web.update_status.message == "manually requested rollback"


def test_the_previous_spec_alone_is_an_ordinary_update() -> None:
    web = write(WEB, spec=PREVIOUS)

    assert (web.spec_version, web.update_status) == (1, None)


@pytest.mark.parametrize(
    ("changes", "reason", "call"),
    [
        ({"spec": CURRENT.evolve(mode=Replicated().evolve(replicas=1.5))}, "must be of type int", "scale"),
        ({"spec": CURRENT.evolve(mode=Global())}, "mode change is not allowed", "update"),
        ({"spec": CURRENT.evolve(name="www")}, "renaming services", "update"),
        ({"spec_version": 99}, "only the managers set `spec_version`", "update"),
        ({"spec": PREVIOUS, "update_status": UpdateStatus(UpdateState.PAUSED, "")}, "`update_status`", "update"),
        ({"spec": PREVIOUS, "spec_version": 10, "previous_spec": SCALED}, "`previous_spec`", "rollback"),
    ],
)
def test_a_refused_write_of_a_service_names_the_closest_call(changes: dict[str, Any], reason: str, call: str) -> None:
    with pytest.raises(ComponentMisuse, match=rf"to web \(.*{reason}.*self\.api\.{call}\("):
        write(WEB, **changes)


@pytest.mark.parametrize(
    ("changes", "call"), [({"labels": {"load": 3}}, "set_labels"), ({"availability": "drain"}, "set_availability")]
)
def test_a_refused_write_of_a_node_names_the_closest_call(changes: dict[str, Any], call: str) -> None:
    with pytest.raises(ComponentMisuse, match=rf"to n1 \(.*must be of type.*self\.api\.{call}\("):
        write(NODE, spec=NODE.spec.evolve(**changes))


def manager(id: str) -> Node:
    return node(id, role=NodeRole.MANAGER).evolve(spec=NODE.spec.evolve(desired_role=NodeRole.MANAGER))


def test_a_manager_can_be_demoted_unless_it_is_the_last() -> None:
    assert write(manager("m1"), manager("m2"), spec=NODE.spec).spec.desired_role is NodeRole.WORKER
    with pytest.raises(ComponentMisuse, match="last manager"):
        write(manager("m1"), spec=NODE.spec)


def test_a_node_spec_that_the_component_does_not_change_is_not_validated() -> None:
    invalid = NODE.evolve(spec=NODE.spec.evolve(labels={"load": 3}))

    assert write(invalid, description=None).description is None
