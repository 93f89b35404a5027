"""Orders the findings of `plan` and `survive`, worst first."""

from collections.abc import Iterable
from enum import IntEnum, auto

from swarmsim.scenario.compose.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import Worth


class Harm(IntEnum):
    """What a finding costs. Among findings of the same level, the smallest value comes first."""

    REFUSED = auto()
    DATABASE = auto()
    IMPORTANT_DATA = auto()
    LASTING_OUTAGE = auto()
    OTHER_DATA = auto()
    QUORUM = auto()
    SHORT_OUTAGE = auto()
    REPLACEABLE_DATA = auto()
    BAD_RELEASE = auto()
    SURPRISE = auto()


_BY_WORTH = {
    Worth.IMPORTANT: Harm.IMPORTANT_DATA,
    Worth.UNKNOWN: Harm.OTHER_DATA,
    Worth.REPLACEABLE: Harm.REPLACEABLE_DATA,
}
#: The findings whose harm does not follow from their category. Those that only `plan` has are otherwise surprises.
_BY_CODE = {
    "refused": Harm.REFUSED,
    **dict.fromkeys(("update-stuck", "no-start", "no-route", "port-moves", "first-start"), Harm.LASTING_OUTAGE),
    "already-broken": Harm.LASTING_OUTAGE,
    "unused-volume": Harm.IMPORTANT_DATA,
    "protection-lost": Harm.SURPRISE,  # the deploy itself does no harm
    "cluster-down": Harm.QUORUM,
    **dict.fromkeys(("downtime", "lost-requests"), Harm.SHORT_OUTAGE),
    **dict.fromkeys(("mixed-versions", "one-off-update"), Harm.BAD_RELEASE),
}
_BY_CATEGORY = {Category.OUTAGE: Harm.SHORT_OUTAGE, Category.QUORUM: Harm.QUORUM, Category.RELEASE: Harm.BAD_RELEASE}


def harm_of(scenario: Scenario, code: str, services: Iterable[str], is_lasting: bool = False) -> Harm:
    """Judge a finding about services, given by full name. `is_lasting` says that an outage does not end by itself."""
    category = Cause(code).category if code in list(Cause) else None
    if category is Category.DATA:
        own = (_harm_to_data(scenario, name) for name in services if name in scenario.services)
        return min(own, default=Harm.OTHER_DATA)
    if is_lasting and category is Category.OUTAGE:
        return Harm.LASTING_OUTAGE
    return _BY_CODE.get(code, Harm.SURPRISE if category is None else _BY_CATEGORY[category])


def _harm_to_data(scenario: Scenario, name: str) -> Harm:
    if roles(scenario)[name].store == "database":
        return Harm.DATABASE
    worths = (folder.worth for folder in data_layout(scenario, name).folders)
    return _BY_WORTH[max(worths, default=Worth.UNKNOWN)]
