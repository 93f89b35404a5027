"""Gives each tab of the browser its own run, on a server that holds a limited number of them.

A request names its run in `run`. Without that key, it uses the default run, which is never dropped. An `open` without
`since` starts the named run if the server does not hold it, or if the request has `anew`. Any other request for a run
that the server does not hold gets an error with `dropped`.
"""

from collections.abc import Callable
from typing import Any

from swarmsim.errors import SwarmsimError
from .viewer import Answer, Viewer, error_text

#: Beyond this number of named runs, the least recently used one is dropped. Each can take about 100 MB.
MAX_RUNS = 12
MAX_NAME_LENGTH = 64


class Runs:
    """Passes each request to the session of its run. Without `new_session`, all requests share the default one."""

    def __init__(self, default: Viewer, new_session: Callable[[], Viewer] | None) -> None:
        self._default, self._new_session = default, new_session
        self._named: dict[str, Viewer] = {}  # the least recently used comes first

    def handle(self, request: Any) -> Answer:
        if self._new_session is None or not isinstance(request, dict) or "run" not in request:
            return self._default.handle(request)
        name = request["run"]
        if not isinstance(name, str) or len(name) > MAX_NAME_LENGTH:
            return {"ok": False, "error": f"`run` must be a name of at most {MAX_NAME_LENGTH} characters"}
        may_start = request.get("op") == "open" and not request.get("since")
        if may_start and (name not in self._named or request.get("anew")):
            try:
                self._named[name] = self._new_session()
            except SwarmsimError as error:  # the user has edited a lesson or her code
                return {"ok": False, "error": error_text(error)}
        if name not in self._named:
            text = f"The server has dropped this run, as it holds only the {MAX_RUNS} that were used last."
            return {"ok": False, "error": text, "dropped": True}
        self._named[name] = self._named.pop(name)
        for oldest in list(self._named)[:-MAX_RUNS]:
            del self._named[oldest]
        return self._named[name].handle(request)
