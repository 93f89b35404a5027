"""Explains each cause of a finding, for the report and for docs/reference/findings.md."""

from typing import NamedTuple

from swarmsim.scenario.compose.findings import Cause


class Wording(NamedTuple):
    """The explanation of a cause."""

    #: The keys of the service that are to blame, separated by spaces. The first that the file has is quoted.
    keys: str
    #: May contain `{node}`, the only node that the service may use, and `{needed}`, the service that it needs.
    reason: str
    #: Follows the reason in the reference, and says what to do. A report shows the fixes that it has tested instead.
    help: str
    #: The problem's `detail` is shown even without `--all`, because the reason alone is not enough.
    needs_detail: bool = False


_CONSTRAINTS, _RESTARTS = "deploy.placement.constraints", "deploy.restart_policy restart"
WORDINGS = {
    Cause.ALREADY_BROKEN: Wording(
        "",
        "",
        "An imported service lacks replicas in the state that the scenario's `now` section describes. Repair the real "
        "swarm with the help of `swarmsim why`, and import it again.",
        needs_detail=True,
    ),
    Cause.NO_ADDRESS: Wording(
        "networks",
        "Its network has too few addresses for all services, tasks and nodes.",
        "Give the network a larger `subnet`.",
        needs_detail=True,
    ),
    Cause.START_PERIOD: Wording(
        "healthcheck",
        "The health check kills each container before it has started.",
        "Give the health check a longer `start_period`.",
    ),
    Cause.PEERS: Wording(
        "healthcheck",
        "Each health check needs a peer, but a name resolves only once its task is healthy.",
        "Let the health check pass without peers.",
    ),
    Cause.NO_START: Wording(
        "",
        "",
        "The service does not start, for a reason that the report gives. Correct the constraints, the mount or "
        "the image, or add a node if none has room.",
        needs_detail=True,
    ),
    Cause.NO_ROUTE: Wording(
        "deploy.labels",
        "",
        "Traefik leaves the service out, so its clients get errors although its tasks run. This happens with labels of "
        "both `traefik.docker` and `traefik.swarm`, and with `lbswarm` for a service that has no virtual IP.",
        needs_detail=True,
    ),
    Cause.NO_RECOVERY: Wording(
        "",
        "",
        "The service does not recover, and no other finding explains why. Run the `again:` command of the report "
        "to see more.",
        needs_detail=True,
    ),
    Cause.NO_MANAGER: Wording("", "Without a majority of the managers, nothing replaces a lost task.", "Add managers."),
    Cause.CLUSTER_DOWN: Wording(
        "deploy.replicas",
        "Too many members of the cluster are stopped at the same time.",
        "This concerns a clustered application such as etcd, for example when a deploy changes all its members. "
        "Lower `parallelism`, set `max_replicas_per_node`, or change one member per deploy.",
    ),
    Cause.PINNED: Wording(
        _CONSTRAINTS,
        "The constraints allow only {node} among the active nodes, and its data is stored there.",
        "Move the data to shared storage and remove the constraint, or accept the finding.",
    ),
    Cause.ONE_NODE: Wording(
        _CONSTRAINTS,
        "The constraints allow only {node} among the active nodes, so no other can take over.",
        "Change the constraints, or add a node that meets them.",
    ),
    Cause.NO_ROOM: Wording(
        "deploy.placement deploy.resources ports", "No other node can take the task.", "Add a node.", needs_detail=True
    ),
    Cause.RESTART_POLICY: Wording(
        _RESTARTS,
        "The restart policy does not let Swarm start another task.",
        "Change its `condition`, or remove `max_attempts`. Without `window`, the attempts add up.",
        needs_detail=True,
    ),
    Cause.RESTART_DELAY: Wording(
        "deploy.restart_policy.delay",
        "Swarm waits for the restart delay before it replaces a task.",
        "This is reported for a `delay` of a minute or more. Shorten it, unless it is the schedule of a periodic task.",
    ),
    Cause.CRASH_LOOP: Wording(
        "",
        "Every new container exits, and Swarm has to restart it.",
        "Run the `again:` command of the report to see why.",
        needs_detail=True,
    ),
    Cause.DEPENDENCY: Wording(
        "x-sim.needs depends_on", "It needs {needed}, which is down.", "Apply the fix for that service."
    ),
    Cause.ONE_REPLICA: Wording(
        "deploy.replicas", "With one replica, nothing serves until Swarm has replaced it.", "Raise `replicas`."
    ),
    Cause.ONE_WRITER: Wording(
        "volumes",
        "Its data is taken to allow one container at a time, so there is no second one to serve.",
        "A `start_period` for the health check and a shorter restart `delay` shorten the outage.",
    ),
    Cause.NOT_SPREAD: Wording(
        "deploy.placement deploy.replicas",
        "One failure can stop all its replicas.",
        "Spread them over nodes or zones with `preferences`, `max_replicas_per_node` or more `replicas`.",
    ),
    Cause.STOP_FIRST: Wording(
        "deploy.update_config",
        "Swarm stops the old container before it starts the new one (order: stop-first).",
        "Set `order: start-first`, or lower `parallelism`.",
    ),
    Cause.SLOW_RECOVERY: Wording(
        "deploy.replicas",
        "",
        "The service is degraded for longer than `--within`. Depending on which phase is slow, change the "
        "update's `order`, the restart `delay`, or the health check's `start_period`, `interval` and `timeout`.",
    ),
    Cause.KILLED: Wording(
        "stop_grace_period",
        "Docker kills a container that does not stop within its grace period.",
        "Raise `stop_grace_period`. Swarm waits only a minute for an old task, so a period beyond 55 s is "
        "proposed only for a stateless service.",
    ),
    Cause.PORT_MOVES: Wording(
        "ports",
        "A port in host mode is open only on the node that runs the task.",
        "When the task moves, clients of the old address are not served until you change DNS or a floating "
        "address. The tables mark such a result with `moves`.",
    ),
    Cause.SHARED_STORAGE: Wording(
        "volumes",
        "All replicas use the same storage.",
        "They are all down while it is away, so make the storage redundant.",
    ),
    Cause.CLEAN_EXIT: Wording(
        _RESTARTS,
        "With on-failure, Swarm replaces only containers that exit with an error.",
        "Set `condition: any`, unless the service is meant to finish.",
    ),
    Cause.JOB_REPEATS: Wording(
        _RESTARTS,
        "With `condition: any`, which is the default, Swarm starts a task again after every exit.",
        "Set `condition: none`, or `on-failure` to retry a run that fails.",
    ),
    Cause.NO_HEALTHCHECK: Wording(
        "healthcheck",
        "The file has no health check, so a container that does not answer still counts as running. "
        "Ignore this if the image has a HEALTHCHECK that the file does not disable.",
        "Otherwise, add a `healthcheck`.",
    ),
    Cause.PROTECTION_LOST: Wording(
        "",
        "",
        "One of the [protections](../survive.md#lost-protections) of a service is weaker than in the baseline. Restore "
        "the setting, or accept the change with `--update-baseline`.",
        needs_detail=True,
    ),
    Cause.DATA_MOVED: Wording(
        "volumes",
        "Docker does not move data, so the service could start empty.",
        "This is reported when a volume, mount or constraint puts the data in another place than in the baseline. "
        "Undo the change, or move the data and run with `--update-baseline`.",
        needs_detail=True,
    ),
    Cause.EMPTY_VOLUME: Wording(
        "volumes",
        "",
        "A new task starts without its data. It has moved to another node, runs apart from the service whose "
        "volume it mounts, has an anonymous volume, or has no volume at its data folder. Use a named volume and pin "
        "the service with a constraint, or use shared storage. If a host path is a network mount, declare it with "
        "`x-sim: {shared: PATH}`.",
        needs_detail=True,
    ),
    Cause.SPLIT_DATA: Wording(
        "deploy.mode",
        "",
        "A global or replicated database has separate data on each node, and its clients reach any of them. Run one "
        "replica that is pinned to its node, or declare a cluster with `x-sim: {role: member}`.",
        needs_detail=True,
    ),
    Cause.TWO_WRITERS: Wording(
        "deploy.update_config.order volumes",
        "Two containers that write to the same files can corrupt them.",
        "This happens with `start-first`, with two replicas on one node, or when the old container takes more "
        "than a minute to stop. Set `order: stop-first`, `max_replicas_per_node` or a shorter "
        "`stop_grace_period`.",
        needs_detail=True,
    ),
    Cause.TWO_INSTANCES: Wording(
        "deploy.update_config.order",
        "It seems to be a singleton, whose work must not be done twice.",
        "Set `order: stop-first`, and keep `stop_grace_period` below a minute.",
        needs_detail=True,
    ),
    Cause.STALE_WRITER: Wording(
        "volumes",
        "Swarm starts the replacement while the old container is still running and writing.",
        "This happens after a partition. Let the application lock its data. "
        "An overlap on one node is not reported for databases that lock their files, such as MySQL "
        "and MongoDB.",
        needs_detail=True,
    ),
    Cause.QUORUM_LOST: Wording(
        "",
        "Without a majority of the managers, nothing is replaced or deployed.",
        "Losing a single manager is enough for that here, so add managers.",
        needs_detail=True,
    ),
    Cause.QUORUM_IN_ZONE: Wording(
        "",
        "Without a majority of the managers, nothing is replaced or deployed.",
        "Losing a single zone is enough for that here, so spread the managers over more zones.",
    ),
    Cause.NO_ROLLBACK: Wording(
        "deploy.update_config",
        "Swarm does not undo the failed update, so you have to roll it back by hand.",
        "Docker's default only pauses the update. Set `failure_action: rollback`.",
    ),
    Cause.SHORT_MONITOR: Wording(
        "deploy.update_config",
        "Swarm watches a new task only for the time in `monitor`, so it does not roll back.",
        "Raise `monitor`. A service that has `no-rollback` is not warned about this as well.",
    ),
    Cause.UPDATE_STUCK: Wording(
        "deploy.update_config",
        "",
        "An update never finishes, usually because the old task holds the port or the place that the new one "
        "needs under `start-first`. Set `order: stop-first`, or add a node.",
        needs_detail=True,
    ),
    Cause.ROLLED_BACK: Wording(
        "deploy.update_config",
        "Swarm takes a task that ends within `monitor` for a failed update, even if it exits with 0.",
        "For a one-off task, set `failure_action: continue`.",
    ),
    Cause.ROLLBACK_FAILS: Wording(
        f"deploy.rollback_config {_RESTARTS}",
        "Swarm rolls the update back, but that does not restore it.",
        "Change the restart policy, or set `failure_action: continue` in `rollback_config`.",
        needs_detail=True,
    ),
    Cause.SLOW_ROLLBACK: Wording(
        "deploy.update_config",
        "The old version is stopped before the rollback begins.",
        "Set `order: start-first`, a `delay` between replicas, or more `replicas`.",
    ),
}

#: The key that is to blame instead of the cause's own, by the cause and the problem's subject.
KEYS_BY_SUBJECT = {
    (Cause.NO_START, "pending"): "deploy.placement deploy.resources ports",
    (Cause.NO_START, "major-version"): "image",
    (Cause.NO_START, "rejected"): "volumes image",
    (Cause.EMPTY_VOLUME, "no-volume"): "image",
    (Cause.EMPTY_VOLUME, "hostname"): "image",
    (Cause.DATA_MOVED, "nodes"): _CONSTRAINTS,
    (Cause.TWO_WRITERS, "slow-stop"): "stop_grace_period",
    (Cause.TWO_INSTANCES, "slow-stop"): "stop_grace_period",
}
