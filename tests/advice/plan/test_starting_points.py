"""Plans that start from a real swarm, a dump of one, or a git revision."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.options.settings import merged
from .conftest import POSTGRES, PlanFiles, on, write

NAMESPACE = {"com.docker.stack.namespace": "site"}
NETWORK_ID = "n" * 25
#: The recordings of real deploys. They are not part of the repository.
#: Deploys on one node with Docker 29.7.2. A folder beside the clone may have more of them.
FOLDERS = (Path(__file__).parents[4] / "shared/real/deploys", Path(__file__).parent / "testdata/deploys")
RECORDINGS = {path.parent.name: path for folder in FOLDERS for path in sorted(folder.glob("*/real.json"))}


def spec(name: str = "web", image: str = "web:1", container: Any = None, **fields: Any) -> dict[str, Any]:
    """Return the spec that `docker stack deploy` stores for a service with only an image, with more fields."""
    template = {
        "ContainerSpec": {"Image": image, "Labels": NAMESPACE, "Privileges": {}, **(container or {})},
        "Resources": {},
        "Placement": {},
        "Networks": [{"Target": NETWORK_ID, "Aliases": [name]}],
    }
    labels = {**NAMESPACE, "com.docker.stack.image": image.partition("@")[0]}
    base = {"Name": f"site_{name}", "Labels": labels, "TaskTemplate": template, "EndpointSpec": {"Mode": "vip"}}
    return merged(base | {"Mode": {"Replicated": {"Replicas": 1}}}, fields)


def dump(
    service: dict[str, Any], node: str = "m1", previous: Any = None, task: Any = None, more: Any = (), down: str = ""
) -> str:
    """Save a swarm of m1, w1 and w2 with one service. As in `docker service inspect`, that has default values."""
    nodes = [
        {
            "ID": f"id{name}",
            "Spec": {"Role": "manager" if name == "m1" else "worker"},
            "Description": {"Hostname": name},
            "Status": {"State": "down" if name in down else "ready"},
        }
        for name in ("m1", "w1", "w2")
    ]
    defaults = {"ContainerSpec": {"StopGracePeriod": 10**10, "DNSConfig": {}}, "RestartPolicy": {"Delay": 5 * 10**9}}
    inspected = {"ID": "s1", "Spec": merged({"TaskTemplate": defaults}, service), "PreviousSpec": previous}
    running = {"ID": "t1", "ServiceID": "s1", "Slot": 1, "NodeID": f"id{node}", "DesiredState": "running"}
    running |= {"Status": {"State": "running"}, "Spec": (task or service)["TaskTemplate"]}
    network = {"Id": NETWORK_ID, "Name": "site_default", "Driver": "overlay", "IPAM": {}, "Labels": NAMESPACE}
    Path("dump.json").write_text(json.dumps([*nodes, inspected, running, network, *more]))
    return "--from dump.json"


@pytest.mark.parametrize("start", ["live.json", "old.yml --nodes live.json"])
@pytest.mark.parametrize("recording", RECORDINGS.values(), ids=list(RECORDINGS))
def test_the_plan_matches_a_recorded_deploy(plan_files: PlanFiles, recording: Path, start: str) -> None:
    real, is_dump = json.loads(recording.read_text()), start == "live.json"
    if real["before"] and not is_dump:
        pytest.skip("a manual change is only in the dump")
    for file in recording.parent.iterdir():
        shutil.copyfile(file, file.name)
    planned = plan_files(
        f"new.yml --from {start} --stack {real['stack']} --resolve-image never" + " --prune" * real["prune"]
    )
    for name, service in real["services"].items():
        predicted = planned.data["services"][name]
        assert (predicted["action"], predicted["hangs"]) == (service["action"], service["update"] == "updating")
    if is_dump and real["error"].startswith(("failed to update config", "failed to update secret")):
        assert planned.assumes("has the same content as before")  # these dumps lack secrets and configs
    else:
        assert planned.data["refused"] == ([real["error"]] if real["exit"] else [])


@pytest.mark.parametrize(("keys", "action"), [({}, "unchanged"), ({"stop_grace_period": "10s"}, "replaced")])
def test_the_defaults_that_inspect_adds_are_not_part_of_the_spec(plan_files: PlanFiles, keys: Any, action: str) -> None:
    assert plan_files(f"{write('site.yml', {'web': keys})} {dump(spec())}").actions == {"web": action}


@pytest.mark.parametrize(
    ("container", "key"), [({"Env": ["HOTFIX=1"]}, "environment.HOTFIX"), ({"Groups": ["docker"]}, "Groups")]
)
def test_a_manual_change_is_undone_even_if_no_file_can_express_it(
    plan_files: PlanFiles, container: Any, key: str
) -> None:
    planned = plan_files(f"{write('site.yml', {'web': {}})} {dump(spec(container=container), previous=spec())}")
    assert (planned.actions["web"], planned.keys("web")) == ("replaced", [key])
    assert (planned.code, planned.rules("warning")) == (0, ["manual-change"])


def test_a_setting_from_the_last_deploy_is_not_a_manual_change(plan_files: PlanFiles) -> None:
    start = dump(spec(container={"Env": ["A=1"]}), previous=spec(image="web:0"))
    assert plan_files(f"{write('site.yml', {'web': {}})} {start}").data["findings"] == []


@pytest.mark.parametrize(
    ("mode", "action", "rule"),
    [("always", "replaced", "manual-change"), ("changed", "unchanged", "ignored"), ("never", "unchanged", "ignored")],
)
def test_an_image_that_was_set_by_hand_is_kept_unless_it_is_resolved(
    plan_files: PlanFiles, mode: str, action: str, rule: str
) -> None:
    start = dump(spec(container={"Image": "web:hotfix"}))
    planned = plan_files(f"{write('site.yml', {'web': {}})} {start} --resolve-image {mode}")
    assert (planned.actions["web"], planned.rules("warning")) == (action, [rule])


@pytest.mark.parametrize("mode", ["always", "never"])
def test_a_tag_is_assumed_not_to_have_moved(plan_files: PlanFiles, mode: str) -> None:
    platforms = {"Placement": {"Platforms": [{"OS": "linux", "Architecture": "amd64"}]}, "ForceUpdate": 3}
    start = dump(spec(image=f"web:1@sha256:{'a' * 64}", TaskTemplate=platforms))
    planned = plan_files(f"{write('site.yml', {'web': {}})} {start} --resolve-image {mode}")
    assert (planned.actions["web"], planned.assumes("No image tag has moved")) == ("unchanged", mode == "always")


def test_new_ports_restart_a_service_whose_image_was_resolved(plan_files: PlanFiles) -> None:
    start = dump(spec(TaskTemplate={"Placement": {"Platforms": [{"OS": "linux", "Architecture": "amd64"}]}}))
    planned = plan_files(f"{write('site.yml', {'web': {'ports': ['80:80']}})} {start}")
    assert (planned.actions["web"], planned.data["services"]["web"]["down"] > 0) == ("replaced", True)


def test_a_service_that_is_failing_now_is_a_warning(plan_files: PlanFiles) -> None:
    task = {"ServiceID": "s1", "Slot": 1, "NodeID": "idm1"}
    waiting = task | {"ID": "t1", "DesiredState": "ready", "Status": {"State": "ready"}}
    failed = task | {"ID": "t0", "DesiredState": "shutdown", "Status": {"State": "failed"}}
    file = write("site.yml", {"web": {}})
    assert plan_files(f"{file} {dump(spec(), more=[failed, waiting])}").rules("warning") == ["no-start"]
    assert plan_files(f"{file} {dump(spec(), more=[failed])}").rules("warning") == []


def test_an_unfinished_update_goes_on_although_the_file_is_the_same(plan_files: PlanFiles) -> None:
    planned = plan_files(f"{write('site.yml', {'web': {}})} {dump(spec(), task=spec(image='web:0'))}")
    assert (planned.actions["web"], planned.data["services"]["web"]["down"] > 0) == ("replaced", True)


@pytest.mark.parametrize(
    ("node", "keys", "down", "action", "errors"),
    [
        ("w1", on("node.hostname == w1"), "", "updated", []),
        ("w1", on("node.id == idw1"), "", "updated", []),
        ("w2", on("node.hostname == w1"), "", "replaced", ["empty-volume"]),
        ("w1", on("node.hostname == w2"), "w1", "replaced", ["empty-volume"]),
        ("m1", {"hostname": "db"}, "", "replaced", ["empty-volume"]),
        ("m1", {"hostname": "db"}, "w1 w2", "replaced", []),
    ],
)
def test_the_real_placement_decides_where_the_data_is(
    plan_files: PlanFiles, node: str, keys: Any, down: str, action: str, errors: list[str]
) -> None:
    mount = {"Type": "volume", "Source": "site_rows", "Target": "/var/lib/postgresql/data"}
    db = spec("db", "postgres:16", {"Mounts": [mount | {"VolumeOptions": {"Labels": NAMESPACE}}]})
    planned = plan_files(f"{write('site.yml', {'db': POSTGRES | keys})} {dump(db, node, down=down)}")
    assert (planned.actions["db"], planned.rules()) == (action, errors)


def test_another_stack_holds_its_port(plan_files: PlanFiles) -> None:
    other = {"Name": "proxy", "TaskTemplate": {"ContainerSpec": {"Image": "proxy:1"}}}
    other["EndpointSpec"] = {"Ports": [{"TargetPort": 80, "PublishedPort": 80}]}
    start = dump(spec(), more=[{"ID": "s2", "Spec": other}])
    planned = plan_files(f"{write('site.yml', {'web': {'ports': ['80:80']}})} {start} --prune")
    assert (planned.rules(), list(planned.actions)) == (["refused"], ["web"])


@pytest.mark.parametrize(("content", "refused"), [("one", 0), ("two", 1)])
def test_the_content_of_a_saved_config_is_compared(plan_files: PlanFiles, content: str, refused: int) -> None:
    Path("app.conf").write_text(content)
    config = {"ID": "c1", "Spec": {"Name": "site_c", "Labels": NAMESPACE, "Data": "b25l"}}
    planned = plan_files(
        f"{write('site.yml', {'web': {}}, configs={'c': {'file': 'app.conf'}})} {dump(spec(), more=[config])}"
    )
    assert (len(planned.data["refused"]), planned.assumes("same content")) == (refused, False)


@pytest.mark.parametrize(("saved", "refused", "is_assumed"), [((), 0, True), (["key"], 0, False), (["x"], 1, False)])
def test_an_external_secret_is_missing_only_if_secrets_were_saved(
    plan_files: PlanFiles, saved: list[str], refused: int, is_assumed: bool
) -> None:
    start = dump(spec(), more=[{"ID": name, "Spec": {"Name": name}} for name in saved])
    planned = plan_files(
        f"{write('site.yml', {'web': {'secrets': ['key']}}, secrets={'key': {'external': True}})} {start}"
    )
    assert (len(planned.data["refused"]), planned.assumes("secret key")) == (refused, is_assumed)


def test_the_wrong_stack_name_is_not_taken_for_a_new_stack(plan_files: PlanFiles) -> None:
    planned = plan_files(f"{write('docker-compose.yml', {'web': {}})} {dump(spec())}")
    assert planned.code == 2
    assert "its stacks are site; name one with --stack" in planned.text
    assert plan_files("docker-compose.yml --from dump.json --stack new").actions == {"web": "created"}


FAKE_DOCKER = """
import json, sys
open("calls", "a").write(" ".join(sys.argv[1:3]) + "\\n")
if "--quiet" in sys.argv:
    print("id" if sys.argv[1] in ("node", "config") else "")
elif sys.argv[1] == "node":
    print(open("dump.json").read())
"""


@pytest.mark.skipif(os.name != "posix", reason="the fake docker is a script")
def test_a_live_swarm_is_only_read_and_its_paths_start_from_this_folder(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("docker").write_text(f"#!{sys.executable}\n{FAKE_DOCKER}")
    Path("docker").chmod(0o755)
    monkeypatch.setenv("PATH", os.getcwd())
    write("site.yml", {"web": {"volumes": ["./files:/data"]}})
    for folder, action in ((os.getcwd(), "unchanged"), ("/srv/site", "replaced")):
        dump(spec(container={"Mounts": [{"Type": "bind", "Source": f"{folder}/files", "Target": "/data"}]}))
        assert plan_files("site.yml --from-docker").actions["web"] == action
    assert {call.split()[1] for call in Path("calls").read_text().splitlines()} == {"ls", "inspect", "--format"}
    saved = plan_files("site.yml --from dump.json")
    assert (saved.actions["web"], saved.assumes("./files is /srv/site/files")) == ("unchanged", True)


# ---- git ----------------------------------------------------------------------------------------------------


def commit(*files: str) -> None:
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    for arguments in (["init", "-q"], ["add", *files], [*identity, "commit", "-qm", "stack"]):
        subprocess.run(["git", *arguments], check=True)


def test_a_revision_brings_the_files_that_it_refers_to(plan_files: PlanFiles) -> None:
    Path("deploy").mkdir()
    files = {"web.env": "A=1", "deploy/app.conf": "one", ".env": "TAG=1", "deploy/key": "untracked"}
    for name, text in files.items():
        Path(name).write_text(text)
    services = {"web": {"env_file": "../web.env", "configs": ["c"], "secrets": ["key"]}, "api": {"image": "api:${TAG}"}}
    write("deploy/site.yml", services, configs={"c": {"file": "app.conf"}}, secrets={"key": {"file": "key"}})
    commit("web.env", "deploy/app.conf", ".env", "deploy/site.yml")
    options = "deploy/site.yml --from-git HEAD --env-file .env"
    planned = plan_files(options)
    assert set(planned.actions.values()) == {"unchanged"}
    assert planned.assumes("since the last deploy: deploy/key.")

    Path("web.env").write_text("A=2")
    Path(".env").write_text("TAG=2")
    planned = plan_files(options)
    assert (planned.keys("web"), planned.keys("api")) == (["environment.A"], ["image"])
    Path("deploy/app.conf").write_text("two")
    assert plan_files(options).rules() == ["refused"]


def test_a_file_that_the_revision_lacks_is_a_new_stack_unless_it_may_be_renamed(plan_files: PlanFiles) -> None:
    subprocess.run(["git", "init", "-q"], check=True)
    subprocess.run(["git", "add", write("first.yml", {"web": {}})], check=True)
    assert plan_files("first.yml --from-git HEAD").actions == {"web": "created"}
    commit("first.yml")
    assert "git does not track site.yml" in plan_files(f"{write('site.yml', {'web': {}})} --from-git HEAD").text
    subprocess.run(["git", "add", "site.yml"], check=True)
    assert plan_files("site.yml --from-git HEAD").assumes("The stack is new")
    Path("first.yml").unlink()
    assert "if it was renamed from first.yml" in plan_files("site.yml --from-git HEAD").text


def test_a_revision_is_found_from_within_a_git_hook(plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("deploy").mkdir()
    commit(write("deploy/site.yml", {"web": {}}))
    monkeypatch.setenv("GIT_DIR", os.path.abspath(".git"))
    assert plan_files("deploy/site.yml --from-git HEAD").actions == {"web": "unchanged"}


def test_an_override_that_the_revision_lacks_is_new(plan_files: PlanFiles) -> None:
    commit(write("site.yml", {"web": {}}))
    assert plan_files(f"site.yml -c {write('fix.yml', {'web': {'user': 'app'}})} --from-git HEAD").keys("web") == [
        "user"
    ]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("site.yml --from-git nowhere", "the repository has no revision `nowhere`"),
        ("site.yml --from-git=--output=x", "the repository has no revision"),
        ("site.yml --from-git HEAD", "HEAD:site.yml:1:"),
        ("site.yml", "give one starting point"),
        ("site.yml --from site.yml --from-docker", "give one starting point"),
        ("--from site.yml", "name the stack file"),
        ("site.yml --from missing.yml", "missing.yml: no such file"),
        ("site.yml --from dump.json --workers 2", "--workers describes nodes, but dump.json has its own"),
        ("site.yml --from site.yml --resolve-image later", "write always, changed, never"),
    ],
)
def test_a_wrong_starting_point_is_a_user_error(plan_files: PlanFiles, options: str, message: str) -> None:
    Path("site.yml").write_text("services: {web: {imag: x}}")
    commit("site.yml")
    write("site.yml", {"web": {}})
    dump(spec())
    planned = plan_files(options)
    assert planned.code == 2
    assert message in planned.text
