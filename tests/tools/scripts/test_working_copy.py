"""A run in a copy of the working folder behaves as in the real folder, and leaves the real folder unchanged."""

import asyncio
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.tools.scripts import working_copy as module
from swarmsim.tools.scripts.command import open_session, use_command_clock
from swarmsim.tools.scripts.working_copy import working_copy
from swarmsim.tools.serve.initial_scenario import prepare_for_serving
from swarmsim.tools.serve.server import Server
from tests.tools.scripts.runs import keys

needs_docker = pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")
needs_git = pytest.mark.skipif(not shutil.which("git"), reason="needs git")


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The working folder. It is not in `tmp_path`, whose many siblings would be linked for each copy."""
    with tempfile.TemporaryDirectory() as parent:
        folder = Path(parent).resolve() / "shop"
        folder.mkdir()
        (folder.parent / "tmp").mkdir()
        monkeypatch.setattr(tempfile, "tempdir", str(folder.parent / "tmp"))
        monkeypatch.chdir(folder)
        monkeypatch.setenv("PWD", str(folder))
        monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
        for role in ("AUTHOR", "COMMITTER"):
            monkeypatch.setenv(f"GIT_{role}_NAME", "Ann")
            monkeypatch.setenv(f"GIT_{role}_EMAIL", "ann@example.org")
        yield folder


def here(script: str) -> str:
    return subprocess.check_output(["sh", "-ec", script], text=True).strip()


def in_copy(*command: str) -> str:
    """Run a command, or a shell's script, in a copy, and return its output with the real paths."""
    with working_copy() as copy:
        arguments = [copy.translate(word) for word in (command if command[1:] else ("sh", "-ec", *command))]
        output = subprocess.check_output(arguments, cwd=copy.folder, env=copy.environ(os.environ))
        return copy.restore(output).decode().strip()


def served(script: str, copied: bool, **more: Any) -> tuple[str, str]:
    """Run a shell's script against a swarm, and return its output and the digest."""
    server = Server(prepare_for_serving(swarmsim.Scenario(**keys(**more))), 1, warn=print, listed=False)
    use_command_clock(server)

    async def work() -> None:
        async with open_session(server, paced=False) as session:
            finished = await session.run(["sh", "-ec", script], output, in_copy=copied)
            assert finished.command == ("sh", "-ec", script)

    with tempfile.TemporaryFile() as output:
        asyncio.run(server.run(work))
        output.seek(0)
        return output.read().decode(), server.simulation.result("run").digest


def test_changes_stay_in_the_copy_and_the_copy_is_removed(shop: Path) -> None:
    here("echo 1 > count; echo old > gone")
    script = "echo 2 >> count; rm gone; mkdir -p new/locked; touch new/locked/file ../beside; chmod 500 new/locked"

    assert [in_copy(f'{script}; mkdir "$TMPDIR/lock"; cat count') for _ in range(2)] == ["1\n2"] * 2
    assert (here("ls . ../tmp | xargs"), here("cat count")) == (".: count gone ../tmp:", "1")
    assert not (shop.parent / "beside").exists()


def test_the_copy_keeps_the_name_the_modes_and_the_times(shop: Path) -> None:
    here("mkdir -m 750 folder; touch folder/file; chmod 541 folder/file; touch -t 200102030405 folder/file folder")
    script = 'basename "$PWD"; pwd -P; ls -l folder; ls -ld folder'

    assert in_copy(script) == here(script)


def test_the_copy_keeps_the_name_of_a_link_that_leads_to_the_folder(
    shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    here(f"mkdir ../links; ln -s {shop} ../links/current")
    monkeypatch.setenv("PWD", str(shop.parent / "links/current"))

    assert in_copy('touch "$PWD/state"; ls; basename "$PWD"') == "state\ncurrent"
    assert here("ls") == ""


def test_links_keep_their_meaning(shop: Path) -> None:
    here(f"echo 1 > state; echo out > ../lib; ln -s state relative; ln -s {shop}/state absolute; ln -s nothing broken")
    here("ln -s ../shop/state around; ln -s ../lib outside; ln -s loop loop; ln -s shop ../alias")
    script = "for name in relative absolute around ../alias/state; do echo 2 >> $name; done; cat state outside ../lib"

    assert in_copy(script).split() == ["1", "2", "2", "2", "2", "out", "out"]
    assert here("cat state") == "1"


def test_special_and_unreadable_files_do_not_stop_the_copy(shop: Path) -> None:
    here("mkfifo pipe; touch secret; mkdir closed; chmod 0 secret closed")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")

        assert in_copy("test -p pipe; test -S socket; ls | xargs") == "closed pipe secret socket"


@pytest.mark.parametrize(
    "command",
    [
        ["{shop}/bin/deploy", "x"],
        ["sh", "{shop}/bin/deploy"],
        ["sh", "{shop}/../alias/bin/deploy"],
        ["sh", "../shop/bin/deploy"],
        ["deploy", "x"],
        ["sh", "-c", "cd '{shop}' && touch state"],
        ["sh", "-c", 'touch "${{1#*=}}"', "sh", "--state={shop}/state"],
        ["sh", "-c", 'touch "$STATE"'],
        ["sh", "-c", 'touch "${{1#-o}}"', "sh", "-o{shop}/state"],
        ["sh", "-c", 'touch "${{1#file://}}"', "sh", "file://{shop}/state"],
    ],
)
def test_an_absolute_path_into_the_folder_refers_to_the_copy(
    shop: Path, monkeypatch: pytest.MonkeyPatch, command: list[str]
) -> None:
    here("""mkdir bin; printf '#!/bin/sh\\ncd "$(dirname "$0")/.." && touch state' > bin/deploy; chmod +x bin/deploy""")
    here("ln -s shop ../alias")
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{shop}/bin")
    monkeypatch.setenv("STATE", f"{shop}/state")

    in_copy(*(word.format(shop=shop) for word in command))

    assert here("ls") == "bin"


def test_a_url_in_a_variable_keeps_its_slashes(shop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DATABASE", f"sqlite:///{shop}/db")

    with working_copy() as copy:
        assert copy.environ(os.environ)["DATABASE"] == f"sqlite:///{copy.folder}/db"


def test_paths_outside_the_folder_are_not_translated(shop: Path) -> None:
    with working_copy() as copy:
        for text in (f"{shop}-2/file", f"/other{shop}", f"unix://{shop}/docker.sock", str(shop.parent), "shop:2"):
            assert copy.translate(text) == text


def test_the_temporary_folder_can_be_in_the_working_folder(shop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(shop))
    monkeypatch.setattr(module, "MAX_FILES", 5)
    here("echo 1 > state")

    with working_copy():  # as of a parallel run
        assert in_copy("cat state") == "1"
    assert here("ls") == "state"


def test_installed_packages_are_shared_and_not_counted(shop: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAX_BYTES", 10)
    here("mkdir -p env/lib web/node_modules/a; touch env/pyvenv.cfg; seq 99 | tee env/lib/x > web/node_modules/a/x")

    assert in_copy("cat env/lib/x web/node_modules/a/x | wc -l; rm -r env web/node_modules/*") == "198"
    assert here("cat env/lib/x web/node_modules/a/x | wc -l") == "198"


def test_a_folder_that_is_too_large_is_refused_with_its_largest_entries(
    shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    here("mkdir data logs; touch small data/dump; cd logs; touch $(seq 30)")
    os.truncate("data/dump", 300_000_000)
    with pytest.raises(SwarmsimError, match=r"more than 200 MB; the largest entries are data \(300 MB\)\. .*--no-copy"):
        in_copy("true")

    here("rm data/dump")
    monkeypatch.setattr(module, "MAX_FILES", 20)
    with pytest.raises(SwarmsimError, match=r"more than 20 files; the largest entries are logs \(at least"):
        in_copy("true")
    assert here("ls ../tmp") == ""


@needs_git
@pytest.mark.parametrize("folder", [".", "deploy", "../tree", "../tree/deploy"])
def test_git_works_in_the_copy_and_does_not_change_the_repository(
    shop: Path, monkeypatch: pytest.MonkeyPatch, folder: str
) -> None:
    here("git init -q; mkdir deploy; touch -t 200102030405 app deploy/stack; git add .; git commit -qm first")
    here("git worktree add -q ../tree; cd ../tree; touch -t 200102030405 app deploy/stack; git update-index --refresh")
    state = f"git show-ref; git count-objects; cat {shop}/.git/config"
    before = here(state)
    monkeypatch.chdir(folder)
    reads = "git diff-index --quiet HEAD; git status --short; git rev-parse HEAD --show-toplevel"

    assert in_copy(reads) == here(reads)
    assert in_copy("git tag v1; git commit -q --allow-empty -m second; git gc -q; git rev-list --count HEAD") == "2"
    assert here(state) == before


@needs_git
def test_a_folder_that_git_ignores_is_copied_too(shop: Path) -> None:
    here("git init -q; echo state/ > .gitignore; mkdir -p state/prod; truncate -s 11M state/backup")

    in_copy("sh", "-c", "echo 2 > state/prod/release")

    assert not here("ls state/prod")


def test_a_run_in_a_copy_has_the_output_and_the_digest_of_a_run_in_the_real_folder(shop: Path) -> None:
    service = "{image: a, volumes: [./data:/data], environment: [TOP=$PWD], configs: [paths]}"
    (shop / "stack.yml").write_text(f"services: {{api: {service}}}\nconfigs: {{paths: {{file: ./paths}}}}")
    script = 'pwd | tee paths; docker stack deploy -d -c stack.yml "$(basename "$PWD")"'

    copied = served(script, copied=True)

    assert here("ls") == "stack.yml"
    assert copied == served(script, copied=False)
    assert "Creating service shop_api" in copied[0]


def test_copy_folder_false_runs_in_the_real_folder(shop: Path) -> None:
    served("touch state", copied=True, command={"copy_folder": False})

    assert here("ls") == "state"
