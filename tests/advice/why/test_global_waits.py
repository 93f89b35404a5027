"""The client waits for each node that keeps an up-to-date task of a global service, even a stopped one."""

import shutil
import subprocess
from typing import Any

import pytest

from .conftest import Ask
from .dumps import NODES, W1_OFF, host_port, on, rewrite, save_dump, write_stack

AGENT = on("node.labels.agent == yes", mode="global")
CLUSTER = {**NODES, "nodes": {name: {"labels": {"agent": "yes"}} for name in ("m1", "w1", "w2")}}
NEW_IMAGE, PORT, OTHER_PORT = AGENT | {"image": "agent:2"}, AGENT | host_port(80), AGENT | host_port(81)
DRAIN = [{"at": "10s", "drain": "w1"}]
#: The versions that were deployed, the timeline, the new version, and what the client does.
CASES: dict[str, tuple[list[Any], list[Any], Any, str]] = {
    "drained": ([AGENT], DRAIN, AGENT, "waits forever"),
    "down": ([AGENT], W1_OFF, AGENT, "waits forever"),
    "label changed": ([AGENT], [{"at": "10s", "label": "w1", "labels": {"agent": "no"}}], AGENT, "waits forever"),
    "with a port": ([PORT], DRAIN, PORT, "waits forever"),
    "wider placement": ([AGENT], DRAIN, on(mode="global"), "waits forever"),
    "back at the stopped version": ([AGENT, NEW_IMAGE, AGENT], DRAIN, AGENT, "waits forever"),
    "after a new port": ([PORT, OTHER_PORT], DRAIN, OTHER_PORT, "may wait forever"),
    "new image": ([AGENT], DRAIN, NEW_IMAGE, "exits with 0"),
    "after a new image": ([AGENT, NEW_IMAGE], DRAIN, NEW_IMAGE, "exits with 0"),
    "node excluded": ([AGENT], DRAIN, on("node.hostname != w1", mode="global"), "exits with 0"),
    "active again": ([AGENT], [*DRAIN, {"at": "20s", "activate": "w1"}], AGENT, "exits with 0"),
    "replicated": ([on(replicas=3)], DRAIN, on(replicas=3), "exits with 0"),
}


def assert_client(ask: Ask, start: str, new: Any, ending: str) -> None:
    ran = ask(f"plan {write_stack('new.yml', {'agent': new})} {start} --stack shop --seeds 1 --jobs 1 --json")

    waits = "forever" in ending
    assert ending in ran.data["docker_client"]
    assert (ran.data["docker_exit_code"] is None, "client-waits" in ran.rules("warning")) == (waits, waits)


@pytest.mark.parametrize("case", CASES)
def test_the_plan_knows_for_which_nodes_the_client_waits(ask: Ask, case: str) -> None:
    versions, timeline, new, ending = CASES[case]
    save_dump(*({"agent": version} for version in versions), timeline=timeline, cluster=CLUSTER)

    assert_client(ask, "--from dump.json", new, ending)


@pytest.mark.parametrize(("timeline", "ending"), [(DRAIN, "may wait forever"), ([], "exits with 0")])
def test_a_drained_node_may_have_a_task_that_the_dump_lacks(ask: Ask, timeline: list[Any], ending: str) -> None:
    rewrite(save_dump({"agent": AGENT}, timeline=timeline, cluster=CLUSTER) | {"tasks": []})

    assert_client(ask, "--from dump.json", AGENT, ending)


@pytest.mark.parametrize(("availability", "ending"), [("drain", "may wait forever"), ("active", "exits with 0")])
def test_files_do_not_show_whether_a_drained_node_has_a_task(ask: Ask, availability: str, ending: str) -> None:
    agent = on(mode="global")
    nodes = f"--managers 1 --workers 2 --set cluster.nodes.w1.availability={availability}"

    assert_client(ask, f"--from {write_stack('old.yml', {'agent': agent})} {nodes}", agent, ending)


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")
@pytest.mark.swarmsim(managers=1, workers=1)
@pytest.mark.parametrize(("fix", "code"), [("true", 124), ("docker service update --force s_agent", 0)])
@pytest.mark.usefixtures("command")  # for an empty folder
def test_a_forced_update_ends_the_wait_of_the_real_client(docker_swarm: Any, fix: str, code: int) -> None:
    deploy = f"docker stack deploy -c {write_stack('s.yml', {'agent': on(mode='global')})} --detach=false s"
    script = f"{deploy}; docker node update --availability drain w1; sleep 30; {fix}; timeout 60 {deploy}"

    assert subprocess.run(["bash", "-ec", script], capture_output=True, check=False).returncode == code
