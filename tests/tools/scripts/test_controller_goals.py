"""`expect` and `when` see the specs that a real controller writes."""

import pytest

from tests.tools.scripts.runs import keys, sh

PROGRAM = """
import docker, time
client = docker.from_env()
client.services.create("docker.io/library/cache", name="cache", labels={"owner": "me"})
client.nodes.get("w1").update({"Role": "worker", "Availability": "drain", "Labels": {"old": "true"}})
time.sleep(9999)
"""


@pytest.mark.slow
def test_a_controller_is_judged_by_the_specs_that_it_writes() -> None:
    met = [
        {"service": "cache", "image": "cache"},
        {"service": "cache", "labels": {"owner": "me"}, "within": "15s", "after": "0s"},
        {"node": "w1", "availability": "drain"},
        {"node": "w1", "labels": {"old": True}},
        {"service": "web", "running": 3},
    ]
    unmet = [
        {"service": "cache", "labels": {"owner": "you"}},
        {"service": "cahce", "labels": {"owner": None}},
        {"service": "cahce", "image": "cache"},
    ]
    entry = {"when": {"service": "cache", "labels": {"owner": "me"}}, "scale": "web", "replicas": 3}

    run = sh(PROGRAM, keys(entry, expect=met + unmet, duration="30s", command={"controller": True}), "python")

    states = {verdict.name: verdict.state for verdict in run.result.verdicts}
    assert [states[e.text] for e in run.result.scenario.expect] == ["PASS"] * 5 + ["FAIL"] * 3
