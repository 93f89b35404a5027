"""Lists what a plan cannot know, and what it assumes instead. Each sentence says how the real deploy could differ."""

from collections.abc import Collection, Iterator
from typing import NamedTuple

from swarmsim.advice.findings.kinds import OF_PLAN
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, NO_RESOURCES
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.convert import STAND_IN
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.times import caveats
from swarmsim.scenario.workload.variable_mask import variable_uses
from swarmsim.text import capitalize_first, format_range, join_and
from .changes import Action
from .host_paths import is_relative
from .planner import Plan
from .times import how_to_know_times

MAX_NAMES = 6
#: Without `--all`, a report shows at most this many assumptions.
MAX_SHOWN = 3


class Assumption(NamedTuple):
    text: str  # complete sentences
    brief: str = ""  # one line for the shortened report, if `text` is longer
    can_fail: bool = True  # if it is wrong, a deploy that passes could fail
    can_clear: Collection[str] = ()  # the rules whose errors could go away if it is wrong


def assumptions(plan: Plan, has_guess: bool = False) -> list[Assumption]:
    """Return all assumptions, the ones that matter most first. With `has_guess`, the report begins with the nodes."""
    parts = (_resources, _starting_point, _images, _stack_name, _constraints, _nodes, _contents, _externals)
    others = (_host_paths, _times, _variables, _tags, _order, _dependencies, _races, _manual_changes, _mounted_files)
    wanted = (part for part in (*parts, *others) if not (has_guess and part is _nodes))
    return [assumption for part in wanted for assumption in part(plan)]


def decisive(all_assumptions: list[Assumption], errors: Collection[str]) -> list[Assumption]:
    """Return the first few assumptions that could change the verdict of a plan with errors of these rules."""
    if errors:
        return [each for each in all_assumptions if not set(each.can_clear).isdisjoint(errors)][:MAX_SHOWN]
    return [each for each in all_assumptions if each.can_fail][:MAX_SHOWN]


def notes_on_times(plan: Plan) -> list[str]:
    """Return what the times leave out, and which of the swarm's timestamps were not used."""
    names = {name: plan.short_name(name) for name in plan.starting_services}
    notes = list(caveats({shown: plan.times[name] for name, shown in names.items()}, MAX_NAMES))
    if plan.running.times is not None and names:
        notes += plan.running.times.notes(names)
    return [f"{capitalize_first(note)}." for note in notes]


def _names(plan: Plan, names: list[str], limit: int = MAX_NAMES) -> str:
    return join_and([plan.short_name(name) for name in names], limit)


def _reserving(plan: Plan) -> list[str]:
    resources = {name: spec.task.resources for name, spec in plan.sent.items()}
    return [name for name, needs in resources.items() if needs and needs.reservations != NO_RESOURCES]


def _resources(plan: Plan) -> Iterator[Assumption]:
    reserving = [name for name in plan.sent if ServiceFacts(plan.after, name).reserves_made_up_resources]
    if plan.running.files is not None and reserving:
        text = f"The made-up memory and CPUs fit the reservations of {_names(plan, reserving, 2)}. See --nodes."
        yield Assumption(text, can_clear=OF_PLAN)


def _starting_point(plan: Plan) -> Iterator[Assumption]:
    return (Assumption(text, can_clear=OF_PLAN) for text in plan.running.assumptions)


def _images(plan: Plan) -> Iterator[Assumption]:
    services = (plan.running.services[name] for name in plan.with_action(Action.REPLACED))
    if names := [name for service in services for name in service.unknown_variables]:
        text = f"The last deploy had another value of {join_and(names, 2)}. Give it with --from-env {names[0]}=VALUE."
        yield Assumption(text, can_clear=OF_PLAN)


def _stack_name(plan: Plan) -> Iterator[Assumption]:
    """Mention a guessed name if the two versions differ in the full names that they give to volumes."""
    stacks = (plan.running.files, plan.stack)
    if plan.scenario.is_name_assumed and stacks[0] and origin.volume_names(stacks[0]) != origin.volume_names(stacks[1]):
        name = f"The stack is called {plan.stack.name}."
        text = f"{name} Its name is part of its volumes' names, so give it with --stack."
        yield Assumption(text, f"{name} Give its real name with --stack.", can_clear=("empty-volume",))


def _constraints(plan: Plan) -> Iterator[Assumption]:
    if not plan.running.files:
        return
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        short_name = plan.short_name(name)
        if constraints := plan.hide_variables(join_and([*plan.assumed_labels(name), *plan.assumed_hostnames(name)])):
            brief = f"Some node meets {constraints}."
            yield Assumption(f"{brief} Otherwise the new task of {short_name} never starts.", brief)
        if name in plan.running.services and plan.assumed_data_nodes(name):
            brief = f"The data of {short_name} is on a node that meets its new constraints."
            yield Assumption(f"{brief} Otherwise it starts empty.", brief)


def _nodes(plan: Plan) -> Iterator[Assumption]:
    if plan.running.files is not None and plan.scenario.is_size_assumed:
        changed = plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED)
        can_move = any(len(ServiceFacts(plan.after, name).eligible) > 1 for name in changed)
        text = "The nodes are made up. Give the real ones with --nodes, or with --managers and --workers."
        yield Assumption(text, can_fail=bool(changed), can_clear=("empty-volume", "update-stuck") if can_move else ())


def _host_paths(plan: Plan) -> Iterator[Assumption]:
    """Name the bind mounts of the tasks that may start on a node where the service has not used them yet."""
    paths: list[str] = []
    for name in filter(plan.is_simulated, plan.sent):
        new = ServiceFacts(plan.after, name)
        has_moved = name in plan.before.services and ServiceFacts(plan.before, name).eligible != new.eligible
        paths += new.custom_host_paths if has_moved else new.assumed_host_paths
    if shown := plan.hide_variables(join_and(paths)):
        yield Assumption(f"The nodes of the new tasks have {shown}. A node without such a path rejects the task.")


def _manual_changes(plan: Plan) -> Iterator[Assumption]:
    if plan.running.files is not None:
        yield Assumption("Nobody has changed the services by hand. --from-docker shows such changes.")


def _mounted_files(plan: Plan) -> Iterator[Assumption]:
    kept = plan.with_action(Action.UNCHANGED, Action.UPDATED) if plan.running.edited_paths is None else []
    if names := [name for name in kept if any(map(is_relative, plan.sent[name].task.container.mounts))]:
        text = f"No file has been edited that is mounted in {_names(plan, names)}. Docker restarts nothing for that."
        yield Assumption(text, can_fail=False)


def _order(plan: Plan) -> Iterator[Assumption]:
    """Name the services whose new tasks compete for the nodes' resources."""
    names = list(filter(plan.is_simulated, _reserving(plan)))
    if len(names) > 1:
        text = f"Docker's random order does not decide whether the reservations of {_names(plan, names)} fit. "
        brief = "The reservations fit in any order. If the nodes are nearly full, try --seeds 1..30."
        yield Assumption(f"{text}If the nodes are nearly full, try --seeds 1..30.", brief)


def _tags(plan: Plan) -> Iterator[Assumption]:
    kept = plan.with_action(Action.UNCHANGED, Action.UPDATED) if plan.options.resolve_image == "always" else []
    if names := [name for name in kept if "@" not in plan.scenario.services[name].task.container.image]:
        text = "No image tag has moved in the registry. Otherwise Docker also replaces {}."
        yield Assumption(text.format(_names(plan, names)), text.format(_names(plan, names, 2)))


def _contents(plan: Plan) -> Iterator[Assumption]:
    stack = plan.stack
    for kind in ("secret", "config"):
        existing = getattr(plan.running, f"{kind}s")
        own = (spec for spec in getattr(stack, f"{kind}s") if spec.name not in stack.external[kind])
        unknown = [s.name for s in own if s.name in existing and (existing[s.name] is None or s.data == STAND_IN)]
        if unknown:
            names = plan.hide_variables(_names(plan, unknown))
            subject = f"The {kind}s {names} have" if len(unknown) > 1 else f"The {kind} {names} has"
            brief = f"No {kind} has new content. Otherwise Docker refuses the deploy."
            yield Assumption(f"{subject} the same content as before. Otherwise Docker refuses the deploy.", brief)


def _externals(plan: Plan) -> Iterator[Assumption]:
    kinds = ("network", "secret", "config")
    if names := [f"{kind} {plan.hide_variables(name)}" for kind in kinds for name in plan.assumed_externals(kind)]:
        text = f"These external objects exist: {join_and(names, MAX_NAMES)}. Otherwise Docker refuses the deploy."
        yield Assumption(text, f"These external objects exist: {join_and(names, 2)}.")


def _variables(plan: Plan) -> Iterator[Assumption]:
    """Name the variables that both versions get from today's environment."""
    running = plan.running
    if running.files is None:
        return
    in_images = {name for service in running.services.values() for name in service.unknown_variables}
    used = (use.name for use in variable_uses(running.files))
    if names := [name for name in used if name not in running.known_variables and name not in in_images]:
        text = f"The last deploy had the same values of {join_and(names, MAX_NAMES)}. Otherwise more services change."
        yield Assumption(text, f"The last deploy had the same {join_and(names, 2)}. If not, use --from-env.")


def _dependencies(plan: Plan) -> Iterator[Assumption]:
    if any(plan.guessed_behind(entry) for entry, impact in plan.entry_points if impact):
        text = "A service needs those that it names in the file. If not, list them all in x-sim: {needs: [db]}."
        yield Assumption(text, can_fail=plan.options.max_downtime is not None, can_clear=("downtime",))


def _races(plan: Plan) -> Iterator[Assumption]:
    replaced = plan.with_action(Action.REPLACED)
    if names := [name for name in replaced if any(name in rollout.failed for rollout in plan.rollouts)]:
        start = f"The failed update of {_names(plan, names)} ends as with these seeds."
        text = f"{start} Docker may stop more replicas, or wait for the restart delay. Try --seeds 1..30."
        yield Assumption(text, f"{start} Try --seeds 1..30.", can_clear=("no-start",))


def _times(plan: Plan) -> Iterator[Assumption]:
    started = plan.with_action(Action.CREATED, Action.REPLACED)
    if not started and not plan.starting_services:
        return
    has_limit = plan.options.max_downtime is not None
    if names := [name for name in plan.starting_services if plan.times[name].is_all_assumed]:
        start, stop = format_range(DEFAULT_BEHAVIOUR.start), format_range(DEFAULT_BEHAVIOUR.stop)
        text = f"The containers of {_names(plan, names)} start in {start} and stop in {stop}. {how_to_know_times(plan)}"
        brief = f"Containers start in {start} and stop in {stop}. `swarmsim times` measures yours."
        yield Assumption(text, brief, can_fail=has_limit, can_clear=("downtime",))
    pull = f"An image is pulled in {format_range(DEFAULT_BEHAVIOUR.pull)}."
    failed = {name for each in plan.rollouts for name in (*each.failed, *each.paused, *each.rolled_back)}
    if failed and failed.issuperset(started):
        yield Assumption(pull, can_fail=False)
    else:
        work = f"The {'other ' if failed else ''}new containers work."
        yield Assumption(f"{work} {pull}", f"{work} To see what happens if one does not, use --fail-update SERVICE.")
