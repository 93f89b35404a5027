"""The last check of a scenario that is saved without being asked for."""

from typing import Any

import pytest

from swarmsim.scenario.saved_failures import without_variables


def saved_service(value: str, **keys: Any) -> Any:
    service = {"image": "postgres", "environment": {"A": "$PASSWORD"}, **keys}
    return without_variables({"env": {"PASSWORD": value}, "services": {"db": service}}, "s.yaml")["services"]["db"]


@pytest.mark.parametrize("value", ["hunter2", "902741", "10.9.8.7", 'a"b\\c'])
def test_a_hidden_value_is_replaced_in_commands_and_labels(value: str) -> None:
    service = saved_service(value, command=f"serve -p {value}", labels={"token": value, "max": "5"})

    assert service["command"] == "serve -p HIDDEN_PASSWORD"
    assert service["labels"] == {"token": "HIDDEN_PASSWORD", "max": "5"}


@pytest.mark.parametrize("value", ["postgres", "yes"])
def test_a_word_that_the_run_needs_stays_although_a_hidden_variable_has_it(value: str) -> None:
    service = saved_service(value, command="postgres --appendonly yes")

    assert (service["image"], service["command"]) == ("postgres", "postgres --appendonly yes")
