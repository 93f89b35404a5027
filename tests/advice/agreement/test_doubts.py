"""`plan` and `survive` give the same reason why a harm only warns."""

from typing import Any

import pytest

from .conftest import NODES, Change, call

DOUBT = "Its role is a guess. If it must not run twice, write x-sim: {role: singleton}."


@pytest.mark.parametrize("is_declared", [False, True])
@pytest.mark.parametrize(
    ("deploy", "x_sim"),
    [({"update_config": {"order": "start-first"}}, {}), ({}, {"stop": "90s"})],
    ids=["order", "stop"],
)
def test_a_singleton_that_runs_twice_is_an_error_or_has_a_doubt(
    deploy: dict[str, Any], x_sim: dict[str, str], is_declared: bool
) -> None:
    role = {"role": "singleton"} if is_declared else {}
    beat = {"image": "app:1", "command": "celery beat", "stop_grace_period": "2m"}
    Change({**beat, "deploy": deploy, "x-sim": x_sim | role})

    code, text = call(f"survive old.yml --failure update {NODES} --seeds 1 --jobs 1")

    assert f"{'error' if is_declared else 'warning'}[two-instances]" in text
    assert (DOUBT in text) is not is_declared
    assert code == int(is_declared)
