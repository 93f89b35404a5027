"""A new clone works whichever Pythons are installed, and whichever line endings Git prefers."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
#: Evaluates `-c` as another version of Python would. Its environments contain only a copy of it, and pip does nothing.
PYTHON = """\
#!/bin/sh
case "$1 $2" in
    -c*) exec "{real}" -S -c "import sys; sys.version_info = (3, {minor}); sys.version = '3.{minor}.0 (a, b, 0) [c]'
$2" ;;
    "-m venv") rm -rf .venv; mkdir -p .venv/bin; cp "$0" .venv/bin/python; exit {venv_code} ;;
esac
"""


@pytest.fixture(autouse=True)
def clone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("Makefile", "pyproject.toml", "constraints.txt"):
        shutil.copy(ROOT / name, name)
    Path("bin").mkdir()
    for name in ("make", "rm", "mkdir", "cp", "touch"):
        Path("bin", name).symlink_to(shutil.which(name))


def add_python(name: str, minor: int, venv_code: int = 0) -> Path:
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(PYTHON.format(real=sys.executable, minor=minor, venv_code=venv_code))
    path.chmod(0o755)
    return path


def make(*arguments: str) -> subprocess.CompletedProcess[str]:
    environment = {"PATH": str(Path("bin").absolute())}
    return subprocess.run(["make", *arguments], env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("target", ["demo", "test", "docs", "lowest", "windows"])
def test_an_old_python_is_named_before_anything_is_created(target: str) -> None:
    add_python("bin/python3", 9)
    before = set(Path().iterdir())

    done = make(target)

    assert done.returncode == 2
    assert "needs Python 3.15 or newer, but python3 is 3.9.0" in done.stderr
    assert set(Path().iterdir()) == before


def test_a_chosen_python_is_not_replaced_by_another() -> None:
    add_python("bin/python3", 15)

    assert "python3.16 is not available" in make("demo", "PYTHON=python3.16").stderr


@pytest.mark.parametrize("left_over", ["nothing", "old Python", "removed Python"])
def test_the_environment_gets_a_supported_python(left_over: str) -> None:
    add_python("bin/python3", 9)
    supported = add_python("bin/python3.15", 15)
    if left_over != "nothing":
        add_python(".venv/bin/python", 14)
        Path(".venv/.installed").touch()
    if left_over == "removed Python":
        Path(".venv/bin/python").unlink()

    done = make(".venv/.installed")

    assert done.returncode == 0, done.stderr
    assert Path(".venv/bin/python").read_text() == supported.read_text()
    assert make("--question", ".venv/.installed").returncode == 0


def test_a_working_environment_is_kept() -> None:
    add_python("bin/python3", 9)
    add_python(".venv/bin/python", 15)
    Path(".venv/mine").touch()

    assert make(".venv/.installed").returncode == 0
    assert Path(".venv/mine").exists()


def test_an_unfinished_environment_is_removed() -> None:
    add_python("bin/python3", 15, venv_code=1)

    assert make("demo").returncode == 2
    assert not Path(".venv").exists()


def test_git_for_windows_checks_files_out_unchanged() -> None:
    files = {"seconds.bash": b"a\nb\n", "docker": b"a\nb\n", "page.png": b"\0\r\n\n"}
    for name, content in files.items():
        Path(name).write_bytes(content)
    shutil.copy(ROOT / ".gitattributes", ".")

    for arguments in (["init"], ["add", ".gitattributes", *files], ["checkout-index", "--all", "--prefix=clone/"]):
        git = [shutil.which("git"), "-c", "core.autocrlf=true"]
        subprocess.run([*git, *arguments], env={}, check=True, capture_output=True)

    assert {name: Path("clone", name).read_bytes() for name in files} == files
