"""Decides whether the version in a database's new image can open the files of the old one.

- PostgreSQL opens only the files of its own major version.
- MySQL has no downgrade in place to an earlier release series (its manual, "Downgrading MySQL"), and no upgrade that
  skips one ("Upgrade Paths").
- MongoDB opens the files of its own release series and the one before (its manual, `setFeatureCompatibilityVersion`).

Only the first is certain. For the others, the tags do not show whether the old version has converted the files.
"""

from __future__ import annotations

from typing import NamedTuple

from swarmsim.api.specs import ContainerSpec
from .images import postgres_major, version_of

#: MongoDB's release series before 5.0. Since then, each major version is one series.
_EARLY_MONGO_SERIES = ((3, 0), (3, 2), (3, 4), (3, 6), (4, 0), (4, 2), (4, 4))
#: The release series of MySQL that an upgrade cannot skip.
_MYSQL_SERIES = ((5, 6), (5, 7), (8, 0), (8, 4))
_ONE_MAJOR = "PostgreSQL cannot open the files of another major version."
_CONVERT = (
    "Take a dump while the old version runs. Then restore it in the new one, or convert the data with pg_upgrade."
)
_RESTORE = "Keep the version, or restore a dump to an empty volume."


class VersionRisk(NamedTuple):
    reason: str  # complete sentences
    advice: str
    is_certain: bool = False


def version_risk(old: ContainerSpec, new: ContainerSpec) -> VersionRisk | None:
    before, after = version_of(old), version_of(new)
    digest = old.image.partition("@")[2]
    if before.program != after.program or (digest and new.image.endswith(digest)):
        return None
    if before.program == "PostgreSQL":
        return _postgres_risk(postgres_major(old), postgres_major(new), before.is_certain and after.is_certain)
    if not (before.is_certain and after.is_certain):
        return None
    shared = min(len(before.numbers), len(after.numbers))
    if before.program == "MySQL" and after.numbers[:shared] < before.numbers[:shared]:
        return VersionRisk("MySQL does not support the files of a later release series.", _RESTORE)
    if before.program == "MySQL":
        return _mysql_upgrade_risk(before.numbers, after.numbers)
    if before.program == "MongoDB":
        return _mongo_risk(_mongo_series(after.numbers) - _mongo_series(before.numbers))
    return None


def _postgres_risk(before: str, after: str, is_certain: bool) -> VersionRisk | None:
    if before == after:
        return None
    if not after:
        return VersionRisk(f"{_ONE_MAJOR} The new tag does not show its version.", "Keep the major version in the tag.")
    if not before:
        advice = "Check that the file PG_VERSION in the data folder has the major version of the new tag."
        return VersionRisk(f"{_ONE_MAJOR} The old tag does not show its version.", advice)
    if not is_certain:
        return VersionRisk(f"{_ONE_MAJOR} In this registry, the tags may be build numbers instead.", _CONVERT)
    return VersionRisk(_ONE_MAJOR, _CONVERT, is_certain=True)


def _mysql_upgrade_risk(before: tuple[int, ...], after: tuple[int, ...]) -> VersionRisk | None:
    for series in _MYSQL_SERIES:
        if _mysql_series(before) < series < _mysql_series(after):
            return VersionRisk("MySQL cannot skip a release series.", f"Upgrade to {series[0]}.{series[1]} first.")
    return None


def _mysql_series(numbers: tuple[int, ...]) -> tuple[int, ...]:
    """Return a version's release series. A tag such as `8` is the last series of that version."""
    if len(numbers) > 1:
        return numbers[:2]
    return max((series for series in _MYSQL_SERIES if series[0] == numbers[0]), default=numbers)


def _mongo_risk(steps: int) -> VersionRisk | None:
    if steps > 1:
        advice = "Upgrade one release series at a time, and raise featureCompatibilityVersion after each."
        return VersionRisk("MongoDB cannot skip a release series.", advice)
    if steps < 0:
        return VersionRisk("MongoDB cannot open files with a later featureCompatibilityVersion.", _RESTORE)
    return None


def _mongo_series(numbers: tuple[int, ...]) -> int:
    """Return the position of a version's release series. A tag such as `4` is the last series of that version."""
    version = (*numbers, 99)[:2]
    return sum(series <= version for series in _EARLY_MONGO_SERIES) + max(0, numbers[0] - 4)
