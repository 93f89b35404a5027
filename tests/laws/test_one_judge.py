"""`run`, `plan` and `survive` find the same lasting harm, however the service was created."""

import json
import shlex
import shutil
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.harms import HarmKind
from swarmsim.analysis.checks.verdict import HARM
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.advice.survive.conftest import in_process, without_fixes
from tests.support import nightly
from tests.support.command import Command

__all__ = ["in_process", "without_fixes"]
pytestmark = pytest.mark.usefixtures("in_process", "without_fixes")

Keys = dict[str, Any]
CASES = range(300)
RENAMED_WITH_A_GUESSED_ROLE = 94
OPTIONS = "--stack s --managers 1 --workers 2 --json report.json"
VOLUMES = {"one": {}, "two": {}, "nfs": {"driver_opts": {"type": "nfs", "o": "addr=10.0.0.9", "device": ":/rows"}}}
#: An image, its data folder, its next major version, and further keys.
PROGRAMS: list[tuple[str, str, str, Keys]] = [
    ("postgres:16", "/var/lib/postgresql/data", "postgres:17", {}),
    ("mysql:8.0", "/var/lib/mysql", "mysql:5.7", {}),
    ("redis:7", "/data", "redis:8", {"command": ["redis-server", "--appendonly", "yes"]}),
    ("redis:7", "/data", "redis:8", {}),
    ("vaultwarden/server:1", "/data", "vaultwarden/server:2", {}),
    ("acme/shop:1", "/app/uploads", "acme/shop:2", {"ports": ["80:80"]}),
    ("acme/worker:1", "/var/cache/jobs", "acme/worker:2", {"command": ["celery", "worker"]}),
]
ABOUT_DATA = {kind.value for kind in HarmKind if kind.is_about_data}
#: The findings of `plan` and `survive` that state harm to data.
DATA_FINDINGS = {"empty-volume", "split-data", "two-writers", "stale-writer"}


def pin(node: str) -> Keys:
    return {"constraints": [f"node.hostname == {node}"]}


def service(rng: Random, may_leave_its_data: bool) -> Keys:
    image, folder, _, keys = rng.choice(PROGRAMS)
    source = rng.choice(["one", "one", "one", "nfs", "/srv/rows", ""])
    is_pinned = rng.random() < 0.6 or (source not in ("nfs", "") and not may_leave_its_data)
    deploy = {
        "replicas": rng.choice([1, 1, 1, 1, 2]),
        "placement": pin("w1") if is_pinned else {"constraints": ["node.role == worker"]},
        "update_config": {"order": rng.choice(["stop-first", "stop-first", "stop-first", "start-first"])},
        "restart_policy": {"condition": rng.choice(["any", "any", "any", "on-failure", "none"])},
    }
    return {"image": image, "volumes": [f"{source}:{folder}"] if source else [], "deploy": deploy, **keys}


def changed(old: Keys, rng: Random) -> Keys:
    """Return the services of the next release, which replaces every container."""
    new = deepcopy(old) | {"environment": {"RELEASE": "2"}}
    _, folder, next_major, _ = next(program for program in PROGRAMS if program[0] == old["image"])
    changes = [
        {},
        {"image": next_major},
        {"volumes": [f"two:{folder}"]},
        {"volumes": [f"{mount}:ro" for mount in old["volumes"]]},
        {"deploy": new["deploy"] | {"placement": pin("w2")}},
        {"deploy": new["deploy"] | {"replicas": 2}},
    ]
    new |= rng.choice(changes)
    return rng.choice([{"db": new}, {"db": new}, {"db": new}, {"store": new}, {"db": old, "copy": new}])


def write(name: str, services: Keys) -> None:
    Path(name).write_text(json.dumps({"services": services, "volumes": VOLUMES}))


def report(command: Command, line: str) -> Keys:
    assert command(f"{line} {OPTIONS}").code in (0, 1)
    return dict(json.loads(Path("report.json").read_text()))


def harm_in(run: Keys) -> set[str]:
    """Return the kinds of the lasting harm in a report of `run`."""
    return {finding["kind"] for finding in run["findings"]} & {kind.value for kind in HarmKind}


@pytest.mark.parametrize("seed", [RENAMED_WITH_A_GUESSED_ROLE, *nightly.first(12, CASES)])
def test_a_plan_has_the_harm_of_its_deploy(seed: int, command: Command) -> None:
    rng = Random(seed)
    while True:  # so that all harm is that of the deploy
        write("old.yml", {"db": (old := service(rng, may_leave_its_data=False))})
        if report(command, f"run old.yml --out= --seed {seed}")["state"] == "PASS":
            break
    write("new.yml", changed(old, rng))

    run = report(command, f"run old.yml --deploy new.yml@30s --out= --seed {seed}")
    plan = report(command, f"plan new.yml --from old.yml --jobs 1 --seeds {seed}..{seed}")

    errors = {finding["rule"] for finding in plan["findings"] if finding["level"] == "error"}
    assert plan["state"] == run["state"]
    if run["state"] == "FAIL":
        assert bool(errors & DATA_FINDINGS) == bool(harm_in(run) & ABOUT_DATA)
        assert ("no-start" in errors) == ("no-start" in harm_in(run))


@pytest.mark.parametrize("seed", nightly.first(12, CASES))
def test_survive_has_the_harm_of_its_failure(seed: int, command: Command) -> None:
    rng = Random(seed)
    failure = rng.choice(["off:w1", "off:w2", "gone:w1", "drain:w1", "isolate:w1", "reboots", "update"])
    write("stack.yml", {"db": service(rng, may_leave_its_data=failure != "update")})

    run = report(command, f"run stack.yml --failure {failure} --out= --seed {seed}")
    survive = report(command, f"survive stack.yml --failure {failure} --jobs 1 --seeds {seed}..{seed}")

    errors = {finding["cause"] for finding in survive["findings"] if finding["fails"]}
    if failure == "gone:w1" and survive["state"] == "PASS" and not harm_in(run) & ABOUT_DATA:
        ended = report(command, f"run stack.yml --failure off:w1 --out= --seed {seed}")
        assert {finding["kind"] for finding in ended["findings"]} <= ABOUT_DATA
    else:
        assert survive["state"] == run["state"]
    if run["state"] == "FAIL":
        assert bool(errors & DATA_FINDINGS) == bool(harm_in(run) & ABOUT_DATA)


def create_command(keys: Keys) -> str:
    deploy = keys["deploy"]
    options = [f"--replicas={deploy['replicas']}", f"--constraint={deploy['placement']['constraints'][0]}"]
    options += [f"--restart-condition={deploy['restart_policy']['condition']}"]
    options += [f"--publish={port}" for port in keys.get("ports", ())]
    for source, target in (mount.split(":") for mount in keys["volumes"]):
        options.append(f"--mount=type={'bind' if '/' in source else 'volume'},source={source},target={target}")
    return shlex.join(["docker", "service", "create", "-d", "--name=db", *options, keys["image"], *keys["command"]])


def harm_of(result: swarmsim.Result) -> set[tuple[str, tuple[str, ...]]]:
    verdicts = (verdict for verdict in result.verdicts if verdict.name == HARM)
    return {(str(verdict.state), tuple(problem.kind for problem in verdict.violations)) for verdict in verdicts}


@pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")
@pytest.mark.parametrize("seed", nightly.first(3, CASES))
def test_harm_does_not_depend_on_how_a_service_was_created(seed: int) -> None:
    rng = Random(seed)
    keys = {"command": []} | service(rng, may_leave_its_data=False)
    keys["volumes"] = [mount.replace("nfs:", "one:") for mount in keys["volumes"]]
    keys["deploy"]["placement"] = pin("w1")  # the scheduler's ties depend on the instant
    fault, target = rng.choice([("kill", "db.1"), ("crash", "w1"), ("stop_engine", "w1")])
    length = {} if fault == "kill" else {"for": "30s"}
    nodes = {"managers": 1, "workers": 2}

    timeline = [{"at": "20s", fault: target, **length}]
    in_file = swarmsim.run(
        swarmsim.Scenario(cluster=nodes, services={"db": keys}, volumes=VOLUMES, timeline=timeline), seed=seed
    )
    cluster = swarmsim.Cluster(seed=seed, **nodes)
    cluster.create("db", **keys)
    cluster.run_for("20s")
    cluster.do(fault, target, **length)
    cluster.run_for("10m")
    with ServedSwarm(seed=seed, **nodes) as served:
        assert served.run(create_command(keys)).returncode == 0
        served.inject(fault, target, **length)
        served.step("10m")
        from_docker = served.settle()

    assert harm_of(in_file) == harm_of(cluster.result()) == harm_of(from_docker)
