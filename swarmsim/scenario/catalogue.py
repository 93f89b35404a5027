"""Reads `catalogue.toml`, the facts about other software (docs/reference/findings.md#well-known-images)."""

from collections.abc import Mapping, Sequence
from enum import StrEnum
from functools import cache
from typing import Any, NamedTuple

from swarmsim.text import describe_value, suggest


class Keeps(StrEnum):
    """The role of a program, which says when it keeps data in its folder."""

    DATABASE = "database"  # always, unless it runs as a client
    ALWAYS = "application"
    IF_PERSISTENT = "cache"  # if it is told to, as with `--appendonly yes`
    BY_DEFAULT = "persistent-cache"  # if it has a volume for data, unless it is told not to
    EMBEDDED = "embedded-database"  # possibly, unless it uses another database
    USUALLY = "files"  # possibly

    @property
    def is_cache(self) -> bool:
        return self in (Keeps.IF_PERSISTENT, Keeps.BY_DEFAULT)


class KnownImage(NamedTuple):
    """A row of the catalogue. Of several rows for the same version, the one whose folder is mounted applies."""

    program: str = ""
    repository: str = ""
    role: Keeps = Keeps.DATABASE
    #: Where the folders and volumes were checked. Without any, the row gives at most a warning.
    sources: Sequence[str] = ()
    checked: str = ""  # the version that the sources describe
    since: int = 0  # the first major version for this row
    #: A pattern for the start of a tag. Its groups are the numbers of the program's version.
    tag: str = r"v?(\d{1,4})(?![\da-z])(?:\.(\d{1,4}))?(?:\.(\d{1,4}))?"
    #: Patterns for whole tags without a version, such as `latest`, and the newest version that each is known to have.
    moving_tags: Mapping[str, Sequence[int]] = {}
    tags_source: str = ""
    other_variants: str = ""  # a word in the tag or the settings of a variant that has other folders

    folder: str = ""  # `{major}` stands for the major version
    #: The folders within it that may have all the data. `[]`: it needs files in the folder itself. None: not known.
    subfolders: Sequence[str] | None = None
    subfolders_source: str = ""
    #: The image's WORKDIR, if `folder` and the settings are relative to it. A service's `working_dir` replaces it.
    working_dir: str = ""
    #: The folder that the image declares with VOLUME. It gets an anonymous volume, even inside another mount.
    volume: str = ""
    refused_mount: str = ""  # its entry script exits if this is a mount, while the data folder is `folder` and empty
    settings: Sequence[str] = ()  # the flags and variables that move the folder; the first that is set wins
    is_named_by_host: bool = False
    is_fixed: bool = False  # the path is stored with the data at the first start, so no setting moves it later
    also: Sequence[Mapping[str, Any]] = ()  # further folders that it needs, each with some of the keys above

    upgrade: str = "no-downgrade"  # a policy of `versions.py`
    upgrade_source: str = ""  # needed for a policy that can give an error
    #: The release series, such as `[8, 4]`. Any other major version is one series.
    series: Sequence[Sequence[int]] = ()
    optional_series: Sequence[Sequence[int]] = ()  # further series, which only an upgrade from `series` may skip
    shortcuts: Sequence[Sequence[Sequence[int]]] = ()  # pairs of minor versions that may skip a series nevertheless
    refuses_since: int = 0  # the first major version that notices a skipped series
    upgrade_advice: str = ""  # replaces the usual advice for a skipped series, or for an old tag without a version
    downgrade: str = ""  # why a downgrade to an earlier major or minor version fails
    can_use_dump: bool = True  # False if an earlier version cannot restore a dump either
    #: The first version that writes each format, and the format's number. A fork shares these numbers.
    formats: Sequence[tuple[Sequence[int], int]] = ()
    first_downgrade: Sequence[int] = ()  # the earliest version of its series that opens the files of a later one
    fork_of: str = ""  # a program that uses the same folder, but other files
    apart_since: int = 0  # the first major version of that program with which no files can be exchanged

    first_start: Sequence[str] = ()  # patterns for the variables that it reads only if its data folder is empty
    keywords: str = ""  # a pattern for other repositories that probably have these variables
    synonyms: Mapping[str, str] = {}  # parts of their names that mean the same, so that a variable can be renamed
    defaults: Mapping[str, str] = {}  # their values if they are not set, or the variable whose value they take

    @property
    def all_settings(self) -> list[str]:
        return [*self.settings, *(name for keys in self.also for name in keys.get("settings", ()))]


@cache
def _tables() -> dict[str, Any]:
    import tomllib  # most commands never need it
    from importlib.resources import files  # in the browser, the package is an archive

    return tomllib.loads(files(__package__).joinpath("catalogue.toml").read_text("utf-8"))


def store_names(kinds: Sequence[str]) -> list[str]:
    """Return the patterns in these lists of the table `stores`."""
    return [name for kind in kinds for name in _tables()["stores"][kind]]


@cache
def catalogue() -> tuple[KnownImage, ...]:
    rows = []
    for name, program in _tables().items():
        for image in program.get("images", ()):  # `stores` has none
            keys = program | image
            del keys["images"]
            rows.append(KnownImage(name, **keys | {"role": Keeps(keys["role"])}))
    return tuple(rows)


@cache
def rows_for(repository: str) -> tuple[KnownImage, ...]:
    return tuple(row for row in catalogue() if row.repository == repository)


def read_like(value: Any) -> str:
    """Parse `x-sim: {like: ...}`, which names a repository of the catalogue."""
    if not rows_for(str(value)):
        names = [row.repository for row in catalogue()]
        hint = suggest(str(value), names, "`swarmsim docs findings` lists the images; or write `data` instead")
        raise ValueError(f"{describe_value(value)} is not a well-known image without a tag; {hint}")
    return str(value)
