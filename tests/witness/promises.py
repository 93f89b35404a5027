"""Lists what a PASS promises about the replicas, without the rules by which swarmsim arrives at it.

`judge` follows the documented rules, so it repeats any mistake in them. These checks know no rule. Each one only says
that a verdict cannot be PASS, or cannot be FAIL, given the containers that the witness saw.
"""

from .judge import Keys, duration
from .samples import Observed
from .witness import censuses, longest_absence

TIMING_KEYS = {"after", "from", "until"}


def cannot_pass(expect: Keys, seen: Observed, all_expectations: list[Keys]) -> bool:
    if "lost" in expect:
        return _sends_while_nothing_runs(expect["service"], seen)
    if "convergence" in expect:
        names = (name for name in _services({}, seen) if not _ends_with_accepted_pause(name, seen, all_expectations))
        return any(_lacks_a_container(name, seen) for name in names)
    key = next((key for key in ("restored_within", "reachable_within") if key in expect), None)
    if key is None or "leader" in expect or expect.keys() & TIMING_KEYS:
        return False
    absences = (longest_absence(name, seen, key == "reachable_within") for name in _services(expect, seen))
    return max(absences, default=0) > duration(expect[key])


def cannot_fail(expect: Keys, seen: Observed) -> bool:
    """Return True for `lost: 0` if all requests were sent to a complete service, before any fault or command."""
    if "lost" not in expect or any(exit.service in (expect["service"], "db") for exit in seen.exits):
        return False
    first_entry = min((entry.began for entry in seen.actions()), default=seen.end)
    complete = [census.time for census in censuses(expect["service"], seen) if census.is_complete and census.up]
    settled = min(complete, default=seen.end) + duration("2s")  # by then, gossip has told every load balancer
    return all(settled <= since and until + duration("1s") < first_entry for since, until in _clients(seen))


def _services(expect: Keys, seen: Observed) -> list[str]:
    return [expect["service"]] if "service" in expect else sorted(seen.at(seen.end).store.services.keys() - {"job"})


def _ends_with_accepted_pause(service: str, seen: Observed, expectations: list[Keys]) -> bool:
    is_expected = any((expect.get("service"), expect.get("update")) == (service, "paused") for expect in expectations)
    return is_expected and seen.at(seen.end).store.services[service].update == "paused"


def _clients(seen: Observed) -> list[tuple[int, int]]:
    clients = [entry for entry in seen.entries.values() if "request" in entry.data and entry.began is not None]
    return [(entry.began, min(seen.end, entry.began + duration(entry.data["for"]))) for entry in clients]


def _sends_while_nothing_runs(service: str, seen: Observed) -> bool:
    """Return whether no container of the service served for a whole second in which requests were sent."""
    for since, until in _clients(seen):
        samples = seen.during(since, until)
        for (start, sample), (end, _) in zip(samples, [*samples[1:], (until, None)], strict=True):
            if end - start > duration("1s") and not any(c.service == service and c.serving for c in sample.containers):
                return True
    return False


def _lacks_a_container(service: str, seen: Observed) -> bool:
    """Return whether a service that is always restarted, and never exits by itself, ends without all its containers."""
    last = seen.at(seen.end)
    task = last.store.services[service].spec.task
    may_give_up = task.restart is not None and (task.restart.condition.name != "ANY" or task.restart.max_attempts)
    if may_give_up or task.container.behaviour.run is not None:
        return False
    running = {container.slot or container.node for container in last.containers if container.service == service}
    if last.store.services[service].replicas is not None:
        return len(running) < last.store.services[service].replicas
    nodes = censuses(service, seen)[-1].nodes
    eligible = {node for node in nodes if last.store.settings[node].availability.name == "ACTIVE"}
    return any(last.store.nodes[node] == "ready" for node in eligible - running)
