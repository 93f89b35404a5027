"""A folder with a scenario, a stack file and their other inputs."""

from pathlib import Path

import pytest

from swarmsim.components.modules import unload_user_modules
from tests.support.command import Command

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


@pytest.fixture
def command(command: Command) -> Command:
    """Here, the folder of the shared fixture has the files above."""
    unload_user_modules()
    for name, text in FILES.items():
        Path(name).write_text(text)
    return command
