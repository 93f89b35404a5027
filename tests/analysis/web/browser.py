"""Opens pages in a headless Chromium and returns the resulting DOM."""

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
TIMEOUT = 400

#: Each new window would load the address bar's pop-ups, which takes more time than most of our pages.
_COSTLY_FEATURES = "WebUIOmniboxPopup,WebUIOmniboxAimPopup"
#: These make requests to other hosts. Playwright disables them too, but our list replaces its own.
_ONLINE_FEATURES = "AimEnabled,LensOverlay,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,PreconnectToSearch"
#: These make navigation unreliable for Playwright.
_UNRELIABLE_FEATURES = (
    "AvoidCorsURLLoaderRestartOnRedirect,AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,"
    "HttpsFirstBalancedModeAutoEnable,HttpsUpgrades,PaintHolding,ThirdPartyStoragePartitioning"
)
SHARED_FLAGS = ("--disable-gpu", f"--disable-features={_COSTLY_FEATURES},{_ONLINE_FEATURES},{_UNRELIABLE_FEATURES}")

FLAGS = (
    *SHARED_FLAGS,
    "--headless",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--virtual-time-budget=1000",  # timers fire without waiting for the real clock
)


def browser() -> str:
    """Return the path of Chromium. If it is missing, skip the test, or fail it in CI."""
    path = shutil.which("chromium")
    if path is None and os.environ.get("CI") == "true":
        pytest.fail("CI has no chromium: .ci/run installs it")
    return path or pytest.skip("needs a browser: install chromium")


def opened(page: Path | str, folder: Path, hash_: str = "") -> str:
    """Return the DOM of a file or URL after its scripts have run. The browser's profile goes in `folder`."""
    root = ["--no-sandbox"] if os.geteuid() == 0 else []
    profile = f"--user-data-dir={folder / 'profile'}"
    address = page if isinstance(page, str) else page.as_uri()
    command = [browser(), *FLAGS, *root, profile, "--dump-dom", address + hash_]
    run = subprocess.run(command, capture_output=True, text=True, check=True, timeout=TIMEOUT)
    return run.stdout


def driven(page: str, code: str, folder: Path) -> str:
    """Run `code` in the page, and return the texts that it passes to `say`, joined by "|"."""
    before = re.search(r"<script>(.*?)</script>", page, re.DOTALL)
    assert before
    used = f"const said = [];\nconst say = (text) => said.push(text);\n{code}\ndocument.title = said.join('|');"
    after = f"{before[1]}{{\n{used}\n}}"
    changed = page.replace(before[1], after).replace(html.csp_hash(before[1]), html.csp_hash(after), 1)
    file = folder / "driven.html"
    file.write_text(changed, encoding="utf-8")
    match = re.search(r"<title>(.*?)</title>", opened(file, folder), re.DOTALL)
    assert match
    return unescape(match[1])


def evaluated(code: str, modules: tuple[str, ...], folder: Path, data: object = None) -> str:
    """Run `code` with these modules and `data` in scope, and return the texts that it passes to `say`."""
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
    match = re.search(r'<pre id="said">(.*?)</pre>', opened(page, folder), re.DOTALL)
    assert match
    return unescape(match[1])
