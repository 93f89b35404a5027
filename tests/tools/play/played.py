"""Lets a session run on, so that a test can see the effects of its actions."""

from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.tools.play.session import MIN_DURATION, MINUTE, Session


def played_out(session: Session) -> Result:
    """Advance to the scenario's end, and at least a minute beyond the last action. Return the result."""
    end = session.scenario.duration or max(MIN_DURATION, run(session.scenario, session.seed).ended_at)
    session.simulation.advance_to(max(end, session.simulation.now, *(one.at + MINUTE for one in session.user_actions)))
    return session._result()


def saved_file(session: Session) -> str:
    """Return the file that "Save…" gives once the session is played out."""
    played_out(session)
    return str(session.handle({"op": "save"})["file"])
