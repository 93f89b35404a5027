"""A remedy states what else it starts, and is not blamed for what happens without it."""

from __future__ import annotations

import pytest

from .conftest import Answer, Ask
from .dumps import CRASHES, DATABASE, on, reserving, save_dump

ON_W1, LABEL = "node.hostname == w1", "node.labels.fast == true"
ROLLBACK = "docker service rollback shop_db"


def costs(answer: Answer, command: str) -> list[str]:
    [step] = (step for step in answer.problem["next"] if command in step["command"])
    return [cost["rule"] for cost in step["costs"]]


def test_a_node_on_which_a_database_has_only_crashed_does_not_have_its_data(ask: Ask) -> None:
    moved = DATABASE | on("node.hostname == w2") | {"image": "postgres:15.9", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1)}, {"db": moved}, after="2m")

    ran = ask("why dump.json db --json")

    assert "data is on w2" not in ran.text
    assert ROLLBACK in ran.commands


@pytest.mark.parametrize("replicas", [1, 2])
def test_a_rollback_to_several_replicas_of_a_database_has_a_cost(ask: Ask, replicas: int) -> None:
    broken = DATABASE | on(ON_W1) | {"image": "postgres:15.9", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1, replicas=replicas)}, {"db": broken})

    assert ("split-data" in costs(ask("why dump.json db --json"), ROLLBACK)) is (replicas == 2)


def test_scaling_a_database_down_to_its_running_replica_is_free(ask: Ask) -> None:
    placement = {"constraints": [ON_W1], "max_replicas_per_node": 1}
    save_dump({"db": DATABASE | {"deploy": {"replicas": 2, "placement": placement}}})

    assert costs(ask("why dump.json db --json"), "scale shop_db=1") == []


@pytest.mark.parametrize("replicas", [0, 1])
def test_starting_a_database_on_the_volume_of_a_running_one_has_a_cost(ask: Ask, replicas: int) -> None:
    save_dump({"db": DATABASE | on(LABEL), "old": DATABASE | on(ON_W1, replicas=replicas)})

    assert costs(ask("why dump.json db --json"), "--label-add") == ["two-writers"] * replicas


def test_a_label_that_lets_an_update_go_on_names_the_new_version(ask: Ask) -> None:
    save_dump({"app": on(ON_W1)}, {"app": on(ON_W1, LABEL) | {"image": "app:2"}})

    assert "New tasks run app:2 instead of app:1" in ask("why dump.json app").text


def test_the_failing_update_of_another_service_does_not_rule_a_remedy_out(ask: Ask) -> None:
    other = reserving("10M", replicas=4, update_config={"failure_action": "continue", "delay": "20s"})
    db, broken = reserving("10M"), {"image": "app:2", "x-sim": CRASHES}
    save_dump({"db": db, "other": other}, {"db": db | broken, "other": other | broken})

    assert ROLLBACK in ask("why dump.json db --json").commands
