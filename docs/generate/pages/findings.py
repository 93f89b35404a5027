"""The findings of `survive` and `plan`, the failure cases, and the roles of services."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence

from swarmsim.advice.plan.rules import RULES
from swarmsim.advice.survive.blocks import BRIEF_CAUSES, CHOSEN_CAUSES, UNAVOIDABLE_CAUSES
from swarmsim.advice.survive.findings import SurveyFinding
from swarmsim.advice.survive.wordings import WORDINGS
from swarmsim.scenario.catalogue import Keeps, KnownImage, catalogue
from swarmsim.scenario.compose.findings import Category, Cause, WorkloadRole
from swarmsim.scenario.survival.failure_cases import KINDS, MAX_SAMPLED_NODES, FailureKind
from swarmsim.scenario.workload.roles import DESCRIPTIONS
from ..markdown import table

_KEEPS = {
    Keeps.DATABASE: "always, unless it runs as a client",
    Keeps.ALWAYS: "always",
    Keeps.IF_PERSISTENT: "if it is told to, as with `--appendonly yes`",
    Keeps.BY_DEFAULT: "if it has a volume for data, unless it is told not to",
    Keeps.EMBEDDED: "possibly, unless it uses another database",
    Keeps.USUALLY: "possibly",
}
_POLICIES = {
    "same-major": "Another major version is an error.",
    "next-series": "Skipping a release series is an error. For your own image, each major version is a series.",
    "no-downgrade": "Anything more than a patch is listed as not checked; for an application, a new major version.",
    "unknown": "Every new tag is listed as not checked. This also applies to all other images that have data.",
}


def page() -> Iterator[str]:
    yield "# Findings, failure cases and roles"
    yield (
        "[`survive`](../survive.md) and [`plan`](../plan.md) print the name of each finding in brackets, as in "
        "`warning[pinned]`. Each entry says what is wrong, and what to do. The findings of `survive` are "
        "listed by the categories that `--fail-on` takes."
    )
    for category in Category:
        yield f"## {category.capitalize()} findings"
        for cause in sorted(cause for cause in Cause if cause.category is category):
            yield from (f"### `{cause}`", _in_survive(cause), *_in_plan(cause))

    shared = [name for name in RULES if name in list(Cause)]
    yield "## Findings of plan"
    yield f"`plan` reports {', '.join(f'[`{name}`](#{name})' for name in shared)} and the following."
    for name in sorted(RULES.keys() - shared):
        yield from (f"### `{name}`", *_in_plan(name))

    yield from _data()
    yield "## Failure cases"
    yield (
        "`survive` tries these one at a time, and those with a `NODE` on a sample of the nodes: about "
        f"{MAX_SAMPLED_NODES} for `off` and `gone`, and a few for the others. You can repeat `--failure` to choose "
        "cases, and `--failure gone` tries every node."
    )
    yield "The basic cases decide the exit code:"
    yield _cases([kind for kind in KINDS if kind.affects_exit_code])
    yield "The additional cases only warn, unless you name them with `--failure` or use `--fail-on`:"
    yield _cases([kind for kind in KINDS if not kind.affects_exit_code])

    yield "## Roles"
    yield "A service's role is guessed from the stack file, and you can [correct it](../survive.md#roles)."
    yield table(("role", "meaning"), ((f"`{role}`", DESCRIPTIONS[role]) for role in WorkloadRole))


def _data() -> Iterator[str]:
    yield "## Data that matters"
    yield (
        "`run`, `plan` and `survive` ask which files the new container sees at the paths where the old one kept its "
        "data. A database's data always matters, and so does that of a service with `x-sim: {role: stateful}`. Other "
        "folders are judged by their names and those of their volumes:"
    )
    rows = (
        ("`data`, `db`, `uploads`, `media`, `backups`, below `/var/lib`", "an error"),
        ("`letsencrypt`, `acme`, `thumbnails`, `sessions`, any folder of Traefik or Caddy", "a note"),
        ("logs, caches, `node_modules`, code and configuration files", "not reported"),
        ("any other name", "an error if the deploy changes the volume or the constraints, and otherwise a warning"),
    )
    yield table(("folder", "its loss is"), rows)
    yield (
        "A tmpfs marks a folder as disposable. It is no error if a volume moves to another path and the program's "
        "folder is not known, if a minority of a cluster starts empty, or if a "
        "host path looks like a network mount. The recording in `tests/real/markers.json` checks these rules with "
        "marker files on real Docker."
    )
    yield "## Well-known images"
    yield (
        "For these images, only a mount that covers the data folder keeps the data. If the image declares a volume, "
        "Docker puts an anonymous volume there even if you mount a folder above it. Configuration files are not read, "
        "so it is only a warning if one could name another of the service's mounts. Any other database is assumed to "
        "keep its data on the volumes that it has, and the report lists it as not checked."
    )
    yield (
        "The folders and volumes were checked for one version, in the linked files, and other versions are assumed to "
        "be the same. A row that was not checked gives at most a warning. For your own image, write `like`, `data` or "
        "`upgrade` in [`x-sim`](scenario-keys.md#x-sim). With `like`, its tags are read as versions of that program."
    )
    headings = ("image", "data folder", "declared volume", "moved by", "keeps data", "checked")
    yield table(headings, map(_image_row, catalogue()))
    yield "## Upgrade policies"
    yield (
        "A policy says which versions can open a program's data. Downgrades of a store are at least a warning, and an "
        "error if its makers rule them out, as for an earlier release series of MySQL or MongoDB."
    )
    yield table(("policy", "meaning", "programs"), ((f"`{k}`", text, _programs(k)) for k, text in _POLICIES.items()))
    yield "These variables, given as patterns, have no effect once the data folder is filled:"
    variables = {(row.program, _codes(row.first_start)): None for row in catalogue() if row.first_start}
    yield table(("program", "variables"), variables)


def _programs(policy: str) -> str:
    sources = {row.program: row.upgrade_source for row in catalogue() if row.upgrade == policy}
    return ", ".join(f"[{name}]({source})" if source else name for name, source in sources.items())


def _checked(image: KnownImage) -> str:
    urls = (re.sub(r"^([\w./-]+)@([^:]+):", r"https://github.com/\1/blob/\2/", source) for source in image.sources)
    links = ", ".join(f"[{number}]({url})" for number, url in enumerate(urls, 1))
    return f"{image.checked} ({links})" if links else "no"


def _codes(words: Iterable[str]) -> str:
    return ", ".join(f"`{word}`" for word in words if word)


def _image_row(image: KnownImage) -> tuple[str, ...]:
    name = f"`{image.repository}`" + (f" from version {image.since}" if image.since else "")
    parts = [image, *(KnownImage(**keys) for keys in image.also)]
    folders = _codes(part.folder.format(major="MAJOR") for part in parts)
    if image.refused_mount:
        folders += f"; while that is empty, it does not start with a mount at `{image.refused_mount}`"
    settings = _codes(each for part in parts for each in part.settings)
    settings += ", and the host name" * image.is_named_by_host
    return name, folders, _codes(part.volume for part in parts), settings, _KEEPS[image.role], _checked(image)


def _in_survive(cause: Cause) -> str:
    wording = WORDINGS[cause]
    reason = wording.reason.format(node="one node", needed="another service")
    reason = re.sub(r"^It(s?)\b", lambda match: "The service's" if match[1] else "The service", reason)
    parts = [reason, wording.help]
    if cause in CHOSEN_CAUSES:
        parts.append("This is a note, unless you give `--within` or `--fail-on`.")
    elif SurveyFinding(cause, []).is_generic or cause in UNAVOIDABLE_CAUSES:
        parts.append("This is usually a note.")
    elif cause in BRIEF_CAUSES:
        parts.append("By default, this is only a note for a service that no published port or proxy route needs.")
    return " ".join(filter(None, parts))


def _in_plan(name: str) -> Iterator[str]:
    if name not in RULES:
        return
    for level, conditions in (("an error", RULES[name].errors), ("a warning", RULES[name].warnings)):
        if len(conditions) == 1:
            yield f"`plan` reports {level} if {conditions[0]}."
        elif conditions:
            yield f"`plan` reports {level} in these cases:"
            yield "\n".join(f"- {condition}" for condition in conditions)


def _cases(kinds: Sequence[FailureKind]) -> str:
    rows = ((f"`{kind.pattern}`", kind.description, kind.group) for kind in kinds)
    return table(("`--failure`", "what happens", "column in the report"), rows)
