"""Defines the entry points of an application, as plain data."""

from __future__ import annotations

from typing import NamedTuple


class PathStep(NamedTuple):
    """One service on a path, or several services of which `needed` must be up."""

    services: tuple[str, ...]
    needed: int = 1


class EntryPoint(NamedTuple):
    name: str  # `shop.example.com/api` or `port 8080`
    path: tuple[PathStep, ...]
    has_outside_proxy: bool = False  # the proxy is not part of the stack, and is assumed to be up
    routed_service: str = ""  # the service to which the proxy forwards; "" for a published port
