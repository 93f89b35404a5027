"""The address of a page is a key, so only its owner learns it."""

import os
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path
from urllib.request import urlopen

import pytest

from swarmsim.cli.commands import browser_options

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", ["play", "learn"])
def test_the_browser_gets_a_private_file_that_ctrl_c_removes(name: str, tmp_path: Path) -> None:
    environment = os.environ | {"BROWSER": "echo browser %s", "TMPDIR": str(tmp_path)}
    arguments = [sys.executable, "-m", "swarmsim", name]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True, env=environment) as server:
        try:
            (address,) = re.findall(r"http://\S+", server.stdout.readline())
            given = next(line for line in server.stdout if line.startswith("browser "))
            (file,) = tmp_path.glob("*.html")

            assert given.split()[1:] == [file.as_uri()]
            assert address in file.read_text()
            assert file.stat().st_mode & 0o777 == 0o600
            urlopen(address, timeout=60).close()
            server.send_signal(signal.SIGINT)
            server.wait(60)
        finally:
            server.kill()

    assert not file.exists()


def test_the_file_is_removed_while_the_server_runs(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    opened: list[str] = []
    monkeypatch.setattr("webbrowser.open", opened.append)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(browser_options, "REDIRECT_LIFETIME", 0)
    before = set(threading.enumerate())

    browser_options.announce_page("", "http://127.0.0.1:1/key/", browser=True)
    for timer in set(threading.enumerate()) - before:
        timer.join(60)

    assert opened[0].startswith(tmp_path.as_uri())
    assert not list(tmp_path.glob("*.html"))
