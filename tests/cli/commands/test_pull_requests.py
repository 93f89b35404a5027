"""The GitHub workflows and the pre-commit hook of docs/ci.md work as they are printed."""

import json
import os
import re
import shlex
import shutil
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from swarmsim.cli import app
from tests.support.plan_tutorial import FENCED, follow_tutorial, shell

pytestmark = pytest.mark.skipif(not (shutil.which("git") and shutil.which("bash")), reason="needs git and bash")

ROOT = Path(__file__).parents[3]
TUTORIAL = (ROOT / "docs" / "first-plan.md").read_text(encoding="utf-8")
BEFORE_THE_FIX = TUTORIAL.partition("Apply the fix")[0]


def shown_yaml(page: str, key: str) -> Any:
    """Return the only YAML block of the page that has this key."""
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    (block,) = (block for language, block in FENCED.findall(text) if language == "yaml" and f"{key}:\n" in block)
    return YAML(typ="safe").load(block)


STEPS = {step.get("name") or step["uses"]: step for step in shown_yaml("ci.md", "plan")["jobs"]["plan"]["steps"]}


def run_step(name: str, folder: Path, **variables: str) -> int:
    """Run a step in `folder/checkout`. `gh` is a stub that logs its arguments, and prints the variable `IDS`."""
    stubs = f"""
        swarmsim() {{ {shlex.quote(sys.executable)} -m swarmsim "$@"; }}
        gh() {{ echo "$*" >> "$RUNNER_TEMP/gh.log"; echo "$IDS"; }}
    """
    variables |= STEPS[name].get("env", {}) | {"NUMBER": "7", "GITHUB_REPOSITORY": "us/shop", "GITHUB_BASE_REF": "main"}
    variables |= {name: os.fspath(folder / name) for name in ("GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY")}
    script = stubs + STEPS[name]["run"]
    return shell(script, folder / "checkout", check=False, RUNNER_TEMP=str(folder), **variables).returncode


def check_out_pull_request(folder: Path, tutorial: str, edit: str) -> None:
    """Merge the reader's branch, and fetch that commit as actions/checkout does: shallow, and without branches."""
    (folder / "origin").mkdir()
    follow_tutorial(tutorial, folder / "origin")
    script = f"""
        {edit}
        git commit --all -m Upgrade
        git switch --detach main
        git merge --no-ff --no-edit upgrade
        git init ../checkout
        cd ../checkout
        git fetch --depth {STEPS["actions/checkout@v7"]["with"]["fetch-depth"]} ../origin HEAD
        git switch --detach FETCH_HEAD
    """
    shell(script, folder / "origin")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tutorial", "edit", "code", "heading", "rules"),
    [
        pytest.param(TUTORIAL, "", 0, "## PASS", [], id="safe"),
        pytest.param(BEFORE_THE_FIX, "", 1, "## FAIL", ["empty-volume"], id="harmful"),
        pytest.param(TUTORIAL, "echo 'typo: [' >> shop.yml", 2, "## ERROR", None, id="invalid"),
    ],
)
def test_the_workflow_has_the_exit_code_of_the_plan_and_always_a_summary(
    tutorial: str, edit: str, code: int, heading: str, rules: list[str] | None, tmp_path: Path
) -> None:
    check_out_pull_request(tmp_path, tutorial, edit)

    assert [run_step(name, tmp_path) for name in ("Plan", "Summary")] == [code, 0]

    assert (tmp_path / "GITHUB_STEP_SUMMARY").read_text(encoding="utf-8").startswith(heading)
    assert (tmp_path / "GITHUB_OUTPUT").exists() == (rules is not None)
    if rules is not None:
        (run,) = json.loads((tmp_path / "plan.sarif").read_bytes())["runs"]
        assert [result["ruleId"] for result in run["results"]] == rules


@pytest.mark.parametrize(
    ("ids", "expected"),
    [
        ("", "POST repos/us/shop/issues/7/comments "),
        ("12", "PATCH repos/us/shop/issues/comments/12 "),
        ("12\n34", "PATCH repos/us/shop/issues/comments/12 "),
    ],
)
def test_the_workflow_updates_its_comment_if_there_is_one(ids: str, expected: str, tmp_path: Path) -> None:
    (tmp_path / "checkout").mkdir()
    (tmp_path / "plan.md").write_text("## PASS\n", encoding="utf-8")

    assert run_step("Comment", tmp_path, IDS=ids) == 0

    _, write = (tmp_path / "gh.log").read_text(encoding="utf-8").splitlines()
    assert expected in write
    assert (tmp_path / "comment.md").read_text(encoding="utf-8") == f"{STEPS['Comment']['env']['MARKER']}\n## PASS\n"


def test_the_workflow_publishes_a_plan_that_failed_and_keeps_the_failure() -> None:
    later = list(STEPS.values())[list(STEPS).index("Plan") + 1 :]

    assert [step["if"].startswith("${{ !cancelled()") for step in later] == [True] * 3
    assert not [step for step in STEPS.values() if "continue-on-error" in step]


def test_the_workflow_expands_no_expression_in_a_script() -> None:
    assert not [name for name, step in STEPS.items() if "${{" in step.get("run", "")]


def test_the_hook_and_the_workflows_for_users_ask_for_the_python_that_swarmsim_needs() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    version = project["requires-python"].removeprefix(">=")
    (hook,) = YAML(typ="safe").load(ROOT / ".pre-commit-hooks.yaml")
    classroom = YAML(typ="safe").load(ROOT / "examples/labs/classroom.yml")

    assert hook["language_version"] == f"python{version}"
    for workflow in (shown_yaml("ci.md", "plan"), classroom):
        (job,) = workflow["jobs"].values()
        assert [step["with"]["python-version"] for step in job["steps"] if "setup-python" in str(step)] == [version]


def test_all_workflows_use_the_same_version_of_an_action() -> None:
    files = (".github/workflows/ci.yml", "docs/ci.md", "examples/labs/classroom.yml")
    text = "".join((ROOT / name).read_text(encoding="utf-8") for name in files)
    uses = set(re.findall(r"uses: (\S+)@(\S+)", text))

    assert len(uses) == len(dict(uses))


@pytest.mark.parametrize(("tutorial", "code"), [(TUTORIAL, 0), (BEFORE_THE_FIX, 1)], ids=["safe", "harmful"])
def test_the_hook_stops_only_a_harmful_commit(
    tutorial: str, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (hook,) = YAML(typ="safe").load(ROOT / ".pre-commit-hooks.yaml")
    (settings,) = shown_yaml("ci.md", "repos")["repos"][0]["hooks"]
    follow_tutorial(tutorial, tmp_path)
    monkeypatch.chdir(tmp_path)
    program, *arguments = shlex.split(hook["entry"])

    assert (program, settings["id"], hook["pass_filenames"]) == ("swarmsim", hook["id"], False)
    assert app.main([*arguments, *settings["args"], "--jobs", "1"]) == code
