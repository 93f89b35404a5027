"""Functions that the tests of user's commands share."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.scripts.runs import run_command

SCRIPTS = Path(__file__).with_name("scripts")
UPDATE = "docker service update -d --image shop:2 web"
needs_new_bash = pytest.mark.skipif(
    subprocess.call(["bash", "-c", "((BASH_VERSINFO * 100 + BASH_VERSINFO[1] < 501))"]) == 0, reason="needs bash 5.1"
)
CRASHING = {"shop:2": {"run": "2s", "exit": 1}}


def keys(*timeline: dict[str, Any], deploy: dict[str, Any] | None = None, **more: Any) -> dict[str, Any]:
    web = {"image": "shop:1", "deploy": {"replicas": 2, **(deploy or {})}}
    return {"cluster": {"managers": 1, "workers": 1}, "services": {"web": web}, "timeline": list(timeline), **more}


def sh(script: str, scenario: dict[str, Any] | None = None, shell: str = "sh") -> CommandRun:
    program = sys.executable if shell == "python" else shell
    return run_command(swarmsim.Scenario(**scenario or keys()), 1, [program, "-c", script])


def printed_command(output: str) -> str:
    return next(line for line in reversed(output.splitlines()) if ".yaml" in line and " -- " in line).split(
        "swarmsim "
    )[1]
