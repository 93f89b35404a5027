import shutil
import tempfile
from collections.abc import Iterator

import pytest


@pytest.fixture(autouse=True)
def isolated(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """No test can reach a real daemon, the user's Docker settings, or a server of another test."""
    folder = tempfile.mkdtemp()  # short, unlike `tmp_path`, because it holds sockets
    monkeypatch.setenv("XDG_RUNTIME_DIR", folder)
    monkeypatch.setenv("DOCKER_HOST", f"unix://{folder}/nothing.sock")
    monkeypatch.setenv("DOCKER_CONFIG", f"{folder}/docker")
    for name in ("SWARMSIM_SOCKET_DIR", "DOCKER_CONTEXT", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"):
        monkeypatch.delenv(name, raising=False)
    yield
    shutil.rmtree(folder)
