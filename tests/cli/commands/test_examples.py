"""The examples work outside a clone: by their names, and as copies that `swarmsim examples` makes."""

import runpy
import sys
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.scenario.files import shipped
from tests.support.shipped import example_scenarios


@pytest.fixture(autouse=True)
def empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_all_scenarios_and_notebooks_are_copied_with_their_side_files() -> None:
    assert app.main(["examples", "my demo"]) == 0

    copied = {path.relative_to("my demo") for path in Path("my demo").rglob("*") if path.is_file()}
    expected = [*(shipped.FOLDER / "scenarios").rglob("*.*"), *(shipped.FOLDER / "notebooks").glob("*.ipynb")]
    scripts = [
        Path("examples", name) for name in ("autoscaler.py", "deploy-script/deploy.sh", "deploy-script/test_deploy.py")
    ]
    scripts += [Path("examples", name) for name in ("switch.py", "switch.yaml", "scaler.py", "scaler.yaml")]
    scripts += [Path("examples/labs", name) for name in ("setup.sh", "run_autograder", "classroom.yml")]
    assert copied == {*(path.relative_to(shipped.FOLDER) for path in expected), *scripts}
    assert all((Path("my demo") / path).read_bytes() == (shipped.FOLDER / path).read_bytes() for path in copied)


def test_an_edited_copy_is_kept_and_a_deleted_copy_is_restored(capsys: pytest.CaptureFixture[str]) -> None:
    app.main(["examples", "."])
    Path("scenarios/drain.yaml").write_text("mine", encoding="utf-8")
    Path("scenarios/scale.yaml").unlink()
    capsys.readouterr()

    assert app.main(["examples", "."]) == 0

    assert Path("scenarios/drain.yaml").read_text(encoding="utf-8") == "mine"
    assert Path("scenarios/scale.yaml").is_file()
    out = capsys.readouterr().out
    assert "copied 1 file to ." in out
    assert "kept your version of ./scenarios/drain.yaml" in out


@pytest.mark.parametrize("in_the_way", ["demo", "demo/notebooks"])
def test_nothing_is_copied_if_a_file_is_in_the_way(in_the_way: str, capsys: pytest.CaptureFixture[str]) -> None:
    Path(in_the_way).parent.mkdir(exist_ok=True)
    Path(in_the_way).write_text("mine", encoding="utf-8")

    assert app.main(["examples", "demo"]) == 2

    assert in_the_way in capsys.readouterr().err
    assert [path.as_posix() for path in Path().rglob("*") if path.is_file()] == [in_the_way]


def test_the_autoscaler_follows_the_load_and_its_export_repeats_the_run(capsys: pytest.CaptureFixture[str]) -> None:
    runpy.run_path(str(shipped.FOLDER / "examples" / "autoscaler.py"))

    out = capsys.readouterr().out
    assert out.index("scale to 8") < out.index("scale to 2")
    assert out.count("is off for 20 s") == 2
    assert out.endswith("PASS with 2 containers\nsame digest: True\n")


def test_every_listed_name_resolves_to_its_scenario() -> None:
    paths = example_scenarios()

    assert [shipped.resolve_file(path.stem) for path in paths] == list(map(str, paths))
    assert swarmsim.load("voting-app").expect


def test_a_shared_name_resolves_to_the_stack_file_if_the_command_needs_one(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["validate", "voting-app"]) == 0
    assert app.main(["run", "voting-app", "--stand-in", "--quiet", "--out", ""]) == 0
    app.main(["survive", "voting-app", "--stand-in", "--failure", "deploy", "--seeds", "1", "--jobs", "1"])

    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("command", "hint"),
    [
        ("run scenarios/worker-crash.yaml", "write `worker-crash`, or copy the examples here"),
        ("survive scenarios/shop.yml", "write `shop`"),
        ("why shop.yml web", "write `shop`"),
        ("test scenarios", "`swarmsim examples .`"),
        ("validate scenarios/ablation", "`swarmsim examples .`"),
        ("explore worker-crsh", "did you mean the example `worker-crash`?"),
    ],
)
def test_a_missing_path_of_an_example_gets_a_hint(command: str, hint: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(command.split()) == 2

    assert hint in capsys.readouterr().err


@pytest.mark.slow
def test_the_report_on_the_voting_app_is_short_and_says_what_pass_means(capsys: pytest.CaptureFixture[str]) -> None:
    accept = "--set=services.worker.x-sim.accept=restart-policy"  # its `max_attempts` can be used up
    assert app.main(["survive", "voting-app", "--stand-in", accept, "--seeds", "1", "--jobs", "1"]) == 0

    lines = capsys.readouterr().out.splitlines()
    assert len(lines) <= 60
    assert sum(line.startswith("warning[") for line in lines) == 2
    assert lines[-2].startswith("A PASS means")


@pytest.mark.parametrize("installed", [True, False])
def test_the_hint_to_install_jupyterlab_appears_only_if_it_is_missing(
    installed: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    if installed:
        (tmp_path / "jupyterlab.py").touch()
        monkeypatch.syspath_prepend(tmp_path)
    else:
        monkeypatch.setitem(sys.modules, "jupyterlab", None)

    assert app.main(["examples", "demo"]) == 0

    line = capsys.readouterr().out.splitlines()[-1]
    assert line.startswith("  jupyter lab demo")
    assert ("# needs: " in line) is not installed
