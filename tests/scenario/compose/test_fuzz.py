"""Any input yields specs or well-formed problems, and never another exception."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import Stack, load_inline, load_stack
from tests.scenario.compose.mutants import FULL_STACK, JUNK, mutants
from tests.scenario.compose.real_client import STACKS

DATA_SETTINGS = settings(max_examples=100, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
FILE_SETTINGS = settings(DATA_SETTINGS, max_examples=30)  # reading YAML is slow


def assert_well_formed(error: ScenarioError) -> None:
    for problem in error.problems:
        cause, semicolon, advice = problem.text.partition("; ")
        assert cause
        assert (semicolon and advice) or problem.offer, problem
        assert len(problem.text.splitlines()) == 1, problem
        problem.text.encode()
        assert problem.line >= 0


def assert_loads_or_reports(load: Any) -> None:
    try:
        stack: Stack = load()
    except ScenarioError as error:
        assert_well_formed(error)
        return
    for spec in (*stack.services, *stack.networks, *stack.secrets, *stack.configs):
        repr(spec).encode()


@FILE_SETTINGS
@given(data=mutants())
@example(data={"services": {"a": {"image": "i", "ports": [f"{i}-65535" for i in range(1, 50)]}}})
@example(data={"services": {"a": {"image": "\ud800"}}})
@pytest.mark.slow
def test_a_mutated_stack_file_never_crashes_the_loader(data: Any, tmp_path: Path) -> None:
    file = tmp_path / "f.yml"
    file.write_text(json.dumps(data), encoding="utf-8")

    assert_loads_or_reports(lambda: load_stack([str(file)], name="st", env={"X": "x"}, stand_in=True))


@pytest.mark.slow
@FILE_SETTINGS
@given(base=mutants(), over=mutants())
def test_two_mutated_files_never_crash_the_merge(base: Any, over: Any, tmp_path: Path) -> None:
    files = [tmp_path / "a.yml", tmp_path / "b.yml"]
    for file, data in zip(files, (base, over), strict=True):
        file.write_text(json.dumps(data), encoding="utf-8")

    assert_loads_or_reports(lambda: load_stack([str(file) for file in files], name="st", env={"X": "x"}, stand_in=True))


@pytest.mark.slow
@DATA_SETTINGS
@given(data=mutants())
def test_mutated_scenario_sections_never_crash_the_loader(data: Any) -> None:
    """The data comes from Python, so it is not limited to what YAML can express."""
    sections = {key: value for key, value in data.items() if key not in ("version", "x-any")}

    assert_loads_or_reports(lambda: load_inline(sections, file="s.yaml", base=Path("/nowhere"), env={}, stand_in=True))


@pytest.mark.slow
@DATA_SETTINGS
@given(patch=st.dictionaries(st.sampled_from(list(FULL_STACK["services"]["web"])), JUNK, max_size=3))
def test_a_random_update_never_crashes_the_loader(patch: dict[str, Any]) -> None:
    sections = {key: value for key, value in FULL_STACK.items() if key not in ("version", "x-any")}
    stack = load_inline(sections, file="s.yaml", base=Path("/nowhere"), env={}, stand_in=True)

    try:
        repr(stack.update("web", patch)).encode()
    except ScenarioError as error:
        assert_well_formed(error)


@pytest.mark.slow
@FILE_SETTINGS
@given(draw=st.data())
def test_a_file_with_typos_never_crashes_the_loader(draw: st.DataObject, tmp_path: Path) -> None:
    """Characters are dropped, doubled or changed."""
    text = draw.draw(st.sampled_from(TEXTS))
    for _ in range(draw.draw(st.integers(1, 3))):
        at = draw.draw(st.integers(0, len(text) - 1))
        new = draw.draw(st.sampled_from(["", *" \n\t:-[]{}&*!|>'\"%@`#,?$\\\x00ü", text[at] * 2]))
        text = text[:at] + new + text[at + 1 :]
    file = tmp_path / "f.yml"
    file.write_text(text, encoding="utf-8")

    assert_loads_or_reports(lambda: load_stack([str(file)], name="st", env={}, stand_in=True))


TEXTS = [file.read_text() for file in sorted(STACKS.glob("*.yml"))]


def test_the_unmutated_stack_is_valid() -> None:
    """Otherwise the mutants would test very little."""
    sections = {key: value for key, value in FULL_STACK.items() if key not in ("version", "x-any")}

    stack = load_inline(sections, file="s.yaml", base=Path("/nowhere"), env={}, stand_in=True)

    assert [spec.name for spec in stack.services] == ["web", "db"]


@pytest.mark.slow
def test_many_problems_are_collected_quickly() -> None:
    sections = {"services": {"a": {"image": "i", "cap_add": list(range(20_000))}}}

    with pytest.raises(ScenarioError) as error:
        load_inline(sections, file="s.yaml", base=Path(), env={})

    assert len(error.value.problems) == 20_000
