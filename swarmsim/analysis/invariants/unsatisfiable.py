"""Recognizes problems that no orchestrator could fix, because the service asks for something impossible.

Each reason is checked against the specs and the nodes. The messages of the scheduler and the restart supervisor are not
trusted, because those may be the user's components, or have bugs.

`cannot-start` and `keeps-exiting` apply only if the tasks are restarted on time. The latter includes containers that
run out of memory or miss a service that they need. A broken spec that its update should have paused or rolled back is
never just unsatisfiable: it is the limitation `update-misses-failure` where SwarmKit overlooks the failures too, and
otherwise a violation.
"""

from collections.abc import Callable
from ipaddress import ip_network
from itertools import filterfalse
from typing import NamedTuple

from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.api.objects import Network, Task
from swarmsim.api.specs import ContainerSpec, Mount
from swarmsim.api.states import NodeRole, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.agent import mounts
from swarmsim.swarm.agent.controller import NO_ATTACHMENT
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.store import MemoryStore
from swarmsim.text import count_of, join_and
from swarmsim.trace import events
from ..checks.convergence import slots
from ..checks.violation import Violation
from .fit import nodes_that_fit
from .interference import withheld_node
from .snapshot import TRANSITION_TIME, RunSnapshot

DECLARED = "declared-by-component"


class Reason(NamedTuple):
    name: str
    summary: str
    applies: Callable[[Violation, RunSnapshot], bool]
    advise: Callable[[Violation, RunSnapshot], str] = lambda problem, run: ""


def free_nodes(problem: Violation, run: RunSnapshot) -> list[str] | None:
    """Return the nodes that have had room for the problem's task for a while, or None if it is not PENDING."""
    task = run.stuck_task(problem, TaskState.PENDING)
    if task is None:
        return None
    recent = (r.event for r in run.events(events.TaskChanged) if r.at >= run.at - TRANSITION_TIME)
    just_freed = {e.node for e in recent if max(e.now, e.desired) > TaskState.RUNNING}
    return [node.hostname for node in nodes_that_fit(task, run.store) if node.id not in just_freed]


def _no_suitable_node(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether no node fits the task. A task bound to an unavailable node is left to the limitations."""
    task = run.task(problem)
    # `free_nodes` gives None if the task is not PENDING, and [] if no node has room.
    if task is None or free_nodes(problem, run) != [] or withheld_node(problem, run):
        return False
    return not task.node_id or run.accepts_tasks(task.node_id)


def _no_address_left(problem: Violation, run: RunSnapshot) -> bool:
    return bool(_awaited_networks(problem, run)) or _follows_rejection(problem, run)


def _awaited_networks(problem: Violation, run: RunSnapshot) -> list[Network]:
    """Return the full networks on which the task, or the load balancer of its node, waits for an address."""
    task = run.stuck_task(problem, TaskState.NEW, TaskState.ASSIGNED, TaskState.PREPARING)
    if task is None:
        return []
    networks = [network for network in run.store.networks.values() if _needs(task, network)]
    if task.state is not TaskState.NEW and (node := run.store.nodes.get(task.node_id)) is not None:
        networks = [n for n in networks if not any(a.network_id == n.id and a.addresses for a in node.attachments)]
    return [network for network in networks if _is_full(network, run.store)]


def _advise_node_removal(problem: Violation, run: RunSnapshot) -> str:
    """Name the nodes that are DOWN and whose tasks keep addresses of a full network (moby/moby#31694)."""
    down = {node.id: node for node in run.store.nodes.values() if node.status.state is NodeState.DOWN}
    stale = [task for task in run.store.tasks.values() if task.node_id in down and task.state <= TaskState.RUNNING]
    for network in _awaited_networks(problem, run):
        holders = [down[task.node_id] for task in stale if any(a.network_id == network.id for a in task.networks)]
        if names := sorted({node.hostname for node in holders}):
            demote = " Demote a manager first." if any(node.role is NodeRole.MANAGER for node in holders) else ""
            return (
                f"Network {network.name} still has addresses in use by {count_of(len(holders), 'task')} on "
                f"{join_and(names)} (Down). `docker node rm {' '.join(names)}` frees them, but remove only a node that "
                f"is lost for good.{demote}"
            )
    return ""


def _follows_rejection(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the task's network is too small, and a task was just rejected because its node had no address.

    That frees an address, so the network is not full for a moment, and the tasks that waited need time to start.
    """
    task, spec = run.task(problem), run.spec(problem)
    if problem.kind != slots.NOT_RUNNING or task is None or spec is None:
        return False
    if not any(_needs(task, network) and _is_too_small(network, run.store) for network in run.store.networks.values()):
        return False
    since = run.at - spec.restart_delay - spec.start_time - TRANSITION_TIME
    since -= run.network_wait(problem, since)
    recent = (r.event for r in run.events(events.TaskChanged) if r.at >= since)
    return any(e.error == NO_ATTACHMENT and e.now is not e.was for e in recent)


def _needs(task: Task, network: Network) -> bool:
    """Return whether the task needs an address from the network's subnets."""
    is_published = network.spec.ingress and task.endpoint_spec is not None and bool(task.endpoint_spec.ports)
    is_attached = any(attachment.target in (network.id, network.name) for attachment in task.spec.networks)
    return bool(network.subnet) and (is_published or is_attached)


def _is_full(network: Network, store: MemoryStore) -> bool:
    attachments = [item for task in store.tasks.values() if task.state <= TaskState.RUNNING for item in task.networks]
    attachments += [item for node in store.nodes.values() for item in node.attachments]
    used = {address for item in attachments if item.network_id == network.id for address in item.addresses}
    return len(used | _virtual_ips(network, store)) >= _capacity(network)


def _is_too_small(network: Network, store: MemoryStore) -> bool:
    """Return whether the services, their desired tasks and the nodes that may run them need too many addresses."""
    tasks = sum(task.desired_state <= TaskState.RUNNING and _needs(task, network) for task in store.tasks.values())
    return len(_virtual_ips(network, store)) + tasks + min(tasks, len(store.nodes)) > _capacity(network)


def _virtual_ips(network: Network, store: MemoryStore) -> set[str]:
    virtual = (pair for service in store.services.values() if service.endpoint for pair in service.endpoint.virtual_ips)
    return {address for id, address in virtual if id == network.id and address}


def _capacity(network: Network) -> int:
    """Count the usable addresses. Each subnet reserves three: the first, the last and the gateway."""
    subnets = (network.subnet, *(extra.subnet for extra in network.more_subnets))
    return sum(ip_network(subnet, strict=False).num_addresses - 3 for subnet in subnets)


def _subnet_in_use(problem: Violation, run: RunSnapshot) -> bool:
    task = run.stuck_task(problem, TaskState.NEW)
    if task is None:
        return False
    targets, networks = {attachment.target for attachment in task.spec.networks}, run.store.networks.values()
    wanted = [pool.subnet for n in networks if targets & {n.id, n.name} and not n.subnet for pool in n.spec.ipam]
    taken = [subnet for n in networks for subnet in (n.subnet, *(extra.subnet for extra in n.more_subnets))]
    return any(ip_network(a, strict=False).overlaps(ip_network(b)) for a in wanted for b in taken if a and b)


def _cannot_start(problem: Violation, run: RunSnapshot) -> bool:
    if problem.kind == slots.BROKEN_RELEASE:
        return problem.variant == slots.NOT_RUNNING
    is_retried = _is_retried(problem, run, lambda task: _fails_to_start(task, run))
    return is_retried and not has_attempts_left(problem, run)


def _node_is_broken(problem: Violation, run: RunSnapshot) -> bool:
    failed = run.failed_attempts.on_broken_nodes
    if not failed or has_attempts_left(problem, run):
        return False
    return _is_retried(problem, run, lambda task: task.id in failed)


def has_attempts_left(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a node has just failed the slot's task, and the scheduler may yet choose one that can start it."""
    task = run.task(problem)
    if task is None or task.name not in run.failed_attempts.under_way:
        return False
    if not _is_retried(problem, run, lambda failed: _fails_to_start(failed, run)):
        return False
    hosts = (node.hostname for node in nodes_that_fit(task.evolve(node_id=""), run.store))
    return any(run.cluster.engines[host].can_start(task) for host in hosts)


def _cannot_be_killed(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether all surplus containers of the service are ones that the engine has failed to kill."""
    if problem.kind != slots.EXTRA_CONTAINERS:
        return False
    survivors = {r.event.task for r in run.events(events.ContainerNotKilled)}
    services = (each for each in run.watch.services.values() if each.name == problem.service)  # also removed ones
    containers = (key for service in services for slot in service.slots.values() for key in slot.containers)
    surplus = int(problem.facts["count"])
    return surplus <= sum(task in survivors for task, _ in containers)


def _keeps_exiting(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the containers keep exiting due to `x-sim: run`, lack of memory or an unavailable dependency."""
    failed = {r.event.task for r in run.events(events.OutOfMemory, events.ContainerFailing)}
    is_retried = _is_retried(problem, run, lambda task: task.id in failed or _exits(task))
    return is_retried or (problem.kind == slots.BROKEN_RELEASE and not problem.variant)


def _exits(task: Task) -> bool:
    """Return whether the task's container exits on its own. For a job, only an exit with an error counts."""
    behaviour = task.spec.container.behaviour
    return behaviour.run is not None and (task.job_iteration is None or behaviour.exit != 0)


def is_broken(task: Task, run: RunSnapshot) -> bool:
    """Return whether the task's spec keeps it from starting or from staying up."""
    failed = (r.event.task for r in run.events(events.OutOfMemory, events.ContainerFailing))
    return _exits(task) or _fails_to_start(task, run) or task.id in failed


def _fails_to_start(task: Task, run: RunSnapshot) -> bool:
    container = task.spec.container
    sources = (mount.source for mount in container.mounts if mount.type == "bind")
    behaviour = container.behaviour
    return (
        behaviour.fail != "none"
        or not run.cluster.image_registry.has(container.image)
        or any((r.event.node, r.event.image) == (task.node_id, container.image) for r in run.events(events.PullDenied))
        or bool(mounts.first_error(filterfalse(_is_surely_valid, container.mounts)))
        or any(behaviour.lacks_path(task.node_id.partition("~")[0], source) for source in sources)
        or any(task.id in engine.unmountable or task.id in engine.refused for engine in run.cluster.engines.values())
        or _unhealthy_after(container) is not None
    )


def _is_surely_valid(mount: Mount) -> bool:
    """Recognize the usual mounts without the agent's validation, so that a mistake in that is not excused."""
    is_path = mount.source.startswith("/")
    has_valid_source = {
        "bind": is_path,
        "volume": mount.source[1:2] != ":" and not is_path,
        "tmpfs": not mount.source,
        "cluster": True,
    }
    return mount.target.startswith("/") and has_valid_source.get(mount.type, False)


def _unhealthy_after(container: ContainerSpec) -> Micros | None:
    """Return the time until the container is found unhealthy, if that is its first verdict, or else None."""
    check = health_check(container)
    if check is None:
        return None
    _, latest_ready = container.behaviour.health or container.behaviour.listen
    verdict = first_verdict(check, latest_ready)
    return verdict.after if verdict.health is Health.UNHEALTHY else None


def _is_retried(problem: Violation, run: RunSnapshot, must_fail: Callable[[Task], bool]) -> bool:
    """Return whether the slot's task or its predecessor must fail, and the slot is still retried on time."""
    task, spec = run.task(problem), run.spec(problem)
    if problem.kind not in (slots.NOT_RUNNING, slots.NO_CONTAINER) or task is None or spec is None:
        return False
    changes = (r.event for r in run.task_changes(problem) if r.event.action != "REMOVE")
    ended = [e.task for e in changes if e.now > TaskState.RUNNING]
    predecessor = run.store.tasks.get(ended[-1]) if ended else None
    tasks = [task, predecessor] if predecessor is not None and predecessor.spec == task.spec else [task]
    cycle = max(spec.restart_delay, scheduled_delay(problem, run)) + spec.start_time + spec.stop_grace
    cycle += _unhealthy_after(task.spec.container) or (spec.run_time if task.job_iteration is not None else 0)
    cycle += run.network_wait(problem, problem.at)
    return any(map(must_fail, tasks)) and run.at - problem.at <= cycle + TRANSITION_TIME


def scheduled_delay(problem: Violation, run: RunSnapshot) -> Micros:
    """Return the restart delay that a component chose for the task, or 0 if the checks do not allow for it."""
    task = run.task(problem)
    return 0 if task is None else max(0, run.delayed_until(problem.service, task.id) - task.created_at)


def _restart_policy(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether the restart policy leaves the slot empty. The ended task's policy counts, not the service's."""
    if problem.kind == slots.BROKEN_RELEASE:
        return problem.variant == slots.LEFT_EMPTY
    changes = [r.event for r in run.task_changes(problem)]
    if problem.kind != slots.LEFT_EMPTY or not changes:
        return False
    tasks = {e.task: e for e in changes}
    refused = [r.event.task for r in run.events(events.RestartRefused) if r.event.task in tasks]
    last = tasks[refused[-1]] if refused else changes[-1]
    specs = [r.event for r in run.service_changes(problem)]
    spec = next((spec for spec in reversed(specs) if spec.template == last.template), specs[-1])
    if spec.condition == "none" or (spec.condition == "on-failure" and last.now is TaskState.COMPLETE):
        return True
    # A restart counts toward the spec of the replacement task. A new leader counts the tasks of that spec instead.
    same_spec = {id for id, task in tasks.items() if task.template == last.template}
    restarts = sum(r.event.replacement in same_spec for r in run.events(events.RestartScheduled))
    return bool(0 < spec.max_attempts <= max(restarts, len(same_spec) - 1))


def _job_never_ends(problem: Violation, run: RunSnapshot) -> bool:
    spec, task = run.spec(problem), run.task(problem)
    if problem.kind == slots.JOB_INCOMPLETE:
        return spec is not None and not spec.replicas
    is_running = task is not None and any(container.task == task.id for container in run.cluster.containers())
    is_endless = task is not None and task.job_iteration is not None and task.spec.container.behaviour.run is None
    is_before_end = run.at < run.result.ended_at  # the cluster shows only the containers at the end of the run
    return problem.kind == slots.NOT_RUNNING and is_endless and (is_running or is_before_end)


def _is_declared(problem: Violation, run: RunSnapshot) -> bool:
    """Return whether a component declares that it leaves slots empty, and such a component can cause this problem."""
    declaring = [kind for kind in run.result.scenario.components if getattr(kind, "leaves_slots_empty", False)]
    task = run.task(problem)
    is_unplaced = run.stuck_task(problem, TaskState.PENDING) is not None
    is_held = problem.kind == slots.NOT_RUNNING and task is not None and task.desired_state is TaskState.READY
    is_bound = task is not None and bool(task.node_id)  # a placement is not asked about a global task
    has_too_few = problem.signature == f"{slots.REPLICA_COUNT}/too-few"
    is_not_restarted = has_too_few or is_held or problem.kind in (slots.LEFT_EMPTY, slots.NO_TASK)
    for component in declaring:
        only_places = issubclass(component, Placement)
        if is_not_restarted and not only_places:
            return True
        if is_unplaced and not (only_places and is_bound) and not issubclass(component, RestartSupervisor):
            return True
    return False


REASONS = (
    Reason(
        "broken-node",
        "the task keeps being placed on a node that cannot start containers. The scheduler avoids such a node only "
        "after five failures in five minutes, and only if the task's placement allows; repair the node, or "
        "pause it if the service is not global",
        _node_is_broken,
    ),
    Reason("no-suitable-node", "no node meets the task's constraints and has room for it", _no_suitable_node),
    Reason("no-address-left", "a network of the service has no free address", _no_address_left, _advise_node_removal),
    Reason("subnet-in-use", "a network of the service asks for a subnet that overlaps another's", _subnet_in_use),
    Reason("cannot-be-killed", "an old container survives SIGKILL until its host loses power", _cannot_be_killed),
    Reason("cannot-start", "the task's image, command, mounts or health check keep it from starting", _cannot_start),
    Reason("keeps-exiting", "the service's containers keep exiting and are restarted", _keeps_exiting),
    Reason("restart-policy", "the service's restart policy does not allow another task", _restart_policy),
    Reason("job-never-ends", "the job's containers never exit, or its max-concurrent is 0", _job_never_ends),
    Reason(DECLARED, "a component declares that it leaves slots empty", _is_declared),
)
