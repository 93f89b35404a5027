"""The findings of `survive` and `plan`, the failure cases, and the roles of services."""

import re
from collections.abc import Iterable, Iterator, Sequence

from swarmsim.advice.findings import kinds
from swarmsim.advice.findings.kinds import OF_PLAN, Trait, has_trait
from swarmsim.api.findings import Category, Cause, WorkloadRole
from swarmsim.scenario.catalogue import Keeps, KnownImage, catalogue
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
    "next-series": "Skipping a required series is an error. For your own image, each major version is a series.",
    "no-downgrade": "Anything more than a patch is listed as not checked; for an application, a new major version.",
    "unknown": "Every new tag is listed as not checked. This also applies to all other images that have data.",
}

SHAPES = """\
## Shapes

Unless you give your nodes, `survive` and `plan` try [one node and several](../survive.md#one-node-or-several). If a
service is tied to managers, they also try one manager with workers. Findings on that third shape never fail the
command.

The report is about one node, unless the files suggest several: the stack does not fit on one, uses a file system
such as Ceph, or has constraints that name a host or two different labels.

An error on only one of the first two shapes makes the verdict UNKNOWN. A shape on which the stack cannot be placed
does not count, nor does an error that is accepted or in the baseline. Other findings on the other shapes get a line
such as `If you have one node: …`. `--all`, JSON and SARIF have all findings.

On a shape with one manager, `survive` tries the loss of a node only if you have specified the nodes yourself."""

FIX_RULES = """\
## Rules for fixes

A time in the result of a [fix](../survive.md#fixes) is measured with that fix and the finding's seed, unless the
sentence names another seed or other fixes.

A rollback, a longer `monitor`, a further container and more restarts would harm a one-off task. They are written
only for a service that is known to keep running, which means one of the following:

- It declares a role other than `job` or `unknown`.
- It runs a known server's own command.
- It has a port or route. With `condition: on-failure` or `none`, it also needs several replicas, or a health check
  in the file.
- Its file says `condition: any`, and it has several replicas or a health check. This does not count for a job, or
  with a restart delay of a minute or more.

In `survive`, accepting `two-writers` does not cover `split-data`, although both findings can come from a second
replica of a database."""

WORSE = """\
## Worse findings

A [baseline](../survive.md#fail-only-for-what-is-new) fails for new and worse findings. A finding is worse if, for
example, it has become an error, an ordinary update now causes it, or its outage is
[noticeably longer](metrics.md#baselines-and-comparisons). An outage that is no error must also show with three of
four further seeds. Recording tries those too, so it takes longer. A new service fails only for errors.

Each kind of failure case is also compared by itself, with what a service inherits through `needs` left out. It fails
as `longer-outage` if it takes half as long again, plus 5 s. The time degraded counts only outside updates, and only if
the service has the same replicas and still has or lacks a health check."""

PROTECTIONS = """\
## Lost protections

A baseline and [`plan`](../plan.md#findings) compare these settings, after overrides, variables and Docker's
defaults, and report `protection-lost`:

| setting | lost if |
|---|---|
| `healthcheck` | it is removed or disabled, even if it is the image's own |
| `interval`, `timeout`, `retries` | a hang takes over twice as long to notice: `retries` × (`interval` + `timeout`) |
| `stop_grace_period` | it is lowered, and is shorter than the given or measured stop |
| `preferences` | it is removed, or named a label of your nodes and now names one that none has |
| `replicas` | it becomes 0, or becomes 1 except for a singleton, or a database or cache that is no cluster |
| `max_replicas_per_node` | all replicas may now share a node |
| `constraints` | a service with local data may now run on another node |
| `restart_policy` | `any` → `on-failure` → `none`, or `max_attempts` is new or lower |
| `order` of an update | `start-first` → `stop-first` |
| `parallelism` | an update now takes all replicas at once |
| `delay`, `monitor` of an update | it is shorter |
| `failure_action` | `rollback` → `pause` → `continue` |

Jobs, removed services and a change to `global` lose nothing. Nor does a change that
swarmsim advises, such as `stop-first` for a database, or that of a setting without an effect, such as `delay` with one
replica. `x-sim: {accept: deploy.replicas}` accepts one setting, and `accept: protection-lost` all of them.

## Lost entry points

Both also compare each published port, and each host and path of a route. They report `entry-point-lost` if the port is
closed, the route is gone, or its service is removed or scaled to 0. Another service may take it over.

`x-sim: {accept: ["port 80", "route shop.example.com/api"]}` accepts those two. For a service that has left the file,
write that at the top level. Such a service keeps answering without `--prune`, so `plan` then counts it only with
`--fail-on`.

A baseline from before 0.14.0 has only the first route and the first two ports of a service, and no port of a proxy."""

PRESENT_STATE = """\
## A swarm's present state

These rules apply to [`why`](../why.md). A service without ports that exited with 0 counts as healthy in two cases:
its restart condition is `none`, or it waits at least a minute for its next run.

An update may have pinned a service to another node, or given it another volume, on purpose. After such an update,
`why` mentions the old data only when you name the service.

`why` cannot see files, so it judges them by the tasks and the mounts:

- A container that crashed within 5 s is taken to have written no data. If it is the oldest one that Docker has kept,
  and its spec works elsewhere, its node may still have data from before.
- A writable host path is data, unless its name suggests configuration files, code, logs or a cache. A folder such as
  `/config` counts as data, because many programs keep a database there.
- A database that is configured as a cluster is assumed to replicate its data.

A simulation can [start from a swarm that is broken](../why.md#start-a-simulation-there). A version that has been
crashing then keeps crashing until its container's settings change.

- `plan` assumes that such a change cures the failure, and also says what happens if it does not.
- A service that is already down passes `--max-downtime` only if Docker's rules show that the deploy repairs it, for
  example by correcting a constraint.
- `survive` tries no failures until the broken services are repaired.
- A job with a failing or waiting task starts in that state. Every other job runs again from its beginning.
- `explore` and other runs with [invariants](../checks.md#invariants) ignore `now`."""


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

    shared = [name for name in OF_PLAN if name in list(Cause)]
    yield "## Findings of plan"
    yield f"`plan` reports {', '.join(f'[`{name}`](#{name})' for name in shared)} and the following."
    for name in sorted({*OF_PLAN} - {*shared}):
        yield from (f"### `{name}`", *_in_plan(name))

    yield from _data()
    yield "## Failure cases"
    yield (
        "`survive` tries these one at a time, and those with a `NODE` on a sample of the nodes: about "
        f"{MAX_SAMPLED_NODES} for `off` and `gone`, and a few for the others. You can repeat `--failure` to choose "
        "cases, and `--failure gone` tries every node. If a service `needs` another, each bad release breaks one "
        "service."
    )
    yield "The basic cases decide the exit code:"
    yield _cases([kind for kind in KINDS if kind.affects_exit_code])
    yield "The additional cases only warn, unless you name them with `--failure` or use `--fail-on`:"
    yield _cases([kind for kind in KINDS if not kind.affects_exit_code])

    yield "## Roles"
    yield "A service's role is guessed from the stack file, and you can [correct it](../survive.md#roles)."
    yield table(("role", "meaning"), ((f"`{role}`", DESCRIPTIONS[role]) for role in WorkloadRole))
    yield SHAPES
    yield FIX_RULES
    yield WORSE
    yield PROTECTIONS
    yield PRESENT_STATE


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
        "so the verdict is UNKNOWN if one could name another of the service's mounts. A mount within the data "
        "folder does not keep the files beside it. Any other database is assumed to "
        "keep its data on the volumes that it has, and the report lists it as not checked."
    )
    yield (
        "The folders and volumes were checked for one version, in the linked files, and other versions are assumed to "
        "be the same. A row that was not checked gives at most UNKNOWN. For your own image, write `like`, `data` or "
        "`upgrade` in [`x-sim`](scenario-keys.md#x-sim). With `like`, its tags are read as versions of that program. "
        "Write tags such as `17.1`, because a bare `17` may be a build number, for which `plan` only warns."
    )
    headings = ("image", "data folder", "declared volume", "moved by", "keeps data", "checked")
    yield table(headings, map(_image_row, catalogue()))
    yield (
        "A tag without a version means the version below or a later one, unless a digest pins it or the image is in a "
        "private registry. A running service may have pulled its tag long ago, so a change from such a tag to an "
        "earlier version only warns."
    )
    yield table(("image", "tags, as a pattern", "version"), _moving_tags())
    yield "## Upgrade policies"
    yield (
        "A policy says which versions can open a program's data. Downgrades of a store are at least a warning, and an "
        "error if its makers rule them out, as for an earlier release series of MySQL or MongoDB. So is a version of "
        "Redis or Valkey that does not know the format of the old one's files, unless the old one may have saved none."
    )
    yield table(("policy", "meaning", "programs"), ((f"`{k}`", text, _programs(k)) for k, text in _POLICIES.items()))
    yield "These variables, given as patterns, have no effect once the data folder is filled:"
    variables = {(row.program, _codes(row.first_start)): None for row in catalogue() if row.first_start}
    yield table(("program", "variables"), variables)


def _programs(policy: str) -> str:
    sources = {row.program: row.upgrade_source for row in catalogue() if row.upgrade == policy}
    return ", ".join(f"[{name}]({source})" if source else name for name, source in sources.items())


def _url(source: str) -> str:
    return re.sub(r"^([\w./-]+)@([^:]+):", r"https://github.com/\1/blob/\2/", source)


def _moving_tags() -> Iterator[tuple[str, ...]]:
    for row in catalogue():
        for pattern, numbers in row.moving_tags.items():
            yield f"`{row.repository}`", f"`{pattern}`", f"[{'.'.join(map(str, numbers))}]({_url(row.tags_source)})"


def _checked(image: KnownImage) -> str:
    urls = map(_url, dict.fromkeys(filter(None, (*image.sources, image.subfolders_source))))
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
    settings = _codes([*image.all_settings, "working_dir" if image.working_dir else ""])
    settings += ", and the host name" * image.is_named_by_host
    return name, folders, _codes(part.volume for part in parts), settings, _KEEPS[image.role], _checked(image)


def _in_survive(cause: Cause) -> str:
    wording = kinds.KINDS[cause]
    reason = wording.reason.format(node="one node", needed="another service")
    reason = re.sub(r"^It(s?)\b", lambda match: "The service's" if match[1] else "The service", reason)
    parts = [reason, wording.help]
    if has_trait(cause, Trait.CHOSEN):
        parts.append("This is a note, unless you give `--within` or `--fail-on`.")
    elif has_trait(cause, Trait.DOCKER_DEFAULT, Trait.UNAVOIDABLE):
        parts.append("This is usually a note.")
    elif has_trait(cause, Trait.BRIEF):
        parts.append("By default, this is only a note for a service that no published port or proxy route needs.")
    return " ".join(filter(None, parts))


def _in_plan(name: str) -> Iterator[str]:
    if name not in OF_PLAN:
        return
    for level, conditions in (("an error", kinds.KINDS[name].errors), ("a warning", kinds.KINDS[name].warnings)):
        if len(conditions) == 1:
            yield f"`plan` reports {level} if {conditions[0]}."
        elif conditions:
            yield f"`plan` reports {level} in these cases:"
            yield "\n".join(f"- {condition}" for condition in conditions)


def _cases(kinds: Sequence[FailureKind]) -> str:
    rows = ((f"`{kind.pattern}`", kind.description, kind.group) for kind in kinds)
    return table(("`--failure`", "what happens", "column in the report"), rows)
