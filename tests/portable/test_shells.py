"""Commands can be pasted into each shell of this system, in a folder whose name has a space and an umlaut."""

import locale
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.project.test_wheel import NAMED_FILE, ROOT
from tests.support import nightly
from tests.support.command import Ran

IS_WINDOWS = sys.platform == "win32"
SHELLS = [name for name in (["cmd", "pwsh"] if IS_WINDOWS else ["bash", "zsh", "pwsh"]) if shutil.which(name)]
README = (ROOT / "README.md").read_text(encoding="utf-8")
#: `learn` runs until Ctrl-C, and has its own test.
COMMANDS = re.findall(r"(?m)^(?:\$ )?(swarmsim (?:run|test|examples|explore) .*)$", README)
TINY = "cluster: {managers: 1}\nduration: 5s\n"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "Übung 2").mkdir()
    monkeypatch.chdir(tmp_path / "Übung 2")
    monkeypatch.setenv("PATH", sysconfig.get_path("scripts"), prepend=os.pathsep)
    Path("tiny.yaml").write_text(TINY)


def paste(line: str, shell: str = SHELLS[0]) -> Ran:
    if shell == "pwsh":
        line += "; exit $LASTEXITCODE"
    arguments = line if shell == "cmd" else [shell, "-c", line]
    done = subprocess.run(arguments, shell=shell == "cmd", input=b"", capture_output=True, check=False, timeout=600)
    return Ran(done.returncode, decode(done.stdout), decode(done.stderr))


def decode(output: bytes) -> str:
    return output.decode(locale.getpreferredencoding()).replace("\r\n", "\n")


def assert_repeats(first: Ran, shell: str) -> None:
    lines = re.findall(r"again: (.*)", first.out)
    assert lines, first.text
    for line in lines:
        second = paste(line, shell)
        assert second.code == first.code, second.text
        for digest in re.findall(r"digest \w{12}", first.out):
            assert digest in second.out


def test_the_install_commands_have_no_single_quotes_and_no_bare_brackets() -> None:
    """cmd.exe passes single quotes on, and zsh takes brackets for a pattern."""
    text = README + (ROOT / "docs/install.md").read_text(encoding="utf-8")

    for line in re.findall(r"pip install [^`\n]+", text):
        assert not set("'[") & set(re.sub(r'".*?"', "", line)), line


@pytest.mark.nightly
@pytest.mark.parametrize("shell", SHELLS)
def test_the_commands_of_the_readme_work_and_can_be_repeated(shell: str) -> None:
    for name, content in NAMED_FILE.findall(README):
        Path(name).write_text(content, encoding="utf-8")
    *runs, examples, controller = COMMANDS

    for line in runs:
        ran = paste(line, shell)
        assert ran.code == 0, ran.text
        if line.startswith("swarmsim run"):  # a `test` that passes has nothing to repeat
            assert_repeats(ran, shell)

    suggested = re.search(r"swarmsim run [^`\n]*", paste(examples, shell).out)
    assert suggested
    assert paste(suggested[0], shell).code == 0

    ran = paste(controller, shell)
    if IS_WINDOWS:
        assert ran.code == 2
        assert "WSL" in ran.text
    else:
        assert ran.code == 1, ran.text
        assert_repeats(ran, shell)


def test_learn_serves_the_lessons() -> None:
    arguments = [sys.executable, "-m", "swarmsim", "learn", "--no-browser", "--port", "0"]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE) as server:
        try:
            address = re.search(r"http://\S+", decode(server.stdout.readline()))
            assert address
            with urlopen(address[0], timeout=60) as answer:
                assert b"</html>" in answer.read()
        finally:
            server.kill()


@pytest.mark.parametrize("shell", nightly.first(1, SHELLS))
def test_a_printed_command_keeps_its_paths_and_values(shell: str) -> None:
    path = Path("für alle", "a&b (1).yaml").absolute()
    path.parent.mkdir()
    path.write_text(TINY)

    ran = paste(f'swarmsim run "{path}" --set "cluster={{managers: 1, workers: 1}}" --out=', shell)

    assert ran.code == 0, ran.text
    assert_repeats(ran, shell)
    assert not Path("''").exists()


def test_a_page_with_any_characters_can_be_redirected() -> None:
    ran = paste("swarmsim docs running > page.txt")

    assert (ran.code, ran.err) == (0, "")
    assert Path("page.txt").read_bytes().startswith(b"# ")


def test_a_pattern_is_expanded_and_runs_in_two_processes() -> None:
    Path("other.yaml").write_text(TINY)

    ran = paste("swarmsim test *.yaml --seeds 1 -j 2")

    assert ran.code == 0, ran.text
    assert "2 passed" in ran.out


def test_the_null_device_discards_a_file() -> None:
    ran = paste(f"swarmsim run tiny.yaml --out= --json {'NUL' if IS_WINDOWS else os.devnull}")

    assert ran.code == 0, ran.text
    assert "PASS" in ran.out
    assert "{" not in ran.out


def test_a_closed_pipe_ends_a_command_quietly() -> None:
    reader, writer = os.pipe()
    os.close(reader)

    with open(writer, "wb") as pipe:
        arguments = [sys.executable, "-m", "swarmsim", "run", "tiny.yaml", "--out="]
        done = subprocess.run(arguments, stdout=pipe, stderr=subprocess.PIPE, check=False)

    assert done.stderr == b""
