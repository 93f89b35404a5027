"""A small scenario for each way in which a run can end, with its whole report.

`task transitions` and `secrets stay` fail only if swarmsim itself is broken, so their own tests write traces by hand.
"""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import swarmsim
from tests.support.command import Command


class Case(NamedTuple):
    verdict: str  # the start of its name
    state: str
    keys: dict[str, Any]  # of the scenario, beside those of `BASE`


def web(**keys: Any) -> dict[str, Any]:
    return {"services": {"web": {"image": "web:1", "deploy": {"replicas": 2}, **keys}}}


def expecting(**expectation: Any) -> dict[str, Any]:
    return {"expect": [{"service": "web", **expectation}]}


ZONES = {"m1": {"labels": {"zone": "a"}}, "w1": {"labels": {"zone": "b"}}}
BASE = {"cluster": {"managers": 1, "workers": 1, "nodes": ZONES}, **web()}
CRASH = {"timeline": [{"at": "10s", "crash": "w1", "name": "outage"}]}
KILL = {"timeline": [{"at": "10s", "kill": "web.1", "name": "outage"}]}
GLOBAL = web(deploy={"mode": "global"})
NO_NODE = web(deploy={"placement": {"constraints": ["node.labels.zone == c"]}})
NEVER = {"when": {"service": "web", "running": 5}, "kill": "web.1"}
CASES = {
    "restored": Case("web restored", "PASS", CRASH | expecting(restored_within="1m")),
    "restored-late": Case("web restored", "FAIL", CRASH | expecting(restored_within="5s")),
    "restored-late-after": Case("web restored", "FAIL", CRASH | expecting(restored_within="5s", after="outage")),
    "restored-cut-short": Case("web restored", "UNKNOWN", CRASH | expecting(restored_within="1m") | {"stop_at": "15s"}),
    "never-placed": Case("web restored", "FAIL", NO_NODE | CRASH | expecting(restored_within="1m")),
    "global-lost": Case("web restored", "FAIL", GLOBAL | CRASH | expecting(restored_within="1m")),
    "global-caveat": Case("all services", "PASS", GLOBAL | CRASH | {"expect": [{"restored_within": "1m"}]}),
    "nodes": Case("web", "FAIL", expecting(running=2, nodes="zone=a")),
    "per": Case("web", "FAIL", CRASH | expecting(running="1..", per="zone")),
    "no-node": Case("convergence", "FAIL", NO_NODE),
    "too-short": Case("convergence", "UNKNOWN", CRASH | {"duration": "12s"}),
    "left-empty": Case("harm", "FAIL", KILL | web(deploy={"restart_policy": {"condition": "none"}})),
    "no-leader": Case("convergence", "FAIL", {"cluster": {"managers": 2}, "timeline": [{"at": "10s", "crash": "m2"}]}),
    "never-fired": Case("timeline", "UNKNOWN", {"timeline": [NEVER]}),
    "not-refused": Case("timeline", "FAIL", {"timeline": [{"at": "10s", "drain": "w1", "refused": "no"}]}),
    "applications": Case("applications", "FAIL", {"timeline": [{"at": "10s", "unhealthy": "web.1"}]}),
    "command": Case("command", "UNKNOWN", {"command": {"run": ["sh", "release.sh"]}}),
    "invariants": Case("invariants", "FAIL", KILL | {"checks": "invariants", "without": ["restart-delay"]}),
    "strict": Case("strict", "FAIL", GLOBAL | CRASH | {"expect": [{"restored_within": "1m"}], "strict": True}),
    "misspelt": Case(
        "timeline", "UNKNOWN", {"timeline": [], "cluster": {"managers": 1, "images": {"wbe:1": "missing"}}}
    ),
}
SHIPPED = {"one-vote": "raft safety", "eavesdropper": "nothing in clear"}


@pytest.mark.usefixtures("stopped_clock")
@pytest.mark.parametrize("name", CASES)
def test_the_verdict_is_reported(name: str, command: Command, golden: Callable[[str, str], None]) -> None:
    case = CASES[name]
    Path("case.yaml").write_text(json.dumps(BASE | case.keys))

    verdicts = swarmsim.run("case.yaml").verdicts
    ran = command("run case.yaml --out ''")

    assert case.state in [verdict.state for verdict in verdicts if verdict.name.startswith(case.verdict)]
    assert (ran.code == 0) == (case.state == "PASS")
    golden(f"verdicts/{name}.txt", ran.out)


def test_a_failure_case_has_a_verdict_of_its_own(command: Command) -> None:
    db = "{image: 'postgres:16', volumes: ['rows:/var/lib/postgresql/data']}"  # it only may move to the other node
    Path("site.yml").write_text(f"services: {{db: {db}}}\nvolumes: {{rows: {{}}}}")

    ran = command("run site.yml --managers 1 --workers 1 --failure update --out ''")

    assert ran.code == 1
    assert "FAIL: survives update" in ran.out


@pytest.mark.parametrize(("example", "check"), SHIPPED.items())
def test_an_example_that_expects_a_check_to_fail_passes(example: str, check: str, command: Command) -> None:
    ran = command(f"run {example} --out ''")

    assert ran.code == 0
    assert re.search(f"^PASS +the check `{check}` was violated, as expected", ran.out, re.MULTILINE), ran.text
