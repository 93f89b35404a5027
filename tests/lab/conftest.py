"""Keeps earlier tests from using up the time limit of a lab's runs."""

import gc

import pytest


@pytest.fixture(autouse=True, scope="module")
def small_collections() -> None:
    """Late in a long session, one collection of all that earlier tests have cached can take longer than that limit."""
    gc.freeze()
