"""Orders the findings of `plan` and `survive`, worst first."""

from collections.abc import Iterable

from swarmsim.api.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import Worth
from .finding import Rank
from .kinds import KINDS

_BY_WORTH = {
    Worth.IMPORTANT: Rank.IMPORTANT_DATA,
    Worth.UNKNOWN: Rank.OTHER_DATA,
    Worth.REPLACEABLE: Rank.REPLACEABLE_DATA,
}


def rank_of(scenario: Scenario, code: str, services: Iterable[str], is_lasting: bool = False) -> Rank:
    """Judge a finding about services, given by full name. `is_lasting` says that an outage does not end by itself."""
    if (rank := KINDS[code].rank) is None:
        own = (_rank_of_data(scenario, name) for name in services if name in scenario.services)
        return min(own, default=Rank.OTHER_DATA)
    is_outage = code in list(Cause) and Cause(code).category is Category.OUTAGE
    return Rank.LASTING_OUTAGE if is_lasting and is_outage else rank


def _rank_of_data(scenario: Scenario, name: str) -> Rank:
    if roles(scenario)[name].store == "database":
        return Rank.DATABASE
    worths = (folder.worth for folder in data_layout(scenario, name).folders)
    return _BY_WORTH[max(worths, default=Worth.UNKNOWN)]
