"""Finds the conditions that ask a worker for a property that only managers have, and therefore never hold."""

from ..language.problems import ProblemCollector
from ..language.properties import MANAGER_KEYS
from ..language.resolved import Expectation, TimelineEntry
from ..language.selectors import KnownNames, candidates


def check_manager_conditions(
    timeline: list[TimelineEntry], expect: list[Expectation], known: KnownNames, problems: ProblemCollector
) -> list[str]:
    """Reject a runbook that would wait for ever. Return warnings for the rest, as a live user may promote the node."""
    conditions = [(entry.when, entry) for entry in timeline if isinstance(entry.when, Expectation)]
    asked = [(e, entry) for e, entry in (*conditions, *((e, None) for e in expect)) if e.property in MANAGER_KEYS]
    workers = _permanent_workers(timeline, known) if asked and not problems.collected else set()
    warnings = []
    for e, entry in asked:
        worker = next((name for name in candidates(e.target) if name in workers), None)
        if worker is None:
            continue
        text = f"only managers have a `{e.property}`"
        hint = f"write state: {'ready' if e.value in ('reachable', True) else 'down'}, which every node has"
        if entry is not None and entry.step is not None:
            problems.add((*entry.path, "when"), f"{text}, so this step would wait for ever for a worker; {hint}")
        else:
            warnings.append(f"`{e.text}` cannot hold: {text}, and {worker} is a worker; {hint}")
    return list(dict.fromkeys(warnings))


def _permanent_workers(timeline: list[TimelineEntry], known: KnownNames) -> set[str]:
    """Return the workers that nothing in the scenario can turn into managers."""
    may_change_any = any(entry.live or entry.verb in ("join", "init_swarm", "api") for entry in timeline)
    if may_change_any or known.roles_unknown or known.has_own_logic:
        return set()
    workers = set(known.workers)
    for entry in timeline:
        if entry.verb == "promote":
            workers.difference_update(candidates(entry.targets["promote"]) or known.workers)
    return workers
