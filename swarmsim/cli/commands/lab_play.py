"""`swarmsim lab play`: the playground on a student's own code (docs/first-lab.md)."""

import faulthandler
import time
from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError, missing_extra_message
from .browser_options import Browser, Port, announce_page
from .lab_files import find_solution, lab_of
from .lab_options import SolutionFile
from .seeds import seed_option

#: The seconds after which a call that cannot be interrupted, such as `sleep`, ends the command with its stack.
BLOCKED_LIMIT = 20


def play(
    file: SolutionFile = None,
    servers: Annotated[
        int | None, typer.Option(min=3, max=7, help="How many Raft servers (default 5), or workers (default 3).")
    ] = None,
    seed: Annotated[int, seed_option("Random seed.")] = 1,
    port: Port = 0,
    browser: Browser = True,
) -> None:
    """Watch your solution in your browser, and cause faults by hand. This executes the file."""
    try:
        from swarmsim.tools.play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(missing_extra_message("`swarmsim lab play`", error, "play")) from None
    from swarmsim.lab.playground import extension
    from swarmsim.lab.playground.session import LabSession

    class WatchedSession(LabSession):
        renewal_due = 0.0

        def on_call(self) -> None:
            if time.monotonic() > self.renewal_due:  # renewing starts a thread, which is too slow for every call
                self.renewal_due = time.monotonic() + 1
                faulthandler.dump_traceback_later(BLOCKED_LIMIT, exit=True, file=2)

        def handle(self, request: Any) -> dict[str, Any]:
            self.renewal_due = 0.0
            try:
                return super().handle(request)
            finally:
                faulthandler.cancel_dump_traceback_later()

    def on_started(address: str) -> None:
        announce_page(f"Ctrl-C stops the server. Your playground is at {address}", address, browser)

    def new_session() -> LabSession:
        try:
            return WatchedSession(lab, solution, servers, seed)
        finally:
            faulthandler.cancel_dump_traceback_later()

    solution = file or find_solution()
    lab = lab_of(solution)
    serve(new_session(), port, on_started, extension(), new_session)
