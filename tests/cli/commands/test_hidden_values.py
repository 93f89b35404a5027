"""No output of any command has a value that may be secret, and runs still repeat without that value."""

from __future__ import annotations

import hashlib
import json
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.runner.batch.fingerprint import fingerprint
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.play.session import Session
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.support.command import Command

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
FAILING = "--crash w1@5s --set 'expect=[{service: db, running: 1, after: 10s, within: 5s}]'"
UPDATE = "import docker; docker.from_env().services.get('s_web').force_update()"

#: The arguments with which each command writes all its outputs.
WRITERS = [
    "survive --seeds 1 --jobs 1 --failure gone:w1 --fix fix.yml --baseline b.json --junit j.xml --json j.json "
    "--markdown m.md --sarif s.sarif --html h.html",
    f"run {FAILING} --out '' --record r.jsonl --trace t.jsonl --html h.html --json j.json --junit j.xml",
    "run -o f.svg",
    f"test {FAILING} --jobs 1 --junit j.xml --json j.json --baseline b.json",
    "test --crash w1@5s+20s --crash-points --max-points 2 --jobs 1 --out out --junit j.xml --json j.json "
    "--set 'expect=[{node: m1, running: 1}]'",
    "validate --json j.json --junit j.xml",
    "why web",
    "diff --seed 1 --seed 2 --json j.json",
    "sweep --set services.web.deploy.replicas=1,2 --seeds 1 --jobs 1 -o f.svg --csv c.csv --json j.json --log l",
    "sweep --seeds 1 --jobs 1 --out out",
    "explore --seeds 1..20 --first --jobs 1 --without restart-delay --out out --log l --json j.json --junit j.xml",
    f"shrink {FAILING} -o small.yaml",
    f"shrink {FAILING} --out out/",
    f"serve -o session.yaml -- {shlex.join([sys.executable, '-c', UPDATE])}",
]
#: Options that name a file or folder, but no output.
NOT_OUTPUTS = {"--nodes", "--env-file", "-c", "--socket-dir"}
#: `play` is tested through its session below. `plan` and `why`, whose JSON is for a dump, have their own tests.
TESTED_SEPARATELY = {"play", "plan", "why"}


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


def commands_with_variables(group: Any) -> Iterator[Any]:
    for command in group.commands.values():
        if hasattr(command, "commands"):
            yield from commands_with_variables(command)
        elif any("--env" in option.opts for option in command.params):
            yield command


def test_the_table_has_every_output_of_every_command_that_takes_variables() -> None:
    untested = []
    for command in commands_with_variables(app.root_command()):
        words = {word for line in WRITERS if line.split()[0] == command.name for word in line.split()}
        paths = [option.opts[0] for option in command.params if option.metavar in ("FILE", "DIR")]
        needed = {command.name, *(flag for flag in paths if flag.startswith("-"))} - NOT_OUTPUTS
        if command.name not in TESTED_SEPARATELY:
            untested += [f"{command.name} {word}" for word in sorted(needed - words)]

    assert untested == []


@pytest.mark.parametrize(
    "line",
    [
        line if line[:3] in ("val", "why", "dif", "tes") else pytest.param(line, marks=pytest.mark.slow)
        for line in WRITERS
    ],
    ids=lambda line: line.split()[0],
)
def test_no_output_has_a_hidden_value(command: Command, inputs: set[Path], line: str) -> None:
    name, _, arguments = line.partition(" ")
    if name == "serve":
        without_values_in_files()

    code, out, err = command(f"{name} s.yml {GIVEN} {arguments}")

    written = outputs(inputs)
    assert code in (0, 1), err
    assert leaks({"terminal": out + err, **written}) == []
    assert name != "explore" or any(path.endswith(".yaml") for path in written)
    assert written or name in ("why", "diff")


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

    Path("saved.yaml").write_text(session.as_file())

    assert leaks({"answer": json.dumps(answer), "file": session.as_file()}) == []
    assert swarmsim.run("saved.yaml").digest == session.result.digest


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
