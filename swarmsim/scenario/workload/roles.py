"""Infers each service's role from the stack file: stateless, singleton, stateful, cluster member or job.

The role decides which fixes are safe (docs/survive.md#roles). Wrongly inferring `stateless` does harm, and wrongly
inferring `member` hides an outage, so these two need the most evidence. The keywords are guesses that go beyond the
catalogue, and only add evidence: a service that matches no rule is `unknown`.

- `stateless`: it has no data, and the file already runs two containers (replicas, `global`, `start-first`); or it has a
  plain server image such as nginx. If `start-first` is the only evidence, more replicas are a manual fix, unless it has
  a port or route and does not set `replicas`. A web server's command makes it only probably stateless.
- `singleton`: a scheduler's name, command or `CRON` variable, a fixed ID or host name, the Docker socket, or
  `replicas: 1` with `stop-first`. Its short outages are reported, with manual fixes, only if it has a port or a route,
  or if a host name is the only evidence.
- `stateful`: it writes to a volume, is a database or cache, or embeds a database. A store's image whose command
  replaces the server is a store only if its data folder is mounted.
- `member`: three or more services of one image that name each other; the replicas or numbered services of a clustered
  store or of Redis Sentinel; a primary and its standbys with automatic failover (Patroni, repmgr, three sentinels).
- `job`: its mode; a name or last command such as `migrate` with a restart policy that lets it end; `replicas: 0` with
  `condition: none`; or a name such as `db-init` with the image of another store and no volume, port or client.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from swarmsim.api.findings import WorkloadRole
from swarmsim.api.mounts import shared_data
from swarmsim.api.specs import NAMESPACE_LABEL, RestartCondition, UpdateOrder
from swarmsim.scenario.catalogue import Keeps, store_names
from swarmsim.world.sim.registry import repository
from ..compose import origin
from ..compose.loader import Stack
from ..loader import Scenario
from .facts import LONG_DELAY, ServiceFacts, under_another_stack_name
from .images import is_persistent, known_image, program_folder
from .storage import mount_at

#: What each role means for a service, as docs/reference/findings.md#roles shows it.
DESCRIPTIONS = {
    WorkloadRole.STATELESS: (
        "It keeps no data, and may run twice. This is the only role for which `--fix` writes more `replicas` and "
        "`start-first`. If the evidence is weak, the report says `probably stateless`, and these are manual "
        "fixes."
    ),
    WorkloadRole.SINGLETON: (
        "It must run only once, like a scheduler. Its short outages are usually no finding, and if you declare "
        "this role, no fix adds a second container."
    ),
    WorkloadRole.STATEFUL: (
        "It writes to a volume, is a database or cache, or keeps a database of its own, like Grafana. No fix adds "
        "a second container."
    ),
    WorkloadRole.MEMBER: (
        "It is part of a clustered application such as etcd, which is judged as a whole: losing a minority is no "
        "finding. A primary with standbys and automatic failover is down only if all are. Declared members with "
        "the same image form one cluster."
    ),
    WorkloadRole.JOB: (
        "It runs to completion, like a migration. It must complete when the stack is deployed, and later failures "
        "are not judged unless it has `x-sim: {run: …}`."
    ),
    WorkloadRole.UNKNOWN: "The file gives no evidence, so more `replicas` and `start-first` are manual fixes.",
}


class _Keywords:
    """A pattern that is compiled on first use. Most commands need only a few, and compiling is slow."""

    def __init__(self, source: Callable[[], str]) -> None:
        self.source = source

    def __getattr__(self, method: str) -> Any:
        return getattr(self._compiled, method)

    @cached_property
    def _compiled(self) -> re.Pattern[str]:
        return re.compile(self.source(), re.IGNORECASE | re.ASCII)  # ASCII halves the time to compile


def _any_of(keywords: str = "", stores: Sequence[str] = ()) -> _Keywords:
    """Return a pattern that matches any of the comma-separated keywords as a whole word. A space is any separator.

    `stores` names lists of further keywords in the catalogue.
    """

    def source() -> str:
        names = [*keywords.split(","), *store_names(stores)]
        choices = [word.strip().replace(" ", "[^a-z0-9]+") for word in names if word]
        return rf"(?<![a-z])(?:{'|'.join(choices)})(?![a-z])"

    return _Keywords(source)


_ALL_STORES = ("clustered", "caches", "others")
_CLUSTERED_WORD = _any_of("sentinel, clickhouse keeper, emqx, rqlite, yugabyte(db)?", stores=["clustered"])
#: Settings that make a database replicate to a majority.
_CLUSTER_SETTING = _any_of("wsrep cluster address, gcomm, group replication")
#: Programs that promote a standby when the primary fails. The decision needs no majority of the copies.
_FAILOVER = _any_of("patroni, spilo, repmgr, pg auto failover, pg autoctl, stolon keeper")
#: A setting that names the cluster that a member belongs to.
_CLUSTER_NAME = re.compile(r"(?:\b(?:PATRONI_)?SCOPE=|_REPLICA_SET_NAME=|--replSet[= ])[\"']?([\w.-]+)")
#: A setting with which a Redis replica names its primary.
_REPLICA_OF = re.compile(r"(?:\b(?:replicaof|slaveof) +|(?<![A-Z])(?:MASTER|PRIMARY)_HOST=)[\"']?([\w.-]+)")
_STANDBY = _any_of("slaves?, (?<!level=)replicas?, (?<!hot_)standbys?, secondary, followers?, pg basebackup")
#: The parts in which the names of a primary and its standby differ.
_REPLICA_NAME_PARTS = re.compile(r"master|primary|leader|slave|replica|standby|secondary|follower|arbiter|[-_.\d]")
_CACHE_WORD, _STORE_WORD = _any_of(stores=["caches"]), _any_of(stores=_ALL_STORES)
_VARIANT = r"[-_/](?:server|cluster|stack|swarm|ha|oss|repmgr|galera|alpine|native|\d+)"
#: Matches the image of a store, such as `cp-kafka` or `mysql-server`, but not a tool such as `kafka-ui`.
_STORE_IMAGE = _Keywords(lambda: rf"(?:[a-z0-9]+[-_/])?({_STORE_WORD.source()})\d*(?:{_VARIANT})*")
#: Stores that lock a file in their data folder, so that a second container on the same node cannot open it.
_LOCKS_ITS_DATA = _any_of(
    "elasticsearch, etcd, kafka, mariadb, mongo(db)?, mysql, opensearch, percona(?!.*postgres), prometheus"
)
#: Applications that keep a database in their container, unless an external one is configured.
_EMBEDS_A_DATABASE = re.compile(
    r"grafana(-oss|-enterprise)?|gitea|forgejo|loki|n8n|portainer(-[ce]e)?|tempo|uptime-kuma"
)
#: A flag that runs only one component of such an application. That component may keep no data.
_ONE_COMPONENT = re.compile(r"-target[= ](?!all\b)")
#: A variable that configures an external database, such as DB_HOST.
_OTHER_DATABASE = re.compile(r"(database|db)_+(type|url|host)", re.IGNORECASE)
#: A variable with a cron schedule, such as `BACKUP_CRON=0 3 * * *` or `SCHEDULE=@daily`.
ASKS_FOR_ONE = "asks for one replica and stop-first"
_CRON_VARIABLE = re.compile(r"\w*(CRON|SCHEDULE)\w*=[\"']?(@\w+|([\d*/,?-]+ +){4}\S).*")
_STORE_PASSWORD = re.compile(r"(?:POSTGRES\w*_PASSWORD|(?:MYSQL|MARIADB|MONGO_INITDB)_ROOT_PASSWORD)(?:_FILE)?")
_DATABASE = _any_of("db, database", stores=_ALL_STORES)
#: Tools that often run from a store's image, but are not the store.
_CLIENT = _any_of(r"\w*dump(all)?, backups?, restore, psql, cli, mongosh, mc, topics, exporter, sentinel, mongos")
#: Matches "IMAGE COMMAND" if a store's own program runs as a client.
_CLIENT_MODE = re.compile(r"vault (vault )?(agent|proxy)\b|prometheus .*--(agent|enable-feature=\S*agent)\b")
#: The setting of an Elasticsearch or OpenSearch node that only passes requests on.
_ONLY_FORWARDS = re.compile(r"(?<!\S)node\.roles=(\[ ?\])?(?!\S)")
_SETUP_NAME = re.compile(r"(init|setup)[-_.].+|.+[-_.](init|setup)")
_ONE_OFF = _any_of(r"migrat\w+, init, setup, seed(er)?, bootstrap, chown, collectstatic, createbuckets?")
_ONE_OFF_COMMAND = re.compile(
    r"(?<![\w-])(migrate|migration:run|chown|collectstatic|db:(seed|setup|prepare)|db upgrade|upgrade head)(?![\w/-])"
)
_LONG_RUNNING = _any_of("api, service, server, ui, web, worker, node")
_SCHEDULER = _any_of(
    r"(celery)?beat, \w*crond?, crontab, cronjobs?, supercronic, \w*scheduler, schedule (run|work), clock(work)?, "
    "backups?, ofelia, watchtower, shepherd, certbot, bot, singleton"
)
_PLAIN_SERVERS = "nginx, httpd, haproxy, envoy, whoami, pgbouncer, cloudflared"
#: Server images. Except for `_PLAIN_SERVERS`, they may keep sessions, counters or certificates in the container.
_SERVER_IMAGE = _any_of(
    f"{_PLAIN_SERVERS}, traefik, caddy, varnish, kibana, adminer, phpmyadmin, exporter, visualizer, oauth2 proxy, "
    "socket proxy"
)
_SERVER_PROGRAMS = "gunicorn, uvicorn, daphne, uwsgi, puma, rails s(erver)?, php fpm, sidekiq"
_SERVER_PROGRAM = _any_of(_SERVER_PROGRAMS)
_SERVER_COMMAND = _any_of(f"{_SERVER_PROGRAMS}, worker, queue work, messenger consume")
_QUEUE_WORKER = _any_of(
    "(celery|rq|airflow|prefect) (.* )?worker, rqworker, sidekiq, resque work, dramatiq, huey consumer, "
    "queue (work|listen), artisan horizon, messenger consume"
)
#: What may stand before the program of a shell command.
_WRAPPERS = re.compile(
    r"(?:(?:\S*/)?(?:(?:ba|a)?sh(?: -[\w-]+)*|exec|tini(?: --)?|gosu \S+|\S*entrypoint\S*|\w+=\S*)\s+)*"
)
#: Programs that have the name of a store, but are its client.
_CLIENT_PROGRAMS = ("mysql", "mariadb", "mongo", "influx")
#: A variable that identifies one instance, such as KAFKA_BROKER_ID.
_ID_VARIABLE = re.compile(r"(?:\w*_)?(?:NODE|BROKER|SERVER|MEMBER|MY|INSTANCE|WORKER|SHARD)[_.]?ID", re.IGNORECASE)
_PEERS = _any_of("peers?, cluster, seeds?, join, quorum, voters, ensemble, raft, members, replset, replica set")


class MemberGroup(tuple[str, ...]):
    """The services of a clustered application, by their full names. It serves while most of its members are up."""

    def members_needed(self, members: int) -> int:
        """Return how many of that many members must be up. One service can have several, as its replicas."""
        return members // 2 + 1


class FailoverGroup(MemberGroup):
    """The services of a primary and its standbys. Unlike other clusters, they serve while any one of them is up."""

    def members_needed(self, members: int) -> int:
        return 1


class ServiceRole(NamedTuple):
    role: WorkloadRole
    reason: str
    declared: bool = False
    probable: bool = False  # the evidence suggests `stateless`, but is too weak to write changes
    group: MemberGroup = MemberGroup()  # for a member: the full names of all services in its cluster
    store: str = ""  # "database" or "cache", if its program is known to keep data
    family: str = ""  # the store that its image name starts with, such as `redis` for `redis-sentinel`
    embeds_database: bool = False
    locks_data: bool = False
    may_replicate: bool = False  # for a store: its settings or name suggest that it copies data from other servers
    is_clustered: bool = False  # it is configured as a cluster, even if it has too few members for a `group`
    runs_alone: bool = False  # for a singleton: it has no standby on purpose
    only_overlaps: bool = False  # for a stateless service: two containers are known to be safe only during an update
    keeps_data: bool = False  # a new version may convert data, so that the old version can no longer read it
    seems_to_end: bool = False  # its name or command suggests a one-off task, whatever its restart policy
    keeps_running: bool = False  # it is known to be no one-off task
    #: It declares a role other than `job`, runs a known server or queue worker, or has a port or route.
    is_server: bool = False
    persists: bool = False  # a cache that is told to keep its data
    is_standby: bool = False  # a store that copies from another service, outside a cluster

    @property
    def may_run_twice(self) -> bool:
        return self.role is WorkloadRole.STATELESS and not self.probable

    @property
    def needs_one_writer(self) -> bool:
        """Whether it is known, rather than guessed, that a second container on its data corrupts it."""
        return bool(self.store or self.embeds_database or (self.declared and self.role is not WorkloadRole.STATELESS))

    @property
    def is_single_database(self) -> bool:
        """Whether it is a database that is not part of a cluster, so that nothing copies data between its replicas."""
        return (self.store == "database" or self.persists) and not self.group

    @property
    def title(self) -> str:
        return f"probably {self.role}" if self.probable else str(self.role)


_role_cache: WeakKeyDictionary[Stack, dict[str, ServiceRole]] = WeakKeyDictionary()


def roles(scenario: Scenario) -> Mapping[str, ServiceRole]:
    """Return the role of each service, keyed by its full name."""
    if scenario.stack not in _role_cache:
        services = [_Evidence(scenario, name) for name in scenario.services]
        clusters = {service.name: (members, reason) for members, reason in _clusters(services) for service in members}
        by_name = {s.name: s.role(*clusters.get(s.name, ())) for s in services}
        _role_cache[scenario.stack] = {s.name: s.with_consequences(by_name[s.name], services) for s in services}
    return _role_cache[scenario.stack]


def is_one_off(scenario: Scenario, name: str) -> bool:
    """Return whether it is meant to end. In a stack or dump, `condition: none` says so, unless it is a server."""
    spec = scenario.services[name]
    role, policy = roles(scenario)[name], spec.task.restart
    is_deployed = scenario.is_stack_file or bool(scenario.now) or NAMESPACE_LABEL in spec.labels
    is_never_restarted = is_deployed and policy is not None and policy.condition is RestartCondition.NONE
    return role.role is WorkloadRole.JOB or (is_never_restarted and not role.is_server)


class _Evidence(ServiceFacts):
    """The evidence for one service's role. Each `..._reason` property is "" if its rule does not apply."""

    def __init__(self, scenario: Scenario, name: str) -> None:
        super().__init__(scenario, name)
        self.stack = scenario.stack.part_defining(name)
        self.short_name = name.removeprefix(f"{self.spec.labels.get(NAMESPACE_LABEL, self.stack.name)}_")
        self.declared = self.container.behaviour.role
        self.repository = repository(self.container.image)
        self.known = known_image(self.container)
        if self.container.behaviour.like:
            self.image = self.known.repository.rpartition("/")[2]
        self.command = " ".join((*self.container.command, *self.container.args))
        self.env = {key: value for key, _, value in (text.partition("=") for text in self.container.env)}
        self.labels = {**self.container.labels, **self.spec.labels}

    def role(self, members: Sequence[_Evidence] = (), why_member: str = "") -> ServiceRole:
        """Return the role of the first rule that applies. `members` is the service's cluster, if it is in one."""
        family = _STORE_WORD.match(self.image)
        must_be_single = self.scheduler_reason or self.fixed_id_reason or self.singleton_reason
        base = ServiceRole(WorkloadRole.UNKNOWN, "too little evidence", store=self.store)._replace(
            family=family[0].lower() if family else "",
            embeds_database=self.embeds_database,
            locks_data=bool(self.store and _LOCKS_ITS_DATA.search(self.image)),
            may_replicate=bool(self.store and (self.has_peers or _STANDBY.search(f"{self.short_name} {self.command}"))),
            is_clustered=self.is_clustered and self.has_peers,
            seems_to_end=self.seems_to_end and not members,
            keeps_running=self.keeps_running,
            is_server=self._is_server,
            persists=self.store == "cache" and is_persistent(self.container),
            # A declared singleton runs alone on purpose. Other roles ignore this field.
            runs_alone=bool(self.declared or (must_be_single and not self._serves)),
        )
        if members:
            group = (FailoverGroup if _fail_over(members) else MemberGroup)(member.name for member in members)
            return base._replace(role=WorkloadRole.MEMBER, reason=why_member, declared=bool(self.declared), group=group)
        if self.declared:
            return base._replace(role=self.declared, reason="declared", declared=True)
        rules = (
            (WorkloadRole.JOB, self.job_reason),
            (WorkloadRole.STATEFUL, f"a {self.store}" if self.store else ""),
            (WorkloadRole.SINGLETON, self.scheduler_reason),
            (WorkloadRole.STATEFUL, self.data_reason),
            (WorkloadRole.STATEFUL, "keeps its own database" if self.embeds_database else ""),
            (WorkloadRole.STATEFUL, "declares its data" if self.container.behaviour.data and self.size == 1 else ""),
            (WorkloadRole.SINGLETON, self.fixed_id_reason if self.replicas == 1 else ""),
            (WorkloadRole.STATELESS, self.replicated_reason),
            (WorkloadRole.SINGLETON, self.singleton_reason),
            (WorkloadRole.STATELESS, self.known_server_reason),
            (WorkloadRole.SINGLETON, self.hostname_reason),
        )
        for role, reason in rules:
            if reason:
                return base._replace(role=role, reason=reason)
        if self.server_reason:
            return base._replace(role=WorkloadRole.STATELESS, reason=self.server_reason, probable=True)
        return base

    def with_consequences(self, role: ServiceRole, services: Sequence[_Evidence]) -> ServiceRole:
        """Fill in the fields that depend on the role, or on the other services."""
        if self.store and not role.group:
            role = role._replace(is_standby=any(map(self._is_standby_of, services)))
        if role.may_run_twice:
            # `start-first` often comes from an anchor that all services share. It suggests that more replicas are safe
            # only for a server, and only if the file does not ask for exactly one.
            is_server = self._serves and "replicas" not in self._deploy_keys
            is_known = role.declared or self.replicas != 1 or self.known_server_reason
            return role._replace(only_overlaps=not (is_server or is_known), keeps_data=self.store == "database")
        is_store = role.role in (WorkloadRole.STATEFUL, WorkloadRole.MEMBER) or self.store or self._may_keep_data
        return role._replace(keeps_data=bool(is_store or self.data_reason))

    @property
    def _deploy_keys(self) -> Mapping[str, Any]:
        return origin.service_keys(self.stack, self.name).get("deploy") or {}

    def _find_keyword(self, pattern: _Keywords | re.Pattern[str]) -> str:
        """Describe where the pattern matches, or return "". Only the start of a command shows its purpose."""
        for place, text in (("name", self.short_name), ("image", self.image), ("command", self.command[:120])):
            if match := pattern.search(text):
                return f"`{match[0]}` in its {place}"
        return ""

    @cached_property
    def _possible_hosts(self) -> set[str]:
        """The tokens in the environment and command that could be host names."""
        return self._hosts_in(" ".join((*self.env.values(), self.command)))

    def _hosts_in(self, text: str) -> set[str]:
        tokens = re.findall(r"[\w-]+", text)
        for stem, first, last in re.findall(r"([\w-]+)\{(\d{1,2})\.{2,3}(\d{1,2})\}", text):  # as in minio{1...4}
            tokens += [f"{stem}{number}" for number in range(int(first), int(last) + 1)]
        return {*tokens, *(under_another_stack_name(self.scenario, token) for token in tokens)} - {""}

    @cached_property
    def _host_names(self) -> set[str]:
        aliases = (alias for network in self.spec.task.networks for alias in network.aliases)
        return {self.short_name, self.name, self.container.hostname.partition(".")[0], *aliases}

    def refers_to(self, other: _Evidence) -> bool:
        return other is not self and not self._possible_hosts.isdisjoint(other._host_names)

    @cached_property
    def _settings(self) -> str:
        return " ".join((*self.container.env, self.command))

    @cached_property
    def store(self) -> str:
        """The kind of data store that the service runs: "database", "cache", or "" if it is not known to run one."""
        if not self._store_of_image or self._runs_own_server:
            return self._store_of_image
        folder = program_folder(self.container, is_database=True)
        has_data = mount_at(self.container.mounts, folder.path) if folder else self.has_volume
        return self._store_of_image if has_data else ""

    @cached_property
    def _runs_own_server(self) -> bool:
        """False if `command` or `entrypoint` replaces the image's server, and does not name it."""
        commands = [_WRAPPERS.sub("", part.strip(" \"'"), count=1) for part in re.split(r"[&;|\n]", self.command)]
        if not self.command or re.match(r"-|(server?|start[\w-]*|agent)(?!\S)", commands[0]):
            return True  # options or a subcommand for the image's entry point
        programs = (command.split()[0].rpartition("/")[2] for command in commands if command.split())
        return any(map(self._is_own_server, programs))

    def _is_own_server(self, program: str) -> bool:
        stem = re.sub(r"(-server.*|d(_safe)?)$", "", program)  # as in `redis-server` and `mysqld`
        if program in _CLIENT_PROGRAMS:
            return False
        return program == self.image or any(_STORE_WORD.fullmatch(name) for name in (program, stem, f"{stem}db"))

    @property
    def keeps_running(self) -> bool:
        """True if it is known to be a server."""
        if self.declared not in (None, WorkloadRole.JOB, WorkloadRole.UNKNOWN):
            return True
        if (self._serves and self.port_is_proof) or (self._asks_for_every_restart and self.has_sign_of_a_server):
            return True
        return self._runs_known_server

    @property
    def _is_server(self) -> bool:
        if self.declared is not None:
            return self.declared is not WorkloadRole.JOB
        return bool(self.store or self._runs_known_server or self._serves or _QUEUE_WORKER.search(self.command))

    @property
    def _runs_known_server(self) -> bool:
        is_known = self._store_of_image or self.known.repository or self.embeds_database
        is_known = is_known or _SERVER_IMAGE.fullmatch(self.image)
        return bool((is_known and self._runs_own_server) or _SERVER_PROGRAM.match(self.command))

    @property
    def _asks_for_every_restart(self) -> bool:
        """True if the file itself says `condition: any` or `restart: always`, and nothing suggests a schedule."""
        policy, keys = self._deploy_keys.get("restart_policy"), origin.service_keys(self.stack, self.name)
        is_written = policy.get("condition") == "any" if policy else keys.get("restart") in ("always", "unless-stopped")
        is_job = self.job_reason or self.declared is WorkloadRole.JOB
        return is_written and not is_job and (self.restart.delay or 0) < LONG_DELAY

    def _is_standby_of(self, other: _Evidence) -> bool:
        is_named = _STANDBY.search(self.short_name) and not _STANDBY.search(other.short_name)
        return bool(other.store and ((is_named and other.repository == self.repository) or self.is_replica_of(other)))

    @cached_property
    def _store_of_image(self) -> str:
        runs_a_tool = any(_CLIENT.search(text) for text in (self.short_name, self.command[:120]))
        if runs_a_tool and not re.search(r"-server\b|entrypoint", self.command):
            return ""
        if _CLIENT_MODE.match(f"{self.image} {self.command}") or _ONLY_FORWARDS.search(self._settings):
            return ""
        if self.known.role is Keeps.DATABASE or self.known.role.is_cache:
            return "cache" if self.known.role.is_cache else "database"
        names = (self.image, "/".join(self.repository.split("/")[-2:]))
        match = next(filter(None, map(_STORE_IMAGE.fullmatch, names)), None)
        if match and not _CLIENT.search(self.image):
            return "cache" if _CACHE_WORD.fullmatch(match[1]) else "database"
        is_client = any(re.search("HOST|SERVER|UR[LI]", key) for key in self.env)
        has_password = any(map(_STORE_PASSWORD.fullmatch, self.env))
        return "database" if has_password and not is_client and _DATABASE.fullmatch(self.short_name) else ""

    @property
    def embeds_database(self) -> bool:
        may_have_none = any(map(_OTHER_DATABASE.search, self.env)) or _ONE_COMPONENT.search(self.command)
        return bool(self.known.role is Keeps.EMBEDDED or _EMBEDS_A_DATABASE.fullmatch(self.image)) and not may_have_none

    @property
    def _prepares_a_store(self) -> bool:
        """True if the service only uses a store's image for its tools: it has no volume and no clients."""
        if not (_SETUP_NAME.fullmatch(self.short_name) and self._store_of_image and self.replicas == 1):
            return False
        others = [_Evidence(self.scenario, name) for name in self.scenario.services if name != self.name]
        is_used = self.has_volume or self.data_reason or self._serves or any(other.refers_to(self) for other in others)
        stores = (other for other in others if other.store and not _SETUP_NAME.fullmatch(other.short_name))
        return not is_used and any(other.repository == self.repository for other in stores)

    @property
    def job_reason(self) -> str:
        if self.is_job:
            return "its mode"
        if self.labels.get("swarm.cronjob.enable") == "true":
            return "started by swarm-cronjob"
        if self._prepares_a_store:
            return "sets up a store of the same image"
        if self.restart.condition is RestartCondition.ANY or self._serves:
            return ""
        if self.replicas == 0 and self.restart.condition is RestartCondition.NONE:
            return "started by hand, and never restarted"
        if self.container.behaviour.run is not None:
            return "it exits by itself"
        match = self._one_off_name
        if self.replicas != 1 or self.has_healthcheck:
            return ""
        is_setup_job = match and self.command and re.search("init|setup|migrat", match[0])
        # A store or cluster member with a one-off name is a job only if the name suggests setup and it has a command.
        if match and (self.store or self.is_clustered) and not is_setup_job:
            return ""  # the seed node of a cluster
        match = match or self._one_off_command
        return f"`{match[0]}`, and not restarted when it ends" if match else ""

    @property
    def _one_off_name(self) -> re.Match[str] | None:
        return None if _LONG_RUNNING.search(self.short_name) else _ONE_OFF.search(self.short_name)

    @property
    def _one_off_command(self) -> re.Match[str] | None:
        """Only the last command counts, because `migrate && serve` keeps running."""
        last = re.split(r"[&;|]|(?<!\\)\n", self.command.strip())[-1]
        return None if _SERVER_COMMAND.search(self.command) else _ONE_OFF_COMMAND.search(last)

    @property
    def seems_to_end(self) -> bool:
        """True if it looks like a one-off task. That alone is too weak for the role `job`, which is not judged."""
        if self.declared or self._serves or self.has_healthcheck:
            return self.declared is WorkloadRole.JOB
        return bool(self._one_off_name or self._one_off_command) and not self.store

    @property
    def _serves(self) -> bool:
        route_labels = ("traefik.http", "traefik.port", "traefik.frontend", "caddy")
        return self.has_ports or any(key.startswith(route_labels) for key in self.labels)

    @property
    def scheduler_reason(self) -> str:
        if self.replicas not in (0, 1):
            return ""
        if (self.restart.delay or 0) >= LONG_DELAY:
            return "its long restart delay may be a schedule"
        if "celery" in self.command and re.search(r"\s(-B|--beat)\b", self.command):
            return "`beat` in its command"
        return self._find_keyword(_SCHEDULER)

    @property
    def data_reason(self) -> str:
        """The reason to call the service stateful.

        Storage that several replicas share does not count, because they are assumed to support sharing it.
        """
        written = [*self.data_sources, *self.anonymous_volumes]
        # With one replica, or with a template such as `{{.Task.Slot}}` in its name, the storage is not really shared.
        if self.replicas == 1 or "{{" in "".join(shared_data(self.container)):
            written += shared_data(self.container)
        return "writes to a volume" if written else ""

    @cached_property
    def fixed_id_reason(self) -> str:
        keys = (key for key, value in self.env.items() if _ID_VARIABLE.fullmatch(key) and value and "{{" not in value)
        return next((f"a fixed {key}" for key in keys), "")

    @property
    def _may_keep_data(self) -> bool:
        """True if the service is named after a store, although its image is not a known one."""
        is_named = _DATABASE.fullmatch(self.short_name.rstrip("-_0123456789")) or _STORE_WORD.search(self.image)
        return bool(is_named) and not _SERVER_IMAGE.search(self.image)

    @property
    def replicated_reason(self) -> str:
        """The evidence that the stack file already lets two containers run concurrently."""
        has_identity = "Task.Slot" in " ".join((self.container.hostname, self.command, *self.env.values()))
        may_be_a_member = has_identity and self.has_peers
        if self._may_keep_data or may_be_a_member or self._find_keyword(_SCHEDULER):
            return ""
        if self.replicas is None:
            return "runs on every node" if len(self.eligible) > 1 else ""
        if self.replicas > 1:
            return "several replicas"
        return "already uses start-first" if self.update.order is UpdateOrder.START_FIRST else ""

    @property
    def singleton_reason(self) -> str:
        if self.size != 1:
            return ""
        if re.search("acme|letsencrypt", " ".join((self.command, *self.env)), re.IGNORECASE):
            return "requests its own certificates"
        if any(map(_CRON_VARIABLE.fullmatch, self.container.env)):
            return "a schedule in its environment"
        deploy_keys = self._deploy_keys
        if "replicas" in deploy_keys and (deploy_keys.get("update_config") or {}).get("order") == "stop-first":
            return ASKS_FOR_ONE
        # A known server image, unless it is a "companion", is assumed only to read from the Docker socket.
        only_reads = self._is_server_image and "companion" not in self.image
        if any(mount.source.endswith("docker.sock") for mount in self.container.mounts) and not only_reads:
            return "uses the Docker socket"
        return ""

    @property
    def _is_server_image(self) -> bool:
        return bool(_SERVER_IMAGE.search(self.image))

    @property
    def known_server_reason(self) -> str:
        """The reason if the image is a known stateless server. An image with a similar name may contain anything."""
        return f"{self.image} keeps no data" if self.image in _PLAIN_SERVERS.split(", ") else ""

    @property
    def hostname_reason(self) -> str:
        is_fixed = self.container.hostname and "{{" not in self.container.hostname
        return "a fixed host name" if is_fixed and self.replicas == 1 and not self._is_server_image else ""

    @cached_property
    def server_reason(self) -> str:
        if self._may_keep_data or self._find_keyword(_SCHEDULER):
            return ""
        if self._is_server_image:
            return "a server image without data"
        if match := _SERVER_COMMAND.search(f"{self.short_name} {self.command}"):
            return f"`{match[0]}` and no data"
        has_backend = any(_DATABASE.search(key) for key in self.env)
        return "serves requests from a database" if has_backend and self._serves else ""

    @property
    def has_peers(self) -> bool:
        return bool(_PEERS.search(" ".join((*self.env, self.command))))

    @property
    def is_clustered(self) -> bool:
        """True if the program is one that replicates to a majority."""
        is_configured = self.store and _CLUSTER_SETTING.search(self._settings)
        return bool(_CLUSTERED_WORD.search(self.image) or is_configured) or self._is_replica_set or self.is_sentinel

    @property
    def _is_replica_set(self) -> bool:
        return "mongo" in self.image and self.has_peers

    @property
    def is_in_redis_cluster(self) -> bool:
        return self.store == "cache" and "cluster-enabled yes" in self.command

    @cached_property
    def is_sentinel(self) -> bool:
        """True for Redis Sentinel, which often runs from the image of Redis itself."""
        by_command = re.search(r"\b(redis|valkey|keydb)-sentinel(?![\w.:-])|--sentinel(?![\w-])", self.command)
        by_name = "sentinel" in self.short_name and not re.search(r"-server\b|-cli\b", self.command)
        runs_redis = _STORE_IMAGE.fullmatch(self.image) and _CACHE_WORD.search(self.image)
        return bool("sentinel" in self.image or by_command or (by_name and runs_redis))

    @cached_property
    def fails_over(self) -> bool:
        """True if the program promotes a standby by itself. With its built-in Raft, Patroni needs a majority."""
        is_configured = "PATRONI_NAME" in self.env or "PATRONI_SCOPE" in self.env
        is_named = _FAILOVER.search(self.image) or _FAILOVER.match(self.command)
        is_tool = _CLIENT.search(f"{self.short_name} {self.image}") or self._is_server_image
        is_witness = "witness" in self.short_name or self.env.get("REPMGR_NODE_TYPE") == "witness"  # it has no data
        is_manual = re.search(r"PATRONI_RAFT_|nofailover\W+true|REPMGR_FAILOVER=manual", self._settings, re.IGNORECASE)
        return bool(is_named or is_configured) and not (is_tool or is_witness or is_manual)

    def is_replica_of(self, other: _Evidence) -> bool:
        primaries = self._hosts_in(" ".join(_REPLICA_OF.findall(self._settings)))
        return other is not self and not primaries.isdisjoint(other._host_names)

    @property
    def cluster_name(self) -> str:
        """A key that the members of one cluster have in common: its configured name, or the stem of their names."""
        if match := _CLUSTER_NAME.search(self._settings):
            return match[1]
        if self.is_sentinel:
            return f"{name_stem(self.short_name)} sentinel"
        has_standbys = self.fails_over or self._is_replica_set
        return replica_stem(self.short_name) if has_standbys else name_stem(self.short_name)

    @property
    def cluster_reason(self) -> str:
        if self.fails_over and self.size > 1:
            return "a standby takes over"
        if self.size < 3 or not (self.store or self.data_reason or self.is_clustered):
            return ""
        if self.is_sentinel:
            return "sentinels"
        if self._host_names & self._hosts_in(" ".join(re.findall(r"tasks\.([\w-]+)", self._settings))):
            return "its replicas look each other up" if self.has_peers or self.is_clustered else ""
        finds_peers = re.search("galera|swarm|cluster", self.image)
        has_identity = "{{" in self.container.hostname or self.has_peers or finds_peers
        return f"replicas of {self.image}" if self.is_clustered and has_identity else ""


def name_stem(name: str) -> str:
    """Return the common part of numbered names, such as `etcd1` and `etcd2`, or `broker-a` and `broker-b`."""
    return re.sub(r"\d+|[-_.][a-z]$", "", name)


def replica_stem(name: str) -> str:
    """Return the common part of the names of a primary and its standbys, such as `db-primary` and `db-replica-1`."""
    return _REPLICA_NAME_PARTS.sub("", name_stem(name))


def _clusters(services: Sequence[_Evidence]) -> Iterator[tuple[list[_Evidence], str]]:
    """Yield each group of services that is judged as a whole, with the reason. A later group takes precedence."""
    services = [s for s in services if s.declared in (None, WorkloadRole.MEMBER) and not s.job_reason]
    services = [service for service in services if service.replicas != 0]
    candidates: dict[tuple[str, ...], list[_Evidence]] = {}
    for service in services:
        if service.replicas == 1:
            stem = service.cluster_name if not service.declared else ""
            candidates.setdefault((service.stack.name, service.repository, stem), []).append(service)
        elif service.declared or service.cluster_reason:
            yield [service], "declared" if service.declared else service.cluster_reason
    for members in candidates.values():
        if reason := _why_one_cluster(members):
            yield members, reason
    yield from ((members, "their sentinels promote a replica") for members in _watched_by_sentinels(services))


def _watched_by_sentinels(services: Sequence[_Evidence]) -> Iterator[list[_Evidence]]:
    """Yield each Redis primary with its replicas, if enough sentinels watch it to survive the loss of one."""
    stores = [service for service in services if service.store == "cache" and not service.is_sentinel]
    sentinels = [service for service in services if service.is_sentinel]
    for primary in (store for store in stores if store.replicas == 1 and not any(map(store.is_replica_of, stores))):
        # A sentinel that names no store has the primary's name in its configuration file.
        watching = (s for s in sentinels if s.refers_to(primary) or not any(map(s.refers_to, stores)))
        members = [store for store in stores if store is primary or store.is_replica_of(primary)]
        if len(members) > 1 and sum(sentinel.size for sentinel in watching) >= 3:
            yield members


def _fail_over(members: Sequence[_Evidence]) -> bool:
    """Return whether the members of a cluster are a primary and its standbys, of which any one is enough."""
    followers = [m for m in members if m.store == "cache" and not m.is_sentinel and any(map(m.is_replica_of, members))]
    return all(member.fails_over for member in members) or 0 < len(followers) == len(members) - 1


def _why_one_cluster(members: Sequence[_Evidence]) -> str:
    """Return the reason why these services form one cluster, or "" if they do not.

    A primary whose replicas refer only to it is not a cluster, nor are shards or tenants that ignore each other.
    """
    if members[0].declared:
        return "declared"
    if len(members) > 1 and all(member.fails_over for member in members):
        return "a standby takes over"
    if len(members) < 3:  # a majority of two tolerates no failure, so they do not count as a cluster
        return ""
    if all(member.is_sentinel for member in members):
        return "sentinels"
    if len(members) >= 6 and all(member.is_in_redis_cluster for member in members):  # three shards with a replica each
        return "a Redis Cluster with replicas"
    referring = [member for member in members if any(map(member.refers_to, members))]
    all_referred_to = all(any(other.refers_to(member) for other in members) for member in members)
    all_replicate = all(member.has_peers or member.is_clustered for member in members)
    if len(referring) == len(members) and all_referred_to and all_replicate:
        return "they name each other"
    if not all(member.is_clustered for member in members):
        return ""
    if len(referring) >= len(members) - 1 or all(member.has_peers for member in members):
        return "they are configured as one cluster"
    ids = {tuple(value for key, value in member.env.items() if _ID_VARIABLE.fullmatch(key)) for member in members}
    if len(ids) == len(members):
        return f"one image, each with {members[0].fixed_id_reason or 'its own ID'}"
    image = members[0].image
    return f"{image} is always a cluster" if re.search("patroni|spilo|galera", image) else ""


def is_named_after_a_database(service: str) -> bool:
    """Return True for a name such as `shop_orders-postgres`, but not for `postgres-ui` or `backup-mysql`."""
    last = re.split(r"[-_.]", service)[-1]
    return bool(_STORE_WORD.fullmatch(last)) and not _CACHE_WORD.fullmatch(last) and not _CLIENT.search(service)
