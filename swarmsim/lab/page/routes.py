"""Adds the labs' page to the server of `swarmsim learn`.

The page posts a JSON list of arguments to `lab/NAME`, and gets an object with either `answer` or `failure`.
"""

import json
import os
import threading
from collections.abc import Callable
from functools import partial
from pathlib import Path

from starlette.responses import HTMLResponse, Response

from swarmsim.api.json_input import parse_json
from swarmsim.errors import SwarmsimError
from swarmsim.tools.play.server import ExtraRoute
from . import codemirror
from .files import lab_page, playground_page
from .processes import WorkerProcesses
from .progress import ProgressFolder
from .versions import VersionFolder

#: Without a network, npm would otherwise retry for minutes.
_NPM_OPTIONS = ("--fetch-retries=0", "--fetch-timeout=15000")


def lab_routes(workers: WorkerProcesses) -> list[ExtraRoute]:
    """Return the routes. Nothing is fetched, written or started until the page is opened."""
    versions = VersionFolder(_user_folder("XDG_DATA_HOME", ".local/share") / "labs")
    progress = ProgressFolder(versions.folder / "progress")
    editor: dict[str, bytes] = {}
    fetching = threading.Lock()

    def fetch_editor() -> None:
        with fetching:
            if not editor:
                editor.update(codemirror.fetch_modules(_user_folder("XDG_CACHE_HOME", ".cache") / "npm", _NPM_OPTIONS))

    def editor_module(address: str, body: bytes) -> Response:
        return Response(editor.get(address), 200 if address in editor else 404, media_type="text/javascript")

    functions: dict[str, Callable[..., object]] = {
        "start-worker": workers.start,
        "call-worker": workers.call,
        "end-worker": workers.end,
        "load-versions": versions.load,
        "save-version": versions.save,
        "delete-version": versions.delete,
        "load-progress": progress.load,
        "save-progress": progress.save,
        "fetch-editor": fetch_editor,
    }
    return [
        ExtraRoute("GET", "lab.html", lambda _: HTMLResponse(lab_page("LOCAL_HOST"))),
        ExtraRoute("GET", "lab-playground.html", lambda _: HTMLResponse(playground_page())),
        *(ExtraRoute("GET", address, partial(editor_module, address)) for address in codemirror.ADDRESSES),
        *(ExtraRoute("POST", f"lab/{name}", partial(_answer, function)) for name, function in functions.items()),
    ]


def _answer(function: Callable[..., object], body: bytes) -> Response:
    try:
        answer = {"answer": function(*parse_json(body))}
    except (SwarmsimError, OSError, ValueError, TypeError, RecursionError) as error:
        answer = {"failure": str(error)}
    return Response(json.dumps(answer), media_type="application/json")


def _user_folder(variable: str, default: str) -> Path:
    return Path(os.environ.get(variable) or os.path.expanduser(f"~/{default}"), "swarmsim")
