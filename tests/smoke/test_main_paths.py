"""Each command does its main job. A new command needs a line in `MAIN_PATHS`, or a test of its own here."""

import json
import shlex
import sys
from pathlib import Path
from urllib.request import urlopen

import pytest

from swarmsim.analysis.web.html import Extension
from swarmsim.cli.app import all_commands
from swarmsim.lab.page import files
from swarmsim.scenario.files.shipped import FOLDER
from swarmsim.tools.play import site
from swarmsim.tools.play.viewer import Viewer
from tests.cli.commands.conftest import command
from tests.cli.commands.test_every_command import LINES, inputs
from tests.real.task_histories import dump
from tests.support.command import Command
from tests.tools.play.serving import served
from tests.tools.play.test_server import Browser, browser
from tests.tools.serve.clients import TIMEOUT

__all__ = ["browser", "command", "inputs"]

#: The arguments of a command, its exit code, and a part of what it prints.
MAIN_PATHS = {
    "plan": (LINES["plan"][0], 0, "PASS: 1 replaced"),
    "survive": (LINES["survive"][0], 0, "PASS"),
    "run": ("late.yaml", 1, "again: swarmsim run late.yaml"),
    "test": ("app.yml late.yaml -j1", 1, "1 passed"),
    "validate": ("app.yml", 0, "app.yml"),
    "import": ("dump.json", 0, "starts_on"),
    "times": ("dump.json", 0, "x-sim-times:"),
    "why": ("app.yml api", 0, "api"),
    "diff": ("app.yml --seed 1 --seed 2", 1, "differ"),
    "sweep": ("app.yml --seed 1 --set cluster.workers=1,2 -j1", 0, "workers"),
    "replay": ("trace.jsonl", 0, "trace.html"),
    "learn": ("01-elections --check", 0, "PASS"),
    "experiment": ("V2 --runs 5 -j1", 1, "Elections over a WAN"),  # so few runs cannot reproduce it
    "explore": ("--seed 1 -j1", 0, "PASS"),
    "shrink": ("late.yaml", 0, "late.small.yaml"),
    "lab check": (LINES["lab check"][0], 1, "seed 1 passes in 0 of 1 stages"),
    "lab grade": (LINES["lab grade"][0], 1, "0 of 25 points"),
    "new": ("mine.yaml", 0, "mine.yaml"),
    "docs": ("why", 0, "# Find out why"),
    "list": ("scenarios", 0, "worker-crash"),
    "examples": ("copies", 0, "copies"),
    "schema": ("", 0, '"timeline"'),
    "lab start": ("reconciler own", 0, "reconciler.py"),
}
#: These need a server or npm, and have their own tests below.
OTHERS = ("play", "lab play", "serve", "env", "inject", "site")


def test_every_command_has_a_main_path() -> None:
    assert sorted([*MAIN_PATHS, *OTHERS]) == sorted(all_commands())


@pytest.mark.parametrize("name", MAIN_PATHS)
def test_the_main_path_of_a_command_works(command: Command, name: str) -> None:
    arguments, code, text = MAIN_PATHS[name]
    Path("dump.json").write_text(json.dumps(dump("update")))

    done = command(f"{name} {arguments}")

    assert done.code == code, done.err
    assert text in done.out


@pytest.mark.parametrize("line", ["play app.yml", "lab play class/raft.py"])
def test_a_playground_serves_its_page(command: Command, monkeypatch: pytest.MonkeyPatch, line: str) -> None:
    pages = []

    def serve_one_page(session: Viewer, _port: int, _on_ready: object, extension: Extension, *_: object) -> None:
        with served(session, extension) as address, urlopen(address, timeout=TIMEOUT) as answer:
            pages.append(answer.read().decode())

    monkeypatch.setattr("swarmsim.tools.play.server.serve", serve_one_page)

    assert command(f"{line} --no-browser").code == 0
    assert "</html>" in pages[0]


def test_action_changes_the_run_and_appears_in_the_saved_file(browser: Browser) -> None:
    status, answer = browser.send("secret/api", op="act", action={"crash": ["w1", "w2"], "for": "20s"})

    assert (status, len(json.loads(answer)["actions"])) == (200, 1)
    assert "crash: [w1, w2]" in json.loads(browser.send("secret/api", op="save")[1])["file"]


@pytest.mark.skipif(sys.platform == "win32", reason="Python for Windows has no Unix sockets")
def test_a_served_swarm_is_found_by_env_and_takes_a_fault_from_inject(command: Command) -> None:
    swarmsim = f"{shlex.quote(sys.executable)} -m swarmsim"
    Path("client.sh").write_text(f"{swarmsim} env w1 && {swarmsim} inject crash w1 --for 1s")

    done = command("serve --managers 1 --workers 1 --paused -o saved.yaml -- sh client.sh")

    assert done.code == 0, done.text
    assert "export DOCKER_HOST=" in done.out
    assert "crash: w1" in Path("saved.yaml").read_text()


def test_site_writes_its_pages(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    """The parts that npm would download are left out. tests/analysis/web/test_site.py builds those too."""
    monkeypatch.setattr(site, "_build_runtime", lambda *_: {})
    monkeypatch.setattr(files, "SITE_PART", files.SITE_PART._replace(build=lambda *_: {}))

    done = command(f"site public --lessons {shlex.quote(str(FOLDER / 'scenarios/lessons/01-elections.yaml'))}")

    assert done.code == 0, done.err
    assert {path.name for path in Path("public").glob("*.html")} >= {"index.html", "survive.html"}
