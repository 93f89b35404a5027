"""Builds a scenario around a stack file that is run without one, as in `swarmsim run shop.yml`."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from swarmsim.errors import ScenarioError, relative_path
from .compose.reader import STANDARD_INPUT
from .deployment.deploys import check_stack_name, long_name_warnings, stack_name
from .deployment.placement_check import unmet_constraint_warnings
from .deployment.stacks import with_other_stacks
from .language.problems import ProblemCollector
from .loader import Scenario
from .options.overrides import plain_text
from .options.settings import Setting, is_cluster_size, mentioning_settings, merged, with_settings
from .sections.assumed_cluster import ClusterSize, assume_cluster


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
    `Scenario.assumed`.

    `over` lists override files, which are merged over the file `path`. With `stand_in`, missing env, secret and config
    files count as empty. `stack` is the stack's name, by default the file's name without its extension. `settings` are
    the `--set` options, and `changes` are further keys of the scenario, such as `timeline`.
    """
    # Docker's term for a stack's name is namespace.
    namespace = stack or stack_name(path)
    scenario_name = namespace if path == STANDARD_INPUT else Path(path).stem
    data: dict[str, Any] = {"name": scenario_name, "env": dict(env or {}), **changes}
    # Paths in a scenario are relative to its file.
    stack_files = [relative_to_file(file, path) for file in (path, *over)]
    data["stack"] = {"file": stack_files, "name": namespace, "stand_in": stand_in}
    if with_registry_auth:
        data["stack"]["with_registry_auth"] = True
    # Apply most settings first, so that the assumed cluster fits the changed stack.
    late_settings = [setting for setting in settings if setting.keys[0] in ("cluster", "stack")]
    early_settings = [setting for setting in settings if setting not in late_settings]
    data = with_settings(data, early_settings, keep=changes.get("timeline", ()))
    env = data["env"] if isinstance(data.get("env"), Mapping) else {}
    sizes = {setting.path: setting.value for setting in late_settings if is_cluster_size(setting)}
    managers, workers = sizes.get("cluster.managers", managers), sizes.get("cluster.workers", workers)
    compose_settings = data["stack"].get("set")
    main_stack = _read_stack(path, [path, *over], namespace, env, stand_in, compose_settings)
    main_stack = with_other_stacks(main_stack, data, path, env, ProblemCollector(path)) or main_stack
    assumed: tuple[str, ...] = ()
    if cluster is not None:
        data["cluster"] = {**cluster, "nodes": merged(cluster.get("nodes", {}), nodes or {})}
    else:
        redeployed_files = [entry["deploy"] for entry in changes.get("timeline", ()) if "deploy" in entry]
        redeployed_paths = [[str(Path(path).parent / file) for file in files] for files in redeployed_files]
        stacks = [
            main_stack,
            *(_read_stack(path, paths, namespace, env, stand_in, compose_settings) for paths in redeployed_paths),
        ]
        size = ClusterSize(managers, workers)
        data["cluster"], assumed = assume_cluster(list(filter(None, stacks)), size, nodes or {})
    if private_images:
        data["cluster"] = {**data["cluster"], "private_images": list(private_images)}
    data = with_settings(data, late_settings)
    must_reload = any(setting.keys[0] == "stack" for setting in late_settings)
    with mentioning_settings(settings):
        scenario = Scenario.from_parsed(data, path, stack=None if must_reload else main_stack)
    warnings = unmet_constraint_warnings(scenario.stack.services, scenario.hosts)
    is_name_assumed = not stack and all(setting.path != "stack.name" for setting in settings)
    warnings += long_name_warnings(scenario.stack) if is_name_assumed else []
    sizes_by_role = {"manager": managers, "worker": workers}
    return scenario.copy_with(
        is_stack_file=True,
        assumed=assumed,
        assumed_roles=tuple(role for role, size in sizes_by_role.items() if cluster is None and size is None),
        is_name_assumed=is_name_assumed,
        warnings=[*scenario.warnings, *warnings],
    )


def _read_stack(file: str, files: Sequence[str], name: str, env: Mapping[str, Any], stand_in: bool, edits: Any) -> Any:
    """Return the stack, or None if it is invalid. Its problems are reported later, with those of the scenario."""
    from .compose import load_stack

    try:
        check_stack_name(name)
        variables = {key: plain_text(value) for key, value in env.items()}
        return load_stack(files, name=name, env=variables, stand_in=stand_in, file=file, edits=edits)
    except ScenarioError, ValueError:
        return None


def relative_to_file(file: str, origin: str) -> str:
    """Return the path of `file` relative to the folder of the file `origin`."""
    return file if file == STANDARD_INPUT else relative_path(file, Path(origin).parent)
