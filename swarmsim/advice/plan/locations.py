"""Builds the findings of a plan, with the lines of the stack file that they point at."""

from collections.abc import Iterable, Sequence
from typing import Any

from swarmsim.advice.findings import excerpts
from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level, Rank
from swarmsim.advice.findings.folding import how_to_accept
from swarmsim.advice.findings.kinds import KINDS, Trait, has_trait
from swarmsim.advice.findings.ranking import rank_of
from swarmsim.advice.harm import judged, removal_of
from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.reader import KeyPath
from swarmsim.text import Predicate
from .planner import Plan
from .spec_diff import Key

ORDER = "deploy.update_config.order"
CONSTRAINTS = "deploy.placement.constraints"
#: The subject of a finding that is a warning only because the harm comes with the next update.
LATER = "later"


def key_path(plan: Plan, service: str, key: Key) -> KeyPath:
    """Return the path of a service's key. Some settings have a second spelling, which the file may use instead."""
    written = origin.service_keys(plan.stack, service)
    if key[:2] == ("deploy", "restart_policy") and "restart_policy" not in (written.get("deploy") or {}):
        key = ("restart",) if "restart" in written else key
    path = ("services", plan.short_name(service), *key)
    if key[:1] == ("environment",) and excerpts.written(plan.stack, path) is None:
        env_file = (*path[:2], "env_file")
        return env_file if excerpts.written(plan.stack, env_file) else path
    return path


def quote(plan: Plan, service: str, key: Key | str = ()) -> Excerpt:
    """Quote a key of the service, or else its name. A string is a dotted key."""
    if isinstance(key, str):
        key = tuple(filter(None, key.split(".")))
    return excerpts.excerpt(plan.stack, key_path(plan, service, key))


def restart_key(plan: Plan, service: str) -> Key:
    """Return the first changed key that restarts the service, or ()."""
    return next((difference.key for difference in plan.changes[service].differences if difference.restarts), ())


def suggest(plan: Plan, text: str, service: str, key: str, value: Any) -> Fix:
    """Return a fix that sets a dotted key of the service. `fix_check.py` tests it before it is shown."""
    path = ("services", plan.short_name(service), *key.split("."))
    settings = ((path, value),)
    if version := origin.required_version(plan.stack, excerpts.as_mapping(settings)):
        text += f' This needs version: "{version}".'
    return Fix(text, excerpts.diff(plan.stack, settings), settings=settings)


def removing(plan: Plan, text: str, *services: str) -> Fix:
    """Return a fix that stops the containers of running services by hand, with what that costs."""
    return judged(Fix(text), [removal_of(plan.before, name) for name in services], hide=plan.hide_variables)


def finding(
    plan: Plan,
    level: Level,
    rule: str,
    message: str | Predicate,
    services: Sequence[str],
    quotes: Iterable[Excerpt] = (),
    *,
    details: Iterable[str] = (),
    fix: Fix | str | None = None,
    subject: str = "",
    basis: Basis | None = None,
    is_doubt: bool = False,
    is_accepted: bool = False,
) -> Finding:
    """Return a finding about services, given by full name. It is only a note if all of them accept its rule.

    A `Predicate` is said of the services, and lets the report join findings that say the same about several. `subject`
    tells apart the findings of one rule on the same services, and must not depend on a time or a level. The
    `basis` is by default that of the rule.
    """
    names = (rule, "data") if has_trait(rule, Trait.ABOUT_DATA) else (rule,)
    accepted = [plan.sent[name].task.container.behaviour.accept if name in plan.sent else () for name in services]
    is_accepted |= rule != "refused" and bool(accepted) and all(set(names) & set(listed) for listed in accepted)
    if is_accepted:
        level, details = "note", [*details, "The file accepts this finding in x-sim."]
    elif is_doubt:
        details = [*details, how_to_accept(rule)]
    if isinstance(fix, str):
        fix = Fix(fix)
    # An edit of the file restarts nothing before its own plan. A step by hand already has its costs; see `removing`.
    fixes = (judged(fix, restarts=()),) if fix is not None and fix.text else ()
    short_names = tuple(map(plan.short_name, services))
    version = plan.after if all(service in plan.sent for service in services) else plan.before
    rank = rank_of(version, rule, services)
    if (level, rule, rank) == ("warning", "two-writers", Rank.REPLACEABLE_DATA):
        level = "note"
    return Finding(
        level,
        str(rule),
        message.about(short_names) if isinstance(message, Predicate) else message,
        services=short_names,
        excerpts=tuple(quotes),
        details=tuple(details),
        fixes=fixes,
        title=KINDS[rule].title,
        help=KINDS[rule].conditions,
        rank=rank,
        is_doubt=is_doubt,
        is_accepted=is_accepted,
        subject=subject,
        basis=basis or KINDS[rule].basis,
        predicate=message if isinstance(message, Predicate) and len(services) == 1 else None,
    )


def about(
    plan: Plan,
    service: str,
    level: Level,
    rule: str,
    message: str | Predicate,
    *details: str,
    key: Key | str = (),
    fix: Fix | str | None = None,
    **keys: Any,
) -> Finding:
    """Return a finding about one service, without the empty details. It quotes `key` if the file has the service."""
    quotes = [quote(plan, service, key)] if service in plan.sent else []
    why = filter(None, details)
    return finding(plan, level, rule, message, [service], quotes, details=why, fix=fix, **keys)
