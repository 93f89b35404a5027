"""A stack with the override of `--fix` loses no protection against the stack without it."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.advice.survive.conftest import write_stack
from tests.support.command import Command

OPTIONS = "--managers 1 --workers 1 --node m1..w1:cpus=4 --stack shop --seeds 1 --jobs 1"
FIRST = {"update_config": {"order": "start-first"}}
WEB = {"image": "nginx:1.27", "ports": ["80:80"]}


@pytest.mark.usefixtures("in_process")
@pytest.mark.parametrize(
    "service",
    [
        {"image": "postgres:16.3", "volumes": ["store:/var/lib/postgresql/data"], "deploy": FIRST},
        {"x-sim": {"role": "singleton"}, "deploy": FIRST},
        WEB | {"deploy": FIRST | {"replicas": 2, "placement": {"max_replicas_per_node": 1}}},
        WEB | {"deploy": FIRST | {"replicas": 2, "resources": {"reservations": {"cpus": "3"}}}},
        WEB | {"deploy": {"restart_policy": {"condition": "none", "max_attempts": 2}}},
    ],
    ids=["database", "singleton", "no-place", "no-cpu", "restarts"],
)
def test_the_override_loses_nothing(service: dict[str, Any], command: Command) -> None:
    file, failures = write_stack({"app": service}), "--failure update --failure oom"
    command(f"survive {file} {OPTIONS} {failures} --fix fixes.yml --baseline known.json --update-baseline")

    planned = command(f"plan {file} -c fixes.yml --from {file} {OPTIONS} --json plan.json")
    compared = command(f"survive {file} -c fixes.yml {OPTIONS} {failures} --baseline known.json")

    assert json.loads(Path("plan.json").read_text())["services"]["app"]["changes"]
    assert compared.code in (0, 1) and "[protection-lost]" not in planned.text + compared.text
