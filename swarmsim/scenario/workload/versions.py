"""Decides whether the version in a store's new image can open the files of the old one, by its upgrade policy.

- `same-major`: it opens only the files of its own major version.
- `next-series`: it opens the files of its own release series and of the one before.
- `no-downgrade`: it is assumed to change its files with its minor version, so going back to an earlier one is a risk.
- `unknown`: the same, but even a patch is listed as not checked. This applies if the catalogue lacks the image.

A downgrade is certain to fail only if the catalogue rules it out. A tag such as `8` may still run an earlier `8.0`.
Likewise, a running `latest` may have been pulled long ago, whereas a new one has at least the newest known version.
"""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.catalogue import Keeps, KnownImage, catalogue
from .images import Version, is_persistent, known_image, newest_version, saves_files, settings_of, version_of
from .roles import ServiceRole

#: Unlike a conversion of the files, this also works for a downgrade.
TAKE_A_DUMP = (
    "take a dump first, while the old version runs, and restore it to a new, empty volume; write "
    "x-sim: {accept: empty-volume} for that deploy"
)
RESTORE_A_DUMP = f"Keep the old image, and the data where it is. Or {TAKE_A_DUMP}."
_EARLIER = "An earlier version often cannot open the files of a later one."
_RESTORE_A_BACKUP = "Keep the old image, or restore a backup that the version in the new image can read."
_EMPTY_THE_CACHE = "Keep the old image, or deploy the cache with a new volume and x-sim: {accept: empty-volume}."
_CHECK_DOWNGRADE = "Keep the version, unless its manual allows this downgrade. Back up the data in any case."
#: With this setting, Valkey tries to read a format that it does not know.
_READS_ANY = "rdb-version-check relaxed"


class VersionRisk(NamedTuple):
    reason: str  # complete sentences
    advice: str
    is_certain: bool = False
    can_use_dump: bool = True  # False if a dump may have the same format as the files, as that of Redis does

    @property
    def basis(self) -> Literal["catalogue", "not-known"]:
        return "catalogue" if self.is_certain else "not-known"


def minds_version(role: ServiceRole, container: ContainerSpec) -> bool:
    """Return whether it matters to a service which version wrote its files."""
    if role.store or container.behaviour.upgrade:
        return True
    # A service that has the image of a database or cache, but is no store, is only a client.
    image = known_image(container)
    return bool(image.upgrade_source) and image.role is not Keeps.DATABASE and not image.role.is_cache


def version_risk(old: ContainerSpec, new: ContainerSpec) -> VersionRisk | None:
    digest = old.image.partition("@")[2]
    if digest and new.image.endswith(digest):
        return None
    return risk_since(version_of(old), new, saves_files(old)) or _possible_downgrade(old, new)


def risk_since(before: Version, new: ContainerSpec, is_saved: bool) -> VersionRisk | None:
    """Return the risk for files that this version has written. `is_saved` is False if a cache may have none."""
    image, after = known_image(new), version_of(new)
    if is_saved and (risk := _unknown_format(before, new)):
        return risk
    if before.program != after.program:
        return _fork_risk({before.program: before, after.program: after})
    if before.is_certain and is_earlier(before.numbers, newest := newest_version(new)):
        after = Version(after.program, newest, is_certain=True)  # a later version cannot do better
    if image.upgrade == "same-major":
        return _other_major(image, before, after)
    if not (image.program and before.is_certain and after.is_certain):
        return None
    return _downgrade(image, before.numbers, after.numbers) or _skipped_series(image, before.numbers, after.numbers)


def is_earlier(numbers: tuple[int, ...], other: tuple[int, ...]) -> bool:
    """Compare the numbers that both versions have, so that pinning `8.0` to `8.0.36` is no change."""
    return numbers[: len(other)] < other[: len(numbers)]


def dotted(numbers: Sequence[int]) -> str:
    return ".".join(map(str, numbers))


def series_of(image: KnownImage, numbers: tuple[int, ...]) -> tuple[int, ...]:
    """Return a version's release series. A tag such as `8` is the last series of that version."""
    known = (*image.series, *image.optional_series)
    own = [tuple(series) for series in known if len(series) > 1 and (series[0],) == numbers[:1]]
    if not own:
        return numbers[:1]
    return numbers[:2] if len(numbers) > 1 else max(own)


def _unknown_format(before: Version, new: ContainerSpec) -> VersionRisk | None:
    """A version reads the formats that its program has written so far, and those from before the program began."""
    image, after = known_image(new), version_of(new)
    numbers = after.numbers if after.is_certain else newest_version(new)
    is_fork = before.program != after.program  # otherwise, `latest` may be later than the catalogue knows
    if not (before.is_certain and numbers and (after.is_certain or is_fork)) or _READS_ANY in settings_of(new):
        return None
    formats = next((row.formats for row in catalogue() if row.program == before.program), ())
    written = max((number for since, number in formats if tuple(since) <= (*before.numbers, 0)), default=0)
    known = [number for since, number in image.formats if not is_earlier(numbers, tuple(since))]
    if not known or written < known[0] or written in known:
        return None
    reason = f"{image.program} {dotted(numbers)} cannot read the files of {before.program} {dotted(before.numbers)}."
    advice = _RESTORE_A_BACKUP if is_persistent(new) else _EMPTY_THE_CACHE
    return VersionRisk(reason, advice, is_certain=True, can_use_dump=False)


def _fork_risk(versions: dict[str, Version]) -> VersionRisk | None:
    for row in catalogue():
        if row.fork_of and versions.keys() == {row.program, row.fork_of}:
            reason = f"Only early versions of {row.fork_of} and {row.program} can open each other's files."
            original = versions[row.fork_of]
            is_late = bool(row.apart_since) and original.is_certain and original.numbers >= (row.apart_since,)
            return VersionRisk(reason, RESTORE_A_DUMP, is_certain=is_late)
    return None


def _other_major(image: KnownImage, before: Version, after: Version) -> VersionRisk | None:
    if series_of(image, before.numbers) == series_of(image, after.numbers):
        return None
    rule = f"{image.program} cannot open the files of another major version."
    if not after.numbers:
        return VersionRisk(f"{rule} The new tag does not show its version.", "Keep the major version in the tag.")
    if not before.numbers:
        advice = image.upgrade_advice or "Check that the running program has the major version of the new tag."
        return VersionRisk(f"{rule} The old tag does not show its version.", advice)
    if not (before.is_certain and after.is_certain):
        return VersionRisk(f"{rule} The tags may be build numbers instead.", RESTORE_A_DUMP)
    return VersionRisk(rule, RESTORE_A_DUMP, is_certain=True)


def _possible_downgrade(old: ContainerSpec, new: ContainerSpec) -> VersionRisk | None:
    """Compare a tag without a version by the newest version that it is known to have."""
    if known_image(old).program != known_image(new).program or not (newest_version(old) or newest_version(new)):
        return None
    before, after = (newest_version(each) or version_of(each).numbers for each in (old, new))
    if not is_earlier(after[:2], before[:2]):
        return None
    reason = f"The tags probably mean a change from {dotted(before)} to {dotted(after)}. {_EARLIER}"
    return VersionRisk(reason, "Write the version that is running into the tag.", can_use_dump=False)


def _downgrade(image: KnownImage, before: tuple[int, ...], after: tuple[int, ...]) -> VersionRisk | None:
    if image.downgrade and (series_of(image, after) < series_of(image, before) or is_earlier(after[:2], before[:2])):
        advice = RESTORE_A_DUMP if image.can_use_dump else _RESTORE_A_BACKUP
        return VersionRisk(image.downgrade, advice, is_earlier(after, before), image.can_use_dump)
    if is_earlier(after[:2], before[:2]):
        return VersionRisk(_EARLIER, _CHECK_DOWNGRADE, can_use_dump=False)
    first = tuple(image.first_downgrade)
    if first[:2] < after < first and after != before and not is_earlier(before, after):  # `8.0` is its last patch
        reason = f"{image.program} {dotted(first[:2])} cannot be downgraded to a version before {dotted(first)}."
        return VersionRisk(reason, RESTORE_A_DUMP, is_certain=is_earlier(after, before))
    return None


def _skipped_series(image: KnownImage, before: tuple[int, ...], after: tuple[int, ...]) -> VersionRisk | None:
    if image.upgrade != "next-series" or [list(before[:2]), list(after[:2])] in image.shortcuts:
        return None
    is_optional = series_of(image, before) in map(tuple, image.optional_series)
    for series in [*(image.optional_series if is_optional else ()), *image.series] or [(before[0] + 1,)]:
        if series_of(image, before) < tuple(series) < series_of(image, after):
            advice = image.upgrade_advice or f"Upgrade to {dotted(series)} first."
            is_certain = after[0] >= image.refuses_since
            return VersionRisk(f"{image.program} cannot skip a release series.", advice, is_certain)
    return None
