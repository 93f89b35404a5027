"""Services over the control API (SwarmKit manager/controlapi/service.go)."""

from typing import Any

import pytest

from swarmsim.api.messages import (
    CreateConfig,
    CreateSecret,
    CreateService,
    GetService,
    ListServiceStatuses,
    RemoveService,
    UpdateService,
)
from swarmsim.api.objects import Endpoint, Service
from swarmsim.api.specs import (
    ConfigSpec,
    ContainerSpec,
    EndpointSpec,
    FileReference,
    Global,
    GlobalJob,
    NetworkAttachmentConfig,
    Replicated,
    ReplicatedJob,
    SecretSpec,
    TaskSpec,
)
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.errors import LeadershipLost
from swarmsim.swarm.store.transaction import Transaction
from swarmsim.trace.events import RequestRefused
from .world import HOST, INGRESS, SECOND, World, container, port, publishing, spec, task

S = TaskState
IN_USE = "port '{}' is already in use by service '{}' ({}) as {}"


@pytest.fixture
def world() -> World:
    return World()


def test_a_service_is_created(world: World) -> None:
    """A new service has spec version 0 and no update status (SwarmKit TestCreateService)."""
    service = world.create(spec())

    assert world.store.services[service.id] == service
    assert (service.spec_version, service.update_status, service.previous_spec) == (0, None, None)
    assert service.job_iteration is None


def test_service_names_are_unique(world: World) -> None:
    """Names that differ only in upper and lower case are the same name."""
    world.create(spec("web"))

    text = "name conflicts with an existing object: service WEB already exists"
    assert world.refused(CreateService(spec("WEB"))) == ("AlreadyExists", text)


def test_an_ingress_port_belongs_to_one_service(world: World) -> None:
    """The error names the other service and its id; the same number for another protocol is free."""
    first = world.create(publishing("first", port(9000)))
    taken = IN_USE.format(9000, "first", first.id, "an ingress port")

    assert world.refused(CreateService(publishing("second", port(9000)))) == ("InvalidArgument", taken)
    assert world.refused(CreateService(publishing("second", port(9000, HOST)))) == ("InvalidArgument", taken)
    world.create(publishing("udp", port(9000, protocol="udp")))


def test_host_ports_conflict_with_ingress_ports_only(world: World) -> None:
    """Two services can publish the same host port: the scheduler puts them on different nodes."""
    both = [world.create(publishing(name, port(9101, HOST))) for name in ("first", "second")]

    named = min(both, key=lambda service: service.id)  # the first in the order of the store
    taken = IN_USE.format(9101, named.name, named.id, "a host-published port")
    assert world.refused(CreateService(publishing("third", port(9101, INGRESS)))) == ("InvalidArgument", taken)


def test_unpublished_ports_never_conflict(world: World) -> None:
    """Several services can have the same port inside of their containers."""
    for name in "abc":
        world.create(publishing(name, port(0)))


def test_a_dynamically_allocated_port_conflicts_too(world: World) -> None:
    """The check covers the allocated endpoints as well as the specs."""
    first = world.create(publishing("first", port(0)))
    endpoint = Endpoint(EndpointSpec(), (port(30000),))
    world.manager.write(first.evolve(endpoint=endpoint))

    taken = IN_USE.format(30000, "first", first.id, "an ingress port")
    assert world.refused(CreateService(publishing("second", port(30000)))) == ("InvalidArgument", taken)


def test_lost_leadership_fails_a_request_with_a_plain_error(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """The code is Unknown. Only calls between Raft members get FailedPrecondition (raft.go `ErrLostLeadership`)."""

    def lost(*_: Any) -> None:
        raise LeadershipLost

    monkeypatch.setattr(Transaction, "create", lost)

    assert world.refused(CreateService(spec())) == ("Unknown", LeadershipLost().text)


def test_published_ports_need_the_ingress_network() -> None:
    """Both a creation and an update fail with FailedPrecondition."""
    world = World(ingress=False)
    missing = ("FailedPrecondition", "service needs ingress network, but no ingress network is present")
    world.create(publishing("host", port(80, HOST)))

    assert world.refused(CreateService(publishing("web", port(8080)))) == missing
    assert world.refused(world.change("host", endpoint=EndpointSpec(ports=(port(81),)))) == missing


@pytest.mark.parametrize("kind", ["secret", "config"])
def test_referenced_secrets_and_configs_must_exist(world: World, kind: str) -> None:
    """The error names every secret or config that is missing."""
    specs = {"secret": (CreateSecret, SecretSpec), "config": (CreateConfig, ConfigSpec)}
    create, make = specs[kind]
    world.send(create(make("here", data=b"1")))  # type: ignore[operator]

    def request(*names: str) -> CreateService:
        files = tuple(FileReference(n, n) for n in names)
        return CreateService(spec(task=container(**{f"{kind}s": files})))

    assert world.refused(request("x")) == ("InvalidArgument", f"{kind} not found: x")
    assert world.refused(request("x", "here", "y")) == ("InvalidArgument", f"{kind}s not found: x, y")
    world.send(request("here"))
    gone = world.change(task=request("gone").spec.task)
    assert world.refused(gone) == ("InvalidArgument", f"{kind} not found: gone")


@pytest.mark.parametrize("kind", ["secret", "config"])
def test_a_references_name_and_id_must_match_the_same_object(world: World, kind: str) -> None:
    """An unknown id, another object's name and a name in capital letters are refused."""
    specs = {"secret": (CreateSecret, SecretSpec), "config": (CreateConfig, ConfigSpec)}
    create, make = specs[kind]
    created = world.send(create(make("here", data=b"1")))  # type: ignore[operator]
    world.send(create(make("there", data=b"1")))  # type: ignore[operator]

    def request(name: str, id: str = "") -> CreateService:
        files = (FileReference(name, "file", id=id),)
        return CreateService(spec(task=container(**{f"{kind}s": files})))

    for name, id in (("here", "nobody"), ("there", created.id), ("HERE", ""), ("HERE", created.id)):
        assert world.refused(request(name, id)) == ("InvalidArgument", f"{kind} not found: {name}")
    world.send(request("here", created.id))


def test_an_update_needs_an_id_a_version_and_a_spec(world: World) -> None:
    """An update without an id, a version or a spec is refused (SwarmKit TestUpdateService)."""
    service = world.create(spec())
    invalid = ("InvalidArgument", "invalid argument")

    assert world.refused(UpdateService("", 1, service.spec)) == invalid
    assert world.refused(UpdateService(service.id, None, service.spec)) == invalid
    assert world.refused(UpdateService(service.id, service.version, None)) == invalid
    assert world.refused(UpdateService("nobody", 1, service.spec)) == ("NotFound", "service nobody not found")


def test_an_update_keeps_the_old_spec_as_the_previous_one(world: World) -> None:
    """The new spec's version is the version of the service that the client sent."""
    before = world.create(spec(mode=Replicated(1)))

    after = world.send(world.change(mode=Replicated(42)))

    assert after.spec.mode == Replicated(42)
    assert (after.previous_spec, after.previous_spec_version) == (before.spec, 0)
    assert after.spec_version == before.version
    assert after.update_status is None


def test_the_same_spec_may_be_written_again(world: World) -> None:
    """An update without any change is accepted and gives the service a new spec version."""
    before = world.create(spec())
    after = world.send(world.change())

    assert (after.spec, after.spec_version) == (before.spec, before.version)


def test_an_update_with_a_stale_version_is_refused(world: World) -> None:
    """A second update with the same version fails: `update out of sequence`, code Unknown."""
    before = world.create(spec())
    world.send(world.change())

    assert world.refused(world.change(version=before.version)) == ("Unknown", "update out of sequence")


def test_mode_and_name_cannot_be_changed(world: World) -> None:
    """A change of a service's mode or name is refused with the code Unimplemented."""
    world.create(spec())

    assert world.refused(world.change(mode=Global())) == ("Unimplemented", "service mode change is not allowed")
    assert world.refused(world.change(name="shop")) == ("Unimplemented", "renaming services is not supported")


def test_an_update_may_not_take_another_services_port(world: World) -> None:
    """A service can keep its own port in an update, but not take one of another service."""
    other = world.create(publishing("other", port(9000)))
    world.create(publishing("web", port(9001)))

    taken = IN_USE.format(9000, "other", other.id, "an ingress port")
    assert world.refused(world.change(endpoint=EndpointSpec(ports=(port(9000),)))) == ("InvalidArgument", taken)
    world.send(world.change(endpoint=EndpointSpec(ports=(port(9001), port(9002)))))


def test_ports_are_checked_only_if_the_endpoint_changes(world: World) -> None:
    """A conflict that a race let into the store does not block other updates."""
    world.create(publishing("web", port(9000)))
    world.manager.create(Service("late", publishing("late", port(9000))))

    world.send(world.change("late", mode=Replicated(3)))


def test_an_explicit_ingress_network_is_refused_on_update(world: World) -> None:
    """An update cannot attach a service to the ingress network."""
    world.create(spec())
    attached = TaskSpec(ContainerSpec("busybox"), networks=(NetworkAttachmentConfig("ingress"),))

    assert world.refused(world.change(task=attached))[0] == "InvalidArgument"


def test_a_rollback_swaps_the_specs(world: World) -> None:
    """The update status records that the rollback was requested manually."""
    world.create(spec(mode=Replicated(1)))
    world.send(world.change(mode=Replicated(2)))
    before = world.service()

    world.manager.run(7 * SECOND)
    after = world.send(UpdateService(before.id, before.version, None, rollback=True))

    assert (after.spec.mode, after.previous_spec.mode) == (Replicated(1), Replicated(2))
    assert (after.spec_version, after.previous_spec_version) == (before.previous_spec_version, before.spec_version)
    status = after.update_status
    assert (status.state, status.message, status.started_at) == (
        UpdateState.ROLLBACK_STARTED,
        "manually requested rollback",
        7 * SECOND,
    )


def test_a_rollback_needs_a_previous_spec(world: World) -> None:
    service = world.create(spec())
    text = f"service {service.id} does not have a previous spec"

    request = UpdateService(service.id, service.version, None, rollback=True)
    assert world.refused(request) == ("FailedPrecondition", text)


@pytest.mark.parametrize("mode", [ReplicatedJob(3, 9), GlobalJob()])
def test_each_update_of_a_job_starts_a_new_iteration(world: World, mode: object) -> None:
    """A job starts with iteration 0; each update adds one and records the time (SwarmKit TestJobService)."""
    world.manager.run(3 * SECOND)
    job = world.create(spec("job", mode=mode))
    assert (job.job_iteration, job.job_last_execution) == (0, 3 * SECOND)

    world.manager.run(5 * SECOND)
    job = world.send(world.change("job"))

    assert (job.job_iteration, job.job_last_execution) == (1, 5 * SECOND)


def test_removal_deletes_the_service_immediately(world: World) -> None:
    """Other components remove the tasks."""
    service = world.create(spec())
    world.manager.create(task("t1", S.RUNNING, service=service.id))

    world.send(RemoveService(service.id))

    assert (list(world.store.services), list(world.store.tasks)) == ([], ["t1"])
    assert world.refused(RemoveService(service.id)) == ("NotFound", f"service {service.id} not found")


def test_services_are_found_by_id_name_and_id_prefix(world: World) -> None:
    """The error messages are those of moby's daemon/cluster."""
    world.manager.create(Service("abc1", spec("one")), Service("abd2", spec("abc1x")))

    assert world.send(GetService("abc1")).name == "one"
    assert world.send(GetService("one")).id == "abc1"
    assert world.send(GetService("abd")).id == "abd2"
    assert world.refused(GetService("ab")) == ("InvalidArgument", "service ab is ambiguous (2 matches found)")
    assert world.refused(GetService("x")) == ("NotFound", "service x not found")
    assert world.refused(GetService("")) == ("InvalidArgument", "invalid argument")


def test_names_are_unique_ignoring_case_but_lookup_is_case_sensitive(world: World) -> None:
    """Docker's client looks up a name with service.go `ListServices`."""
    world.create(spec("web"))

    assert world.refused(CreateService(spec("WEB")))[0] == "AlreadyExists"
    assert world.refused(GetService("WEB")) == ("NotFound", "service WEB not found")


def test_a_refusal_is_recorded_in_the_trace(world: World) -> None:
    world.refused(GetService("x"))

    (event,) = world.manager.events(RequestRefused)
    assert (event.node, event.request, event.error) == ("m1", "GetService", "service x not found")


def test_an_unknown_request_is_refused_as_unimplemented() -> None:
    assert World().refused("what?") == ("Unimplemented", "unknown method str")


# ---- service statuses -----------------------------------------------------------------------------------------------


def statuses(world: World, *ids: str) -> list[tuple[int, int, int]]:
    return [(s.desired, s.running, s.completed) for s in world.send(ListServiceStatuses(ids))]


def add(world: World, service: str, running: int = 0, new: int = 0, complete: int = 0, **fields: object) -> None:
    states = [S.RUNNING] * running + [S.NEW] * new + [S.COMPLETE] * complete
    known = len(world.store.tasks)
    tasks = [task(f"t{known + i}", state, service=service, **fields) for i, state in enumerate(states)]
    world.manager.create(*tasks)


def test_statuses_count_the_tasks_of_replicated_and_global_services(world: World) -> None:
    """A service's status has the numbers of desired and running tasks (SwarmKit TestListServiceStatuses)."""
    services = {
        "right": spec("right", mode=Replicated(3)),
        "few": spec("few", mode=Replicated(7)),
        "many": spec("many", mode=Replicated(2)),
        "global": spec("global", mode=Global()),
        "growing": spec("growing", mode=Global()),
    }
    world.manager.create(*(Service(id, service_spec) for id, service_spec in services.items()))
    add(world, "right", running=3)
    add(world, "few", running=4, new=3)
    add(world, "many", running=4)
    add(world, "global", running=2)
    add(world, "growing", running=4, new=1)

    assert statuses(world, *services) == [(3, 3, 0), (7, 4, 0), (2, 4, 0), (2, 2, 0), (5, 4, 0)]


def test_job_statuses_count_only_the_current_iteration(world: World) -> None:
    world.manager.create(Service("job", spec("job", mode=ReplicatedJob(2, 10)), job_iteration=0))
    add(world, "job", running=2, complete=4, job_iteration=0, desired=S.COMPLETE)
    assert statuses(world, "job") == [(2, 2, 4)]

    world.manager.write(world.service("job").evolve(job_iteration=1))
    add(world, "job", running=1, complete=3, job_iteration=1, desired=S.COMPLETE)
    assert statuses(world, "job") == [(2, 1, 3)]

    world.manager.create(Service("each", spec("each", mode=GlobalJob()), job_iteration=0))
    add(world, "each", running=5, complete=3, job_iteration=0, desired=S.COMPLETE)
    assert statuses(world, "each") == [(5, 5, 3)]


def test_statuses_are_returned_for_deleted_and_unknown_services(world: World) -> None:
    """Running tasks of a deleted service still count; a request without ids gets an empty answer."""
    add(world, "deleted", running=3)

    assert statuses(world, "deleted", "unknown") == [(0, 3, 0), (0, 0, 0)]
    assert statuses(world) == []


def test_a_running_task_counts_regardless_of_its_desired_state(world: World) -> None:
    """`docker service ls` counts a task that is being shut down until it has stopped."""
    world.manager.create(Service("web", spec(mode=Replicated(1))))
    add(world, "web", running=1)
    add(world, "web", running=1, desired=S.SHUTDOWN)

    assert statuses(world, "web") == [(1, 2, 0)]


def test_an_unknown_service_mode_is_refused(world: World) -> None:
    """service.go `validateMode`."""
    nothing: Any = None

    assert world.refused(CreateService(spec(mode=nothing))) == ("InvalidArgument", "Unrecognized service mode")
