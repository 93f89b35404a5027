"""Loads a scenario file, or the same keys from Python, into a validated `Scenario` with all names resolved.

The parts are read in this order: the YAML syntax, the top-level keys, `cluster`, the Compose sections, `timeline` and
`expect`. Checks that span several parts come last. Up to ten problems are reported together, sorted by line
(docs/running.md#errors). `swarmsim.scenario.compose` reads the Compose sections and uses Docker's error messages.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from functools import partial
from pathlib import Path
from typing import Any

from swarmsim._compat import accepts_old_names
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.specs import Global, GlobalJob, ServiceSpec
from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.errors import ComponentError, Problem, ScenarioError, SwarmsimError, relative_path
from swarmsim.text import describe_value, did_you_mean, quoted_number_error
from swarmsim.world.sim.links import LinkOverride
from . import entries, selectors
from .assumed_cluster import AssumedCluster, ClusterSize, fit_cluster, name_nodes
from .compose.reader import STANDARD_INPUT, line_in, parse_yaml, read_text
from .deploys import DeployEntry, check_stack_name, images_used, read_deploys, stack_name, stack_names, stacks
from .expectations import parse_expectations
from .file_kinds import TOP_KEYS, describe_foreign_file, is_stack
from .live_entries import LiveEntryReader
from .network_and_raft import resolve_link, resolve_spares
from .overrides import Origin, plain_text
from .placement_check import unmet_constraint_warnings
from .problems import ProblemCollector, unknown_key, with_key_prefix, yaml_syntax_hint
from .run_size import check_size
from .schema import (
    CHECK_SETS,
    COMPOSE_KEYS,
    CSI,
    MAX_SEED,
    TEN_YEARS,
    BudgetConfig,
    ClusterConfig,
    CommandConfig,
    Expectation,
    HostConfig,
    TimelineEntry,
)
from .selectors import KnownNames
from .settings import Setting, is_cluster_size, lines_except, mentioning_settings, with_settings
from .stacks import apply_depends_on, check_needs, needs_warnings, stack_arguments, with_other_stacks
from .stamp import SESSION, Stamp, read_stamp
from .steps import RaftStep
from .steps.deploy import Deploy
from .steps.push import Push
from .steps.volumes import CreateVolume
from .time_refs import AnchorResolver, OptionEntryName
from .vocabulary import VERBS

#: The `file` of a scenario that exists only in Python.
IN_PYTHON = "Scenario"
#: Steps that can change which nodes satisfy a service's constraints.
_NODE_CHANGING_VERBS = ("join", "label", "promote", "demote")
_END_KEYS = ("duration", "stop_at")
_COMMENT = re.compile(r"#\s*(question|expect|source)\s*:\s*(.*\S)", re.IGNORECASE)


@accepts_old_names
class Scenario:
    """A validated scenario. Running it does not change it, so it can be run any number of times.

    The constructor takes the keys of a scenario file:

        Scenario(cluster={"managers": 3}, timeline=[{"at": "10s", "crash": "m1"}])
    """

    file: str  # as the user named it
    name: str
    cluster: ClusterConfig
    hosts: list[HostConfig]
    link_overrides: tuple[LinkOverride, ...]  # overrides for some links, from `cluster.network.links`
    behind: dict[str, int]  # manager -> the number of entries that its log lacks at 0s
    spare: tuple[str, ...]  # managers that are not Raft members at 0s
    stack: Any  # the compose.Stack that is deployed at 0s, with its networks, secrets and configs
    services: dict[str, ServiceSpec]  # by full name, in file order
    deploys: dict[str, Any]  # the compose.Stack of each `deploy` entry, by the entry's label
    timeline: list[TimelineEntry]
    expect: list[Expectation]
    without: tuple[str, ...] = ()  # disabled rules
    components: tuple[type, ...] = ()  # the user's classes, which replace or extend SwarmKit's
    restored: tuple[str, ...] = ()  # rules that the file disables and `--with` enables again
    budget: BudgetConfig  # for `explore`
    command: CommandConfig | None = None
    by_invariants: bool = False  # set by `checks: invariants` and `checks: compare`
    #: Set by `checks: compare`.
    compares: bool = False
    duration: Micros | None  # when the run ends: `duration` or `stop_at`, whichever comes first
    stops_early: bool = False  # `duration` comes from `stop_at`, so entries and expectations may be later
    seed: int
    #: `question`, `expectation` and `source` come from the comments at the top of the file.
    question: str
    expectation: str
    source: str
    warnings: list[str]
    data: dict[str, Any]  # the scenario's keys as parsed from YAML, including overrides
    known: KnownNames
    anchors: AnchorResolver
    origin: Origin  # how it was loaded, for the command that repeats a run
    line: Callable[[tuple[Any, ...]], int]  # returns the line of a key path, or 0 if the key is not from the file
    assumed: tuple[str, ...] = ()  # for a stack file: the assumptions about the cluster, as command-line options
    stamp: Stamp | None = None  # the kind and release of a file that swarmsim saved
    recorded_end: Micros | None = None  # the end of a saved session, unless an option has replaced it
    adjustments: tuple[str, ...] = ()  # descriptions of the changes that a replay made to the session

    def __init__(self, **keys: Any) -> None:
        _build(self, keys, IN_PYTHON, _no_line, "")

    @classmethod
    def _from_parsed(
        cls, data: Any, file: str, line: Callable[[tuple[Any, ...]], int], text: str, stack: Any = None
    ) -> Scenario:
        scenario = cls.__new__(cls)
        _build(scenario, data, file, line, text, stack)
        return scenario

    def then(self, timeline: Sequence[Mapping[str, Any]]) -> Scenario:
        """Return a copy with these entries appended to the timeline. The services are not read again."""
        existing = self.data.get("timeline") or []
        added = [("timeline", str(len(existing) + n)) for n in range(len(timeline))]
        scenario = self._derived({**self.data, "timeline": [*existing, *timeline]}, added, self.stack)
        scenario.warnings = self.warnings
        return scenario

    def but(self, **changes: Any) -> Scenario:
        """Return a copy with changed keys. Mappings are merged, other values are replaced, and None removes a key.

        For example: `scenario.but(cluster={"network": {"latency": "50ms"}}, timeline=None)`.
        """
        keys, changed = merged(self.data, changes), list(_changed_paths(changes))
        roles = tuple(f"--{path[1]} " for path in changed if path in (("cluster", "managers"), ("cluster", "workers")))
        assumed = tuple(option for option in self.assumed if not option.startswith(roles))
        try:
            scenario = self._derived(keys, changed)
        except ScenarioError:
            if not (self.assumed and roles):
                raise
            # The assumptions for a stack file may name nodes that no longer exist, so make them again.
            sizes = ClusterSize(*(keys["cluster"].get(role) for role in ("managers", "workers")))
            nodes = merged(self.origin.overrides.node_keys(), changes["cluster"].get("nodes") or {})
            cluster, assumed = _assume_cluster(stacks(self.stack, self.deploys), sizes, nodes, self.file)
            scenario = self._derived({**keys, "cluster": {**keys["cluster"], "nodes": cluster["nodes"]}}, changed)
        scenario.assumed = assumed
        return scenario

    def _derived(self, keys: Mapping[str, Any], changed: Sequence[Sequence[str]], stack: Any = None) -> Scenario:
        """Build a scenario from other keys, and copy the attributes that do not come from keys."""
        scenario = Scenario._from_parsed(keys, self.file, lines_except(self.line, changed), "", stack)
        scenario.question, scenario.expectation, scenario.source = self.question, self.expectation, self.source
        scenario.assumed, scenario.stamp, scenario.recorded_end = self.assumed, self.stamp, self.recorded_end
        scenario.restored = tuple(rule for rule in self.restored if rule not in scenario.without)
        scenario.origin = self.origin._replace(is_changed=self.origin.is_changed or keys != self.data)
        return scenario

    def adjusted(self, timeline: Sequence[Mapping[str, Any]], extra_time: Micros, notes: Sequence[str]) -> Scenario:
        """Return this session with a replay's changes. It keeps its line numbers and the command that repeats it."""
        keys = {**self.data, "timeline": list(timeline)}
        for key in _END_KEYS:
            if key in keys:
                keys[key] = format_duration(min(parse_duration(keys[key]) + extra_time, TEN_YEARS))
        scenario = self._derived(keys, [])
        scenario.origin, scenario.warnings = self.origin, self.warnings
        scenario.adjustments = (*self.adjustments, *notes)
        scenario.by_invariants, scenario.compares = self.by_invariants, self.compares
        scenario.components = self.components
        return scenario

    def saved_as(self, file: str) -> Scenario:
        """Return a copy whose origin is `file`. The caller must write the scenario's keys to that file."""
        scenario = copy(self)
        scenario.origin, scenario.stamp, scenario.recorded_end, scenario.adjustments = Origin(file), None, None, ()
        return scenario

    @classmethod
    def from_data(cls, data: Mapping[str, Any], file: str) -> Scenario:
        """Build a scenario from parsed keys, as if they had been read from `file`."""
        return cls._from_parsed(dict(data), file, _no_line, "")

    def switch(self, off: Sequence[str], on: Sequence[str]) -> None:
        """Disable the rules in `off`, and enable the rules in `on`, which the file must have disabled."""
        for option, rule in [*(("--without", rule) for rule in off), *(("--with", rule) for rule in on)]:
            error = _unknown_rule_message(rule)
            if error:
                raise SwarmsimError(f"{option}: {error}")
        for rule in on:
            if rule not in self.without:
                hint = f"the file disables {', '.join(self.without)}" if self.without else "the file disables no rules"
                raise SwarmsimError(f"--with: `{rule}` is already enabled; {hint}")
        self.restored = tuple(rule for rule in dict.fromkeys([*self.restored, *on]) if rule in on or rule not in off)
        self.without = tuple(rule for rule in dict.fromkeys([*self.without, *off]) if rule not in on)
        if off or on:
            earlier = self.origin.overrides
            if earlier.without or earlier.with_:  # `--without` and `--with` have no order, so they cannot express this
                self.origin = Origin(self.origin.file, earlier.dropping("without", "with_"), is_changed=True)
                off = on = ()
            self._record_override({"without": list(self.without) or None}, without=off, with_=on)

    def _record_override(self, changes: Mapping[str, Any], **options: Any) -> None:
        """Store an override in `data`, because worker processes, `but` and saved files start from there."""
        self.data = merged(self.data, changes)
        self.origin = self.origin._replace(overrides=self.origin.overrides.adding(**options))

    def mark_missing(self, images: Sequence[str]) -> None:
        """Mark these images as missing from every registry."""
        used = images_used(stacks(self.stack, self.deploys), [entry.action for entry in self.timeline])
        normalized = {image: normalize_reference(image) for image in images}
        for image, name in normalized.items():
            if name not in used:
                raise SwarmsimError(
                    f"--missing: no service has the image `{image}`; the images are {', '.join(sorted(used))}"
                )
        all_images = {**self.cluster.images, **dict.fromkeys(normalized.values())}
        self.cluster = self.cluster.model_copy(update={"images": all_images})
        if images:
            file_spellings = [
                image
                for image in self.data["cluster"].get("images") or {}
                if normalize_reference(str(image)) in normalized.values()
            ]
            missing = dict.fromkeys([*file_spellings, *images], "missing")
            self._record_override({"cluster": {"images": missing}}, missing=images)

    def using(self, components: Sequence[Any]) -> Scenario:
        """Return a copy with more components, given as classes or as `module:Class`. Duplicates are skipped."""
        from swarmsim.components.loader import check_compatible, is_importable, load_component, name_of

        added = [kind for item in components if (kind := load_component(item, self.file)) not in self.components]
        check_compatible([*self.components, *added])
        scenario = copy(self)
        scenario.components = (*self.components, *added)
        references = [name_of(kind) if is_importable(kind) else kind for kind in added]
        scenario._record_override(
            {"components": [*(self.data.get("components") or []), *references]}, with_component=added
        )
        return scenario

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
        """True if the scenario was recorded from a live simulation."""
        return self.recorded_end is not None or any(entry.live for entry in self.timeline)

    @property
    def deferred_services(self) -> list[str]:
        """The services that are created by a `create` entry instead of at 0s."""
        return [e.targets["create"] for e in self.timeline if e.verb == "create" and not e.live]


def _no_line(path: tuple[Any, ...]) -> int:
    return 0


def _changed_paths(changes: Mapping[Any, Any]) -> Iterator[tuple[str, ...]]:
    for key, value in changes.items():
        yield from ((str(key), *rest) for rest in (_changed_paths(value) if isinstance(value, Mapping) else [()]))


def merged(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return `base` with `changes` applied. Mappings are merged recursively, and None removes a key."""
    result = {**base}
    for key, value in changes.items():
        if value is None:
            result.pop(key, None)
        elif isinstance(value, Mapping) and isinstance(result.get(key), Mapping):
            result[key] = merged(result[key], value)
        else:
            result[key] = value
    return result


# ---- entry points ----------------------------------------------------------------------------------------


def load(
    path: str | os.PathLike[str], more: Sequence[Mapping[str, Any]] = (), settings: Sequence[Setting] = ()
) -> Scenario:
    """Load a scenario file, and append the timeline entries in `more`. Raise `ScenarioError` if it is invalid."""
    file = os.fspath(path)
    data, line, text = _read(file)
    if more and isinstance(data, Mapping) and isinstance(data.get("timeline") or [], list):
        timeline = data.get("timeline") or []
        verbs = {key for entry in timeline if isinstance(entry, Mapping) for key in entry if key in VERBS}
        # Name the added entries, so that a time such as `at: crash` still refers to the file's own entry.
        data = {**data, "timeline": [*timeline, *_name_option_entries(more, verbs)]}
    if settings and isinstance(data, Mapping):
        timeline = data.get("timeline")
        added = timeline[len(timeline) - len(more) :] if isinstance(timeline, list) else ()
        data = with_settings(data, settings, keep=added)
        line = lines_except(line, [setting.keys for setting in settings])
    with mentioning_settings(settings):
        scenario = Scenario._from_parsed(data, file, line, text)
    scenario.origin = Origin(file, is_changed=bool(more or settings))
    scenario.stamp = read_stamp(text, any(entry.live for entry in scenario.timeline))
    if (
        scenario.stamp
        and scenario.stamp.kind == SESSION
        and not any(setting.keys[0] in _END_KEYS for setting in settings)
    ):
        scenario.recorded_end = scenario.duration
    return scenario


def _name_option_entries(more: Sequence[Mapping[str, Any]], verbs: set[Any]) -> list[Mapping[str, Any]]:
    """Name each entry `--crash`, `--crash 2` and so on, if its verb is among the `verbs` that the file uses."""
    named = []
    for n, entry in enumerate(more):
        verb = next((key for key in entry if key in verbs), None)
        same_verb = [i for i, other in enumerate(more) if verb in other]
        number = f" {same_verb.index(n) + 1}" if len(same_verb) > 1 else ""
        named.append(entry if verb is None else {"name": OptionEntryName(f"--{verb}{number}"), **entry})
    return named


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
    """Load a stack file without a scenario, as `swarmsim run shop.yml` does.

    Without `cluster`, a cluster is built on which the services can be placed. `managers` and `workers` are counts or
    names, and `nodes` has known node properties. The rest is derived from the services' requirements, and listed in
    `Scenario.assumed`. The files in `over` are merged over the first. `stack` is the stack's name, by default the
    file's name without its extension.
    """
    stack_label = stack or stack_name(path)
    name = stack_label if path == STANDARD_INPUT else Path(path).stem
    data: dict[str, Any] = {"name": name, "env": dict(env or {}), **changes}
    # Paths in a scenario are relative to its file.
    files = [relative_to_file(file, path) for file in (path, *over)]
    data["stack"] = {"file": files, "name": stack_label, "stand_in": stand_in}
    if with_registry_auth:
        data["stack"]["with_registry_auth"] = True
    # Apply most settings first, so that the assumed cluster fits the changed stack.
    late_settings = [setting for setting in settings if setting.keys[0] in ("cluster", "stack")]
    early_settings = [setting for setting in settings if setting not in late_settings]
    data = with_settings(data, early_settings, keep=changes.get("timeline", ()))
    env = data["env"] if isinstance(data.get("env"), Mapping) else {}
    sizes = {setting.path: setting.value for setting in late_settings if is_cluster_size(setting)}
    managers, workers = sizes.get("cluster.managers", managers), sizes.get("cluster.workers", workers)
    edits = data["stack"].get("set")
    main_stack = _read_stack(path, [path, *over], stack_label, env, stand_in, edits)
    main_stack = with_other_stacks(main_stack, data, path, env, ProblemCollector(path, _no_line)) or main_stack
    assumed: tuple[str, ...] = ()
    if cluster is not None:
        data["cluster"] = {**cluster, "nodes": merged(cluster.get("nodes", {}), nodes or {})}
    else:
        redeploys = [entry["deploy"] for entry in changes.get("timeline", ()) if "deploy" in entry]
        paths = [[str(Path(path).parent / file) for file in files] for files in redeploys]
        stacks = [main_stack, *(_read_stack(path, group, stack_label, env, stand_in, edits) for group in paths)]
        data["cluster"], assumed = _assume_cluster(
            list(filter(None, stacks)), ClusterSize(managers, workers), nodes or {}, path
        )
    if private_images:
        data["cluster"] = {**data["cluster"], "private_images": list(private_images)}
    data = with_settings(data, late_settings)
    must_reload = any(setting.keys[0] == "stack" for setting in late_settings)
    with mentioning_settings(settings):
        scenario = Scenario._from_parsed(data, path, _no_line, "", None if must_reload else main_stack)
    scenario.assumed = assumed
    scenario.warnings += unmet_constraint_warnings(scenario.stack.services, scenario.hosts)
    return scenario


def _read_stack(file: str, files: Sequence[str], name: str, env: Mapping[str, Any], stand_in: bool, edits: Any) -> Any:
    """Return the stack, or None if it is invalid. Its problems are reported later, with those of the scenario."""
    from .compose import load_stack

    try:
        check_stack_name(name)
        return load_stack(
            files, name=name, env={k: plain_text(v) for k, v in env.items()}, stand_in=stand_in, file=file, edits=edits
        )
    except (ScenarioError, ValueError):
        return None


def _assume_cluster(
    stacks: Sequence[Any], sizes: ClusterSize, nodes: Mapping[str, Any], file: str
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return `cluster:` keys on which the stacks can be placed, and the assumptions as command-line options."""
    services = [spec for stack in stacks for spec in stack.services]
    networks = [spec for stack in stacks for spec in stack.networks]
    assumed: AssumedCluster = name_nodes(services, sizes)
    data = {"managers": assumed.managers, "workers": assumed.workers, "nodes": dict(nodes)}
    problems = ProblemCollector(file, _no_line)
    cluster = problems.validate(ClusterConfig, data, ("cluster",), "`cluster`")
    hosts = _resolve_hosts(cluster, problems) if cluster else []
    if problems.collected:
        return data, ()
    _check_label_conflicts(cluster, KnownNames(cluster.managers, cluster.workers))
    user_keys: dict[str, Any] = {"labels": set(), "engine_labels": set()}
    for config in cluster.nodes.values():
        for key in config.model_fields_set:
            if key in ("labels", "engine_labels"):
                user_keys[key] |= set(getattr(config, key) or ())
            else:
                user_keys[key] = True
    assumed = fit_cluster(assumed, hosts, user_keys, sizes, services, networks)
    # The user's own node settings come first, and no assumption contradicts them.
    data = {"managers": assumed.managers, "workers": assumed.workers, "nodes": merged(nodes, assumed.nodes)}
    return data, tuple(assumed.options)


def _check_label_conflicts(cluster: ClusterConfig, known: KnownNames) -> None:
    """Raise if two options give different values to the same label of a node."""
    seen: dict[tuple[str, str], str] = {}
    for selector, config in cluster.nodes.items():
        for name in _parse_name_or_range(selector, known).names:
            for label, value in (config.labels or {}).items():
                previous = seen.setdefault((name, label), value)
                if previous != value:
                    raise SwarmsimError(
                        f"--label: {name} is given both {label}={previous} and {label}={value}; keep only one"
                    )


def relative_to_file(file: str, first: str) -> str:
    """Return the path of `file` relative to the folder of `first`."""
    return file if file == STANDARD_INPUT else relative_path(file, Path(first).parent)


def questions(folder: str) -> list[tuple[str, str]]:
    """Return the path and the `# question:` comment of each scenario in a folder."""
    rows = []
    for path in sorted(Path(folder).rglob("*.y*ml")):
        try:
            if not is_stack(str(path)):
                rows.append((str(path), _header_comments(read_text(str(path))).get("question", "")))
        except ScenarioError as error:
            rows.append((str(path), f"in error: {error}".split("\n")[0]))
    return rows


# ---- YAML ------------------------------------------------------------------------------------------------


def _read(file: str) -> tuple[Any, Callable[[tuple[Any, ...]], int], str]:
    """Return the file's parsed data, a function that maps a key path to its line, and the file's text."""
    text = read_text(file)
    try:
        data, lines = parse_yaml(text, file=file, version="1.2")
    except ScenarioError as error:
        raise ScenarioError([_improve_yaml_error(p, text) for p in error.problems]) from None
    return data, line_in(lines), text


def _improve_yaml_error(problem: Problem, text: str) -> Problem:
    """Replace a YAML syntax error with a more helpful message if the line has a common mistake."""
    lines = text.split("\n")
    hint = yaml_syntax_hint(lines[problem.line - 1]) if 0 < problem.line <= len(lines) else ""
    return Problem(problem.file, problem.line, hint) if hint else problem


def _header_comments(text: str) -> dict[str, str]:
    """Parse the `question`, `expect` and `source` comments at the top of a file. Indented lines continue them."""
    comments: dict[str, str] = {}
    key = ""
    for line in text.splitlines():
        if line.rstrip() == "---" and not comments:  # YAML's document marker
            continue
        if not line.startswith("#"):
            break
        match = _COMMENT.match(line)
        if match:
            key = match[1].lower()
            comments[key] = match[2]
        elif key and line.startswith("#  "):
            comments[key] += " " + line.lstrip("# ").rstrip()
        else:
            key = ""
    return comments


# ---- building a scenario ---------------------------------------------------------------------------------


def _build(
    scenario: Scenario, data: Any, file: str, line: Callable[[tuple[Any, ...]], int], text: str, preloaded: Any = None
) -> None:
    """Fill in `scenario` from `data`, or raise `ScenarioError`. `preloaded` is the stack, if it is already loaded."""
    problems = ProblemCollector(file, line)
    if not isinstance(data, Mapping) or not data:
        message = "the file is empty" if not data else f"a scenario must be a mapping, not {describe_value(data)}"
        raise ScenarioError(
            [Problem(file, 0, f"{message}; start with cluster: {{managers: 3}} and add the services to run")]
        )
    _check_top_keys(data, problems)
    duration, stop_at = _parse_duration_key(data, "duration", problems), _parse_duration_key(data, "stop_at", problems)
    seed = _parse_seed(data, problems)
    disabled_rules = _parse_disabled_rules(data, problems)
    components = _load_components(data, file, problems)
    budget = problems.validate(BudgetConfig, data["budget"], ("budget",), "`budget`") if "budget" in data else None
    command = (
        problems.validate(CommandConfig, data["command"], ("command",), "`command`") if "command" in data else None
    )
    checks = data.get("checks", "standard")
    if checks not in CHECK_SETS:
        message = (
            f"`checks`: {describe_value(checks)} is unknown; write {', '.join(CHECK_SETS)}, "
            "or add your own checks under `expect`"
        )
        problems.add(("checks",), message)
    name = data.get("name")
    if name is not None and (isinstance(name, dict | list | bool) or not str(name).strip()):
        problems.add(("name",), f"`name`: {describe_value(name)} is not a valid name; expected a string")
    cluster = (
        problems.validate(ClusterConfig, data["cluster"], ("cluster",), "`cluster`") if "cluster" in data else None
    )
    hosts = _resolve_hosts(cluster, problems) if cluster else []
    stack = _load_main_stack(data, file, problems) if preloaded is None else preloaded
    stack = with_other_stacks(stack, data, file, _parse_env(data, problems), problems)
    drafts, all_parsed = entries.parse_drafts(data.get("timeline"), problems)
    deploy_entries = [DeployEntry(d.index, d.label, d.action) for d in drafts if isinstance(d.action, Deploy)]
    deploys = read_deploys(deploy_entries, data, file, _parse_env(data, problems), stack, problems)
    apply_depends_on(data, stacks(stack, deploys), problems)
    if stack is not None and len(deploys) == len(deploy_entries):
        check_needs(stacks(stack, deploys), problems)
    known = _known_names(hosts, stack, deploys)
    known.bare = cluster is not None and not cluster.swarm.ready
    known.images = [
        image for image in images_used(stacks(stack, deploys), [d.action for d in drafts]) if "@" not in image
    ]
    ways, behind, spares = _resolve_network_and_raft(cluster, known, problems) if cluster else ((), {}, ())
    can_resolve = cluster is not None and stack is not None
    all_entries = entries.resolve_entries(drafts, known, duration, problems, stack, can_resolve, deploys)
    file_entries, known_to_expect = all_entries, known
    if can_resolve and isinstance(data.get("timeline"), list | tuple) and any(map(entries.is_live, data["timeline"])):
        live = LiveEntryReader(data, _parse_env(data, problems), file, known, all_entries, stack, deploys)
        all_entries, known_to_expect = [*all_entries, *live.read_all(problems)], live.known
        known_to_expect.aliases = {**known_to_expect.aliases, **known.aliases}
    resolver = AnchorResolver(all_entries, duration)
    known.entries = known_to_expect.entries = resolver
    if all_parsed:  # otherwise an anchor may name an entry that failed to parse
        entries.check_anchors(all_entries, resolver, problems)
    if "command" in data:
        known_to_expect = copy(known_to_expect)
        known_to_expect.allows_any_service = True
    # Check anchors only if all entries parsed, so that one mistake is not reported twice.
    expect = parse_expectations(
        data.get("expect"),
        known_to_expect if cluster and stack is not None else None,
        problems,
        check_anchors=all_parsed,
    )
    if cluster is not None and cluster.only:
        _check_raft_only(data, cluster, all_entries, expect, problems)
    elif cluster is not None:
        _reject_raft_steps(all_entries, problems)
    _check_disk_faults(file_entries, known, problems)
    _check_volume_plugins(file_entries, hosts, problems)
    _check_platforms_declared(cluster, all_entries, expect, stack, problems)
    _check_x_sim_nodes(stack, known, problems)
    size_warnings = check_size(_services(stack), hosts, all_entries, duration or 0, problems)
    problems.raise_if_any()
    assert cluster is not None, "a scenario without a cluster passed"
    header = _header_comments(text)
    scenario.file, scenario.line, scenario.origin = file, line, Origin(file, is_changed=True)
    scenario.name = str(name) if name is not None else Path(file).stem
    scenario.cluster, scenario.hosts, scenario.stack = cluster, hosts, stack
    scenario.link_overrides, scenario.behind, scenario.spare = ways, behind, spares
    scenario.services, scenario.deploys = _services(stack), deploys
    scenario.timeline, scenario.expect = all_entries, expect
    scenario.by_invariants = checks != "standard"
    scenario.compares = checks == "compare"
    scenario.budget, scenario.command = budget or BudgetConfig(), command
    scenario.stops_early = stop_at is not None and (duration is None or stop_at < duration)
    scenario.duration = stop_at if scenario.stops_early else duration
    scenario.seed, scenario.without, scenario.components = seed, disabled_rules, components
    scenario.question = header.get("question", "")
    scenario.expectation = header.get("expect", "")
    scenario.source = header.get("source", "")
    # Collect the stacks' warnings last, because checking `update` entries may have added some.
    stack_warnings = dict.fromkeys(text for loaded in stacks(stack, deploys) for text in loaded.warnings)
    dependency_warnings = needs_warnings(stacks(stack, deploys), options=preloaded is not None)
    scenario.warnings = [*size_warnings, *dependency_warnings, *stack_warnings]
    if preloaded is None and not any(entry.verb in _NODE_CHANGING_VERBS for entry in all_entries):
        scenario.warnings += unmet_constraint_warnings(_global_services(scenario.services), hosts, options=False)
    scenario.data = dict(data)
    scenario.known, scenario.anchors = known, resolver


def live_entries_of(scenario: Scenario) -> LiveEntryReader:
    """Return a reader for further live entries, which knows the live entries that the scenario already has."""
    env = _parse_env(scenario.data, ProblemCollector(scenario.file, _no_line))
    data, timeline = scenario.data, scenario.timeline
    reader = LiveEntryReader(data, env, scenario.file, scenario.known, timeline, scenario.stack, scenario.deploys)
    for entry in timeline:
        if entry.live:
            reader.register(entry)
    return reader


def check_live_entries(scenario: Scenario, timeline: list[TimelineEntry], problems: ProblemCollector) -> None:
    """Run those checks of a whole scenario that also apply to live entries."""
    if scenario.cluster.only:
        _check_raft_only({}, scenario.cluster, timeline, [], problems)
    else:
        _reject_raft_steps(timeline, problems)
    check_size({}, scenario.hosts, timeline, 0, problems)


def _global_services(services: Mapping[str, ServiceSpec]) -> list[ServiceSpec]:
    """Return the global services. If they match no node they have no tasks, so no check would notice."""
    return [spec for spec in services.values() if isinstance(spec.mode, Global | GlobalJob)]


def _check_top_keys(data: Mapping[Any, Any], problems: ProblemCollector) -> None:
    description = describe_foreign_file(data)
    if description:
        raise ScenarioError([Problem(problems.file, problems.line(("kind",)), f"this is {description}")])
    for key in data:
        if key not in TOP_KEYS and not (isinstance(key, str) and key.startswith("x-")):
            problems.add((key,), unknown_key(key, data, TOP_KEYS, "the scenario"))
    if "cluster" not in data:
        if not any(did_you_mean(str(key), ["cluster"]) for key in data if key not in TOP_KEYS):
            problems.add((), "`cluster` is missing; write cluster: {managers: 3, workers: 3}")


def _parse_duration_key(data: Mapping[Any, Any], key: str, problems: ProblemCollector) -> Micros | None:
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

    duration: Micros | None = problems.check((key,), read)
    return duration


def _parse_seed(data: Mapping[Any, Any], problems: ProblemCollector) -> int:
    seed = data.get("seed", 1)
    if isinstance(seed, bool) or not isinstance(seed, int) or not 0 <= seed <= MAX_SEED:
        text = (
            quoted_number_error(seed)
            or f"{describe_value(seed)} is not a valid seed; expected an integer from 0 to 2^63-1"
        )
        problems.add(("seed",), f"`seed`: {text}")
        return 1
    return seed


def _parse_disabled_rules(data: Mapping[Any, Any], problems: ProblemCollector) -> tuple[str, ...]:
    """Parse a list of rules such as `without: [orphaning]`."""
    if "without" not in data:
        return ()
    from swarmsim.swarm.ablation import RULES

    rules = data["without"]
    if not isinstance(rules, list | tuple):
        example = rules if isinstance(rules, str) and rules in RULES else "orphaning"
        problems.add(
            ("without",), f"`without` must be a list of rules, not {describe_value(rules)}; write without: [{example}]"
        )
        return ()
    for i, rule in enumerate(rules):
        error = _unknown_rule_message(rule)
        if error:
            problems.add(("without", i), f"`without`: {error}")
        elif rule in rules[:i]:
            problems.add(("without", i), f"`without`: `{rule}` is listed twice")
    return tuple(map(str, rules))


def _load_components(data: Mapping[Any, Any], file: str, problems: ProblemCollector) -> tuple[type, ...]:
    """Import the classes in `components: [mypackage:BinPack]`. From Python, the items may be classes."""
    if "components" not in data:
        return ()
    items = data["components"]
    if not isinstance(items, list | tuple):
        example = items if isinstance(items, str) and ":" in items else "mypackage:BinPack"
        text = f"`components` must be a list, not {describe_value(items)}; write components: [{example}]"
        problems.add(("components",), text)
        return ()
    from swarmsim.components.loader import check_compatible, load_component

    classes: list[type] = []
    for i, item in enumerate(items):
        try:
            kind = problems.check(
                ("components", i), partial(with_key_prefix, "components", partial(load_component, item, file))
            )
            classes += [kind] if kind else []
        except ComponentError as error:
            problems.collected.append(error.problem)
    problems.check(("components",), partial(with_key_prefix, "components", partial(check_compatible, classes)))
    return tuple(classes)


def _unknown_rule_message(name: Any) -> str:
    """Return an error message if there is no rule with this name, and otherwise ""."""
    from swarmsim.swarm.ablation import RULES

    if isinstance(name, str) and name in RULES:
        return ""
    close = did_you_mean(str(name), RULES)
    return f"there is no rule {describe_value(name)}; " + (
        f"did you mean `{close}`?" if close else "`swarmsim list rules` shows them all"
    )


# ---- cluster ---------------------------------------------------------------------------------------------


def _resolve_hosts(cluster: ClusterConfig, problems: ProblemCollector) -> list[HostConfig]:
    from .schema import MAX_NODES

    names = [*cluster.managers, *cluster.workers]
    duplicates = sorted({n for n in names if names.count(n) > 1}) if len(set(names)) < len(names) else []
    for name in duplicates:
        problems.add(("cluster",), f"two nodes are called `{name}`; names must be unique")
    if len(names) > MAX_NODES:
        problems.add(("cluster",), f"too many nodes ({len(names)}); the limit is {MAX_NODES}")
    hosts = {n: HostConfig(n, "manager").merged_with(cluster.defaults) for n in cluster.managers}
    hosts |= {n: HostConfig(n, "worker").merged_with(cluster.defaults) for n in cluster.workers}
    known = KnownNames(cluster.managers, cluster.workers)
    for selector, config in cluster.nodes.items():
        path = ("cluster", "nodes", selector)
        selected = problems.check(path, partial(_parse_name_or_range, selector, known))
        for name in selected.names if selected else ():
            hosts[name] = hosts[name].merged_with(config)
    return list(hosts.values())


def _resolve_network_and_raft(
    cluster: ClusterConfig, known: KnownNames, problems: ProblemCollector
) -> tuple[tuple[LinkOverride, ...], dict[str, int], tuple[str, ...]]:
    """Resolve the node names in `network.links`, `raft.behind` and `raft.spare`."""
    links: list[LinkOverride] = []
    for i, link in enumerate(cluster.network.links):
        override = problems.check(("cluster", "network", "links", i), partial(resolve_link, link, known))
        links += [override] if override else []
    behind: dict[str, int] = {}
    for selector, count in cluster.raft.behind.items():
        names = problems.check(
            ("cluster", "raft", "behind", selector), partial(_resolve_lagging, selector, count, known)
        )
        behind.update(dict.fromkeys(names or (), count))
    return tuple(links), behind, _resolve_spares(cluster, known, problems)


def _resolve_spares(cluster: ClusterConfig, known: KnownNames, problems: ProblemCollector) -> tuple[str, ...]:
    selector = cluster.raft.spare
    if selector is None:
        return ()
    path = ("cluster", "raft", "spare")
    if not cluster.only:
        problems.add(path, "`spare` requires a Raft-only cluster; write only: raft, or add a host with `join`")
    return problems.check(path, partial(resolve_spares, selector, known)) or ()


def _resolve_lagging(selector: str, count: int, known: KnownNames) -> tuple[str, ...]:
    names = _parse_name_or_range(selector, known).names
    workers = [name for name in names if name not in known.managers]
    if workers:
        raise ValueError(f"`behind`: `{workers[0]}` is a worker and has no log; write {known.managers[-1]}: 1")
    if count and known.managers[0] in names:
        raise ValueError(
            f"`behind`: `{known.managers[0]}` is the leader at 0s and has the whole log; choose another manager"
        )
    return names


def _check_raft_only(
    data: Mapping[Any, Any],
    cluster: ClusterConfig,
    timeline: list[TimelineEntry],
    expect: list[Expectation],
    problems: ProblemCollector,
) -> None:
    """Reject everything that needs a swarm, for a cluster with `only: raft`."""
    if cluster.workers:
        problems.add(("cluster", "workers"), "`only: raft` allows only managers; remove `workers`")
    for key in ("stack", "stacks", *COMPOSE_KEYS):
        if data.get(key):
            problems.add((key,), f"`only: raft` runs no services; remove `{key}`")
    for entry in timeline:
        if "tasks" in entry.action.selector_fields.values() or not (
            entry.is_fault or isinstance(entry.action, RaftStep)
        ):
            problems.add(
                ("timeline", entry.index),
                (
                    f"`{entry.verb}` needs a swarm, which `only: raft` does not have; use {_raft_verbs()}, or "
                    "faults of managers and links"
                ),
            )
    for item in expect:
        if item.subject in ("service", "node"):
            problems.add(
                ("expect", item.index),
                f"`{item.subject}` needs a swarm, which `only: raft` does not have; use leader or leader_changes",
            )


def _raft_verbs() -> str:
    return ", ".join(verb for verb, kind in VERBS.items() if issubclass(kind, RaftStep))


def _reject_raft_steps(timeline: list[TimelineEntry], problems: ProblemCollector) -> None:
    for entry in timeline:
        if isinstance(entry.action, RaftStep):
            text = f"`{entry.verb}` requires a Raft-only cluster; write only: raft under cluster:"
            problems.add(("timeline", entry.index), text)


def _check_disk_faults(timeline: list[TimelineEntry], known: KnownNames, problems: ProblemCollector) -> None:
    """Reject a `disk` fault on workers. Only managers write to their disks, so it would have no effect."""
    if any(entry.verb in ("promote", "join") for entry in timeline):
        return
    for entry in timeline:
        selector = entry.targets.get("disk")  # absent if an earlier problem kept the selectors from being parsed
        names = selectors.candidates(selector) if selector is not None else ()
        if names and not set(names) & set(known.managers):
            text = f"`disk`: `{names[0]}` is a worker, and only a manager writes a log to its disk"
            problems.add(("timeline", entry.index, "disk"), f"{text}; write disk: {known.managers[-1]}")


def _check_volume_plugins(timeline: list[TimelineEntry], hosts: list[HostConfig], problems: ProblemCollector) -> None:
    """Reject a volume whose CSI plugin no manager has, because the leader would silently retry forever."""
    installed = {plugin for host in hosts if host.role == "manager" for plugin in host.plugins}
    for entry in timeline if hosts else ():
        if isinstance(entry.action, CreateVolume) and (CSI, driver := entry.action.driver) not in installed:
            text = f'no manager has the plugin `{driver}`; write defaults: {{plugins: ["csi:{driver}"]}} under cluster:'
            problems.add(("timeline", entry.index, "driver"), f"`driver`: {text}")


def _check_platforms_declared(
    cluster: ClusterConfig | None,
    timeline: list[TimelineEntry],
    expect: list[Expectation],
    stack: Any,
    problems: ProblemCollector,
) -> None:
    """Reject an expectation of "unsupported platform" if no image declares platforms, since it could never hold."""
    declared = [platforms for platforms in (cluster.images if cluster else {}).values() if platforms]
    if declared or any(isinstance(entry.action, Push) and entry.action.platforms for entry in timeline):
        return
    for expectation in expect:
        if "unsupported platform" in expectation.error and expectation.counts and expectation.counts[0]:
            spec = _services(stack).get(expectation.target)
            image = spec.task.container.image if spec is not None else "web:1"
            text = "the image's platforms are not specified, so it is assumed to run on all of them"
            hint = f'write cluster: {{images: {{"{image}": linux/amd64}}}}'
            problems.add(("expect", expectation.index, "error"), f"`error`: {text}; {hint}")


def _parse_name_or_range(selector: str, known: KnownNames) -> selectors.NodeNames:
    return known.range(selector) if ".." in selector else selectors.NodeNames((known.node(selector),))


# ---- services --------------------------------------------------------------------------------------------


def _load_main_stack(data: Mapping[Any, Any], file: str, problems: ProblemCollector) -> Any:
    """Load the stack from `stack:` and the Compose sections. Return None if it is invalid."""
    from .compose import load_inline, load_stack

    env = _parse_env(data, problems)
    sections = {key: data[key] for key in COMPOSE_KEYS if key in data}
    before = len(problems.collected)
    arguments = stack_arguments(data["stack"], ("stack",), file, problems) if "stack" in data else None
    if len(problems.collected) > before:
        return None
    base = Path(file).parent
    try:
        if arguments:
            stack = load_stack(**arguments, env=env, overlay=sections or None, file=file, lines=problems.line)
        else:
            stack = load_inline(sections, file=file, base=base, env=env, lines=problems.line)
    except ScenarioError as error:
        problems.add_from(error)
        return None
    return stack


def _parse_env(data: Mapping[Any, Any], problems: ProblemCollector) -> dict[str, str]:
    env = data.get("env") or {}
    if not isinstance(env, Mapping):
        problems.add(("env",), f"`env` must be a mapping, not {describe_value(env)}; write env: {{TAG: '1.27'}}")
        return {}
    for key, value in env.items():
        if isinstance(value, dict | list):
            problems.add(
                ("env", key), f"variable `{key}` must be a string, not {describe_value(value)}; write {key}: …"
            )
    return {str(k): plain_text(v) for k, v in env.items()}


def _services(stack: Any) -> dict[str, ServiceSpec]:
    return {spec.name: spec for spec in stack.services} if stack is not None else {}


def _check_x_sim_nodes(stack: Any, known: KnownNames, problems: ProblemCollector) -> None:
    """Check the node names in the `x-sim` keys `paths`, `missing` and `starts_on`."""
    for name, spec in _services(stack).items():
        behaviour = spec.task.container.behaviour
        for key in ("paths", "missing"):
            for node, _ in getattr(behaviour, key):
                path = ("services", name, "x-sim", key, node)
                problems.check(path, partial(with_key_prefix, key, partial(known.node, node)))
        for node in dict.fromkeys(behaviour.starts_on):
            key_path = ("services", name, "x-sim", "starts_on")
            problems.check(key_path, partial(with_key_prefix, "starts_on", partial(known.node, node)))


def _known_names(hosts: list[HostConfig], stack: Any, deploys: Mapping[str, Any]) -> KnownNames:
    known = KnownNames(
        managers=[h.name for h in hosts if h.role == "manager"],
        workers=[h.name for h in hosts if h.role == "worker"],
        labels={h.name: h.labels for h in hosts if h.labels},
        stacks=stack_names(stack, deploys),
    )
    known.add_services([name for loaded in stacks(stack, deploys) for name in _services(loaded)])
    return known
