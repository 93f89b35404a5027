"""Diagnoses a swarm whose managers list nothing, from `docker info` on one of them."""

from collections.abc import Sequence

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import unnamed_restart
from swarmsim.api.docker_json.shapes import Json
from swarmsim.scenario.docker_import.error_text import MASK, safe_error
from swarmsim.text import count_of, join_and
from .diagnosis import Certainty, LiveFinding, docker

_OUTLOOK = "Containers that run keep running. None is restarted or moved, and the state of the services is not known."
#: How a manager without a leader answers. One that has only just lost it lets the request time out.
_NO_LEADER = ("does not have a leader", "context deadline exceeded", "DeadlineExceeded")


def manager_problem(infos: Sequence[Json]) -> LiveFinding | None:
    """Return why the manager cannot answer, or None if `docker info` shows no reason."""
    for swarm in (info["Swarm"] for info in infos):
        error = safe_error(str(swarm.get("Error") or ""))
        error += " (`docker info` shows all of it)" if MASK in error else ""
        if swarm.get("LocalNodeState") == "locked":
            step = Fix.run(docker("swarm unlock"), "It asks for the unlock key, and changes nothing else.")
            cause = "This manager is locked, so it takes no part in the swarm."
            return LiveFinding(
                "locked", Certainty.CERTAIN, cause, "It stays locked.", docker_error=error, steps=(step,)
            )
        if swarm.get("ControlAvailable") and any(text in error for text in _NO_LEADER):
            return _no_quorum(swarm, error)
    return None


def _no_quorum(swarm: Json, error: str) -> LiveFinding:
    managers = [each for each in swarm.get("RemoteManagers") or () if isinstance(each, dict)]
    others = [
        str(each.get("Addr")).rpartition(":")[0] for each in managers if each.get("NodeID") != swarm.get("NodeID")
    ]
    needed = len(managers) // 2 + 1
    details = []
    bring_back = "Bring the other managers back, or open port 2377/tcp between them. Nothing is lost that way."
    if others:
        how_many = "both are" if len(managers) == 2 else f"{needed} are"
        details.append(f"This node knows {count_of(len(managers), 'manager')}, so {how_many} needed.")
        which = join_and(others, 6) if needed > len(others) else f"{needed - 1} of {join_and(others, 6)}"
        bring_back = f"Bring back {which}, or open port 2377/tcp to it. Nothing is lost that way."
    last_resort = Fix(
        "Only if the others are lost for good, and after a backup of /var/lib/docker/swarm. It makes this node the "
        "only manager.",
        command=docker("swarm init --force-new-cluster"),
        costs=(unnamed_restart("it restarts the containers on this node"),),
    )
    return LiveFinding(
        "no-quorum",
        Certainty.CERTAIN if _NO_LEADER[0] in error else Certainty.LIKELY,
        cause="The swarm has no quorum: too few of its managers reach each other to elect a leader.",
        outlook=_OUTLOOK,
        details=tuple(details),
        docker_error=error,
        steps=(Fix(bring_back), last_resort),
        caution="Do not leave the swarm on this node. That deletes its copy of the swarm's state.",
    )
