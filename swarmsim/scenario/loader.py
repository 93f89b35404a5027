"""From a file (or the same words in Python) to a `Scenario`: everything read, every name found, nothing run.

The order of work decides what is seen first: YAML; the keys at the top; `cluster`; the Compose part; the timeline; what
is expected; then what needs several of them (anchors, selectors). Up to ten problems are told at once, in order of
lines (docs/running.md#errors). `swarmsim.compose` reads the Compose keys and speaks in Docker's words.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from functools import partial
from pathlib import Path
from typing import Any

from ..api.specs import Global, GlobalJob, ServiceSpec
from ..api.values import Micros, format_duration, parse_duration
from ..compose.images import sent
from ..compose.reader import STANDARD_INPUT, line_in, parse_yaml, read_text
from ..errors import ComponentError, Problem, ScenarioError, SwarmsimError, quoted_number, relative, said
from ..sim.links import Way
from ..workload import RaftStep
from ..workload.deploy import Deploy
from ..workload.push import Push
from ..workload.volumes import CreateVolume
from . import entries, selectors
from .deploys import Wanted, check_stack_name, images_used, read_deploys, stack_name, stack_names, stacks
from .expectations import expectations
from .kinds import TOP_KEYS, foreign, is_stack
from .live_entries import LiveEntries
from .moments import ByOption, Moments
from .overrides import Origin, plain_text
from .physics import spare, way
from .placeable import unmet
from .problems import Problems, keyed, unknown_key, yaml_slip
from .schema import (
    CHECK_SETS,
    COMPOSE_KEYS,
    CSI,
    MAX_SEED,
    TEN_YEARS,
    BudgetWords,
    ClusterWords,
    CommandWords,
    Entry,
    Expectation,
    HostWords,
)
from .selectors import Known
from .settings import Setting, is_size, lines_beside, naming, with_settings
from .size import check_size
from .stacks import apply_depends_on, check_needs, needs_warnings, stack_words, with_other_stacks
from .stamp import SESSION, Stamp, read_stamp
from .suited import Assumed, Said, names, suit
from .words import VERBS, did_you_mean

#: The `file` of a scenario that exists only in Python.
IN_PYTHON = "Scenario"
#: Steps after which other nodes may fit a service.
_CHANGES_NODES = ("join", "label", "promote", "demote")
_ENDS = ("duration", "stop_at")
_COMMENT = re.compile(r"#\s*(question|expect|source)\s*:\s*(.*\S)", re.IGNORECASE)


class Scenario:
    """A scenario, ready to run. `swarmsim.run` it as often as you like: it does not change.

    In Python it is made of the words of the file:

        Scenario(cluster={"managers": 3}, timeline=[{"at": "10s", "crash": "m1"}])
    """

    file: str  # as the user named it
    name: str
    cluster: ClusterWords
    hosts: list[HostWords]
    ways: tuple[Way, ...]  # the links of `network:` that differ
    behind: dict[str, int]  # managers whose logs lack entries when they are handed over
    spare: tuple[str, ...]  # managers that are no members of the Raft group when it is handed over
    stack: Any  # compose.Stack: networks, secrets, configs, and how an update is merged
    services: dict[str, ServiceSpec]  # by full name, in file order
    deploys: dict[str, Any]  # the compose.Stack of each `deploy` entry, by the entry's label
    timeline: list[Entry]
    expect: list[Expectation]
    without: tuple[str, ...] = ()  # rules that are off
    components: tuple[type, ...] = ()  # in the place of SwarmKit's, or beside it
    restored: tuple[str, ...] = ()  # rules that the file leaves off, and that are in force all the same
    budget: BudgetWords  # for `explore`
    command: CommandWords | None = None
    by_invariants: bool = False  # `checks: invariants`, or `compare`
    compares: bool = False
    duration: Micros | None  # when the run ends: `duration` or `stop_at`, whichever comes first
    stops_early: bool = False  # it is `stop_at`, so entries and expectations may lie after it
    seed: int
    question: str
    expectation: str
    source: str
    warnings: list[str]
    words: dict[str, Any]  # as written
    known: Known
    moments: Moments
    origin: Origin  # how it was loaded, for the command that repeats a run
    line: Callable[[tuple[Any, ...]], int]  # of a key in the file; 0 if it does not come from there
    assumed: tuple[str, ...] = ()  # of a stack file's cluster: what nobody has said, as options of the command line
    stamp: Stamp | None = None  # the kind and release of a file that swarmsim saved
    recorded_end: Micros | None = None  # of a saved session, unless an option has replaced it
    adjustments: tuple[str, ...] = ()  # how a replay has changed the session, for the report

    def __init__(self, **words: Any) -> None:
        _build(self, words, IN_PYTHON, _no_line, "")

    @classmethod
    def _of(
        cls, data: Any, file: str, line: Callable[[tuple[Any, ...]], int], text: str, stack: Any = None
    ) -> Scenario:
        made = cls.__new__(cls)
        _build(made, data, file, line, text, stack)
        return made

    def then(self, timeline: Sequence[Mapping[str, Any]]) -> Scenario:
        """The same cluster and services, and these entries after its own; the services are not read again."""
        own = self.words.get("timeline") or []
        added = [("timeline", str(len(own) + n)) for n in range(len(timeline))]
        made = self._derived({**self.words, "timeline": [*own, *timeline]}, added, self.stack)
        made.warnings = self.warnings
        return made

    def but(self, **words: Any) -> Scenario:
        """The same file in other words: mappings are merged, all else is replaced, None takes a key away.

        slow = scenario.but(cluster={"network": {"latency": "50ms"}}, timeline=None)
        """
        keys, changed = merged(self.words, words), list(_changed_paths(words))
        roles = tuple(f"--{path[1]} " for path in changed if path in (("cluster", "managers"), ("cluster", "workers")))
        assumed = tuple(option for option in self.assumed if not option.startswith(roles))
        try:
            made = self._derived(keys, changed)
        except ScenarioError:
            if not (self.assumed and roles):
                raise
            # What was assumed of a stack file's nodes may name nodes that are gone, so it is assumed again.
            sizes = Said(*(keys["cluster"].get(role) for role in ("managers", "workers")))
            nodes = merged(self.origin.overrides.node_keys(), words["cluster"].get("nodes") or {})
            cluster, assumed = _suited(stacks(self.stack, self.deploys), sizes, nodes, self.file)
            made = self._derived({**keys, "cluster": {**keys["cluster"], "nodes": cluster["nodes"]}}, changed)
        made.assumed = assumed
        return made

    def _derived(self, keys: Mapping[str, Any], changed: Sequence[Sequence[str]], stack: Any = None) -> Scenario:
        """A scenario of other keys, which inherits all that is not among the keys."""
        made = Scenario._of(keys, self.file, lines_beside(self.line, changed), "", stack)
        made.question, made.expectation, made.source = self.question, self.expectation, self.source
        made.assumed, made.stamp, made.recorded_end = self.assumed, self.stamp, self.recorded_end
        made.restored = tuple(rule for rule in self.restored if rule not in made.without)
        made.origin = self.origin._replace(is_changed=self.origin.is_changed or keys != self.words)
        return made

    def adjusted(self, timeline: Sequence[Mapping[str, Any]], longer: Micros, notes: Sequence[str]) -> Scenario:
        """The session as a replay has changed it. It keeps its lines, and the command that repeats its run."""
        keys = {**self.words, "timeline": list(timeline)}
        for key in _ENDS:
            if key in keys:
                keys[key] = format_duration(min(parse_duration(keys[key]) + longer, TEN_YEARS))
        made = self._derived(keys, [])
        made.origin, made.warnings, made.adjustments = self.origin, self.warnings, (*self.adjustments, *notes)
        made.by_invariants, made.compares, made.components = self.by_invariants, self.compares, self.components
        return made

    def saved_as(self, file: str) -> Scenario:
        """A copy whose runs are repeated by running `file`, to which the caller writes its keys."""
        made = copy(self)
        made.origin, made.stamp, made.recorded_end, made.adjustments = Origin(file), None, None, ()
        return made

    @classmethod
    def of_words(cls, words: Mapping[str, Any], file: str) -> Scenario:
        """From the words of `file`, as `words` of a scenario that was loaded from it holds them."""
        return cls._of(dict(words), file, _no_line, "")

    def switch(self, off: Sequence[str], on: Sequence[str]) -> None:
        """Leave off more rules than the file does, and put others in force that it leaves off."""
        for option, rule in [*(("--without", rule) for rule in off), *(("--with", rule) for rule in on)]:
            wrong = _no_rule(rule)
            if wrong:
                raise SwarmsimError(f"{option}: {wrong}")
        for rule in on:
            if rule not in self.without:
                left = f"the file disables {', '.join(self.without)}" if self.without else "the file disables no rules"
                raise SwarmsimError(f"--with: `{rule}` is already enabled; {left}")
        self.restored = tuple(rule for rule in dict.fromkeys([*self.restored, *on]) if rule in on or rule not in off)
        self.without = tuple(rule for rule in dict.fromkeys([*self.without, *off]) if rule not in on)
        if off or on:
            earlier = self.origin.overrides
            if earlier.without or earlier.with_:  # `--without` and `--with` have no order, so they cannot express this
                self.origin = Origin(self.origin.file, earlier.dropping("without", "with_"), is_changed=True)
                off = on = ()
            self._record({"without": list(self.without) or None}, without=off, with_=on)

    def _record(self, words: Mapping[str, Any], **options: Any) -> None:
        """Every override goes into `words`, which is what worker processes, `but` and saved files start from."""
        self.words = merged(self.words, words)
        self.origin = self.origin._replace(overrides=self.origin.overrides.adding(**options))

    def miss(self, images: Sequence[str]) -> None:
        """No registry has these images."""
        used = images_used(stacks(self.stack, self.deploys), [entry.what for entry in self.timeline])
        wanted = {image: sent(image) for image in images}
        for image, name in wanted.items():
            if name not in used:
                raise SwarmsimError(
                    f"--missing: no service has the image `{image}`; the images are {', '.join(sorted(used))}"
                )
        known = {**self.cluster.images, **dict.fromkeys(wanted.values())}
        self.cluster = self.cluster.model_copy(update={"images": known})
        if images:
            spelled = [
                image for image in self.words["cluster"].get("images") or {} if sent(str(image)) in wanted.values()
            ]
            missing = dict.fromkeys([*spelled, *images], "missing")
            self._record({"cluster": {"images": missing}}, missing=images)

    def using(self, components: Sequence[Any]) -> Scenario:
        """The same with more components, by name (`mypackage:BinPack`) or by class. It skips those that it has."""
        from ..components.named import check_together, component, has_name, name_of

        found = [kind for one in components if (kind := component(one, self.file)) not in self.components]
        check_together([*self.components, *found])
        made = copy(self)
        made.components = (*self.components, *found)
        words = [name_of(kind) if has_name(kind) else kind for kind in found]
        made._record({"components": [*(self.words.get("components") or []), *words]}, with_component=found)
        return made

    def __repr__(self) -> str:
        return f"Scenario({self.name!r}, {len(self.hosts)} nodes, {len(self.timeline)} entries)"

    @property
    def managers(self) -> list[str]:
        return [h.name for h in self.hosts if h.role == "manager"]

    @property
    def workers(self) -> list[str]:
        return [h.name for h in self.hosts if h.role == "worker"]

    @property
    def nodes(self) -> list[str]:
        return [h.name for h in self.hosts]

    @property
    def is_session(self) -> bool:
        """Was it recorded in a live simulation?"""
        return self.recorded_end is not None or any(entry.live for entry in self.timeline)

    @property
    def later(self) -> list[str]:
        """Services that a `create` entry names: they wait for it."""
        return [e.aims["create"] for e in self.timeline if e.verb == "create" and not e.live]


def _no_line(path: tuple[Any, ...]) -> int:
    return 0


def _changed_paths(changes: Mapping[Any, Any]) -> Iterator[tuple[str, ...]]:
    for key, value in changes.items():
        yield from ((str(key), *rest) for rest in (_changed_paths(value) if isinstance(value, Mapping) else [()]))


def merged(words: Mapping[str, Any], over: Mapping[str, Any]) -> dict[str, Any]:
    out = {**words}
    for key, value in over.items():
        if value is None:
            out.pop(key, None)
        elif isinstance(value, Mapping) and isinstance(out.get(key), Mapping):
            out[key] = merged(out[key], value)
        else:
            out[key] = value
    return out


# ---- doors -----------------------------------------------------------------------------------------------


def load(
    path: str | os.PathLike[str], more: Sequence[Mapping[str, Any]] = (), settings: Sequence[Setting] = ()
) -> Scenario:
    """Read a scenario file; raises `ScenarioError` with all that is wrong. `more` are entries after its own."""
    file = os.fspath(path)
    data, line, text = _read(file)
    if more and isinstance(data, Mapping) and isinstance(data.get("timeline") or [], list):
        own = data.get("timeline") or []
        verbs = {key for entry in own if isinstance(entry, Mapping) for key in entry if key in VERBS}
        # What an option adds is not what the file's anchors mean: it gets a name of its own beside entries of its verb.
        data = {**data, "timeline": [*own, *_by_option(more, verbs)]}
    if settings and isinstance(data, Mapping):
        own = data.get("timeline")
        data = with_settings(data, settings, keep=own[len(own) - len(more) :] if isinstance(own, list) else ())
        line = lines_beside(line, [setting.keys for setting in settings])
    with naming(settings):
        made = Scenario._of(data, file, line, text)
    made.origin = Origin(file, is_changed=bool(more or settings))
    made.stamp = read_stamp(text, any(entry.live for entry in made.timeline))
    if made.stamp and made.stamp.kind == SESSION and not any(one.keys[0] in _ENDS for one in settings):
        made.recorded_end = made.duration
    return made


def _by_option(more: Sequence[Mapping[str, Any]], verbs: set[Any]) -> list[Mapping[str, Any]]:
    """Entries of options: beside some of the file with that verb they are called `--crash`, or `--crash 2`."""
    found = []
    for n, entry in enumerate(more):
        verb = next((key for key in entry if key in verbs), None)
        same = [i for i, other in enumerate(more) if verb in other]
        number = f" {same.index(n) + 1}" if len(same) > 1 else ""
        found.append(entry if verb is None else {"name": ByOption(f"--{verb}{number}"), **entry})
    return found


def load_stack_file(
    path: str,
    managers: int | Sequence[str] | None = None,
    workers: int | Sequence[str] | None = None,
    *,
    nodes: Mapping[str, Any] | None = None,
    cluster: Mapping[str, Any] | None = None,
    env: Mapping[str, str] | None = None,
    stand_in: bool = False,
    over: Sequence[str] = (),
    stack: str = "",
    private_images: Sequence[str] = (),
    with_registry_auth: bool = False,
    settings: Sequence[Setting] = (),
    **changes: Any,
) -> Scenario:
    """A stack file by itself (`swarmsim run shop.yml`), on the `cluster` that is given, or else on one that suits it.

    `managers` and `workers` are numbers or names, and `nodes` what is known of them; what is not said is made from what
    the services ask of their nodes, and `assumed` tells it. `over` are files that lie over the first, `stack` is the
    stack's name (default: the file's, without its ending).
    """
    called = stack or stack_name(path)
    name = called if path == STANDARD_INPUT else Path(path).stem
    words: dict[str, Any] = {"name": name, "env": dict(env or {}), **changes}
    # Paths start at the file itself.
    files = [beside(file, path) for file in (path, *over)]
    words["stack"] = {"file": files, "name": called, "stand_in": stand_in}
    if with_registry_auth:
        words["stack"]["with_registry_auth"] = True
    # Settings come first, so that the cluster satisfies the changed stack; those of the cluster itself come last.
    last = [one for one in settings if one.keys[0] in ("cluster", "stack")]
    words = with_settings(words, [one for one in settings if one not in last], keep=changes.get("timeline", ()))
    env = words["env"] if isinstance(words.get("env"), Mapping) else {}
    sizes = {one.path: one.value for one in last if is_size(one)}
    managers, workers = sizes.get("cluster.managers", managers), sizes.get("cluster.workers", workers)
    edits = words["stack"].get("set")
    own = _read_stack(path, [path, *over], called, env, stand_in, edits)
    own = with_other_stacks(own, words, path, env, Problems(path, _no_line)) or own
    assumed: tuple[str, ...] = ()
    if cluster is not None:
        words["cluster"] = {**cluster, "nodes": merged(cluster.get("nodes", {}), nodes or {})}
    else:
        later = [entry["deploy"] for entry in changes.get("timeline", ()) if "deploy" in entry]
        paths = [[str(Path(path).parent / one) for one in files] for files in later]
        stacks = [own, *(_read_stack(path, some, called, env, stand_in, edits) for some in paths)]
        words["cluster"], assumed = _suited([one for one in stacks if one], Said(managers, workers), nodes or {}, path)
    if private_images:
        words["cluster"] = {**words["cluster"], "private_images": list(private_images)}
    words = with_settings(words, last)
    with naming(settings):
        made = Scenario._of(words, path, _no_line, "", None if any(one.keys[0] == "stack" for one in last) else own)
    made.assumed = assumed
    made.warnings += unmet(made.stack.services, made.hosts)
    return made


def _read_stack(file: str, files: Sequence[str], name: str, env: Mapping[str, Any], stand_in: bool, edits: Any) -> Any:
    """None where something is wrong: that is told with all else, when the whole is read."""
    from ..compose import load_stack

    try:
        check_stack_name(name)
        return load_stack(
            files, name=name, env={k: plain_text(v) for k, v in env.items()}, stand_in=stand_in, file=file, edits=edits
        )
    except (ScenarioError, ValueError):
        return None


def _suited(
    stacks: Sequence[Any], said: Said, nodes: Mapping[str, Any], file: str
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """The words of a cluster that suits the stacks, and what of it was assumed."""
    services = [spec for stack in stacks for spec in stack.services]
    networks = [spec for stack in stacks for spec in stack.networks]
    assumed: Assumed = names(services, said)
    words = {"managers": assumed.managers, "workers": assumed.workers, "nodes": dict(nodes)}
    problems = Problems(file, _no_line)
    cluster = problems.model(ClusterWords, words, ("cluster",), "`cluster`")
    hosts = _hosts(cluster, problems) if cluster else []
    if problems.found:
        return words, ()
    _said_twice(cluster, Known(cluster.managers, cluster.workers))
    given: dict[str, Any] = {"labels": set(), "engine_labels": set()}
    for what in cluster.nodes.values():
        for key in what.model_fields_set:
            if key in ("labels", "engine_labels"):
                given[key] |= set(getattr(what, key) or ())
            else:
                given[key] = True
    assumed = suit(assumed, hosts, given, said, services, networks)
    # What the user says comes first, and nothing of it is assumed to be otherwise.
    return {"managers": assumed.managers, "workers": assumed.workers, "nodes": merged(nodes, assumed.nodes)}, tuple(
        assumed.options
    )


def _said_twice(cluster: ClusterWords, known: Known) -> None:
    """Two values for one label of one node, by two options."""
    seen: dict[tuple[str, str], str] = {}
    for words, what in cluster.nodes.items():
        for name in _named(words, known).names:
            for label, value in (what.labels or {}).items():
                before = seen.setdefault((name, label), value)
                if before != value:
                    raise SwarmsimError(
                        f"--label: {name} is given both {label}={before} and {label}={value}; keep only one"
                    )


def beside(file: str, first: str) -> str:
    """The path of a file, from the folder of the first one on."""
    return file if file == STANDARD_INPUT else relative(file, Path(first).parent)


def questions(folder: str) -> list[tuple[str, str]]:
    """The scenarios of a folder, with the question that each asks."""
    found = []
    for path in sorted(Path(folder).rglob("*.y*ml")):
        try:
            if not is_stack(str(path)):
                found.append((str(path), _comments(read_text(str(path))).get("question", "")))
        except ScenarioError as error:
            found.append((str(path), f"in error: {error}".split("\n")[0]))
    return found


# ---- YAML ------------------------------------------------------------------------------------------------


def _read(file: str) -> tuple[Any, Callable[[tuple[Any, ...]], int], str]:
    """The data, a function from path to line, and the text."""
    text = read_text(file)
    try:
        data, lines = parse_yaml(text, file=file, version="1.2")
    except ScenarioError as error:
        raise ScenarioError([_better(p, text) for p in error.problems]) from None
    return data, line_in(lines), text


def _better(problem: Problem, text: str) -> Problem:
    """Slips that YAML hides get words of their own."""
    lines = text.split("\n")
    slip = yaml_slip(lines[problem.line - 1]) if 0 < problem.line <= len(lines) else ""
    return Problem(problem.file, problem.line, slip) if slip else problem


def _comments(text: str) -> dict[str, str]:
    """The three comments at the top; a comment line without a key goes on with the one before."""
    found: dict[str, str] = {}
    key = ""
    for line in text.splitlines():
        if line.rstrip() == "---" and not found:  # where the document begins
            continue
        if not line.startswith("#"):
            break
        match = _COMMENT.match(line)
        if match:
            key = match[1].lower()
            found[key] = match[2]
        elif key and line.startswith("#  "):
            found[key] += " " + line.lstrip("# ").rstrip()
        else:
            key = ""
    return found


# ---- the whole -------------------------------------------------------------------------------------------


def _build(
    made: Scenario, data: Any, file: str, line: Callable[[tuple[Any, ...]], int], text: str, own: Any = None
) -> None:
    """Read everything into `made`, or raise `ScenarioError`. `own`: the stack, where it has been read already."""
    problems = Problems(file, line)
    if not isinstance(data, Mapping) or not data:
        what = "the file is empty" if not data else f"a scenario must be a mapping, not {said(data)}"
        raise ScenarioError(
            [Problem(file, 0, f"{what}; start with cluster: {{managers: 3}} and add the services to run")]
        )
    _top(data, problems)
    duration, stop_at = _duration(data, "duration", problems), _duration(data, "stop_at", problems)
    seed = _seed(data, problems)
    off = _without(data, problems)
    components = _components(data, file, problems)
    budget = problems.model(BudgetWords, data["budget"], ("budget",), "`budget`") if "budget" in data else None
    command = problems.model(CommandWords, data["command"], ("command",), "`command`") if "command" in data else None
    checks = data.get("checks", "standard")
    if checks not in CHECK_SETS:
        what = (
            f"`checks`: {said(checks)} is unknown; write {', '.join(CHECK_SETS)}, or add your own checks under `expect`"
        )
        problems.add(("checks",), what)
    name = data.get("name")
    if name is not None and (isinstance(name, dict | list | bool) or not str(name).strip()):
        problems.add(("name",), f"`name`: {said(name)} is not a valid name; expected a string")
    cluster = problems.model(ClusterWords, data["cluster"], ("cluster",), "`cluster`") if "cluster" in data else None
    hosts = _hosts(cluster, problems) if cluster else []
    stack = _stack(data, file, problems) if own is None else own
    stack = with_other_stacks(stack, data, file, _env(data, problems), problems)
    drafts, ordered = entries.drafts(data.get("timeline"), problems)
    wanted = [Wanted(d.index, d.label, d.what) for d in drafts if isinstance(d.what, Deploy)]
    deploys = read_deploys(wanted, data, file, _env(data, problems), stack, problems)
    apply_depends_on(data, stacks(stack, deploys), problems)
    if stack is not None and len(deploys) == len(wanted):
        check_needs(stacks(stack, deploys), problems)
    known = _known(hosts, stack, deploys)
    known.bare = cluster is not None and not cluster.swarm.ready
    known.images = [
        image for image in images_used(stacks(stack, deploys), [d.what for d in drafts]) if "@" not in image
    ]
    ways, behind, outside = _physics(cluster, known, problems) if cluster else ((), {}, ())
    ready = cluster is not None and stack is not None
    built = entries.entries(drafts, known, duration, problems, stack, ready, deploys)
    ordinary, of_expectations = built, known
    if ready and isinstance(data.get("timeline"), list | tuple) and any(map(entries.is_live, data["timeline"])):
        live = LiveEntries(data, _env(data, problems), file, known, built, stack, deploys)
        built, of_expectations = [*built, *live.read_all(problems)], live.known
        of_expectations.aliases = {**of_expectations.aliases, **known.aliases}
    timeline = Moments(built, duration)
    known.entries = of_expectations.entries = timeline
    if ordered:  # an anchor may name an entry that is itself in error
        entries.check_anchors(built, timeline, problems)
    if "command" in data:
        of_expectations = copy(of_expectations)
        of_expectations.open = True
    # An unknown anchor may be an entry that is itself in error: not told twice.
    expect = expectations(
        data.get("expect"), of_expectations if cluster and stack is not None else None, problems, anchors=ordered
    )
    if cluster is not None and cluster.only:
        _only_raft(data, cluster, built, expect, problems)
    elif cluster is not None:
        _not_of_a_swarm(built, problems)
    _disks_without_a_log(ordinary, known, problems)
    _volumes_without_a_plugin(ordinary, hosts, problems)
    _platforms_unsaid(cluster, built, expect, stack, problems)
    _nodes_of_paths(stack, known, problems)
    large = check_size(_services(stack), hosts, built, duration or 0, problems)
    problems.stop()
    assert cluster is not None, "a scenario without a cluster passed"
    said_at_top = _comments(text)
    made.file, made.line, made.origin = file, line, Origin(file, is_changed=True)
    made.name = str(name) if name is not None else Path(file).stem
    made.cluster, made.hosts, made.stack = cluster, hosts, stack
    made.ways, made.behind, made.spare = ways, behind, outside
    made.services, made.deploys = _services(stack), deploys
    made.timeline, made.expect = built, expect
    made.by_invariants = checks != "standard"
    made.compares = checks == "compare"
    made.budget, made.command = budget or BudgetWords(), command
    made.stops_early = stop_at is not None and (duration is None or stop_at < duration)
    made.duration = stop_at if made.stops_early else duration
    made.seed, made.without, made.components = seed, off, components
    made.question = said_at_top.get("question", "")
    made.expectation = said_at_top.get("expect", "")
    made.source = said_at_top.get("source", "")
    # Last: updates may have added some.
    made.warnings = [*large, *dict.fromkeys(text for one in stacks(stack, deploys) for text in one.warnings)]
    made.warnings[len(large) : len(large)] = needs_warnings(stacks(stack, deploys), options=own is not None)
    if own is None and not any(entry.verb in _CHANGES_NODES for entry in built):
        made.warnings += unmet(_global(made.services), hosts, options=False)
    made.words = dict(data)
    made.known, made.moments = known, timeline


def live_entries_of(scenario: Scenario) -> LiveEntries:
    """The reader for further live entries of a scenario."""
    env = _env(scenario.words, Problems(scenario.file, _no_line))
    words, timeline = scenario.words, scenario.timeline
    reader = LiveEntries(words, env, scenario.file, scenario.known, timeline, scenario.stack, scenario.deploys)
    for entry in timeline:
        if entry.live:
            reader.keep(entry)
    return reader


def check_live_entries(scenario: Scenario, built: list[Entry], problems: Problems) -> None:
    """The checks of a whole file that also apply to its live entries."""
    if scenario.cluster.only:
        _only_raft({}, scenario.cluster, built, [], problems)
    else:
        _not_of_a_swarm(built, problems)
    check_size({}, scenario.hosts, built, 0, problems)


def _global(services: Mapping[str, ServiceSpec]) -> list[ServiceSpec]:
    """Where such a service fits no node, nothing is wanted of it, and nothing says so later."""
    return [spec for spec in services.values() if isinstance(spec.mode, Global | GlobalJob)]


def _top(data: Mapping[Any, Any], problems: Problems) -> None:
    other = foreign(data)
    if other:
        raise ScenarioError([Problem(problems.file, problems.line(("kind",)), f"this is {other}")])
    for key in data:
        if key not in TOP_KEYS and not (isinstance(key, str) and key.startswith("x-")):
            problems.add((key,), unknown_key(key, data, TOP_KEYS, "the scenario"))
    if "cluster" not in data:
        if not any(did_you_mean(str(key), ["cluster"]) for key in data if key not in TOP_KEYS):
            problems.add((), "`cluster` is missing; write cluster: {managers: 3, workers: 3}")


def _duration(data: Mapping[Any, Any], key: str, problems: Problems) -> Micros | None:
    if key not in data:
        return None

    def read() -> Micros:
        try:
            micros: Micros = parse_duration(data[key])
        except ValueError as error:
            raise ValueError(f"`{key}`: {error}") from None
        if not 0 < micros <= TEN_YEARS:
            raise ValueError(f"`{key}`: `{data[key]}` is out of range; it must be more than 0s and at most ten years")
        return micros

    found: Micros | None = problems.check((key,), read)
    return found


def _seed(data: Mapping[Any, Any], problems: Problems) -> int:
    seed = data.get("seed", 1)
    if isinstance(seed, bool) or not isinstance(seed, int) or not 0 <= seed <= MAX_SEED:
        text = quoted_number(seed) or f"{said(seed)} is not a valid seed; expected an integer from 0 to 2^63-1"
        problems.add(("seed",), f"`seed`: {text}")
        return 1
    return seed


def _without(data: Mapping[Any, Any], problems: Problems) -> tuple[str, ...]:
    """`without: [orphaning]`: names of rules, each once."""
    if "without" not in data:
        return ()
    from ..ablation import RULES

    rules = data["without"]
    if not isinstance(rules, list | tuple):
        one = rules if isinstance(rules, str) and rules in RULES else "orphaning"
        problems.add(("without",), f"`without` must be a list of rules, not {said(rules)}; write without: [{one}]")
        return ()
    for i, rule in enumerate(rules):
        wrong = _no_rule(rule)
        if wrong:
            problems.add(("without", i), f"`without`: {wrong}")
        elif rule in rules[:i]:
            problems.add(("without", i), f"`without`: `{rule}` is listed twice")
    return tuple(map(str, rules))


def _components(data: Mapping[Any, Any], file: str, problems: Problems) -> tuple[type, ...]:
    """`components: [mypackage:BinPack]`: classes of the user's; in Python they may stand there themselves."""
    if "components" not in data:
        return ()
    named = data["components"]
    if not isinstance(named, list | tuple):
        one = named if isinstance(named, str) and ":" in named else "mypackage:BinPack"
        text = f"`components` must be a list, not {said(named)}; write components: [{one}]"
        problems.add(("components",), text)
        return ()
    from ..components.named import check_together, component

    found: list[type] = []
    for i, one in enumerate(named):
        try:
            kind = problems.check(("components", i), partial(keyed, "components", partial(component, one, file)))
            found += [kind] if kind else []
        except ComponentError as error:
            problems.found.append(error.problem)
    problems.check(("components",), partial(keyed, "components", partial(check_together, found)))
    return tuple(found)


def _no_rule(name: Any) -> str:
    from ..ablation import RULES

    if isinstance(name, str) and name in RULES:
        return ""
    close = did_you_mean(str(name), RULES)
    return f"there is no rule {said(name)}; " + (
        f"did you mean `{close}`?" if close else "`swarmsim list rules` shows them all"
    )


# ---- cluster ---------------------------------------------------------------------------------------------


def _hosts(cluster: ClusterWords, problems: Problems) -> list[HostWords]:
    from .schema import MAX_NODES

    names = [*cluster.managers, *cluster.workers]
    twice = sorted({n for n in names if names.count(n) > 1}) if len(set(names)) < len(names) else []
    for name in twice:
        problems.add(("cluster",), f"two nodes are called `{name}`; names must be unique")
    if len(names) > MAX_NODES:
        problems.add(("cluster",), f"too many nodes ({len(names)}); the limit is {MAX_NODES}")
    hosts = {n: HostWords(n, "manager").under(cluster.defaults) for n in cluster.managers}
    hosts |= {n: HostWords(n, "worker").under(cluster.defaults) for n in cluster.workers}
    known = Known(cluster.managers, cluster.workers)
    for words, what in cluster.nodes.items():
        path = ("cluster", "nodes", words)
        found = problems.check(path, partial(_named, words, known))
        for name in found.names if found else ():
            hosts[name] = hosts[name].under(what)
    return list(hosts.values())


def _physics(
    cluster: ClusterWords, known: Known, problems: Problems
) -> tuple[tuple[Way, ...], dict[str, int], tuple[str, ...]]:
    """Links that differ, logs that are behind and servers that are spare, with the names in them found."""
    found: list[Way] = []
    for i, link in enumerate(cluster.network.links):
        made = problems.check(("cluster", "network", "links", i), partial(way, link, known))
        found += [made] if made else []
    behind: dict[str, int] = {}
    for words, count in cluster.raft.behind.items():
        names = problems.check(("cluster", "raft", "behind", words), partial(_lagging, words, count, known))
        behind.update(dict.fromkeys(names or (), count))
    return tuple(found), behind, _spare(cluster, known, problems)


def _spare(cluster: ClusterWords, known: Known, problems: Problems) -> tuple[str, ...]:
    words = cluster.raft.spare
    if words is None:
        return ()
    path = ("cluster", "raft", "spare")
    if not cluster.only:
        problems.add(path, "`spare` requires a Raft-only cluster; write only: raft, or add a host with `join`")
    return problems.check(path, partial(spare, words, known)) or ()


def _lagging(words: str, count: int, known: Known) -> tuple[str, ...]:
    names = _named(words, known).names
    workers = [name for name in names if name not in known.managers]
    if workers:
        raise ValueError(f"`behind`: `{workers[0]}` is a worker and has no log; write {known.managers[-1]}: 1")
    if count and known.managers[0] in names:
        raise ValueError(
            f"`behind`: `{known.managers[0]}` is the leader at 0s and has the whole log; choose another manager"
        )
    return names


def _only_raft(
    data: Mapping[Any, Any], cluster: ClusterWords, built: list[Entry], expect: list[Expectation], problems: Problems
) -> None:
    """`only: raft`: there is no swarm to run services, to ask or to look at."""
    if cluster.workers:
        problems.add(("cluster", "workers"), "`only: raft` allows only managers; remove `workers`")
    for key in ("stack", "stacks", *COMPOSE_KEYS):
        if data.get(key):
            problems.add((key,), f"`only: raft` runs no services; remove `{key}`")
    for entry in built:
        if "tasks" in entry.what.aims.values() or not (entry.is_fault or isinstance(entry.what, RaftStep)):
            problems.add(
                ("timeline", entry.index),
                (
                    f"`{entry.verb}` needs a swarm, which `only: raft` does not have; use {_raft_verbs()}, or "
                    "faults of managers and links"
                ),
            )
    for one in expect:
        if one.subject in ("service", "node"):
            problems.add(
                ("expect", one.index),
                f"`{one.subject}` needs a swarm, which `only: raft` does not have; use leader or leader_changes",
            )


def _raft_verbs() -> str:
    return ", ".join(verb for verb, kind in VERBS.items() if issubclass(kind, RaftStep))


def _not_of_a_swarm(built: list[Entry], problems: Problems) -> None:
    for entry in built:
        if isinstance(entry.what, RaftStep):
            text = f"`{entry.verb}` requires a Raft-only cluster; write only: raft under cluster:"
            problems.add(("timeline", entry.index), text)


def _disks_without_a_log(built: list[Entry], known: Known, problems: Problems) -> None:
    """Only managers write to their disks here: what befalls a worker's would pass in silence."""
    if any(entry.verb in ("promote", "join") for entry in built):
        return
    for entry in built:
        aim = entry.aims.get("disk")  # not read where something before it is wrong
        names = selectors.candidates(aim) if aim is not None else ()
        if names and not set(names) & set(known.managers):
            text = f"`disk`: `{names[0]}` is a worker, and only a manager writes a log to its disk"
            problems.add(("timeline", entry.index, "disk"), f"{text}; write disk: {known.managers[-1]}")


def _volumes_without_a_plugin(built: list[Entry], hosts: list[HostWords], problems: Problems) -> None:
    """The leader asks its own plugin to make a volume, and would try for ever in silence."""
    installed = {plugin for host in hosts if host.role == "manager" for plugin in host.plugins}
    for entry in built if hosts else ():
        if isinstance(entry.what, CreateVolume) and (CSI, driver := entry.what.driver) not in installed:
            text = f'no manager has the plugin `{driver}`; write defaults: {{plugins: ["csi:{driver}"]}} under cluster:'
            problems.add(("timeline", entry.index, "driver"), f"`driver`: {text}")


def _platforms_unsaid(
    cluster: ClusterWords | None, built: list[Entry], expect: list[Expectation], stack: Any, problems: Problems
) -> None:
    """Images run on every platform unless something else is said: who expects a task without one waits in vain."""
    said_of = [platforms for platforms in (cluster.images if cluster else {}).values() if platforms]
    if said_of or any(isinstance(entry.what, Push) and entry.what.platforms for entry in built):
        return
    for one in expect:
        if "unsupported platform" in one.error and one.counts and one.counts[0]:
            spec = _services(stack).get(one.target)
            image = spec.task.container.image if spec is not None else "web:1"
            text = "the image's platforms are not specified, so it is assumed to run on all of them"
            instead = f'write cluster: {{images: {{"{image}": linux/amd64}}}}'
            problems.add(("expect", one.index, "error"), f"`error`: {text}; {instead}")


def _named(words: str, known: Known) -> selectors.Names:
    return known.range(words) if ".." in words else selectors.Names((known.node(words),))


# ---- services --------------------------------------------------------------------------------------------


def _stack(data: Mapping[Any, Any], file: str, problems: Problems) -> Any:
    """The Compose part, read as Docker reads it; None where it is wrong."""
    from ..compose import load_inline, load_stack

    env = _env(data, problems)
    sections = {key: data[key] for key in COMPOSE_KEYS if key in data}
    before = len(problems.found)
    words = stack_words(data["stack"], ("stack",), file, problems) if "stack" in data else None
    if len(problems.found) > before:
        return None
    base = Path(file).parent
    try:
        if words:
            stack = load_stack(**words, env=env, overlay=sections or None, file=file, lines=problems.line)
        else:
            stack = load_inline(sections, file=file, base=base, env=env, lines=problems.line)
    except ScenarioError as error:
        problems.adopt(error)
        return None
    return stack


def _env(data: Mapping[Any, Any], problems: Problems) -> dict[str, str]:
    env = data.get("env") or {}
    if not isinstance(env, Mapping):
        problems.add(("env",), f"`env` must be a mapping, not {said(env)}; write env: {{TAG: '1.27'}}")
        return {}
    for key, value in env.items():
        if isinstance(value, dict | list):
            problems.add(("env", key), f"variable `{key}` must be a string, not {said(value)}; write {key}: …")
    return {str(k): plain_text(v) for k, v in env.items()}


def _services(stack: Any) -> dict[str, ServiceSpec]:
    return {spec.name: spec for spec in stack.services} if stack is not None else {}


def _nodes_of_paths(stack: Any, known: Known, problems: Problems) -> None:
    """`x-sim: {paths: {w1: /srv}}`, `missing` and `starts_on` name nodes."""
    for name, spec in _services(stack).items():
        behaviour = spec.task.container.behaviour
        for key in ("paths", "missing"):
            for node, _ in getattr(behaviour, key):
                path = ("services", name, "x-sim", key, node)
                problems.check(path, partial(keyed, key, partial(known.node, node)))
        for node in dict.fromkeys(behaviour.starts_on):
            where = ("services", name, "x-sim", "starts_on")
            problems.check(where, partial(keyed, "starts_on", partial(known.node, node)))


def _known(hosts: list[HostWords], stack: Any, deploys: Mapping[str, Any]) -> Known:
    known = Known(
        managers=[h.name for h in hosts if h.role == "manager"],
        workers=[h.name for h in hosts if h.role == "worker"],
        labels={h.name: h.labels for h in hosts if h.labels},
        stacks=stack_names(stack, deploys),
    )
    known.add_services([name for one in stacks(stack, deploys) for name in _services(one)])
    return known


__all__ = ["Scenario", "beside", "is_stack", "load", "load_stack_file", "questions"]
