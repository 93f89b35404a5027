"""The recipes pass, and so does the README's scenario. The examples in the README's table are valid."""

import re
from pathlib import Path

import pytest

import swarmsim

ROOT = Path(__file__).parents[2]
YAML = re.compile(r"^```yaml\n(.*?)^```$", re.DOTALL | re.MULTILINE)
README = (ROOT / "README.md").read_text(encoding="utf-8")
PAGE = (ROOT / "docs/recipes.md").read_text(encoding="utf-8")
BEGINNING, *ENDINGS = YAML.findall(PAGE)
RECIPES = dict(zip(re.findall(r"^### (.*)", PAGE, re.MULTILINE), ENDINGS, strict=True))
#: For each row of the README's table, the rest of a scenario in which its examples replace `%`.
ROWS = {
    "Node faults": "timeline: [{at: 5s, stop_engine: m1}, {at: 10s, %}]",
    "Network faults": "timeline: [{at: 5s, stop_engine: m1}, {at: 10s, %}]",
    "Container faults": "timeline: [{at: 10s, %}]",
    "Service commands": "timeline: [{at: 10s, %}]",
    "Node commands": "timeline: [{at: 10s, %}]",
    "Refused commands": "timeline: [{at: 10s, drain: w2, %}]",
    "Conditions for `service: web`": "expect: [{service: web, %}]",
    "Conditions for `node: m2`": "expect: [{node: m2, %}]",
    "Leader conditions": "expect: [{%}]",
    "Times": "timeline: [{at: 10s, crash: w1}]\nexpect: [{service: web, running: 6, %}]",
    "Settings in `cluster`": "",
}


def load(text: str, folder: Path) -> swarmsim.Scenario:
    path = folder / "recipe.yaml"
    path.write_text(text, encoding="utf-8")
    return swarmsim.load(path)


@pytest.mark.parametrize("title", RECIPES)
def test_a_recipe_passes_without_warnings(title: str, tmp_path: Path) -> None:
    result = swarmsim.run(load(BEGINNING + RECIPES[title], tmp_path))

    assert result.state == "PASS"
    assert not [*result.scenario.warnings, *result.unused]


@pytest.mark.parametrize("fault", ["crash", "partition"])
@pytest.mark.parametrize(("limit", "state"), [("30s", "PASS"), ("10s", "FAIL")])
def test_the_readmes_scenario_judges_either_fault_by_its_recovery(
    fault: str, limit: str, state: str, tmp_path: Path
) -> None:
    text = YAML.findall(README)[0].replace("crash", fault).replace("30s", limit)

    assert swarmsim.run(load(text, tmp_path)).state == state


@pytest.mark.parametrize("topic", ROWS)
def test_the_examples_in_the_readmes_table_load(topic: str, tmp_path: Path) -> None:
    (row,) = re.findall(rf"^\| {topic} \|(.*)", README, re.MULTILINE)
    examples = [code for code in re.findall(r"`(.*?)`", row) if ": " in code]

    assert examples
    for example in examples:
        text = BEGINNING + ROWS[topic] if ROWS[topic] else "cluster: {managers: 3, workers: 3, %}"
        load(text.replace("%", example), tmp_path)


def test_the_readmes_examples_for_events_load_together(tmp_path: Path) -> None:
    (row,) = re.findall(r"^\| \[Events\](.*)", README, re.MULTILINE)
    count, until, moment = (code for code in re.findall(r"`(.*?)`", row) if ": " in code)

    scenario = load(f"{BEGINNING}timeline: [{moment}]\nexpect: [{{{count}, {until}}}]", tmp_path)

    assert scenario.timeline[0].names_moment
