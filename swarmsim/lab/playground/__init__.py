"""The live page of `swarmsim play`, on a student's own code. It uses no threads, so it also runs in a browser.

Every call of her code is checked as in `lab check`, but progress is not: she decides when the faults end.

session.py              answers the page's requests; read it first
simulation.py           a live simulation that stops at her first mistake
raft.py, reconciler.py  that simulation for each lab, and the actions that it offers
submission.py           collects her prints, and interrupts an endless loop
"""

from importlib.resources import files

from swarmsim.analysis.web.html import LOCAL, Extension
from swarmsim.tools.play import playground
from .session import LabSession


def open_playground(lab: str, file: str) -> LabSession:
    """Raise `SwarmsimError` if the file cannot be read or compiled."""
    return LabSession(lab, file)


def extension(transport: str = 'httpTransport("api")', policy: str = LOCAL.policy) -> Extension:
    """Return the live page's extension. `transport` is a JavaScript expression."""
    static = files(__package__) / "static"
    code, style = ((static / name).read_text(encoding="utf-8") for name in ("playground.js", "playground.css"))
    modules = [playground.static("storage.js"), playground.static("runs.js"), code]
    return Extension("\n".join([*modules, f"openLabPlayground({transport});"]), style, policy)
