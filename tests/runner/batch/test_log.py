"""`explore --log`: a saved result is used only for the same scenario, files, components and version of swarmsim."""

import json
import shutil
import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.components import BinPack
from swarmsim.components.modules import unload_user_modules
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.explore.search import GeneratedRun, open_log

RELEASED = Path(__file__).parent / "testdata" / "logs"
FILES = {
    "mine.py": """\
import importlib
from parts.base import Base
weights = importlib.import_module("weights")

class Mine(Base):
    def never_called(self):
        from parts import late
""",
    "weights.py": "HEAVY = 1\n",
    "unrelated.py": "",
    "parts/__init__.py": "",
    "parts/late.py": "",
    "parts/index.py": "INDEX = 0\n",
    "parts/base.py": """\
from swarmsim.components import Placement
from .index import INDEX

class Base(Placement):
    def choose(self, task, nodes):
        return nodes[INDEX]
""",
    "shop.yml": "services: {web: {image: nginx, env_file: web.env}}\nsecrets: {key: {file: key.txt}}\n",
    "web.env": "A=1\n",
    "key.txt": "key\n",
    "small.yaml": "cluster: {managers: 1, workers: 1}\nstack: shop.yml\ncomponents: [mine:Mine]\n",
}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    Path("parts").mkdir()
    for name, text in FILES.items():
        Path(name).write_text(text)
    yield
    unload_user_modules()


def saved(*seeds: int) -> list[int]:
    """Save these seeds as a new command would, and return the seeds that were already in the log."""
    unload_user_modules()
    log = open_log("log", swarmsim.load("small.yaml"))
    known = [seed for seed in range(10) if log.get(seed)]
    list(log.save_new(GeneratedRun(RunSpec("small.yaml"), seed) for seed in seeds))
    return known


def append(file: str, text: str) -> None:
    with Path(file).open("a") as out:
        out.write(text)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "named"),
    [
        ("mine.py", "the module `mine`"),
        ("parts/base.py", "the module `parts.base`"),
        ("parts/index.py", "the module `parts.index`"),
        ("parts/late.py", "the module `parts.late`"),
        ("parts/__init__.py", "the module `parts`"),
        ("weights.py", "the module `weights`"),
        ("shop.yml", "shop.yml"),
        ("web.env", "web.env"),
        ("key.txt", "key.txt"),
    ],
)
def test_a_log_is_refused_after_a_change_to_anything_that_the_runs_use(file: str, named: str) -> None:
    saved(1)
    before = Path("log").read_bytes()
    append(file, "# changed\n")

    with pytest.raises(SwarmsimError, match=f"^log: was written before a change to {named};"):
        saved()
    assert Path("log").read_bytes() == before


@pytest.mark.slow
def test_a_log_survives_a_change_to_other_files() -> None:
    saved(1, 2)
    append("unrelated.py", "# changed\n")

    assert saved(2, 3) == [1, 2]
    assert saved() == [1, 2, 3]


def test_a_module_that_changed_after_its_import_is_not_logged_as_the_new_code(monkeypatch: pytest.MonkeyPatch) -> None:
    """swarmsim reloads only the modules that it imported itself."""
    monkeypatch.syspath_prepend(Path.cwd())
    monkeypatch.delitem(sys.modules, "own", raising=False)
    Path("own.py").write_text("from swarmsim.components import BinPack\nclass Own(BinPack): pass\n")
    Path("own.yaml").write_text("cluster: {managers: 1}\ncomponents: [own:Own]\n")
    import_module("own")
    open_log("log", swarmsim.load("own.yaml"))
    append("own.py", "INDEX = 99\n")

    with pytest.raises(SwarmsimError, match=r"own\.py has changed since Python imported it"):
        open_log("other", swarmsim.load("own.yaml"))
    del sys.modules["own"]


def test_a_component_without_a_source_file_cannot_be_logged(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "notebook", type(sys)("notebook"))
    kind = type("Typed", (BinPack,), {"__module__": "notebook"})

    with pytest.raises(SwarmsimError, match="cannot detect changes in `notebook`"):
        open_log("log", swarmsim.Scenario(cluster={"managers": 1}, components=[kind]))


@pytest.mark.slow
def test_results_of_another_version_stay_in_the_file_and_are_not_used(monkeypatch: pytest.MonkeyPatch) -> None:
    saved(1, 2)
    with monkeypatch.context() as patch:
        patch.setattr("swarmsim.runner.batch.log.source_version", lambda: "0.1.0+other")
        assert saved(3) == []
        assert saved() == [3]

    assert saved(4) == [1, 2]
    assert saved() == [1, 2, 4]


@pytest.mark.slow
@pytest.mark.parametrize(("cut", "left"), [(1, [1, 2]), (5, [1])])
def test_a_last_line_that_was_partly_written_costs_at_most_its_run(cut: int, left: list[int]) -> None:
    saved(1, 2)
    Path("log").write_bytes(Path("log").read_bytes()[:-cut])

    assert saved(3) == left
    assert saved() == [*left, 3]


@pytest.mark.slow
@pytest.mark.parametrize("text", ["notes", "notes\n", '{"seq": 1}\n', "[1]\n", "\n\nnotes"])
def test_a_file_that_is_not_a_log_is_left_alone(text: str) -> None:
    Path("log").write_text(text)

    with pytest.raises(SwarmsimError, match="is not a swarmsim log"):
        saved()
    assert Path("log").read_text() == text


@pytest.mark.slow
def test_damaged_line_is_reported_with_its_number() -> None:
    saved(1)
    append("log", '{"seed": \n{"seed": 2, "wrong": []}\n')

    with pytest.raises(SwarmsimError, match=r"^log:3: "):
        saved()


@pytest.mark.slow
def test_logged_results_are_counted_separately_from_new_runs(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["explore", "--seeds", "2", "--log", "log"]) == 0
    assert "from log" not in capsys.readouterr().out

    assert app.main(["explore", "--seeds", "2..3", "--log", "log"]) == 0
    assert " · 1 taken from log · 1 run in " in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("log", "options", "code", "message"),
    [
        ("generated.jsonl", [], 0, "2 results from another version of swarmsim (none failed)"),
        ("shop.jsonl", ["shop.yml", "--without", "persist-log"], 1, "3 results from another version of swarmsim"),
    ],
)
def test_old_format_log_keeps_its_lines_and_its_runs_are_repeated(
    log: str, options: list[str], code: int, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    shutil.copytree(RELEASED, ".", dirs_exist_ok=True)
    old = Path(log).read_text()

    assert app.main(["explore", *options, "--seeds", "2", "--log", log]) == code

    out = capsys.readouterr().out
    assert message in out
    assert "taken from" not in out
    assert Path(log).read_text().startswith(old)
    _header, record = Path(log).read_text().removeprefix(old).splitlines()
    assert json.loads(record)["seed"] == 2


def test_old_format_log_opens_although_the_assumed_nodes_have_changed() -> None:
    shutil.copytree(RELEASED, ".", dirs_exist_ok=True)
    log = Path("shop.jsonl")
    log.write_text(log.read_text().replace('"nodes": {}', '"nodes": {"w2": {"labels": {"disk": "ssd"}}}'))
    base = swarmsim.load("shop.yml").but(without=["persist-log"])

    assert len(open_log("shop.jsonl", base).outdated) == 3


def test_old_format_log_is_refused_for_another_scenario() -> None:
    shutil.copy(RELEASED / "shop.jsonl", "log")

    with pytest.raises(SwarmsimError, match="was written for another scenario"):
        open_log("log", None)
