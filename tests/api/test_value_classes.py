"""Specs and objects are small values."""

import copy
import dataclasses
import pickle

from swarmsim.api import objects, specs
from swarmsim.api.specs import ContainerSpec, Resources


def test_specs_can_be_copied_and_sent_to_other_processes() -> None:
    spec = ContainerSpec("nginx:1.27", env=("A=1",), labels={"a": "b"})

    assert pickle.loads(pickle.dumps(spec)) == spec == copy.deepcopy(spec)


def test_specs_and_objects_have_no_instance_dicts() -> None:
    for module in (specs, objects):
        for thing in vars(module).values():
            if isinstance(thing, type) and dataclasses.is_dataclass(thing):
                assert "__slots__" in vars(thing), thing
    assert not hasattr(Resources(), "__dict__")
