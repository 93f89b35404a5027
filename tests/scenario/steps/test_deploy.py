"""`deploy` and `remove_stack`: how Docker's client handles a stack that already exists.

The tests run a full cluster, and compare the output line by line with the real client 28.2.2 (compose/real_stack.py).
"""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.objects import Config, Network, Secret, Service
from swarmsim.api.states import TaskState
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import ClientSaid, ContainerStarted, StepAnswered
from tests.scenario.compose.real_stack import COMMANDS, FILES, FIRST, REDEPLOY_RECORDING, SECOND

CLUSTER = {"managers": 1, "workers": 1}
#: The real client that was recorded could reach no registry.
NO_REGISTRY = {"images": dict.fromkeys(("nginx:1.27", "postgres", "redis:7", "redis:8", "memcached"), "missing")}
QUICK = {"pull": "100ms", "start": "100ms", "stop": "100ms"}


def run(folder: Path, files: dict[str, str], *timeline: dict[str, Any], **keys: Any) -> swarmsim.Result:
    """Write the files to `folder`, and run the entries ten seconds apart."""
    for name, text in {**FILES, **files}.items():
        (folder / name).write_text(text)
    entries = [{"at": f"{10 * (i + 1)}s", **entry} for i, entry in enumerate(timeline)]
    scenario = {"cluster": CLUSTER, "timeline": entries, "duration": f"{10 * len(entries) + 20}s", **keys}
    return swarmsim.run(swarmsim.Scenario.from_data(scenario, str(folder / "s.yaml")))


def client_output(result: swarmsim.Result, entry: str) -> list[str]:
    return [r.event.text for r in result.trace.of(ClientSaid) if r.event.entry == entry]


def refusal(result: swarmsim.Result, entry: str) -> str:
    return next(r.event.error for r in result.trace.of(StepAnswered) if r.event.entry == entry)


def stored(result: swarmsim.Result, kind: type) -> list[str]:
    return sorted(obj.name for obj in result.cluster.store().tables[kind].values())


def started(result: swarmsim.Result, service: str) -> int:
    return sum(r.event.service == service for r in result.trace.of(ContainerStarted))


# ---- compared with the real client -----------------------------------------------------------------------


def as_printed(line: str) -> str:
    return re.sub(r"\(id: [^)]*\)", "(id: ID)", line)


#: The commands that need no external object. External objects are assumed to exist (see below).
COMMAND_INDICES = [i for i, (_, text) in enumerate(COMMANDS) if "nowhere" not in text]


@pytest.fixture(scope="module")
def all_commands(tmp_path_factory: pytest.TempPathFactory) -> swarmsim.Result:
    files, timeline = {}, []
    for i in COMMAND_INDICES:
        arguments, text = COMMANDS[i]
        entry: dict[str, Any] = {"name": f"c{i}"}
        if text:
            files[f"{i}.yml"] = text
            entry |= {"deploy": f"{i}.yml", "stack": "st", "prune": "--prune" in arguments}
            entry |= {"resolve_image": "changed"} if "changed" in arguments else {}
        else:
            entry |= {"remove_stack": "st"}
        if json.loads(REDEPLOY_RECORDING.read_text())[i]["code"]:
            entry["refused"] = "failed to"
        timeline.append(entry)
    return run(tmp_path_factory.mktemp("again"), files, *timeline, cluster={**CLUSTER, **NO_REGISTRY})


@pytest.mark.parametrize("i", COMMAND_INDICES)
def test_the_output_matches_the_real_client(i: int, all_commands: swarmsim.Result) -> None:
    """The stack is deployed, changed in several ways, pruned and removed.

    The real client's services come in random order, and so do its networks when they are removed.
    """
    expected = json.loads(REDEPLOY_RECORDING.read_text())[i]

    lines = [line for text in client_output(all_commands, f"c{i}") for line in text.split("\n")]

    printed = expected["out"] + ([] if expected["code"] else expected["err"])
    assert sorted(map(as_printed, lines)) == sorted(map(as_printed, printed))
    assert refusal(all_commands, f"c{i}") == ("\n".join(expected["err"]) if expected["code"] else "")


def test_objects_are_created_and_removed_in_the_real_clients_order(all_commands: swarmsim.Result) -> None:
    """Networks, secrets, configs and services are created; services, secrets, configs and networks are removed."""
    recorded = json.loads(REDEPLOY_RECORDING.read_text())

    for i in (0, 7):
        kinds = [line.split()[1] for line in client_output(all_commands, f"c{i}")]
        assert list(dict.fromkeys(kinds)) == list(dict.fromkeys(line.split()[1] for line in recorded[i]["out"]))
    removed = [line.split()[2] for line in client_output(all_commands, "c7") if " service " in line]
    assert removed == sorted(removed)


def test_a_stack_that_is_removed_leaves_nothing(all_commands: swarmsim.Result) -> None:
    assert stored(all_commands, Service) == stored(all_commands, Secret) == stored(all_commands, Config) == []
    assert stored(all_commands, Network) == ["bridge", "host", "ingress"]
    assert all_commands.passed, all_commands.verdicts


# ---- effects on the swarm --------------------------------------------------------------------------------


def test_deploying_the_same_file_again_touches_no_task(tmp_path: Path) -> None:
    """Every service is updated, but no container has to be replaced."""
    result = run(tmp_path, {"st.yml": FIRST}, {"deploy": "st.yml"}, stack="st.yml")

    assert sorted(line.split(" (")[0] for line in client_output(result, "deploy") if line.startswith("Upd")) == [
        "Updating service st_db",
        "Updating service st_old",
        "Updating service st_web",
    ]
    assert started(result, "st_web") == 3
    assert result.passed


def test_changed_services_are_updated_and_dropped_services_stay_until_pruned(tmp_path: Path) -> None:
    """A service that the new file lacks is removed only by a deploy with `prune`."""
    result = run(
        tmp_path,
        {"st.yml": FIRST, "st2.yml": SECOND.replace("nginx:1.27", "nginx:1.28")},
        {"name": "second", "deploy": "st2.yml", "stack": "st"},
        {"name": "third", "deploy": "st2.yml", "stack": "st", "prune": True},
        stack="st.yml",
        expect=[
            {"service": "old", "running": 1, "from": "10s", "until": "20s"},
            {"service": "old", "running": 0},
            {"service": "web", "running": 5},
            {"service": "new", "running": 1},
        ],
    )

    assert started(result, "st_web") == 3 + 5  # five with the new image
    assert started(result, "st_db") == 1
    assert stored(result, Service) == ["st_db", "st_new", "st_web"]
    assert result.passed, result.verdicts


def test_a_deploy_undoes_manual_changes(tmp_path: Path) -> None:
    """A forced update is the exception: its count is kept, so that no container is started again."""
    result = run(
        tmp_path,
        {"st.yml": FIRST},
        {"scale": "web", "replicas": 1},
        {"update": "old", "image": "redis:8"},
        {"name": "forced", "update": "db", "force": True},
        {"deploy": "st.yml"},
        stack="st.yml",
    )

    images = [
        t.spec.container.image
        for t in result.cluster.store().tasks.values()
        if t.service_name == "st_old" and t.desired_state is TaskState.RUNNING
    ]
    assert images == ["redis:7"]
    assert len(result.cluster.containers("st_web")) == 3
    assert started(result, "st_db") == 2  # restarted by the forced update, but not by the deploy


@pytest.mark.slow
@pytest.mark.parametrize(("resolve", "image"), [("always", "redis:7"), ("changed", "redis:8"), ("never", "redis:8")])
def test_an_unchanged_image_is_reset_only_if_resolved(resolve: str, image: str, tmp_path: Path) -> None:
    """The client compares a label of the service, which `docker service update --image` does not change."""
    result = run(
        tmp_path,
        {"st.yml": FIRST},
        {"update": "old", "image": "redis:8"},
        {"deploy": "st.yml", "resolve_image": resolve},
        stack="st.yml",
        cluster={**CLUSTER, **NO_REGISTRY},
    )

    service = next(s for s in result.cluster.store().services.values() if s.name == "st_old")
    assert service.spec.task.container.image == image
    assert service.spec.labels["com.docker.stack.image"] == "redis:7"
    asked = any(line.startswith("image ") for line in client_output(result, "deploy"))
    assert asked == (resolve == "always")


def test_a_changed_config_is_refused_and_objects_created_earlier_remain(tmp_path: Path) -> None:
    """Nothing is rolled back after an error."""
    changed = SECOND.replace("c: {file: f", "c: {file: other").replace("{front: {}}", "{front: {}, back: {}}")
    changed = changed.replace("  new: {image: memcached}", "  new: {image: memcached, networks: [back]}")

    result = run(
        tmp_path,
        {"st.yml": FIRST, "st2.yml": changed},
        {"deploy": "st2.yml", "stack": "st", "refused": "only updates to Labels are allowed"},
        stack="st.yml",
    )

    assert refusal(result, "deploy").startswith("failed to update config c-1: Error response from daemon: rpc error: ")
    assert client_output(result, "deploy") == ["Creating network st_back"]
    assert "st_back" in stored(result, Network)
    assert "st_new" not in stored(result, Service)
    assert result.passed


def test_a_renamed_config_is_created_as_a_new_config(tmp_path: Path) -> None:
    """Stack files commonly use `name: c-${VERSION:-1}`. Services are updated, and the old config remains."""
    text = FIRST.replace('name: "c-1"', 'name: "c-${VERSION:-1}"')

    result = run(tmp_path, {"st.yml": text}, {"deploy": "st.yml", "env": {"VERSION": 2}}, stack="st.yml")

    assert "Creating config c-2" in client_output(result, "deploy")
    assert stored(result, Config) == ["c-1", "c-2"]
    assert started(result, "st_web") == 6
    assert started(result, "st_db") == 1
    assert result.passed


def test_existing_networks_are_never_changed(tmp_path: Path) -> None:
    """A deploy only creates the networks that are missing."""
    result = run(
        tmp_path,
        {"st.yml": FIRST, "st2.yml": FIRST.replace("front: {}", "front: {attachable: true}")},
        {"deploy": "st2.yml", "stack": "st"},
        stack="st.yml",
    )

    front = next(n for n in result.cluster.store().networks.values() if n.name == "st_front")
    assert not front.spec.attachable
    assert not any("network" in line for line in client_output(result, "deploy"))


PORT_CONFLICT = """\
services:
  a: {image: x, ports: ["80:80"]}
  b: {image: x, ports: ["80:80"]}
  c: {image: x}
"""


@pytest.mark.slow
@pytest.mark.parametrize("is_initial_stack", [True, False])
def test_a_deploy_stops_at_the_first_refusal(is_initial_stack: bool, tmp_path: Path) -> None:
    """This also holds for a scenario's initial stack: each service is checked against those created before it."""
    keys: dict[str, Any] = {"stack": "st.yml"} if is_initial_stack else {"timeline": [{"at": "1s", "deploy": "st.yml"}]}

    results = [run(tmp_path, {"st.yml": PORT_CONFLICT}, seed=seed, **keys) for seed in range(1, 9)]

    for result in results:
        holder, refused = ("st_a", "st_b") if "st_a" in stored(result, Service) else ("st_b", "st_a")
        assert refusal(result, "" if is_initial_stack else "deploy").startswith(
            f"failed to create service {refused}: Error response from daemon: rpc error: code = InvalidArgument desc = "
            f"port '80' is already in use by service '{holder}'"
        )
        assert refused not in stored(result, Service)
        assert result.state == "FAIL"
    assert {"st_c" in stored(result, Service) for result in results} == {True, False}


def test_inline_services_are_created_by_separate_commands(tmp_path: Path) -> None:
    """A refused service does not prevent the next one from being created."""
    services = {"a": {"image": "x", "ports": ["80:80"]}, "b": {"image": "x", "ports": ["80:80"]}, "c": {"image": "x"}}

    result = run(tmp_path, {}, services=services)

    assert stored(result, Service) == ["a", "c"]


def test_a_service_is_not_sent_without_its_secret(tmp_path: Path) -> None:
    """The client looks up the secret, which was refused earlier because it is empty."""
    (tmp_path / "empty").write_text("")
    services = {"a": {"image": "x", "secrets": ["s"]}, "b": {"image": "x"}}

    result = run(tmp_path, {}, {"update": "b", "secrets": ["s"]}, services=services, secrets={"s": {"file": "empty"}})

    refusals = [r.event.error for r in result.trace.of(StepAnswered) if r.event.error]
    assert "secret data must be larger than 0" in refusals[0]
    assert refusals[1:] == ["secret not found: s", "secret not found: s"]
    assert stored(result, Service) == ["b"]


def test_the_initial_stack_prints_the_clients_output(tmp_path: Path) -> None:
    """A service that waits for its `create` entry is left out."""
    result = run(tmp_path, {"st.yml": FIRST}, {"create": "old"}, stack="st.yml")

    assert client_output(result, "") == [
        "Creating network st_front",
        "Creating network st_default",
        "Creating secret st_s",
        "Creating config c-1",
        "Creating service st_web",
        "Creating service st_db",
    ]
    assert stored(result, Service) == ["st_db", "st_old", "st_web"]
    assert result.passed, result.verdicts


SHARED = "services: {a: {image: x, networks: [n]}}\nnetworks: {n: {name: shared}}\n"
USER = "services: {b: {image: y, networks: [n], secrets: [s]}}\nnetworks: {n: {external: true, name: shared}}\n"


def test_a_deploy_fails_if_its_external_network_was_removed(tmp_path: Path) -> None:
    """The network belonged to another stack of the scenario and was removed with it."""
    user = USER.replace(", secrets: [s]", "")
    result = run(
        tmp_path,
        {"own.yml": SHARED, "user.yml": user},
        {"remove_stack": "own"},
        {
            "deploy": "user.yml",
            "stack": "user",
            "refused": 'network "shared" is declared as external, but could not be',
        },
        stack="own.yml",
    )

    assert refusal(result, "deploy").endswith("You need to create a swarm-scoped network before the stack is deployed")
    assert result.passed, result.verdicts


@pytest.mark.parametrize(("at", "refused"), [("10s", True), ("30s", False)])
def test_a_stack_is_refused_while_the_engine_still_holds_its_old_network(
    at: str, refused: bool, tmp_path: Path
) -> None:
    """The client sees the network, but the swarm no longer has it (github:moby/moby#29293)."""
    stack = "services: {a: {image: x, deploy: {mode: global}, x-sim: {stop: 5s}}}\n"
    result = run(
        tmp_path,
        {"own.yml": stack},
        {"at": "9s", "remove_stack": "own"},
        {
            "at": at,
            "deploy": "own.yml",
            "stack": "own",
            **({"refused": "network own_default not found"} if refused else {}),
        },
        stack="own.yml",
    )

    assert ("Creating network own_default" in client_output(result, "deploy")) is not refused
    assert result.passed, result.verdicts


def test_a_deploy_fails_if_its_external_secret_was_removed(tmp_path: Path) -> None:
    """The error comes after the networks were created."""
    own = "services: {a: {image: x}}\nsecrets: {pw: {file: f, name: pw}}\n"
    user = "services: {b: {image: y, secrets: [pw]}}\nsecrets: {pw: {external: true}}\n"
    result = run(
        tmp_path,
        {"own.yml": own, "user.yml": user},
        {"remove_stack": "own"},
        {"deploy": "user.yml", "stack": "user", "refused": "service b: secret not found: pw"},
        stack="own.yml",
    )

    assert client_output(result, "deploy") == ["Creating network user_default"]
    assert result.passed, result.verdicts


def test_external_objects_that_no_stack_creates_exist_from_the_start(tmp_path: Path) -> None:
    text = USER + "secrets: {s: {external: true, name: pw}}\n"
    result = run(tmp_path, {"user.yml": text}, {"deploy": "user.yml"}, expect=[{"service": "b", "running": 1}])

    assert client_output(result, "deploy") == ["Creating service user_b"]
    assert result.passed, result.verdicts


def test_a_deploy_fails_if_another_stack_has_a_network_of_the_same_name(tmp_path: Path) -> None:
    """The daemon looks for the name first (libnetwork `NetworkNameError`)."""
    result = run(
        tmp_path,
        {"own.yml": SHARED, "other.yml": SHARED},
        {"deploy": "other.yml", "stack": "other", "refused": "network with name shared already exists"},
        stack="own.yml",
    )

    assert refusal(result, "deploy") == (
        "failed to create network shared: Error response from daemon: network with name shared already exists"
    )


def test_a_secret_in_use_and_its_network_stay_when_their_stack_is_removed(tmp_path: Path) -> None:
    """`docker stack rm` continues after each failure, and reports at the end that some resources remain."""
    own = SHARED + "secrets: {pw: {file: f, name: pw}}\n"
    user = USER + "secrets: {s: {external: true, name: pw}}\n"
    result = run(
        tmp_path,
        {"own.yml": own, "user.yml": user},
        {"deploy": "user.yml", "stack": "user"},
        {"remove_stack": "own", "refused": "failed to remove some resources from stack: own"},
        stack="own.yml",
    )

    lines = client_output(result, "remove_stack")
    assert [line for line in lines if line.startswith("Removing")] == [
        "Removing service own_a",
        "Removing secret pw",
        "Removing network shared",
    ]
    assert any(
        re.match(r"Failed to remove secret \w+: Error response .* in use by the following service: user_b", t)
        for t in lines
    )
    assert any(re.match(r"Failed to remove network \w+: Error response .* is in use by service \w+$", t) for t in lines)
    assert result.passed, result.verdicts


def test_a_deploy_through_a_worker_is_refused(tmp_path: Path) -> None:
    """The client queries the engine's role and prints its own error (`checkDaemonIsSwarmManager`)."""
    result = run(
        tmp_path,
        {"st.yml": FIRST},
        {"demote": "m2"},
        {"name": "patience", "scale": "web", "replicas": 4},
        {"deploy": "st.yml", "via": "m2", "refused": "this node is not a swarm manager. Use"},
        stack="st.yml",
        cluster={"managers": 3},
    )

    assert client_output(result, "deploy") == []
    assert result.passed, result.verdicts


def test_a_deploy_fails_before_any_output_if_there_is_no_leader(tmp_path: Path) -> None:
    result = run(
        tmp_path,
        {"st.yml": FIRST},
        {"crash": ["m2", "m3"]},
        {"name": "too-early", "scale": "web", "replicas": 4, "refused": "code = "},
        {"name": "patience", "scale": "web", "replicas": 4, "refused": "code = "},
        {
            "deploy": "st.yml",
            "refused": "Error response from daemon: rpc error: code = Unknown desc = The swarm does not",
        },
        stack="st.yml",
        cluster={"managers": 3, "workers": 1},
        expect=[{"convergence": "waived"}],
    )

    assert client_output(result, "deploy") == []
    assert result.passed, result.verdicts


# ---- scenario keys ---------------------------------------------------------------------------------------


def test_the_scenarios_compose_keys_are_merged_over_each_deploy_of_its_stack(tmp_path: Path) -> None:
    """`x-sim` is kept. Keys for a service that the new file lacks are dropped."""
    result = run(
        tmp_path,
        {"st.yml": FIRST, "st2.yml": SECOND},
        {"deploy": "st2.yml", "stack": "st"},
        stack="st.yml",
        services={"web": {"x-sim": QUICK}, "old": {"x-sim": QUICK}, "extra": {"image": "busybox"}},
    )

    specs = {s.name: s.spec for s in result.cluster.store().services.values()}
    assert specs["st_web"].task.container.behaviour.start == (100_000, 100_000)
    assert "Updating service st_extra" in {line.split(" (")[0] for line in client_output(result, "deploy")}


def test_an_update_after_a_deploy_is_merged_over_the_new_file(tmp_path: Path) -> None:
    result = run(
        tmp_path,
        {"st.yml": FIRST, "st2.yml": SECOND.replace("nginx:1.27", "nginx:1.28")},
        {"deploy": "st2.yml", "stack": "st"},
        {"update": "web", "environment": {"A": "1"}},
        {"name": "late", "update": "new", "hostname": "h"},
        stack="st.yml",
    )

    spec = next(s.spec for s in result.cluster.store().services.values() if s.name == "st_web")
    assert (spec.task.container.image, spec.task.container.env) == ("nginx:1.28", ("A=1",))
    assert result.passed, result.verdicts


def test_a_stack_is_named_after_its_file_by_default(tmp_path: Path) -> None:
    result = run(tmp_path, {"shop.v2.yml": FIRST}, {"deploy": "shop.v2.yml"}, expect=[{"service": "web", "running": 3}])

    assert stored(result, Service) == ["shop-v2_db", "shop-v2_old", "shop-v2_web"]
    assert result.passed


def test_several_files_are_merged_in_order(tmp_path: Path) -> None:
    over = "services: {web: {deploy: {replicas: 1}}}\n"

    result = run(tmp_path, {"a.yml": FIRST, "b.yml": over}, {"deploy": ["a.yml", "b.yml"]})

    assert len(result.cluster.containers("a_web")) == 1


def test_a_run_with_deploys_is_deterministic(tmp_path: Path) -> None:
    entries = ({"deploy": "st2.yml", "stack": "st", "prune": True}, {"remove_stack": "st"})
    digests = {run(tmp_path, {"st.yml": FIRST, "st2.yml": SECOND}, *entries, stack="st.yml").digest for _ in range(2)}

    assert len(digests) == 1


# ---- mistakes are reported before the run ----------------------------------------------------------------


def mistakes(folder: Path, files: dict[str, str], *timeline: dict[str, Any], **keys: Any) -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        run(folder, files, *timeline, **keys)
    return [problem.text for problem in caught.value.problems]


def test_a_mistake_in_a_later_stack_file_has_its_own_file_and_line(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as caught:
        run(
            tmp_path, {"st.yml": FIRST, "bad.yml": "services:\n  a: {imge: x}\n"}, {"deploy": "bad.yml"}, stack="st.yml"
        )

    assert [(Path(p.file).name, p.line) for p in caught.value.problems] == [("bad.yml", 2)]
    assert "services.a Additional property imge is not allowed" in str(caught.value)


def test_create_is_rejected_for_a_service_that_a_deploy_creates(tmp_path: Path) -> None:
    (text,) = mistakes(
        tmp_path, {"st.yml": FIRST, "st2.yml": SECOND}, {"deploy": "st2.yml"}, {"create": "new"}, stack="st.yml"
    )

    assert text == "`create`: st_new is already created by a `deploy`; define it under services:, or remove this entry"


def test_an_update_must_fit_one_of_the_files_that_a_service_is_deployed_from(tmp_path: Path) -> None:
    second = SECOND.replace("{front: {}}", "{front: {}, back: {}}").replace("memcached", "memcached, networks: [back]")
    files = {"st.yml": FIRST, "st2.yml": second}
    update = {"update": "web", "networks": ["back"]}

    result = run(tmp_path, files, {"deploy": "st2.yml", "stack": "st"}, update, stack="st.yml")

    assert refusal(result, "update") == ""
    (text,) = mistakes(tmp_path, files, {"deploy": "st.yml"}, update, stack="st.yml")
    assert text.startswith('service web: undefined network "back"')


def test_an_update_that_comes_before_the_file_that_it_fits_is_refused(tmp_path: Path) -> None:
    files = {"st.yml": FIRST, "st2.yml": SECOND.replace("{front: {}}", "{front: {}, back: {}}")}
    early = {"update": "web", "networks": ["back"], "refused": 'undefined network "back"'}

    assert run(tmp_path, files, early, {"deploy": "st2.yml", "stack": "st"}, stack="st.yml").passed


def test_unknown_and_invalid_stack_names_are_rejected(tmp_path: Path) -> None:
    (text,) = mistakes(tmp_path, {"st.yml": FIRST}, {"remove_stack": "shop"}, stack="st.yml")

    assert text == "`remove_stack`: unknown stack `shop`; the stacks are st"
    (text,) = mistakes(tmp_path, {"st.yml": FIRST}, {"deploy": "st.yml", "stack": "a b"}, stack="st.yml")
    assert text.startswith("`a b` is not a valid stack name; use letters a to z, digits, - and _")


def test_the_seed_decides_the_order_of_a_stacks_services_but_not_of_inline_services(tmp_path: Path) -> None:
    services = {"a": {"image": "a"}, "b": {"image": "b"}}
    files = {"st.yml": json.dumps({"services": services})}

    def orders(**keys: Any) -> set[tuple[str, ...]]:
        results = (run(tmp_path, files, seed=seed, **keys) for seed in range(1, 7))
        return {tuple(service.name for service in result.cluster.store().services.values()) for result in results}

    assert orders(stack="st.yml") == {("st_a", "st_b"), ("st_b", "st_a")}
    assert orders(services=services) == {("a", "b")}
