"""A component replaces its base class, and the rest of the swarm is unchanged."""

from collections.abc import Sequence
from typing import Any

import swarmsim
from swarmsim.api.values import Micros
from swarmsim.components import NodeInfo, Orchestrator, Placement, RawNode, RestartSupervisor, Task, Updater
from swarmsim.components.loader import validate_component
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.trace.events import BecameLeader, ContainerStarted, HeartbeatExpired, RestartScheduled, TaskPlaced

WEB = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 2}}}


class Choosy(Placement):
    """Slot 2 waits until there is a third node."""

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return nodes[0] if task.slot == 1 or len(nodes) > 2 else None


def test_a_placement_may_let_a_task_wait() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services=WEB,
        timeline=[{"at": "20s", "join": "w2"}],
        expect=[
            {
                "service": "web",
                "pending": 1,
                "error": "Choosy chose none of 2 that suit",
                "from": "1s",
                "until": "join",
            },
            {"service": "web", "running": 2, "within": "10s", "after": "join"},
        ],
    )

    result = swarmsim.run(scenario, components=[Choosy])

    assert [verdict.line for verdict in result.verdicts if verdict.name.startswith("web") and not verdict.passed] == []
    assert {recorded.event.why for recorded in result.trace.of(TaskPlaced)} == {"chosen by Choosy"}


def test_custom_placement_only_gets_nodes_that_pass_the_filters() -> None:
    class First(Placement):
        def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
            return min(nodes, key=lambda node: node.node.hostname)

    deploy = {"replicas": 2, "placement": {"constraints": ["node.role == worker"], "max_replicas_per_node": 1}}
    services = {"web": {"image": "nginx:1.27", "deploy": deploy}}
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 3}, services=services)

    result = swarmsim.run(scenario, components=[First])

    assert sorted(recorded.event.node for recorded in result.trace.of(ContainerStarted)) == ["w1", "w2"]


def test_a_restart_policy_decides_when_a_successor_starts() -> None:
    class Backoff(RestartSupervisor):
        def delay_of(self, task: Task) -> Micros:
            failures = sum(other.slot == task.slot for other in self.store.tasks_of_service(task.service_id))
            return 1_000_000 * 2**failures

    services = {"web": {"image": "nginx:1.27", "x-sim": {"run": "1s", "exit": 1}}}
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services=services, duration="30s")

    result = swarmsim.run(scenario, components=[Backoff])

    delays = [recorded.event.delay for recorded in result.trace.of(RestartScheduled)]
    assert delays[:3] == [2_000_000, 4_000_000, 8_000_000]


def test_raft_rule_can_be_overridden_as_a_method() -> None:
    class Patient(RawNode):
        def draw_election_timeout(self) -> int:
            return 30

    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "only": "raft"}, timeline=[{"at": "5s", "crash": "m1"}], duration="60s"
    )

    result = swarmsim.run(scenario, components=[Patient])

    elected = [recorded.at for recorded in result.trace.of(BecameLeader) if recorded.at > 5_000_000]
    assert min(elected) > 30_000_000


def test_the_dispatcher_decides_when_a_node_is_down() -> None:
    class Generous(Dispatcher):
        def grace(self, period: Micros) -> Micros:
            return 10 * period

    validate_component(Generous)
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1}, timeline=[{"at": "5s", "crash": "w1"}], duration="70s"
    )

    (down,) = swarmsim.run(scenario, components=[Generous]).trace.of(HeartbeatExpired)

    assert 45_000_000 < down.at < 65_000_000


def test_a_hook_that_may_be_a_generator_may_also_return_none() -> None:
    calls: list[str] = []

    class Periodic(Orchestrator):
        def begin(self, out: Any) -> None:
            out.start(self.loop(out))

        def loop(self, out: Any) -> Any:
            yield out.sleep(1_000_000)
            calls.append("loop")

        def handle(self, changes: Any, out: Any) -> None:
            calls.append("handle")

    class Idle(Updater):
        def run(self, slots: Any, out: Any) -> Any:
            calls.append("run")

    update = {"at": "10s", "update": "web", "image": "nginx:1.28"}
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services=WEB, timeline=[update], duration="15s")

    swarmsim.run(scenario, components=[Periodic, Idle])

    assert set(calls) == {"loop", "handle", "run"}
