"""Accounting for user-defined (generic) resources, such as GPUs. Each kind is a count or a set of names.

Follows SwarmKit's api/genericresource (parse.go, validate.go, resource_management.go). `FreeResources` maps each kind
to a node's free count, or to its free names in their original order.
"""

from collections.abc import Iterable

from swarmsim.api.specs import GenericResource

FreeResources = dict[str, int | tuple[str, ...]]
HeldResources = tuple[GenericResource, ...]


class ParseError(ValueError):
    def __init__(self, text: str) -> None:
        super().__init__(f"could not parse GenericResource: {text}")


def parse(text: str) -> tuple[GenericResource, ...]:
    """Parse text like `apple=3,orange=red,orange=blue`. An integer is a count, and others are names (parse.go)."""
    if "\n" in text:
        raise ParseError("unexpected '\\n' character")
    values: dict[str, list[str]] = {}
    for term in text.split(","):
        kind, separator, value = term.partition("=")
        if not separator or "=" in value:
            raise ParseError(f"incorrect term {term}, missing '=' or malformed expression")
        values.setdefault(kind.strip(), []).append(value.strip())
    return tuple(_resource(kind, kind_values) for kind, kind_values in values.items())


def _resource(kind: str, values: list[str]) -> GenericResource:
    integers = [v for v in values if _is_integer(v)]
    if not integers:
        return GenericResource(kind, names=tuple(values))
    if len(values) > 1:
        raise ParseError(f"mixed discrete and named resources in expression '{kind}={values}'")
    if int(values[0]) < 0:
        raise ParseError(f"cannot ask for negative resource {kind}")
    return GenericResource(kind, count=int(values[0]))


def _is_integer(text: str) -> bool:
    """Return whether Go's `strconv.ParseInt` accepts the text as a 64-bit integer. Anything else is a name."""
    digits = text[1:] if text[:1] in ("-", "+") else text
    return digits.isascii() and digits.isdigit() and -(2**63) <= int(text) < 2**63


def all_free(described: Iterable[GenericResource]) -> FreeResources:
    """Return the free resources of a node that runs no tasks."""
    return {r.kind: r.names or r.count for r in described}


def has_enough(available: FreeResources, request: GenericResource) -> bool:
    """Return whether the request can be met. A missing kind fails even a request for 0 (validate.go `HasEnough`)."""
    if request.names:
        return False  # a task may reserve only counts
    free = available.get(request.kind)
    if free is None:
        return False
    return request.count <= (free if isinstance(free, int) else len(free))


def select(available: FreeResources, reservations: Iterable[GenericResource]) -> HeldResources:
    """Return the resources that these reservations would get: a count, or the first free names.

    A reservation of 0 gets nothing from a count, but gets all names. That is because resource_management.go
    `selectNodeResources` adds a name before it checks whether it has exactly enough.
    """
    selected = []
    for request in reservations:
        free = available.get(request.kind)
        if free is None:
            continue
        if not isinstance(free, int):
            selected.append(GenericResource(request.kind, names=free[: request.count] if request.count else free))
        elif request.count:
            selected.append(GenericResource(request.kind, count=request.count))
    return tuple(selected)


def consume(available: FreeResources, held: Iterable[GenericResource]) -> None:
    """Subtract `held` from `available`, and delete any kind that is used up (`ConsumeNodeResources`)."""
    for resource in held:
        free = available.get(resource.kind)
        if free is None:
            continue
        rest: int | tuple[str, ...]
        if isinstance(free, int):
            rest = max(0, free - resource.count)
        else:
            rest = tuple(name for name in free if name not in resource.names)
        if rest:
            available[resource.kind] = rest
        else:
            del available[resource.kind]


def reclaim(available: FreeResources, held: Iterable[GenericResource], described: Iterable[GenericResource]) -> None:
    """Add `held` back to `available`, up to the node's current totals (`Reclaim`, `sanitize`)."""
    for resource in held:
        free = available.get(resource.kind)
        if resource.names:
            free_names = free if isinstance(free, tuple) else ()
            available[resource.kind] = free_names + tuple(n for n in resource.names if n not in free_names)
        else:
            available[resource.kind] = (free if isinstance(free, int) else 0) + resource.count
    sanitize(available, described)


def sanitize(available: FreeResources, described: Iterable[GenericResource]) -> None:
    """Drop kinds and names that the node no longer has, cap the counts, and reset a kind whose type changed."""
    totals = all_free(described)
    for kind in list(available):
        free, total = available[kind], totals.get(kind)
        if not total:
            del available[kind]
        elif isinstance(free, int) != isinstance(total, int):
            available[kind] = total
        elif isinstance(free, int) and isinstance(total, int):
            available[kind] = min(free, total)
        elif isinstance(free, tuple) and isinstance(total, tuple):
            available[kind] = tuple(name for name in free if name in total)
            if not available[kind]:
                del available[kind]
