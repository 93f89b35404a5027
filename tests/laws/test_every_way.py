"""Every way to run a file agrees: `run`, `test`, `sweep`, `shrink`, the pytest plugin and Python.

Not every way takes every option. `sweep` is made strict with `--set strict=true`, and pytest has no `--failure`.
"""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.scenario.options.overrides import Overrides
from tests.support import nightly
from tests.support.command import Command
from . import runbooks

Keys = dict[str, Any]
FILE = "case.yaml"
OTHER_SERVICES: list[Keys] = [
    {"image": "agent:1", "deploy": {"mode": "global"}},
    {"image": "job:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "8s"}},
    {"image": "postgres:16"},
    {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]},
    {"image": "app:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}},
    {"image": "app:1", "deploy": {"restart_policy": {"condition": "none"}}},
]
FAILURES = ["update", "gone:m1", "gone:w1", "off:w1", "drain:w1", "isolate:w1", "missing-image", "oom", "power"]


def random_stack(random: Random) -> Keys:
    deploy = {"replicas": random.randint(1, 3), "update_config": {"delay": random.choice(["0s", "10s", "90s"])}}
    web = {"image": "web:1", "deploy": deploy, "ports": ["80:80"]}
    return {"services": {"web": web, "other": random.choice(OTHER_SERVICES)}, "volumes": {"data": {}}}


def random_entry(random: Random) -> Keys:
    node = random.choice(["w1", "w2", "one of workers", "m1", "node running web.1"])
    length = random.choice(["10ms", "3s", "20s"])
    actions: list[Keys] = [
        {"crash": node},
        {"crash": node, "for": length},
        {"stop_engine": node, "for": length},
        {"crash": "workers", "for": length, "parallel": 1, "every": "25s"},
        {"partition": node, "for": length},
        {"partition": node, "for": length, "port": random.choice([2377, 4789, 7946])},
        {"partition": "w1", "peers": "w2", "for": length},
        {"kill": "one of web", "times": 2, "every": "8s"},
        {"drain": node},
        {"update": "web", "image": "web:2"},
    ]
    return {"at": f"steady + {random.randint(1, 25)}s", **random.choice(actions)}


def random_case(random: Random) -> tuple[Keys, Keys]:
    """Return the keys of a file, and the options with which to run it."""
    stack = random_stack(random)
    cluster = {"managers": random.choice([1, 1, 3]), "workers": 2}
    if random.random() < 0.3:
        failure = {"failure": random.choice(FAILURES)}
        return random.choice([(stack, cluster | failure), (stack | {"cluster": cluster}, failure)])
    expectations = [
        {"service": "web", "running": stack["services"]["web"]["deploy"]["replicas"]},
        {"service": "web", "running": "1..9", "from": "steady"},
        {"service": "web", random.choice(["restored_within", "reachable_within"]): random.choice(["10s", "60s"])},
        {"node": "w1", "state": "ready"},
        runbooks.node_view(random) | random.choice([{}, {"at": "40s"}, {"at": "end"}]),
        random.choice([{}, {"service": "other"}]) | {"uptime": random.choice(["50%", "99%", "100%"])},
    ]
    timeline = [random_entry(random) for _ in range(random.randint(1, 3))]
    if random.random() < 0.4:
        timeline += runbooks.repaired_fault(random, ["m1", "w1", "w2"], f"steady + {random.randint(1, 25)}s")
    keys = {"cluster": cluster, "timeline": timeline, "expect": random.sample(expectations, random.randint(0, 2))}
    return stack | keys, random.choice([{}, {}, {}, {}, {"crash": "w2@12s+5s"}, {"request": "web@2/s"}])


def report_of(command: Command, line: str) -> Any:
    ran = command(f"{line} --json report.json --force")
    assert ran.code in (0, 1), ran.text
    return json.loads(Path("report.json").read_text())


def agreed_state(command: Command, keys: Keys, options: Keys, seed: int, strict: bool) -> str:
    """Run the file in every way, assert that they agree, and return the state."""
    Path(FILE).write_text(json.dumps(keys))
    plain = " ".join([FILE, *Overrides().adding(**options).arguments()])
    arguments = f"{plain} --strict" if strict else plain
    seeds = f"--seeds {seed}..{seed} --jobs 1"
    report = report_of(command, f"run {arguments} --seed {seed} --quiet")
    state = report["state"]
    code = 0 if state == "PASS" else 1

    tested = command(f"test {arguments} {seeds}")  # without `--json`, which would make it simulate gossip
    assert (tested.code, tested.out.split()[1]) == (code, state), "test"

    swept = report_of(command, f"sweep {plain} {seeds} --set strict={json.dumps(strict)} --measure down")
    assert [run["state"] for run in swept["runs"]] == [state], "sweep"

    result = swarmsim.run(swarmsim.load(FILE, **options).but(strict=strict), seed, gossip=False)
    assert (result.state, result.digest) == (state, report["digest"]), "Python"

    shrunk = command(f"shrink {arguments} --seed {seed}")
    assert ("does not fail" in shrunk.err) == (state == "PASS"), "shrink"
    if state != "PASS":
        [again] = re.findall(r"again: swarmsim (.*)", shrunk.out)
        assert report_of(command, f"{again} --quiet")["state"] == state, "the shrunk file"

    if not options:
        flags = ["-p", "swarmsim.pytest_plugin", f"--swarmsim-seeds={seed}..{seed}", "--assert=plain", "-s"]
        flags += ["-p", "no:unraisableexception"]  # it collects the garbage of the outer session, which is slow
        if strict:
            flags.append("--swarmsim-strict")
        assert pytest.main([FILE, *flags]) == code, "pytest"
    return state


@pytest.fixture(autouse=True)
def cheap_tools(monkeypatch: pytest.MonkeyPatch) -> None:
    """Try one smaller scenario, start no processes, load no other plugins and draw no figure."""
    monkeypatch.setattr("swarmsim.tools.explore.shrink.MAX_RUNS", 2)
    monkeypatch.setattr(ParallelMap, "_new_pool", lambda self, _: ThreadPoolExecutor(1, initializer=self.prepare))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setattr("swarmsim.cli.commands.sweep.figure_path", lambda *_: None)


@pytest.mark.parametrize("seed", nightly.first(6, runbooks.seeds(1001)[1:]))
def test_every_way_to_run_a_file_agrees(command: Command, seed: int) -> None:
    random = Random(seed)
    keys, options = random_case(random)

    agreed_state(command, keys, options, seed, strict=random.random() < 0.6)


NO_VOLUME = {"services": {"db": {"image": "postgres:16"}}}
VOLUME = {"services": {"db": OTHER_SERVICES[3]}, "volumes": {"data": {}}}


@pytest.mark.parametrize("strict", [False, True])
@pytest.mark.parametrize(
    ("keys", "options", "state"),
    [
        (NO_VOLUME, {"failure": "update"}, "FAIL"),
        (VOLUME, {"managers": 3, "workers": 0, "failure": "gone:m1"}, "FAIL"),
        (VOLUME, {"managers": 1, "workers": 0, "failure": "update"}, "PASS"),
    ],
)
def test_lost_data_fails_in_every_way(command: Command, keys: Keys, options: Keys, state: str, strict: bool) -> None:
    assert agreed_state(command, keys, options, 1, strict) == state


@pytest.mark.parametrize(
    ("faults", "state"),
    [
        ([{"partition": "w1", "peers": "w2", "for": "1ms"}], "PASS"),
        ([{"partition": "w1", "port": 7946, "for": "1ms"}], "UNKNOWN"),
        ([{"partition": "w1", "port": 7946, "for": "1m"}], "PASS"),
        ([{"partition": "w2", "port": 7946, "for": "1m"}], "UNKNOWN"),
        ([{"partition": "w1", "port": 7946, "for": "1m"}, {"crash": "w2", "for": "50s"}], "PASS"),
    ],
)
def test_whether_a_fault_missed_does_not_depend_on_gossip(command: Command, faults: list[Keys], state: str) -> None:
    keys = {
        "cluster": {"managers": 1, "workers": 2},
        "services": {"web": OTHER_SERVICES[4] | {"ports": ["80:80"]}},
        "timeline": [{"at": "steady + 5s", **fault} for fault in faults],
        "expect": [{"service": "web", "running": 1}],
    }

    assert agreed_state(command, keys, {}, 1, strict=True) == state
