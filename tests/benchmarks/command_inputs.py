"""Generates the files that `command_bench` gives to the commands. The same size always gives the same stack."""

import json
import shutil
from contextlib import chdir
from pathlib import Path
from random import Random
from typing import Any

from tests.advice.why.dumps import CRASHES, Json, Services, save_dump, write_stack
from tests.benchmarks.measuring import ROOT, process_seconds

CLUSTER = {"managers": 3, "workers": 3}
#: Waits for its rollout. If it is killed and run again, its second update overwrites the spec that it rolls back to.
DEPLOY_SCRIPT = """\
docker service update --detach --image s0:2 stack_s0 || exit
for poll in $(seq 12); do
    sleep 5
    case $(docker service inspect --format '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}' stack_s0) in
        completed) exit 0 ;;
        paused) break ;;
    esac
done
docker service rollback --detach stack_s0
exit 1
"""


def service(number: int) -> Json:
    """Return a service that survives any one failure. It may publish a port, and may use an earlier service."""
    rng = Random(number)
    keys: Json = {
        "image": f"app{number}:1",
        "healthcheck": {"test": ["CMD", "check"], "interval": f"{rng.choice((2, 5, 10))}s"},
        "deploy": {
            "replicas": rng.randint(2, 4),
            "update_config": {"order": rng.choice(("start-first", "stop-first")), "delay": f"{rng.randint(0, 5)}s"},
            "resources": {"reservations": {"memory": f"{rng.choice((16, 32, 64))}M"}},
        },
    }
    if rng.random() < 0.3:
        keys["ports"] = [f"{8000 + number}:80"]
    if number and rng.random() < 0.6:
        keys["environment"] = {"API_URL": f"http://s{rng.randrange(number)}:80"}
    return keys


def changed(services: Services, **keys: Any) -> Services:
    """Return the services with a new image and these keys in every third, so that what is wrong grows with the size."""
    return services | {name: services[name] | {"image": f"{name}:2", **keys} for name in list(services)[::3]}


def scenario(services: Services, within: str) -> Json:
    """Return a scenario in which each service must be restored in this time after a worker has crashed."""
    return {
        "cluster": CLUSTER,
        "services": services,
        "timeline": [{"at": "40s", "crash": "w1", "for": "40s"}, {"at": "100s", "crash": "leader", "for": "20s"}],
        "expect": [{"service": name, "restored_within": within, "nothing_happens": True} for name in services],
    }


def calls(services: Services, network: str) -> Json:
    """Return a scenario in which each service needs the first, which is on this network. The others are on `back`."""
    first, *others = services
    callers = {name: services[name] | {"networks": ["back"], "x-sim": {"needs": [first]}} for name in others}
    return {
        "cluster": CLUSTER,
        "networks": {"back": {}, "front": {}},
        "services": {first: services[first] | {"networks": [network]}, **callers},
        "timeline": [{"at": "40s", "crash": "w1", "for": "40s"}],
    }


def lesson(steps: int, leader: str) -> Json:
    """Return a lesson whose steps all claim that this node leads."""
    step = {"text": "Time passes.", "result": "Nothing has changed.", "facts": [{"leader": leader}]}
    return {
        "cluster": {"managers": 5, "probes": "exact", "raft": {"rules": "textbook", "elected": True}},
        "duration": f"{steps}s",
        "x-lesson": {
            "title": "Heartbeats",
            "summary": "A leader stays in office.",
            "view": "raft",
            "steps": [{"title": f"Second {n}", "until": f"{n}s", **step} for n in range(1, steps + 1)],
        },
    }


def write_inputs(folder: Path, size: int) -> None:
    """Write the inputs with this many services, steps or submissions. Those named `bad` get a failing verdict."""
    services = {f"s{number}": service(number) for number in range(size)}
    updated, crashing = changed(services), changed(services, **{"x-sim": CRASHES})
    documents = {
        "good.yaml": scenario(services, "2m"),
        "bad.yaml": scenario(services, "1s"),
        "good-calls.yaml": calls(services, "back"),
        "bad-calls.yaml": calls(services, "front"),
        "good-lesson.yaml": lesson(size, "m1"),
        "bad-lesson.yaml": lesson(size, "m2"),
    }
    with chdir(folder):
        for name, document in documents.items():
            Path(name).write_text(json.dumps(document, indent=1), encoding="utf-8")
        Path("bad.sh").write_text(DEPLOY_SCRIPT, encoding="utf-8")
        write_stack("stack.yml", services)
        write_stack("good-update.yml", updated)
        write_stack("bad-update.yml", crashing)
        write_stack("bad-checks.yml", changed(services, healthcheck={"disable": True}))
        write_stack("bad-keys.yml", changed(services, enviroment={}))
        write_stack(
            "bad-volumes.yml",
            changed(services, image="postgres:16", deploy={}, volumes=["data:/var/lib/postgresql/data"]),
        )
        for name, version in (("good", updated), ("bad", crashing)):
            save_dump(services, version, cluster=CLUSTER, after="2m")
            Path("dump.json").rename(f"{name}-dump.json")
    shutil.copy(ROOT / "tests/lab/raft_solution.py", folder / "good.py")
    process_seconds(["-m", "swarmsim", "run", "good.yaml", "-q", "--trace", "trace.jsonl"], [0], folder)
    process_seconds(["-m", "swarmsim", "lab", "start", "raft", "skeleton"], [0], folder)
    shutil.copy(folder / "skeleton/raft.py", folder / "bad.py")
    for name in ("good", "bad"):
        (folder / f"{name}-class").mkdir()
        for number in range(size):
            shutil.copy(folder / f"{name}.py", folder / f"{name}-class/student{number}.py")
