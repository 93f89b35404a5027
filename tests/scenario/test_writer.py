"""A scenario with overrides is the same in a worker process, after `but`, and in a saved file."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import swarmsim
from swarmsim.components import BinPack
from swarmsim.scenario.compose import parse_yaml
from swarmsim.scenario.files.writer import as_file, as_flow, relocate_paths
from swarmsim.scenario.loader import Scenario, load

SCENARIO = """\
cluster: {managers: 1, workers: 2}
stack: stacks/shop.yml
services: {web: {env_file: [web.env]}}
configs: {site: {file: web.env}}
without: [orphaning]
timeline: [{at: 10s, crash: w1}, {at: crash + 30s, deploy: stacks/shop.yml}]
duration: 60s
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("stacks").mkdir()
    Path("out").mkdir()
    Path("stacks/shop.yml").write_text("services: {web: {image: nginx, deploy: {replicas: 3}}, db: {image: redis}}")
    Path("web.env").write_text("A=1")
    Path("crash.yaml").write_text(SCENARIO)


@pytest.mark.slow
@pytest.mark.parametrize("override", ["off", "on", "missing", "component", "entry"])
def test_every_override_is_kept_by_but_and_by_a_saved_file(override: str) -> None:
    plain = load("crash.yaml")
    scenario = load("crash.yaml", [{"at": "20s", "crash": "w2"}] if override == "entry" else [])
    scenario.switch(["restart-delay"] * (override == "off"), ["orphaning"] * (override == "on"))
    scenario.mark_missing(["redis"] * (override == "missing"))
    scenario = scenario.using([BinPack] * (override == "component"))

    Path("saved.yaml").write_text(as_file(scenario.data, ["two\nlines"]))

    def seen(variant: Scenario) -> object:
        return swarmsim.run(variant).digest, variant.without

    assert seen(scenario) != seen(plain)
    assert seen(scenario) == seen(scenario.but()) == seen(scenario.then([])) == seen(load("saved.yaml"))


def test_a_scenario_saved_in_another_folder_finds_its_files() -> None:
    """The trace differs only in the path by which a `deploy` names its file."""
    scenario = load("crash.yaml")

    Path("out/saved.yaml").write_text(as_file(relocate_paths(scenario.data, scenario.file, "out/saved.yaml"), []))

    lines = [line.replace("../stacks/", "stacks/") for line in swarmsim.run("out/saved.yaml").trace.lines()]
    assert lines == list(swarmsim.run(scenario).trace.lines())


def test_overrides_made_in_python_are_in_the_command_that_repeats_the_run() -> None:
    scenario = load("crash.yaml")
    scenario.switch(["restart-delay"], ["orphaning"])

    assert swarmsim.run(scenario).again == "swarmsim run crash.yaml --without restart-delay --with orphaning --seed 1"


@given(st.text() | st.sampled_from(["no", "~", "1e3", "a: b", "\x85", "\u2028", "\ufeff"]))
@pytest.mark.slow
def test_any_text_is_read_back_as_it_was_written(text: str) -> None:
    assert parse_yaml(f"key: {as_flow([text])}", file="saved", version="1.2")[0] == {"key": [text]}
