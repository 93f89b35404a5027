"""Finds Chromium, has its flags, and runs code with the page's modules."""

import json
import os
import shutil
import subprocess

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


def installed(program: str) -> str:
    """Return the path of a program. If it is missing, skip the test, or fail it in CI."""
    path = shutil.which(program)
    if path is None and os.environ.get("CI") == "true":
        pytest.fail(f"CI has no {program}: see .ci/run")
    return path or pytest.skip(f"needs {program}")


def browser() -> str:
    return installed("chromium")


def script(code: str, modules: tuple[str, ...] = (), data: object = None) -> str:
    """Return an expression that runs `code` with these modules and `data` in scope.

    Its value is the texts that the code passes to `say`, joined by "|".
    """
    scope = f"const data = JSON.parse({json.dumps(html.embed_json(data))});\nconst say = (text) => said.push(text);"
    bundle = html.bundle_script(modules, f"{scope}\n{{\n{code}\n}}")
    return f"((said) => {{ {bundle} return said.join('|'); }})([])"


def evaluated(code: str, modules: tuple[str, ...], data: object = None) -> str:
    """Return the value of `script` for modules that need no DOM. Node.js has Chromium's engine, and starts sooner."""
    program = f"process.stdout.write({script(code, modules, data)});"
    run = subprocess.run(
        [installed("node")], input=program, capture_output=True, encoding="utf-8", timeout=TIMEOUT, check=False
    )
    assert run.returncode == 0, run.stderr
    return run.stdout
