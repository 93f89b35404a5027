"""A headless Chromium that opens a file and gives back what it made of it."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from html import unescape
from pathlib import Path

import pytest

from swarmsim.analysis.web import html

#: Seconds after which a test gives up. Nothing takes nearly that long, even on a busy machine.
PATIENCE = 400

FLAGS = (
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--virtual-time-budget=1000",  # timers come at once; nothing waits for the clock
)


def browser() -> str:
    """The program. Without one the test is skipped, but not in CI."""
    found = shutil.which("chromium")
    if found is None and os.environ.get("CI") == "true":
        pytest.fail("CI has no chromium: .ci/run installs it")
    return found or pytest.skip("needs a browser: install chromium")


def opened(page: Path | str, folder: Path, hash_: str = "") -> str:
    """The page, a file or an address, as the browser has it once its code has run. `folder`: for its own files."""
    root = ["--no-sandbox"] if os.geteuid() == 0 else []
    profile = f"--user-data-dir={folder / 'profile'}"
    address = page if isinstance(page, str) else page.as_uri()
    command = [browser(), *FLAGS, *root, profile, "--dump-dom", address + hash_]
    run = subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE)
    return run.stdout


def driven(page: str, code: str, folder: Path) -> str:
    """The page after `code` has used it as a person would; what it tells with `say(text)` is the answer."""
    before = re.search(r"<script>(.*?)</script>", page, re.DOTALL)
    assert before
    used = f"const said = [];\nconst say = (text) => said.push(text);\n{code}\ndocument.title = said.join('|');"
    after = f"{before[1]}{{\n{used}\n}}"
    changed = page.replace(before[1], after).replace(html.csp_hash(before[1]), html.csp_hash(after), 1)
    file = folder / "driven.html"
    file.write_text(changed, encoding="utf-8")
    found = re.search(r"<title>(.*?)</title>", opened(file, folder), re.DOTALL)
    assert found
    return unescape(found[1])


def evaluated(code: str, modules: tuple[str, ...], folder: Path, data: object = None) -> str:
    """What `code` writes with `say(text)`, beside these modules of the page and with `data`."""
    joined = html.bundle_script(modules).removesuffix("}\n")
    page = folder / "code.html"
    page.write_text(
        f'<!DOCTYPE html><meta charset="utf-8"><pre id="said"></pre>'
        f'<script type="application/json" id="data">{html.embed_json(data)}</script>'
        f"<script>{joined}\nconst data = JSON.parse(document.getElementById('data').textContent);\n"
        f"const say = (text) => {{ document.getElementById('said').textContent += text; }};\n"
        f"try {{ {code} }} catch (error) {{ say(error.stack); }}\n}}</script>",
        encoding="utf-8",
    )
    found = re.search(r'<pre id="said">(.*?)</pre>', opened(page, folder), re.DOTALL)
    assert found
    return unescape(found[1])
