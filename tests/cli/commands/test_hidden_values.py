"""Errors have no value that may be secret, and runs repeat without it. `test_secret_markers.py` tests all outputs."""

import hashlib
import json
import sys
from pathlib import Path

import pytest

import swarmsim
from swarmsim.runner.batch.fingerprint import fingerprint
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.tools.play.session import Session
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.support.command import Command
from tests.tools.play.played import played_out, saved_file
from tests.tools.serve.clients import send

MARKER = "zq7marker"
#: Uses a variable in every kind of key that Docker only passes on. `db` fails when its node is lost.
STACK = f"""
x-env: &env {{URL: "postgres://app:${{PASSWORD:?}}@db/app", LITERAL: {MARKER}, PASSED: null, OTHER: "${{OTHER:-none}}"}}
services:
  web:
    image: web:${{TAG:-1}}
    ports: ["80:80"]
    environment: *env
    env_file: web.env
    command: serve --password ${{PASSWORD}}
    labels: [token=$PASSWORD]
    logging: {{driver: splunk, options: {{splunk-token: $PASSWORD}}}}
    healthcheck: {{test: "check -p $PASSWORD", interval: 2s}}
    secrets: [key]
    deploy: {{labels: {{auth: $PASSWORD}}}}
  db:
    image: postgres
    volumes: ["data:/var/lib/postgresql/data", "share:/share"]
    deploy: {{placement: {{constraints: [node.hostname == w1]}}}}
volumes:
  data:
  share: {{driver_opts: {{type: cifs, device: //nas/share, o: "addr=nas,password=$PASSWORD"}}}}
secrets:
  key: {{file: key.pem}}
"""
GIVEN = (
    f"--managers 1 --workers 1 --env PASSWORD={MARKER} --env-file vars --set env.OTHER={MARKER} "
    f"--set services.db.environment.ROOT={MARKER}"
)


@pytest.fixture
def inputs(command: Command) -> set[Path]:
    files = {"s.yml": STACK, "vars": f"PASSED={MARKER}\n", "web.env": f"KEY={MARKER}\n", "key.pem": MARKER}
    for name, text in files.items():
        Path(name).write_text(text)
    return set(Path().rglob("*"))


def without_values_in_files() -> None:
    """A served session records the requests of clients, and these repeat what the stack's own files set."""
    Path("s.yml").write_text(STACK.replace(MARKER, "plain"))
    Path("web.env").write_text("KEY=plain\n")


def outputs(inputs: set[Path]) -> dict[str, str]:
    return {str(path): path.read_text() for path in Path().rglob("*") if path.is_file() and path not in inputs}


def leaks(texts: dict[str, str]) -> list[str]:
    """Return the names of the texts that have the marker, or a plain hash of it."""
    digest = hashlib.sha256(MARKER.encode()).hexdigest()[:8]
    return [name for name, text in texts.items() if MARKER in text or digest in text]


@pytest.mark.parametrize(
    ("text", "arguments"),
    [
        ("services: {a: {image: 'a b', environment: [A=$PASSWORD]}}", f"--env PASSWORD={MARKER}"),
        ("services: {a: {image: a, command: run $PASSWORD}}", f'--env PASSWORD="{MARKER}\'"'),
        ("services: {a: {image: 'a b'}}", f"--set services.a.environment.A={MARKER} --set env.B={MARKER}"),
        ("services: {a: {image: 'a b'}}", f"--set 'services.a.environment=[A={MARKER}]'"),
        ("services: {a: {image: 'a b'}}", f"--set 'services.a={{environment: {{A: {MARKER}}}}}'"),
        ("services: {a: {image: a}}", f"--set 'services.a.environment.A=[{MARKER}'"),
        ("services: {a: {image: a}}", f"--set services.b.environment.A={MARKER}"),
        ("services: {a: {image: a}}", f"--env ={MARKER}"),
        ("services: {a: {image: a}}", "--env-file lines.env"),
        ("services: {a: {image: a}}", "--env-file returns.env"),
        ("services: {a: {image: a, env_file: lines.env}}", ""),
    ],
)
def test_no_error_has_a_hidden_value(command: Command, text: str, arguments: str) -> None:
    Path("s.yml").write_text(text)
    Path("lines.env").write_text(f'A="two\n{MARKER} lines"\n')
    Path("returns.env").write_bytes(f"A={MARKER}\rB=1\r".encode())

    code, out, err = command(f"run s.yml {arguments}")

    assert code == 2, err
    assert MARKER not in out + err, err


def test_the_report_of_a_bug_has_no_hidden_value(
    command: Command, inputs: set[Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(RunSpec, "load", lambda spec: 1 / 0)

    err = command(f"run s.yml {GIVEN} --env=MORE={MARKER}").err

    assert "--env PASSWORD " in err
    assert "--env=MORE" in err
    assert MARKER not in err


def test_a_printed_command_has_the_values_of_only_those_variables_that_decide_the_run(inputs: set[Path]) -> None:
    Path("more.yml").write_text("services: {db: {labels: [x-sim.start=$START], deploy: {replicas: $N}}}")
    env = {"PASSWORD": MARKER, "TAG": "1.4", "START": "2s", "N": 1, "UNUSED": MARKER, "EMPTY": ""}

    again = RunSpec("s.yml").adding(env=env, over="more.yml").command()

    assert again.removeprefix("swarmsim run s.yml --env ").split(" --env ") == [
        "PASSWORD", "TAG=1.4", "START=2s", "N=1", "UNUSED", "EMPTY= -c more.yml",
    ]  # fmt: skip


@pytest.mark.parametrize("in_shell", [False, True])
def test_a_printed_command_repeats_the_run_with_or_without_the_value(
    command: Command, inputs: set[Path], monkeypatch: pytest.MonkeyPatch, in_shell: bool
) -> None:
    monkeypatch.setenv("PASSWORD", MARKER) if in_shell else monkeypatch.delenv("PASSWORD", raising=False)
    first = command(f"run s.yml {GIVEN} --env TAG=2 --out '' --trace first").out

    second = command(f"{first.splitlines()[-2].removeprefix('again: swarmsim ')} --out '' --trace second").out

    assert Path("first").read_text().splitlines()[1:-1] == Path("second").read_text().splitlines()[1:-1]
    assert ("the shell does not set PASSWORD" in second) == (not in_shell)


def test_a_name_without_a_value_reads_only_that_variable_of_the_shell(
    inputs: set[Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PASSWORD", MARKER)
    monkeypatch.setenv("TAG", "9")

    container = swarmsim.load("s.yml", env=["PASSWORD"]).services["s_web"].task.container

    assert (container.args[-1], container.image) == (MARKER, "web:1")


def test_a_variable_that_decides_the_run_gets_no_placeholder(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("TAG", raising=False)

    code, _, err = command("validate needs-tag.yml --env TAG")

    assert code == 2
    assert "write --env TAG=VALUE" in err


def test_a_trace_shows_that_a_hidden_value_changed_but_does_not_depend_on_the_value(command: Command) -> None:
    Path("old.yml").write_text("services: {a: {image: a, environment: [P=$OLD]}}")
    Path("new.yml").write_text("services: {a: {image: a, environment: [P=$NEW]}}")

    def digest(old: str, new: str) -> str:
        options = {"managers": 1, "workers": 0, "deploy": "new.yml@5s", "env": {"OLD": old, "NEW": new}}
        return swarmsim.run(swarmsim.load("old.yml", **options)).digest

    assert digest("a", "b") == digest("c", "d") != digest("a", "a")


def test_a_session_of_play_has_no_hidden_value_and_the_same_digest(inputs: set[Path]) -> None:
    session = Session(swarmsim.load("s.yml", env={"PASSWORD": MARKER}, managers=1, workers=1))
    answer = session.handle({"op": "advance", "to": 5_000_000})

    Path("saved.yaml").write_text(saved_file(session))

    assert leaks({"answer": json.dumps(answer), "file": saved_file(session)}) == []
    assert swarmsim.run("saved.yaml").digest == played_out(session).digest


def test_a_saved_cluster_has_no_hidden_value(inputs: set[Path]) -> None:
    swarmsim.Cluster(scenario="s.yml", env={"PASSWORD": MARKER}).save("saved.yaml")

    assert "PASSWORD: HIDDEN_PASSWORD" in Path("saved.yaml").read_text()


@pytest.mark.slow
def test_a_served_session_has_no_hidden_value_that_a_client_sent_back(inputs: set[Path]) -> None:
    import docker

    without_values_in_files()
    with ServedSwarm(swarmsim.load("s.yml", env={"PASSWORD": f"two {MARKER}"})) as swarm:
        swarm.settle()
        client = docker.DockerClient(swarm.docker_host())
        service = client.services.get("s_web")
        assert (
            f"URL=postgres://app:two {MARKER}@db/app" in service.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]
        )
        service.scale(2)
        client.close()
        swarm.settle()
        digest = swarm.save("saved.yaml")
        report = swarm.report("failed.yaml")

    assert leaks({"report": report, **outputs(inputs)}) == []
    assert swarmsim.run("saved.yaml").digest == digest


@pytest.mark.slow
def test_a_log_resumes_only_with_the_same_hidden_values(command: Command, inputs: set[Path]) -> None:
    line = "sweep s.yml --managers 1 --workers 1 --seeds 1 --jobs 1 --out '' --log l --env PASSWORD="
    command(f"{line}one")

    same, changed = command(f"{line}one"), command(f"{line}two")

    assert "1 taken from l" in same.out
    assert changed.code == 2
    assert "a change to the value of a variable" in changed.err


@pytest.mark.slow
def test_a_log_with_values_and_plain_hashes_still_matches(command: Command, inputs: set[Path]) -> None:
    line = "sweep s.yml --managers 1 --workers 1 --seeds 1 --jobs 1 --out '' --log l --env PASSWORD="
    command(f"{line}one")
    header, *records = map(json.loads, Path("l").read_text().splitlines())
    header["subject"]["variants"][0]["env"] = {"PASSWORD": "one"}
    header["inputs"] = fingerprint([RunSpec("s.yml").adding(env="PASSWORD=one").load])._asdict()
    Path("l").write_text("".join(f"{json.dumps(item)}\n" for item in (header, *records)))

    same, changed = command(f"{line}one"), command(f"{line}two")

    assert "1 taken from l" in same.out
    assert changed.code == 2


@pytest.mark.slow
def test_a_log_with_the_values_of_its_scenario_and_slow_hashes_still_matches(command: Command) -> None:
    data = {"cluster": {"managers": 1}, "services": {"a": {"image": "a", "environment": {"A": MARKER}}}}
    Path("s.yaml").write_text(json.dumps(data))
    line = "sweep s.yaml --seeds 1 --jobs 1 --out '' --log l"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("swarmsim.tools.sweep.grid.without_variables", lambda data, file: data)  # as up to 0.12.0
        command(line)
    assert MARKER in Path("l").read_text()

    assert "1 taken from l" in command(line).out


@pytest.mark.slow
def test_saved_requests_replay_the_same_run_without_any_value(inputs: set[Path]) -> None:
    """The first request only sends the stack's values back, so it replaces no task. The others change them."""
    import docker

    stack = STACK.replace("secrets: [key]", "configs: [key]").replace("\nsecrets:", "\nconfigs:")
    Path("s.yml").write_text(stack.replace("token=", "a token=").replace("== w1", "== m1"))
    with ServedSwarm(swarmsim.load("s.yml", env={"PASSWORD": MARKER}, managers=1, workers=0)) as swarm:
        client = docker.DockerClient(swarm.docker_host())
        swarm.settle()
        client.services.get("s_web").scale(2)
        for value in (f"{MARKER}1", f"{MARKER}1", f"{MARKER}2"):
            swarm.settle()
            client.services.get("s_web").update(env=[f"KEY={value}"])
        client.secrets.create(name="new", data=MARKER)
        client.nodes.list()[0].update({"Role": "manager", "Availability": "active", "Labels": {"zone": "a"}})
        client.services.create("a", name="a", constraints=["node.labels.zone==a"])
        (config,) = send(swarm, "GET /configs").data
        update = f"POST /configs/{config['ID']}/update?version={config['Version']['Index']}"
        assert send(swarm, update, config["Spec"]).status == 200
        client.close()
        digest = swarm.settle().digest
        swarm.report("failed.yaml")
        swarm.save("named.yaml")

    assert leaks(outputs(inputs)) == ["named.yaml"]
    assert swarmsim.run("failed.yaml").digest == swarmsim.run("named.yaml").digest == digest


@pytest.mark.slow
def test_a_saved_request_is_still_refused_without_its_invalid_value(command: Command) -> None:
    with ServedSwarm(managers=1, workers=0) as swarm:
        container = {"Image": "a", "Env": ["A={{.Unknown}}" + MARKER]}
        assert send(swarm, "POST /services/create", {"TaskTemplate": {"ContainerSpec": container}}).status == 400
        swarm.settle()
        swarm.report("failed.yaml")

    assert leaks(outputs(set())) == []
    assert swarmsim.run("failed.yaml").passed


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no permission bits")
@pytest.mark.slow
def test_only_its_owner_can_read_a_session(command: Command) -> None:
    Path("served.yaml").touch()
    Path("served.yaml").chmod(0o644)

    command("serve --managers 1 --workers 0 -o served.yaml -- true")
    swarmsim.Cluster(managers=1).save("cluster.yaml")
    with ServedSwarm(managers=1, workers=0) as swarm:
        swarm.save("fixture.yaml")

    assert {Path(name).stat().st_mode & 0o777 for name in ("served.yaml", "cluster.yaml", "fixture.yaml")} == {0o600}


def test_a_saved_failure_keeps_what_decides_its_run(inputs: set[Path]) -> None:
    own = {"image": "postgres", "labels": {"max": "5"}, "environment": ["PGDATA=/data", "A=one"]}
    data = {
        "stack": "s.yml",
        "env": {"TAG": "2", "PASSWORD": MARKER},
        "services": {"own": own},
        "timeline": [{"at": "5s", "update": "own", "environment": {"A": "two"}}],
    }

    assert without_variables(data, "s.yaml") == {
        "stack": "s.yml",
        "env": {"TAG": "2", "PASSWORD": "HIDDEN_PASSWORD"},
        "services": {"own": {**own, "environment": ["PGDATA=/data", "A=HIDDEN_A"]}},
        "timeline": [{"at": "5s", "update": "own", "environment": {"A": "HIDDEN_A_2"}}],
    }
