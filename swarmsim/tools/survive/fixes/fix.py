"""Defines a `Fix`: one proposed change, which is written to the override file, tested only, or mere advice."""

from __future__ import annotations

from dataclasses import dataclass, replace

from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import Cause
from ..experiment import FixExperiment
from ..override import Setting


@dataclass(frozen=True)
class Fix:
    """One proposed change."""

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

    def together_with(self, other: Fix) -> Fix:
        return replace(self, change=f"{self.change}, {other.change}", settings=self.settings + other.settings)

    @property
    def is_written(self) -> bool:
        return bool(self.settings) and self.experiment is None

    @property
    def pins(self) -> bool:
        return any(path[-1] == "constraints" for path, _ in self.settings)


def as_manual(fix: Fix, confirm: str = "") -> Fix:
    """Turn a fix into a manual one: tested, but not written. `confirm` is a condition that the user must check."""
    labels = () if fix.label is None else ((*fix.label, "true"),)
    return replace(fix, experiment=FixExperiment(settings=fix.settings, labels=labels), confirm=confirm or fix.confirm)
