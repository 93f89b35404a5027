"""A saved test passes when a broken service is repaired, and fails when anything gets worse."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario, load
from swarmsim.tools.play import saved_test
from .test_saved_test import Keys, save


def service(constraint: str = "node.role == worker", x_sim: Keys | None = None, **deploy: Any) -> Keys:
    return {"image": "web:1", "deploy": {"placement": {"constraints": [constraint]}, **deploy}, "x-sim": x_sim or {}}


ON_W1, ON_W2, NOWHERE = (f"node.hostname == {name}" for name in ("w1", "w2", "w9"))
CRASH = {"crash": "w1"}
NO_RESTART: Keys = {"restart_policy": {"condition": "none"}}
SPREAD: Keys = {"placement": {"max_replicas_per_node": 1}}
JOB: Keys = {"x_sim": {"run": "2s"}, "mode": "replicated-job"}
#: The action, and the service as it was played, repaired, and made worse.
CASES = {
    "down": (CRASH, service(ON_W1), service(), service(NOWHERE)),
    "moved away": (CRASH, service(ON_W1), service(ON_W2), None),
    "not restarted": (CRASH, service(ON_W1, **NO_RESTART), service(), service(NOWHERE)),
    "degraded": (CRASH, service(replicas=3, **SPREAD), service(replicas=3), service(ON_W1, replicas=3)),
    "global": (CRASH, service(mode="global"), service(replicas=2), service(ON_W1, replicas=2)),
    "crash loop": (CRASH, service(x_sim={"run": "0.5s", "exit": 1}), service(ON_W2), service(NOWHERE)),
    "never started": (CRASH, service(NOWHERE), service(ON_W2), None),
    "job": (CRASH, service(NOWHERE, **JOB), service(ON_W2, **JOB), None),
    "paused update": (
        {"update": "web", "image": "web:2"},
        service(replicas=2),
        service(replicas=2, update_config={"failure_action": "rollback"}),
        service(replicas=2, update_config={"parallelism": 2}),
    ),
}
OLD_HEADER = """\
# Played by hand.
# With every seed, web does not recover; the test accepts that.
# Saved by swarmsim 0.6.0: scenario.
"""
OLD_KEYS = """\
stack: a.yml
cluster: {managers: 1, workers: 2}
timeline: [{at: 20s, crash: w1, live: true}]
expect: [{service: web, running: 0}, {convergence: waived}]
strict: true
"""


@pytest.fixture(autouse=True)
def one_seed_in_a_folder(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(saved_test, "SEEDS", range(1, 2))
    monkeypatch.chdir(tmp_path)


def play(action: Keys, **services: Keys) -> str:
    Path("a.yml").write_text(json.dumps({"services": services}))
    cluster = {"managers": 1, "workers": 2, "images": {"web:2": "missing"} if "update" in action else {}}
    data = {"cluster": cluster, "stack": "a.yml", "timeline": [{"at": "20s", "live": True, **action}]}
    return save(Scenario.from_data(data, "played.yaml"), ["a.yml"]).file


def failures(test: str, **services: Keys) -> str:
    Path("a.yml").write_text(json.dumps({"services": services}))
    Path("test.yaml").write_text(test)
    return "\n".join(verdict.seen for verdict in run(load("test.yaml"), 1).verdicts if not verdict.passed)


@pytest.mark.parametrize("case", CASES)
def test_a_repair_passes_and_more_harm_fails(case: str) -> None:
    action, played, repaired, worse = CASES[case]
    test = play(action, web=played)

    assert ("strict: true" in test) == (case != "paused update")
    assert "# Run: swarmsim test swarm-test.yaml --seeds 1..1\n" in test
    assert not failures(test, web=played)
    assert not failures(test, web=repaired, new=service())
    assert "a_new" in failures(test, web=played, new=service(NOWHERE))
    assert worse is None or failures(test, web=worse)


@pytest.mark.parametrize("accept", [{}, {"accept": "no-route"}])
def test_harm_that_no_expectation_accepts_is_accepted_for_its_service_only(accept: Keys) -> None:
    db = {"image": "postgres:16", "x-sim": accept}
    copies = db | {"deploy": {"replicas": 2}}
    test = play({"scale": "db", "replicas": 2}, db=db)

    assert "`accept: split-data` for db" in test
    assert not failures(test, db=db)
    assert failures(test, db=db, new=copies)


def test_a_leader_that_stays_frozen_is_accepted() -> None:
    assert not failures(play({"freeze": "m1"}, web=service()), web=service())


def test_only_the_clients_that_failed_with_a_broken_service_may_fail() -> None:
    client = service(ON_W2, {"needs": {"db": "fail"}})
    test = play(CRASH, db=service(ON_W1), web=client)

    assert not failures(test, db=service(ON_W1), web=client)
    assert not failures(test, db=service(), web=client)
    assert failures(test, db=service(ON_W1), web=client, new=client)


def test_a_test_of_an_earlier_release_accepts_a_repair_but_no_new_broken_service() -> None:
    test = OLD_HEADER + OLD_KEYS

    assert not failures(test, web=service(ON_W1))
    assert not failures(test, web=service(ON_W2))
    assert "a_new" in failures(test, web=service(ON_W1), new=service(NOWHERE))


def test_a_handwritten_count_is_exact_and_its_waiver_covers_all_services() -> None:
    assert failures(OLD_KEYS, web=service())
    assert not failures(OLD_KEYS, web=service(ON_W1), new=service(NOWHERE))


@pytest.mark.parametrize(("value", "names"), [("20s", ["web"]), ("waived", ["wbe"]), ("waived", None)])
def test_only_a_waiver_lists_services_and_they_must_exist(value: str, names: Any) -> None:
    with pytest.raises(ScenarioError, match="services"):
        Scenario(
            cluster={"managers": 1}, services={"web": service()}, expect=[{"convergence": value, "services": names}]
        )
