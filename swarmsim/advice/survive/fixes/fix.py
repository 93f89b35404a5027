"""Defines a `Candidate` for a fix, which is written to the override file, tested only, or mere advice."""

from dataclasses import dataclass, replace

from swarmsim.advice.findings.finding import Cost, Setting
from swarmsim.api.findings import Cause
from swarmsim.scenario.compose import origin
from ..experiment import FixExperiment

#: The keys that change neither the tasks of a service nor their number.
QUIET_KEYS = ("update_config", "rollback_config")


@dataclass(frozen=True)
class Candidate:
    """A change to try. It becomes a `Fix` once it has been measured and judged."""

    change: str
    where: origin.Location | None = None
    #: The Compose keys to set.
    settings: tuple[Setting, ...] = ()
    #: Set only for a manual fix.
    experiment: FixExperiment | None = None
    trade_off: str = ""  # explains `introduces` to the user
    introduces: tuple[Cause, ...] = ()  # the findings that the service may have afterwards
    label: tuple[str, str] | None = None  # a node and the label that it needs, if the user supplied the cluster
    owner: str = ""  # the services whose node must get that label
    confirm: str = ""  # what the user must check before applying a manual fix
    nodes_needed: int = 0  # the nodes that the service needs afterwards, if that is more than before
    cause: Cause = Cause.NO_RECOVERY
    service: str = ""
    costs: tuple[Cost, ...] = ()  # the harm that a plan of its deploy has shown

    def together_with(self, other: Candidate) -> Candidate:
        return replace(self, change=f"{self.change}, {other.change}", settings=self.settings + other.settings)

    @property
    def is_written(self) -> bool:
        return bool(self.settings) and self.experiment is None

    @property
    def identity(self) -> tuple[str, str]:
        """The service and the change, which stay the same if the fix becomes manual or gets a caveat."""
        return self.service, self.change

    @property
    def diff_settings(self) -> tuple[Setting, ...]:
        """The keys that it changes in the stack file, whether or not it is written."""
        return self.settings or (self.experiment.settings if self.experiment else ())

    @property
    def restarts(self) -> bool:
        return any(set(path).isdisjoint((*QUIET_KEYS, "placement", "replicas")) for path, _ in self.diff_settings)

    @property
    def restarts_its_service(self) -> bool:
        return self.restarts and any(path[0] == "services" and "x-sim" not in path for path, _ in self.diff_settings)

    @property
    def starts_first(self) -> bool:
        return any("update_config" in path and value == "start-first" for path, value in self.settings)

    @property
    def adds_containers(self) -> bool:
        return any(path[-1] == "replicas" or value == "start-first" for path, value in self.settings)

    @property
    def changes_placement(self) -> bool:
        """Whether it changes how many containers run, or where."""
        return any("placement" in path or path[-1] in ("replicas", "order") for path, _ in self.settings)

    @property
    def pins(self) -> bool:
        return any(path[-1] == "constraints" for path, _ in self.settings)


def as_manual(fix: Candidate, confirm: str = "") -> Candidate:
    """Turn a fix into a manual one: tested, but not written. `confirm` is a condition that the user must check."""
    labels = () if fix.label is None else ((*fix.label, "true"),)
    return replace(fix, experiment=FixExperiment(settings=fix.settings, labels=labels), confirm=confirm or fix.confirm)
