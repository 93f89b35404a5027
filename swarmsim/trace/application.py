"""Defines what a run's files say about its application and its events do not, such as the entry points.

This is plain data, so that checks and figures need no scenario. `runner/application.py` fills it in. Saved traces have
these tuples as lists, so add a field only at the end, and give it a default.
"""

from collections.abc import Mapping
from typing import NamedTuple

from swarmsim.api.values import Micros


class PathStep(NamedTuple):
    """One service on a path, or several services of which `needed` must be up."""

    services: tuple[str, ...]
    needed: int = 1


class RequestPath(NamedTuple):
    """All that the clients of an entry point or of a service depend on."""

    name: str  # such as `shop.example.com/api` or `port 8080`; unique among the entry points
    service: str  # the service that answers the requests
    steps: tuple[PathStep, ...]
    guessed: tuple[PathStep, ...] = ()  # the steps that no `needs` confirms
    needs_routes: bool = False  # whether a missing route counts as time down
    has_outside_proxy: bool = False  # the proxy is not part of the stack, and is assumed to be up
    route: str = ""  # the host and path at which a proxy forwards to the service; "" for a published port
    ports: tuple[str, ...] = ()  # those at which clients reach the first step, as in `addresses_of`

    @property
    def addresses(self) -> tuple[str, ...]:
        """What identifies an entry point across a deploy, which can change its name."""
        return (self.route,) if self.route else self.ports

    @property
    def routed_service(self) -> str:
        return self.service if self.route else ""

    @property
    def services(self) -> list[str]:
        return list(dict.fromkeys(name for step in self.steps for name in step.services))

    @property
    def over_routes(self) -> list[str]:
        """The services to which a missing route counts as time down. With `needs`, the caller itself fails instead."""
        own = PathStep((self.service,))
        behind = self.steps[self.steps.index(own) + 1 :] if own in self.steps else ()
        judged = (step for step in self.steps if step not in behind or step in self.guessed)
        return [name for step in judged for name in step.services] if self.needs_routes else []

    def without_guesses(self) -> RequestPath:
        return self._replace(steps=tuple(step for step in self.steps if step not in self.guessed), guessed=())


def addresses_of(service: str, port: str) -> tuple[str, str]:
    """Turn `*:80->8000/tcp` into `80/tcp`, and into `web:8000/tcp`, which is its address if Docker chose the number."""
    published, _, target = port.removeprefix("*:").partition("->")
    return f"{published}/{target.partition('/')[2]}", f"{service}:{target}"


class Application(NamedTuple):
    """Services have their full names here."""

    entry_points: tuple[RequestPath, ...] = ()
    paths: Mapping[str, RequestPath] = {}  # by service: its proxies, itself and its dependencies
    quorums: Mapping[str, tuple[int, int]] = {}  # if replicas form a cluster: its largest size, and that quorum
    starts_without_data: Mapping[str, list[Micros]] = {}  # by service: those whose data matters
    entry_names: Mapping[str, str] = {}  # by the label of each entry or repetition: the entry's name in the file
    short_names: Mapping[str, str] = {}  # of the services, as `needs` takes them
    on_all_replicas: tuple[str, ...] = ()  # the names of the faults that hit every replica, however many there are
    unnamed_stores: tuple[PathStep, ...] = ()  # no service is known to need these, but one probably does
    jobs: tuple[str, ...] = ()  # the jobs and one-off tasks, which need not stay up
    stand_ins: tuple[str, ...] = ()  # the unset variables whose stand-in values decide what runs, or where
    unsafe_data: Mapping[str, str] = {}  # of a long run, by service: a clause such as `db splits its data`
    #: By service: each time at which its spec was written, with the entry points' ports and routes that the spec has.
    addresses: Mapping[str, list[tuple[Micros, list[str]]]] = {}
    guessed_needs: Mapping[str, str] = {}  # by caller: the value of `needs` that confirms its guesses, as YAML
    stores: tuple[str, ...] = ()  # the databases and caches
    standbys: tuple[str, ...] = ()  # the stores that only copy from another
    all_starts_without_data: Mapping[str, list[Micros]] = {}  # by service, however little the data matters
    changing_needs: Mapping[str, list[str]] = {}  # by service: what is on its path in only some of the stack files
    servers: tuple[str, ...] = ()  # the services that are known not to be meant to end
    host_ports: tuple[str, ...] = ()  # the services that have had a port in host mode, and whose clients do not follow

    def with_unnamed_stores(self, path: RequestPath) -> RequestPath:
        """Add the stores that the path may need. A store's own port needs no other store."""
        return path if path.service in self.stores else path._replace(steps=(*path.steps, *self.unnamed_stores))
