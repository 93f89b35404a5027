"""A folder with a scenario, a stack file and their other inputs, and a way to run a command in it."""

from __future__ import annotations

import shlex
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from swarmsim.cli import app
from swarmsim.components.modules import unload_user_modules

TESTDATA = Path(__file__).parent / "testdata"
FILES = {
    "late.yaml": (TESTDATA / "late.yaml").read_text(),
    "tiny.yaml": "cluster: {managers: 1}\nduration: 1s\n",
    "app.yml": "services:\n  api: {image: api, env_file: api.env, secrets: [key]}\nsecrets:\n  key: {file: key.pem}\n",
    "needs-tag.yml": "services:\n  api: {image: 'api:${TAG:?}'}\n",
    "deploys.yaml": "cluster: {managers: 1}\ntimeline:\n  - {at: 1s, deploy: next.stack}\n",
    "next.stack": '"services": {api: {image: "api:2"}}\n',
    "api.env": "MODE=fast\n",
    "key.pem": "secret\n",
    "vars": "TAG=1\n",
    "hosts": "{managers: 1, workers: 1}\n",
    "first_node.py": (
        "from swarmsim.components import Placement\n"
        "import first_node_index\n\n\n"
        "class First(Placement):\n"
        "    def choose(self, task, nodes):\n"
        "        return nodes[first_node_index.INDEX]\n"
    ),
    "first_node_index.py": "INDEX = 0\n",
}


class Ran(NamedTuple):
    code: int
    out: str
    err: str


Command = Callable[[str], Ran]


@pytest.fixture
def command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> Command:
    monkeypatch.chdir(tmp_path)
    unload_user_modules()
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)

    def run(line: str) -> Ran:
        code = app.main(shlex.split(line))
        return Ran(code, *capfd.readouterr())

    return run
