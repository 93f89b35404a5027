"""Lists what the summary of a PASS must mention, because a reader may see only the last line."""

from swarmsim.api.states import UpdateState
from swarmsim.text import count_of, join_and
from .impact import Kind, lasting_states
from .outcome import Outcome
from .result import RunResult

CAVEAT, ROLLBACK, PAUSE, WARNING = "a caveat", "a rolled-back update", "a paused update", "a warning"
LEADERLESS = "no leader"
_ROLLED_BACK = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_COMPLETED)


def find_reservations(result: RunResult) -> dict[str, str]:
    """Return a text for each kind of reservation, which completes "PASS with". Other runs have only their warnings."""
    warnings = {WARNING: count_of(len(result.unused), "warning")} if result.unused else {}
    if result.state != "PASS":
        return warnings
    texts = {}
    if caveats := sum(bool(verdict.caveat) for verdict in result.verdicts) + result.judgement.outcome.is_caveat:
        texts[CAVEAT] = count_of(caveats, "caveat")
    services, short_name = result.history.services.by_name.items(), result.scenario.stack.short_name
    if names := [short_name(name) for name, s in services if any(state in _ROLLED_BACK for state in s.update.values)]:
        texts[ROLLBACK] = f"the update of {join_and(names)} rolled back"
    states = lasting_states(result.history)
    if names := [short_name(name) for kind, name in states if kind is Kind.PAUSED]:
        texts[PAUSE] = f"the update of {join_and(names)} paused"
    if (Kind.LEADERLESS, "") in states:
        texts[LEADERLESS] = "no leader at the end"
    return texts | warnings


def qualifiers(result: RunResult) -> list[str]:
    """Return what a heading adds to the state: its reservations, and why the swarm did not recover."""
    reasons = [f"{f.outcome.label} ({f.name})" for f in result.judgement.findings if f.outcome is not Outcome.VIOLATION]
    reservations = find_reservations(result).values() if result.state == "PASS" else ()
    return [*(f"with {text}" for text in reservations), *dict.fromkeys(reasons)]
