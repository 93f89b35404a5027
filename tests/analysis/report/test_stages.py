"""Reports name the stage behind each step, and the derived links of a chain agree with what the simulation did."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.stages import Stage, read_actions
from swarmsim.analysis.report.causes import explain_causes
from swarmsim.analysis.report.pipeline import pipeline
from swarmsim.api.states import Component
from swarmsim.errors import SwarmsimError
from swarmsim.runner.result import Result
from swarmsim.swarm.manager.dispatcher.dispatcher import Dispatcher
from swarmsim.swarm.manager.raft_node.ticks import TickingLayer
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace import events as ev

SCENARIOS = Path(__file__).parents[3] / "scenarios"
FIVE_AND_AGENT = ["API", "orchestrator", "allocator", "scheduler", "dispatcher", "agent"]


def run(name: str) -> Result:
    return swarmsim.run(SCENARIOS / f"{name}.yaml", seed=1)


def run_raft(timeline: list[dict[str, str]]) -> Result:
    """Run without the lease, so that followers answer a candidate even while they have a leader."""
    cluster = {"managers": 3, "only": "raft"}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, without=["lease"], timeline=timeline, duration="3s"))


@pytest.fixture(scope="module")
def crash() -> Result:
    return run("worker-crash")


def test_every_task_passes_the_five_stages_and_then_the_agent(crash: Result) -> None:
    history = crash.history

    assert len(history.pipeline.steps) == 14
    for steps in history.pipeline.steps.values():
        stages = [history.actions[seq].stage for seq in steps if seq in history.actions]
        assert list(dict.fromkeys(stages)) == FIVE_AND_AGENT


def test_the_pipeline_lists_the_time_and_the_raft_index_of_every_write(crash: Result) -> None:
    writes = [r for r in crash.trace.of(ev.TaskChanged) if r.event.name == "web.2"]

    rows = [line.split()[:3] for line in pipeline(crash.history, "web.2")]

    assert len(writes) > 10
    for write in writes:
        assert [f"{write.at / 1e6:.3f}", write.event.component.name.lower(), str(write.event.index)] in rows


def test_the_pipeline_takes_a_service_a_slot_or_a_task_id(crash: Result) -> None:
    def tables(subject: str) -> int:
        return sum("Raft index" in line for line in pipeline(crash.history, subject))

    assert (tables("web"), tables("web.2"), tables(next(iter(crash.history.tasks.by_id))[:8])) == (14, 2, 1)
    with pytest.raises(SwarmsimError, match="did you mean `web`"):
        tables("webb")


def test_the_pipeline_of_a_task_that_fits_no_node_ends_at_the_scheduler() -> None:
    web = {"image": "nginx", "deploy": {"placement": {"constraints": ["node.labels.disk == ssd"]}}}
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, services={"web": web}, duration="5s"))

    text = " ".join(pipeline(result.history, "web"))

    assert "cannot place web.1: no suitable node" in text
    assert "dispatcher" not in text


def test_the_chain_of_a_new_task_names_the_stages_in_order() -> None:
    result = run("situations/start-first")

    chain = [line.split() for line in explain_causes(result.history, result.verdicts, "web.1") if "because the" in line]

    assert list(dict.fromkeys(tokens[3] for tokens in reversed(chain))) == ["operator", *FIVE_AND_AGENT]


@pytest.mark.parametrize(
    "name", ["drain", "situations/failed-update-rolled-back", "situations/host-ports", "identity/from-nothing"]
)
def test_the_stage_derived_for_a_write_is_the_one_that_made_it(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The store attributes writes of the CA and the role manager to ORCHESTRATOR, its default."""
    writers: dict[int, Component] = {}
    original = StoreRecorder._event

    def spy(self: StoreRecorder, index: int, change: Any, component: Component) -> Any:
        writers[index] = component
        return original(self, index, change, component)

    monkeypatch.setattr(StoreRecorder, "_event", spy)
    result = run(name)

    names = {Stage.API: "CONTROL_API", Stage.CA: "ORCHESTRATOR", Stage.ROLE_MANAGER: "ORCHESTRATOR"}
    for recorded in result.trace.of(ev.ServiceChanged, ev.NodeChanged, ev.ObjectChanged, ev.ClusterChanged):
        stage = result.history.actions[recorded.seq].stage
        if stage is Stage.STORE:
            assert type(recorded.event) is not ev.ServiceChanged or recorded.event.update is not None
        else:
            assert names.get(stage, stage.name) == writers[recorded.event.index].name, recorded


@pytest.mark.parametrize("name", ["partition-worker", "leader-crash", "situations/start-first"])
def test_the_dispatchers_message_in_a_pipeline_carried_that_task(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    carried: list[set[str]] = []
    original = Dispatcher._next_assignments

    def spy(self: Dispatcher, session: Any, complete: bool, out: Any) -> Any:
        message = original(self, session, complete, out)
        if message.tasks or message.removed_tasks:
            carried.append({task.id for task, _ in message.tasks} | set(message.removed_tasks))
        return message

    monkeypatch.setattr(Dispatcher, "_next_assignments", spy)
    result = run(name)

    contents = dict(zip((r.seq for r in result.trace.of(ev.AssignmentsSent)), carried, strict=True))
    for task, steps in result.history.pipeline.steps.items():
        messages = [contents[seq] for seq in steps if seq in contents]
        assert messages
        assert all(task in message for message in messages)


@pytest.mark.parametrize(
    "name",
    ["leader-crash", "partition-leader", "situations/leader-demoted", "ablation/pre-vote", "ablation/persist-vote"],
)
def test_a_chain_has_an_election_timeout_exactly_where_a_timer_expired(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A leadership transfer and a `campaign` step start an election without one."""
    expired = set()
    original = TickingLayer._tick

    def spy(self: TickingLayer, out: Any) -> None:
        before = (self.raw.role, self.raw.current_term)
        original(self, out)
        if (self.raw.role, self.raw.current_term) != before:
            expired.add((self.node, out.now))

    monkeypatch.setattr(TickingLayer, "_tick", spy)
    result = run(name)

    candidacies = list(result.trace.of(ev.BecameCandidate, ev.BecamePreCandidate))
    assert candidacies
    assert list(result.history.election_timeouts) == [r.seq for r in candidacies if (r.event.node, r.at) in expired]


def test_followers_learn_of_a_crashed_leader_only_by_its_silence() -> None:
    result = run("leader-crash")

    text = " ".join(" ".join(explain_causes(result.history, result.verdicts, "leader")).split())

    assert (
        "because m3 asks for votes in term 3 "
        "17.000 because m3's election timeout expires: no heartbeat from the leader m1 for at least 10.6 s "
        "6.428 because m1 goes down (power)"
    ) in text


def test_a_campaign_that_a_slow_disk_delays_is_not_a_timeout() -> None:
    timeline = [
        {"at": "1s", "disk": "m3", "is": "slow", "by": "300ms"},
        {"at": "1s", "campaign": "m2"},
        {"at": "1100ms", "campaign": "m3"},
    ]
    result = run_raft(timeline)

    assert [r.at > 1_100_000 for r in result.trace.of(ev.BecameCandidate)] == [False, True]
    assert not result.history.election_timeouts


def test_why_explains_the_role_of_a_server_in_a_raft_only_cluster() -> None:
    timeline = [{"at": "1s", "campaign": "m2"}]
    result = run_raft(timeline)

    first, *_, root = explain_causes(result.history, result.verdicts, "m3")

    assert "m3 becomes a follower of m2 in term 3" in first
    assert "the operator runs campaign m2" in root


def test_the_allocator_gives_a_new_network_its_subnet() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1}, services={"web": {"image": "web", "networks": ["back"]}}, networks={"back": {}}
    )
    trace = swarmsim.run(scenario).trace

    actions = read_actions(trace)

    writes = [recorded.seq for recorded in trace.of(ev.ObjectChanged) if recorded.event.name == "back"]
    assert [actions[seq].stage for seq in writes] == [Stage.API, Stage.ALLOCATOR]
