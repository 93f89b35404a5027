"""Defines what `why` finds out about a service: its problems, each with a cause, an outlook and the next steps."""

from dataclasses import dataclass, replace
from enum import StrEnum

from swarmsim.advice.findings.finding import Basis, Fix
from swarmsim.text import shell_quote

#: Shows the engine's log on Windows, which has no journal.
WINDOWS_LOG = "powershell Get-EventLog -LogName Application -Source Docker -Newest 100"


class Certainty(StrEnum):
    CERTAIN = "certain"  # it follows from the objects and SwarmKit's rules
    LIKELY = "likely"
    UNKNOWN = "unknown"  # the managers do not see it


@dataclass(frozen=True)
class LiveFinding:
    """A finding on a real swarm. It points at a task or a node, where a `Finding` points at lines of a file."""

    code: str  # such as `pending`; listed in `report.py`
    certainty: Certainty
    cause: str  # a sentence
    outlook: str  # sentences on what happens if nothing is done
    details: tuple[str, ...] = ()
    docker_error: str = ""  # Docker's own error, without anything that could be a secret
    steps: tuple[Fix, ...] = ()
    caution: str = ""  # sentences on what not to do
    limitation: str = ""  # the name of the SwarmKit limitation that it shows, as in `analysis.invariants.limitations`

    @property
    def limitation_text(self) -> str:
        name = self.limitation
        return f"This is the SwarmKit limitation `{name}`; see `swarmsim list limitations {name}`." if name else ""

    @property
    def basis(self) -> Basis:
        return Basis.DOCKER if self.certainty is Certainty.CERTAIN else Basis.NOT_KNOWN

    def leading_to(self, code: str, certainty: Certainty, cause: str) -> LiveFinding:
        """Return the problem that this one has led to. Its own cause becomes the first detail."""
        return replace(self, code=code, certainty=certainty, cause=cause, details=(self.cause, *self.details))


def docker(command: str, *arguments: str) -> str:
    """Return a `docker` command with quoted arguments."""
    return " ".join(["docker", command, *map(shell_quote, arguments)])


def force(service: str, text: str) -> Fix:
    """Return the step that replaces all tasks of a service."""
    return Fix.run(docker("service update --force", service), text, {"update": service, "force": True})


def look_again(service: str) -> Fix:
    return Fix.run(docker("service ps", service), "It shows whether the task has started by now.")
