"""Every form of variable interpolation, as observed with the real client 28.2.2."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from swarmsim.api.specs import Replicated
from swarmsim.scenario.compose import interpolation
from swarmsim.scenario.compose.interpolation import interpolate, substitute
from tests.scenario.compose.stack import error_text, load, one, problems, text_of

ENV = {"S": "sv", "E": "", "s": "small", "R": "4", "T": "true"}

#: Text -> result. S is `sv`, E is empty, and X and Y are not set.
SUBSTITUTIONS = {
    "$S": "sv",
    "${S}": "sv",
    "$s": "small",
    "$X.y": ".y",
    "http://$X:80/$S": "http://:80/sv",
    "${X}": "",
    "${X:-d}": "d",
    "${X-d}": "d",
    "${E:-d}": "d",
    "${E-d}": "",
    "${S:-d}": "sv",
    "${X:-}": "",
    "${X:-a b}": "a b",
    "${S?no}": "sv",
    "${E?no}": "",
    "$$": "$",
    "$$S": "$S",
    "$$$S": "$sv",
    "$$$$": "$$",
    # A default ends at the first brace.
    "${X:-${Y:-z}}": "${Y:-z}",
    "${X:-a}b}": "ab}",
    "${X:-$$}": "$$",
    "${X:-$S}": "$S",
    # The operators take priority in the order :- - :? ?, regardless of their position in the text.
    "${X-a:-b}": "b",
    "${X:-a-b}": "a-b",
    "${X?a:-b}": "b",
    "${X:?-}": "",
    # Operators also work without braces.
    "$X-b": "b",
    "$S-b": "sv",
    "$X:-y": "y",
    "$S-$S": "sv",
    "$S-a}b$S": "sv}bsv",
    "${S}-b": "sv-b",
    # An error is ignored if a later substitution succeeds.
    "${X:?boom}-${S}": "-sv",
    "${S}${X?x}${S}": "svsv",
    "${X${S}": "{Xsv",
}

REFUSED = {
    "$": "$",
    "${X": "${X",
    "${}": "${}",
    "$1": "$1",
    "${1}": "${1}",
    "$-": "$-",
    "$ {X}": "$ {X}",
    "${S }": "${S }",
    "${X:+y}": "${X:+y}",
    "${S:}": "${S:}",
    "${S:0}": "${S:0}",
    "${S!}": "${S!}",
    "${-x}": "${-x}",
    "${S}$": "${S}$",
    "${X:?boom}": "required variable X is missing a value: boom",
    "${E:?e}": "required variable E is missing a value: e",
    "${X?}": "required variable X is missing a value: ",
    "${S}-${X:?boom}": "required variable X is missing a value: boom",
    "${X:?a}${Y:?b}": "required variable Y is missing a value: b",
}


def replaced(text: str) -> str:
    return substitute(text, ENV, lambda name: None)


@pytest.mark.parametrize("text", SUBSTITUTIONS)
def test_variables_are_substituted(text: str) -> None:
    assert replaced(text) == SUBSTITUTIONS[text]


@pytest.mark.parametrize("text", REFUSED)
def test_an_invalid_substitution_is_rejected(text: str) -> None:
    with pytest.raises(ValueError) as error:
        replaced(text)

    assert str(error.value) == REFUSED[text]


@given(st.text(alphabet="${}:-?SX ab", max_size=30))
def test_any_text_is_substituted_or_rejected_with_a_message(text: str) -> None:
    try:
        replaced(text)
    except ValueError as error:
        assert str(error)


def test_substitution_does_not_take_quadratic_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Looking for a closing brace from every $ takes quadratic time, so it must stop at the last brace of the text."""
    pattern = Mock(wraps=interpolation._VARIABLE)
    monkeypatch.setattr(interpolation, "_VARIABLE", pattern)

    with pytest.raises(ValueError):
        replaced("${S}" + "${a-" * 2_000)

    assert sum(len(call.args[1]) for call in pattern.sub.call_args_list) == len("${S}")


def test_values_are_interpolated_but_keys_are_not() -> None:
    data: dict[str, Any] = {"x-a": ["$S"], "services": {"$S": {"labels": {"$S": "$S"}}}, "version": "$S"}

    result = interpolate(data, ENV, lambda path, text: None, lambda path, name: None)

    assert result == {"x-a": ["sv"], "services": {"$S": {"labels": {"$S": "sv"}}}, "version": "$S"}


def test_errors_show_list_items_as_brackets(tmp_path: Path) -> None:
    assert "for services.a.command.[]: " in error_text(tmp_path, 'command: [a, "${X:?m}"]')


# ---- casts -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("fragment", "part"),
    [
        (
            "deploy: {replicas: '$X'}",
            "error while interpolating services.a.deploy.replicas: failed to cast to expected",
        ),
        ("deploy: {replicas: '$X'}", 'strconv.Atoi: parsing "": invalid syntax'),
        ("deploy: {replicas: '0x10$X'}", 'parsing "0x10": invalid syntax'),
        ("deploy: {replicas: '99999999999999999999$X'}", "value out of range"),
        ("tty: '$R'", "invalid boolean: 4"),
        ("deploy: {update_config: {max_failure_ratio: '$S'}}", 'strconv.ParseFloat: parsing "sv": invalid syntax'),
        # These keys are not cast, so they are refused even if the variable is set.
        ("init: '$T'", "services.a.init must be a boolean"),
        ("deploy: {resources: {limits: {pids: '$R'}}}", "pids must be a integer"),
        ("volumes: [{type: tmpfs, target: /x, tmpfs: {size: '$R'}}]", "size must be a integer"),
    ],
)
def test_a_failed_cast_is_reported(fragment: str, part: str, tmp_path: Path) -> None:
    assert part in error_text(tmp_path, fragment, env=ENV)


def test_a_cast_is_done_only_where_a_variable_was_replaced(tmp_path: Path) -> None:
    assert one(tmp_path, "deploy: {replicas: '${R}'}", env=ENV).mode == Replicated(4)
    assert "must be a integer" in error_text(tmp_path, "deploy: {replicas: '4'}", env=ENV)


@pytest.mark.parametrize("text", ["y", "Yes", "TRUE", "on"])
def test_boolean_variables_accept_several_spellings(text: str, tmp_path: Path) -> None:
    assert one(tmp_path, "read_only: '$B'", env={"B": text}).task.container.options == {"read_only": True}


def test_external_is_cast_to_a_boolean(tmp_path: Path) -> None:
    stack = load(tmp_path, text_of("networks: [n]", "networks: {n: {external: '$T', name: '$S'}}"), env=ENV)

    assert [n.name for n in stack.networks] == ["sv"]


# ---- variables without a value ---------------------------------------------------------------------------


def test_an_unset_variable_is_empty_and_causes_one_warning(tmp_path: Path) -> None:
    """`docker stack deploy` does not warn, but swarmsim does (docs/scenarios.md#services-and-stacks)."""
    stack = load(tmp_path, text_of("hostname: h$X\nuser: $X$E\nworking_dir: ${Y:-/}"), env=ENV)

    assert stack.services[0].task.container.hostname == "h"
    assert [w.split(",")[0] for w in stack.warnings] == ["variable X is not set and defaults to an empty string"]
    assert "0.yml:4" in stack.warnings[0]


def test_the_shell_environment_is_ignored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A run depends on file and seed alone."""
    monkeypatch.setenv("S", "from the shell")

    stack = load(tmp_path, text_of("hostname: h$S\nenvironment: [S]"))

    assert stack.services[0].task.container.hostname == "h"
    assert stack.services[0].task.container.env == ("S",)


def test_a_lone_surrogate_is_refused(tmp_path: Path) -> None:
    reported = problems(tmp_path, text_of('hostname: "\\ud800"'))

    assert len(reported) == 1
