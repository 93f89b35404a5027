"""The control API requests that each step sends, which match docker's (docs/reference/steps.md)."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import swarmsim.scenario.steps
from swarmsim.api.messages import (
    CreateService,
    GetNetwork,
    GetNode,
    GetService,
    RemoveNode,
    RemoveService,
    UpdateNode,
    UpdateService,
)
from swarmsim.api.objects import Node, Service
from swarmsim.api.specs import Global, NetworkAttachmentConfig, NodeSpec, Replicated, ReplicatedJob, ServiceSpec
from swarmsim.api.states import Availability
from swarmsim.errors import NO_DAEMON, ApiError, ClientError, EngineError
from swarmsim.scenario.steps import STEPS, SentSpecs, Step, StepContext
from swarmsim.scenario.steps.availability import Drain
from swarmsim.scenario.steps.create import Create
from swarmsim.scenario.steps.label import Label
from swarmsim.scenario.steps.remove import Remove
from swarmsim.scenario.steps.remove_node import RemoveNodes
from swarmsim.scenario.steps.scale import Scale
from swarmsim.scenario.steps.update import Update, merged
from tests.runner.fake_cluster import ANSWER, FakeCluster, found, spec


class FakeStack:
    """A stack whose `update` returns a fresh spec with the replica count of the patch."""

    def update(self, service: str, patch: dict[str, Any], earlier: Any = ()) -> ServiceSpec:
        return spec(service, patch.get("deploy", {}).get("replicas", 1))


def run_step(step: Step, *targets: str, cluster: FakeCluster | None = None, via: str | None = None) -> FakeCluster:
    cluster = cluster or FakeCluster()
    context = StepContext(step.verb, targets, via, SentSpecs({"web": spec("web")}, FakeStack()))
    cluster.env.run(until=cluster.env.process(step.execute(cluster, context)))
    return cluster


def requests(cluster: FakeCluster) -> list[Any]:
    return [request for _, _, request in cluster.asked]


def refusal(cluster: FakeCluster) -> str:
    """Return the error that the client printed last."""
    error: str = cluster.trace[len(cluster.trace)].event.error
    return error


def test_every_file_of_the_folder_is_registered() -> None:
    folder = Path(swarmsim.scenario.steps.__file__).parent

    shared = {"__init__", "base", "resolve", "update_effects", "proxy", "traefik", "api_references"}
    files = {p.stem for p in folder.glob("*.py")} - shared

    assert files == {step.__module__.rsplit(".", 1)[1] for step in STEPS}


def test_a_step_is_in_the_trace_when_it_is_sent_and_when_it_is_answered() -> None:
    cluster = run_step(Create(create="web"), "web")

    assert cluster.happened() == [(0, "StepSent"), (ANSWER, "StepAnswered")]
    assert cluster.trace[2].cause == 1
    assert cluster.trace[1].event.via == "m1"
    assert requests(cluster) == [CreateService(spec("web"))]


def test_a_client_asks_the_first_manager_that_is_up() -> None:
    cluster = FakeCluster()
    cluster.hosts["m1"].crash("power", 0)

    run_step(Create(create="web"), "web", cluster=cluster)

    assert cluster.trace[2].event.via == "m2"


def test_a_refusal_is_recorded_in_the_trace() -> None:
    cluster = FakeCluster()
    cluster.answer = lambda request: ApiError("AlreadyExists", "name conflicts with an existing object")

    run_step(Create(create="web"), "web", cluster=cluster, via="m2")

    assert refusal(cluster) == (
        "Error response from daemon: rpc error: code = AlreadyExists desc = name conflicts with an existing object"
    )
    assert cluster.asked[0][1] == "m2"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "printed"),
    [
        (
            ApiError("Unknown", "out of sequence"),
            "Error response from daemon: rpc error: code = Unknown desc = out of sequence",
        ),
        (
            EngineError("This node is not a swarm manager."),
            "Error response from daemon: This node is not a swarm manager.",
        ),
        (ClientError(NO_DAEMON), NO_DAEMON),
    ],
)
def test_the_prefix_of_an_error_shows_which_component_refused(error: ApiError, printed: str) -> None:
    """SwarmKit's errors are gRPC statuses, the engine's have only the daemon prefix, and the client's have none."""
    cluster = FakeCluster()
    cluster.answer = lambda request: error

    run_step(Create(create="web"), "web", cluster=cluster)

    assert refusal(cluster) == printed


def test_scale_names_the_service_before_every_error() -> None:
    """docker/cli cli/command/service/scale.go; the other commands do not."""
    cluster = FakeCluster()
    cluster.answer = lambda request: EngineError("service web not found", "NotFound")

    run_step(Scale(scale="web", replicas=2), "web", cluster=cluster)

    assert refusal(cluster) == "web: Error response from daemon: service web not found"


@pytest.mark.parametrize(
    "quoted",
    [
        "Cannot connect to the Docker daemon. Is the docker daemon running?",
        "rpc error: code = Unavailable desc = Cannot connect to the Docker daemon. Is the docker daemon running?",
        "Cannot connect to the Docker daemon",
        NO_DAEMON,
    ],
)
def test_texts_that_earlier_versions_printed_still_match(quoted: str) -> None:
    assert str(Create(create="web", refused=quoted).refused) in NO_DAEMON


def test_an_engine_refuses_a_service_on_a_network_that_does_not_exist() -> None:
    """moby daemon/cluster/services.go `populateNetworkID`: SwarmKit is not asked at all."""
    cluster = FakeCluster()
    cluster.answer = lambda r: EngineError("network back not found", "NotFound") if type(r) is GetNetwork else found(r)
    task = replace(spec("web").task, networks=(NetworkAttachmentConfig("back"),))
    sent_specs = SentSpecs({"web": replace(spec("web"), task=task)}, FakeStack())
    step = Create(create="web")

    cluster.env.run(
        until=cluster.env.process(step.execute(cluster, StepContext("create", ("web",), sent_specs=sent_specs)))
    )

    assert refusal(cluster) == "Error response from daemon: network back not found"
    assert requests(cluster) == [GetNetwork("back")]


def test_scale_changes_only_the_replicas() -> None:
    cluster = run_step(Scale(scale="web", replicas=9), "web")

    assert requests(cluster) == [GetService("web"), UpdateService("id-web", 7, spec("web", 9))]


def test_a_global_service_cannot_be_scaled() -> None:
    cluster = FakeCluster()
    cluster.answer = lambda request: Service("id", ServiceSpec("web", spec("web").task, Global()))

    run_step(Scale(scale="web", replicas=9), "web", cluster=cluster)

    assert refusal(cluster) == "web: scale can only be used with replicated or replicated-job mode"


def test_a_scaled_job_keeps_its_max_concurrent() -> None:
    """Only the total completions change, also below max concurrent (docker/cli cli/command/service/scale.go)."""
    cluster = FakeCluster()
    job = replace(spec("web"), mode=ReplicatedJob(3, 3))
    cluster.answer = lambda request: Service("id", job) if type(request) is GetService else None

    run_step(Scale(scale="web", replicas=1), "web", cluster=cluster)

    assert requests(cluster)[1].spec.mode == ReplicatedJob(3, 1)


def test_remove_names_the_service_by_its_id() -> None:
    cluster = run_step(Remove(remove="web"), "web")

    assert requests(cluster) == [GetService("web"), RemoveService("id-web")]


def test_drain_updates_the_nodes_in_sequence() -> None:
    cluster = run_step(Drain(drain=["w1", "w2"]), "w1", "w2")

    sent = requests(cluster)
    assert [type(r) for r in sent] == [GetNode, UpdateNode, GetNode, UpdateNode]
    assert sent[1].spec.availability is Availability.DRAIN
    assert cluster.happened() == [(0, "StepSent"), (4 * ANSWER, "StepAnswered")]


def test_node_rm_tries_every_node_and_prints_all_errors_at_the_end() -> None:
    """docker/cli cli/command/node/remove.go."""
    cluster = FakeCluster()
    cluster.answer = lambda r: (
        ApiError("Unknown", r.node_id) if type(r) is RemoveNode and r.node_id != "w2" else found(r)
    )

    run_step(RemoveNodes(remove_node=["w1", "w2", "w3"]), "w1", "w2", "w3", cluster=cluster)

    assert [r.node_id for r in requests(cluster) if type(r) is RemoveNode] == ["w1", "w2", "w3"]
    frame = "Error response from daemon: rpc error: code = Unknown desc = "
    assert refusal(cluster) == f"{frame}w1\n{frame}w3"


def test_removing_a_label_that_a_node_lacks_is_an_error() -> None:
    """The client stops at that node and leaves it unchanged (docker/cli cli/command/node/update.go)."""
    cluster = FakeCluster()
    labels = {"w1": {"old": "x", "kept": "y"}, "w2": {}, "w3": {"old": "x"}}
    cluster.answer = lambda r: Node(r.node, NodeSpec(labels[r.node])) if type(r) is GetNode else None

    run_step(Label(label="workers", labels={"old": None, "new": "z"}), "w1", "w2", "w3", cluster=cluster)

    assert refusal(cluster) == "key old doesn't exist in node's labels"
    assert [(r.node_id, r.spec.labels) for r in requests(cluster) if type(r) is UpdateNode] == [
        ("w1", {"kept": "y", "new": "z"})
    ]


def test_an_update_leaves_the_replicas_of_a_scale_alone() -> None:
    cluster = FakeCluster()
    cluster.answer = lambda r: Service("id", spec("web", 9)) if type(r) is GetService else found(r)

    run_step(Update.model_validate({"update": "web", "image": "nginx:1.28"}), "web", cluster=cluster)

    assert requests(cluster)[1].spec.mode == Replicated(9)


def test_a_forced_update_increments_the_counter() -> None:
    cluster = run_step(Update.model_validate({"update": "web", "force": True}), "web")

    assert requests(cluster)[1].spec.task.force_update == 1


def test_update_patches_are_merged() -> None:
    first, second = {"deploy": {"replicas": 3}, "image": "a"}, {"deploy": {"labels": {"a": "b"}}, "image": "c"}

    assert merged(first, second) == {"deploy": {"replicas": 3, "labels": {"a": "b"}}, "image": "c"}
