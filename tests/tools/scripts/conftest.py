import shutil
from pathlib import Path
from typing import Any

import pytest

from tests.support.command import Command
from tests.tools.scripts.runs import SCRIPTS
from tests.tools.serve.conftest import isolated  # noqa: F401


@pytest.fixture
def cli(tmp_path: Path, command: Command) -> Any:
    shutil.copytree(SCRIPTS, tmp_path, dirs_exist_ok=True)

    def call(line: str) -> tuple[int, str]:
        code, out, err = command(line)
        return code, out + err

    return call


@pytest.fixture(autouse=True)
def small_working_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the runs without faults from copying the whole repository."""
    monkeypatch.chdir(tmp_path_factory.mktemp("work"))
