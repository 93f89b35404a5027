"""Tests of deploy.sh against a simulated swarm. Run `pytest` in this folder; it needs the docker CLI.

The second test fails, because the script has a bug: it reports success after Swarm has rolled the update back. To fix
it, make the script exit with 1 when the state is `rollback_completed`.
"""

import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).with_name("deploy.sh")

# Containers of shop:broken exit with code 1 two seconds after they start.
pytestmark = pytest.mark.swarmsim(workers=2, speed=20, images={"shop:broken": {"run": "2s", "exit": 1}})


@pytest.fixture(autouse=True)
def shop(docker_swarm):
    """DOCKER_HOST points to the simulated swarm for as long as a test uses `docker_swarm`."""
    create = "docker service create --detach --name shop --replicas 3 --update-failure-action rollback shop:1"
    subprocess.run(create.split(), check=True)
    docker_swarm.step("30s")


def deploy(image):
    return subprocess.run(["sh", SCRIPT, "shop", image], timeout=120, check=False).returncode == 0


def test_a_deploy_works_after_a_worker_has_crashed(docker_swarm):
    docker_swarm.inject("crash", "w1", for_="30s")
    docker_swarm.step("2m")

    assert deploy("shop:2")

    assert docker_swarm.settle().passed
    assert docker_swarm.running("shop") == ["shop:2"] * 3


def test_success_means_that_the_new_image_runs(docker_swarm):
    reported_success = deploy("shop:broken")

    assert reported_success == (docker_swarm.running("shop") == ["shop:broken"] * 3), docker_swarm.running("shop")
