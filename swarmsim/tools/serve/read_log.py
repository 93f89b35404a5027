"""Lists a command's reads of the swarm, and disturbs one for a crash point (docs/reference/crash-point-rules.md).

No answer is made up, apart from the error of a manager without a leader. A read sees another state only because it
comes sooner, or because a container has really been killed.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from swarmsim.api.messages import OTHER_CLIENT_LABEL, Touch
from swarmsim.api.specs import Global, Replicated, RestartCondition, RestartPolicy
from swarmsim.api.states import UpdateState
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError
from swarmsim.scenario.language.schema import ProgramCrashPoint
from swarmsim.scenario.steps.base import ApiCalls
from swarmsim.scenario.steps.daemon.api_filters import Filters, flag
from swarmsim.scenario.steps.daemon.rules import Daemon
from swarmsim.swarm.manager.proxy import NO_LEADER
from swarmsim.trace.events import TaskChanged
from .pacer import Pacer
from .write_log import WriteLog

EVENTS = "GET /events"
#: With more services than this, the reads of single services are all of one kind.
MAX_NAMED_SERVICES = 5
#: The time in which the managers learn that a container has died.
REPORT_TIME: Micros = 500_000
#: A container is not killed if its replacement would come later than this.
MAX_RESTART_DELAY: Micros = 30_000_000
#: At most this many requests overtake the orchestrator, so that time passes again for a loop that polls.
MAX_EARLY_READS = 10
_PATH = re.compile("/(services|tasks|nodes|secrets|configs|swarm|events)(?:/([^/]+))?")


class SentRead(NamedTuple):
    kind: str  # such as `GET /services/web` or `GET /tasks?service=web`
    number: int  # among the reads of its kind
    at: Micros
    shows_tasks: bool
    victims: dict[str, str]  # for each service that it shows, a task that Swarm would replace


class ReadLog:
    """The reads of one run of a command, in the order of their arrival."""

    def __init__(self, writes: WriteLog, pacer: Pacer, point: ProgramCrashPoint | None) -> None:
        self.writes, self.pacer, self.simulation, self.point = writes, pacer, writes.simulation, point
        self.reads: list[SentRead] = []
        self.was_hit = False
        self.early_reads_left = 0  # while there are any, a read has no latency
        self._counts = Counter[str]()

    async def add(self, daemon: Daemon, path: str, query: Mapping[str, str]) -> None:
        """Record a GET request before it is answered. Raise `ApiError` if the crash point makes it fail."""
        self.early_reads_left = max(0, self.early_reads_left - 1)
        match, point = _PATH.fullmatch(path), self.point
        if match is None or not daemon.is_manager:
            return
        filters = Filters(query, None)
        kind = self._kind_of(match[1], match[2], filters)
        self._counts[kind] += 1
        shows_tasks = path == "/tasks" or flag(query, "status")
        victims = dict(self._victims(filters)) if shows_tasks and point is None else {}
        self.reads.append(SentRead(kind, self._counts[kind], self.simulation.now, shows_tasks, victims))
        if shows_tasks:
            self.early_reads_left = 0
        if point is None:
            return
        if point.label_on:
            await self._add_label(daemon, *point.label_on.split())
        if (point.read, point.number) != (kind, self._counts[kind]):
            return
        self.was_hit = True
        if point.effect == "fail_read":
            raise ApiError("Unknown", NO_LEADER)
        self.simulation.act({"kill": point.task})
        await self.pacer.sleep(REPORT_TIME)

    async def delay_answer(self, delay: Micros) -> None:
        """Wait before a write is answered. For `early_read`, wait at most for the orchestrator's first write."""
        point, trace = self.point, self.simulation.trace
        if point is None or point.effect != "early_read" or point.at is None:
            return await self.pacer.sleep(delay)
        if self.was_hit or self.simulation.now < point.at:
            return await self.pacer.sleep(delay)
        self.was_hit, self.early_reads_left, seen = True, MAX_EARLY_READS, len(trace)
        if not point.before:
            await self.pacer.wait_until(lambda: any(type(r.event) is TaskChanged for r in trace.events[seen:]), delay)

    def _kind_of(self, collection: str, id: str | None, filters: Filters) -> str:
        """Name a read without its IDs and values, which may be secret or differ between runs."""
        if collection == "events":
            return EVENTS
        if id:
            return f"GET /{collection}/{self._service_name(id) if collection == 'services' else '*'}"
        terms = {f"service={self._service_name(name)}" for name in filters["service"]}
        terms |= {f"label={name}" for name, _ in filters.labels()}
        terms |= {f"{key}=*" for key in ("id", "name", "node", "role", "desired-state") if filters[key]}
        return f"GET /{collection}?{'&'.join(sorted(terms))}".removesuffix("?")

    def _service_name(self, id: str) -> str:
        name, declared = self.writes.name_of("services", id), self.simulation.scenario.services
        return name if name in declared and len(declared) <= MAX_NAMED_SERVICES else "*"

    def _victims(self, filters: Filters) -> Iterator[tuple[str, str]]:
        """Leave out a service that is being updated, because Swarm would give up the update."""
        cluster = self.simulation.cluster
        wanted = {self.writes.name_of("services", id) for id in filters["service"]}
        running = {container.service: container.name for container in cluster.containers()}
        for service in cluster.store().services.values():
            policy, update = service.spec.task.restart or RestartPolicy(), service.update_status
            if service.name not in running or (wanted and service.name not in wanted):
                continue
            if update is not None and update.state is not UpdateState.COMPLETED:
                continue
            is_restarted = policy.condition is not RestartCondition.NONE and not policy.max_attempts
            is_job = not isinstance(service.spec.mode, Replicated | Global)
            if is_restarted and not is_job and (policy.delay or 0) <= MAX_RESTART_DELAY:
                yield service.name, running[service.name]

    async def _add_label(self, daemon: Daemon, kind: str, name: str) -> None:
        def touch() -> ApiCalls:
            with suppress(ApiError):
                yield from daemon.send(Touch(kind, name, adds_label=True))

        spec = self.writes.spec_of(kind, name)
        if spec is not None and OTHER_CLIENT_LABEL not in spec.labels:
            process = self.simulation.env.process(touch())
            await self.pacer.wait_until(lambda: process.triggered)
