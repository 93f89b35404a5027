"""Lists the kinds of finding that a plan can have (docs/reference/findings.md)."""

from typing import Literal, NamedTuple

from swarmsim.advice.findings.finding import Basis

RuleName = Literal[
    "refused",
    "empty-volume",
    "unused-volume",
    "two-writers",
    "split-data",
    "two-instances",
    "cluster-down",
    "update-stuck",
    "no-start",
    "one-off-update",
    "client-waits",
    "already-broken",
    "first-start",
    "no-route",
    "port-moves",
    "downtime",
    "protection-lost",
    "mixed-versions",
    "lost-requests",
    "killed",
    "manual-change",
    "orphaned",
    "ignored",
]


class Rule(NamedTuple):
    """A kind of finding, with the conditions under which it is an error or a warning."""

    title: str
    errors: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    basis: Basis = Basis.NOT_KNOWN  # of its findings, unless they state another

    @property
    def help(self) -> str:
        levels = {"an error": self.errors, "a warning": self.warnings}
        return "\n".join(f"It is {level} if {case}." for level, cases in levels.items() for case in cases)


#: The rules of a plan. The names that `survive` also has mean the same there, and in `x-sim: accept`.
RULES: dict[RuleName, Rule] = {
    "refused": Rule(
        "Docker refuses the deploy", basis=Basis.DOCKER, errors=("Docker refuses a service, network, secret or config",)
    ),
    "empty-volume": Rule(
        "a new task starts without its data",
        errors=(
            "data that matters is in the container, or in a volume that belongs to one task",
            "a volume is renamed, dropped, or hidden by another mount",
            "`PGDATA`, RabbitMQ's host name or a similar setting changes",
            "a task moves, or could move, away from local data that matters",
        ),
        warnings=(
            "nothing shows that the files matter; if they can be rebuilt, it is a note",
            "only made-up nodes let the task move",
            "the dump no longer shows which node has the data",
            "a minority of a cluster restarts empty",
            "the host path that a task must leave behind looks like a network mount",
            "a service with a local volume gets a second replica",
            "a removed service leaves a volume behind",
            "a service keeps the volume that another one leaves on purpose",
            "a new volume is mounted where the old container may have written files",
        ),
    ),
    "unused-volume": Rule(
        "a program will lose its data again, after a loss that the file accepts",
        errors=("the file accepts `empty-volume`, but the volume is not at the program's data folder",),
        warnings=(
            "the volume misses the data folder, and the deploy changes neither",
            "nothing keeps the service on the node of its new volume",
            "the data moves, and the old file already accepted `empty-volume`",
        ),
    ),
    "two-writers": Rule(
        "two containers write the same data",
        basis=Basis.DOCKER,
        errors=(
            "the old and the new container, two replicas or two databases write the same data",
            "a renamed service and its predecessor write the same data",
            "a database gets more replicas",
        ),
        warnings=(
            "the grace period is longer than the one minute that `stop-first` waits",
            "the service is neither a known store nor declared as `stateful`",
            "the deploy restarts nothing, but gives a service with data `start-first` for its later updates",
        ),
    ),
    "split-data": Rule(
        "each node has a database of its own",
        basis=Basis.CATALOGUE,
        errors=("the deploy creates or changes a database that has several tasks, but is no cluster",),
        warnings=("it is global and the file names no client of it, or its replicas may copy the data themselves",),
    ),
    "two-instances": Rule(
        "a singleton runs twice",
        basis=Basis.CATALOGUE,
        errors=("a declared singleton is replaced with `start-first`",),
        warnings=("its role is a guess",),
    ),
    "cluster-down": Rule(
        "a cluster loses its quorum",
        basis=Basis.CATALOGUE,
        errors=("a cluster such as etcd loses its quorum, or keeps too few members",),
    ),
    "update-stuck": Rule(
        "the deploy never finishes",
        basis=Basis.DOCKER,
        errors=(
            "a task never gets a node, a port or an address",
            "an old task stops, and the new one may not start",
        ),
        warnings=(
            "that happens only for lack of made-up nodes",
            "the deploy finishes, but blocks every later update",
            "the deploy frees the place of a task that waits already, which the scheduler may have dropped by then",
            "a global service keeps its old task on a paused node",
        ),
    ),
    "no-start": Rule(
        "the new tasks do not run",
        errors=(
            "`x-sim` says that the new containers fail",
            "the new spec has already failed on this swarm",
            "a global service loses all its nodes",
            "PostgreSQL gets another major version; a new tag such as `latest` counts as the newest known one",
            "MongoDB or Nextcloud skips a release series, or MySQL skips one on its way to 8.0 or later",
            "a database's volume becomes read-only",
        ),
        warnings=(
            "a new global service fits no node",
            "a service is failing already, and its new spec is assumed to cure that",
            "`start-first` is used on the host network",
            "the new command only waits, as `sleep infinity` does",
            "a health check gives up within the range of the measured start",
            "a single replica may move to a node without its host paths",
            "PostgreSQL may get another major version, but its tags leave that open or may be build numbers",
            "a well-known store gets an earlier major or minor version, or MySQL 8.0 goes back to before 8.0.35",
            "MariaDB replaces MySQL, or the other way round",
            "a database that is scaled to 0 starts with a version that cannot open the old files",
        ),
    ),
    "one-off-update": Rule(
        "Docker takes the end of a one-off task for a failed update",
        errors=("the task ends within `monitor`, and the service is rolled back",),
        warnings=("the update is paused instead", "`x-sim` does not say that the task runs for longer"),
    ),
    "client-waits": Rule(
        "docker stack deploy --detach=false waits forever",
        basis=Basis.DOCKER,
        warnings=(
            "a one-off task has finished, or may finish before the client has watched it for `monitor`",
            "a global service's tasks are not replaced, and a node that is drained, down or excluded may keep one",
            "a service lacks tasks or a job does not complete, and no other finding says why",
        ),
    ),
    "already-broken": Rule(
        "a service is not well before the deploy, nor after it",
        errors=("it loses its last running replica",),
        warnings=(
            "it keeps lacking replicas, or its update stays unfinished",
            "it may be in a crash loop, or a task waits for a reason that is not known",
            "it is a job that has failed or waits",
            "the dump lacks some of its tasks, and there are signs of a problem",
        ),
    ),
    "first-start": Rule(
        "an image ignores a variable after its first start",
        basis=Basis.CATALOGUE,
        warnings=("a variable such as `POSTGRES_PASSWORD`, or its secret, changes for a service that keeps its data",),
    ),
    "no-route": Rule(
        "Traefik does not route to a service",
        basis=Basis.CATALOGUE,
        errors=(
            "the deploy gives a service labels with which its Traefik leaves it out",
            "a route ends because Traefik does not read its labels, as in `labels` instead of `deploy.labels`",
        ),
        warnings=(
            "that depends on a version or on settings of Traefik that are not known, or was so before the deploy",
            "a route of any proxy is removed, or its service no longer shares a network with the proxy",
        ),
    ),
    "port-moves": Rule(
        "a host-mode port changes its address",
        basis=Basis.DOCKER,
        warnings=("a replaced service has a port in host mode, and its new task can go to another node",),
    ),
    "downtime": Rule(
        "down for longer than --max-downtime",
        basis=Basis.SIMULATED,
        errors=(
            "a service or entry point is down for longer than `--max-downtime`",
            "that option is given, and a service is scaled to 0, or is down and not certain to be repaired",
            "a failing image is deployed with other settings, and its service goes down if they do not cure it",
            "the only measured starts are too long to simulate, and would break the limit",
        ),
        warnings=(
            "a time is assumed, and using the whole `start_period` or `stop_grace_period` would break the limit",
            "a measured start that may include a pull or a wait would break the limit",
        ),
    ),
    "protection-lost": Rule(
        "a setting that protected a service is gone or weaker",
        basis=Basis.DOCKER,
        errors=("the constraints no longer keep a service with its local data",),
        warnings=("any other protection is lost, since the deploy itself does no harm",),
    ),
    "mixed-versions": Rule(
        "a failed deploy leaves a part of its changes in place",
        basis=Basis.SIMULATED,
        warnings=("the new tasks of a service fail, and Docker does not roll back every service that has changed",),
    ),
    "lost-requests": Rule(
        "clients get errors during the deploy",
        basis=Basis.SIMULATED,
        warnings=(
            "a client of `--request` loses requests",
            "a replaced service that is never down has a route through Traefik, which does not use its virtual IP",
        ),
    ),
    "killed": Rule(
        "a container is always killed at the end of its grace period",
        basis=Basis.CATALOGUE,
        warnings=(
            "the last stop in every slot of a restarted service took its whole grace period",
            "the deploy raises `stop_grace_period`, but the running containers need more than their old one",
        ),
    ),
    "manual-change": Rule(
        "the deploy undoes a manual change",
        basis=Basis.DOCKER,
        warnings=("the deploy undoes a change that seems to have been made by hand, such as a `docker service scale`",),
    ),
    "orphaned": Rule(
        "a service that left the file keeps running",
        basis=Basis.DOCKER,
        warnings=("a service has left the file, but keeps running because `--prune` is not given",),
    ),
    "ignored": Rule(
        "Docker ignores a change",
        basis=Basis.DOCKER,
        warnings=(
            "Docker ignores new settings of a network or volume that exists",
            "a key has changed that `docker stack deploy` does not support",
            "Docker ignores ports that change together with the placement",
            "Docker keeps an image that was set by hand",
            "a file behind a bind mount differs from that in the revision or older folder, and nothing restarts",
            "`preferences` or `max_replicas_per_node` changes, which moves no running task",
            "a new `spread` preference names no label, so Docker never applies it",
        ),
    ),
}
