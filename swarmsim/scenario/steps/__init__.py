"""The steps of a scenario: operators' commands such as `scale` or `drain` (docs/reference/steps.md).

Each step is a pydantic model, selected by its *verb*: the key that names it in a timeline entry. Steps use the control
API and can be refused. Read `base.py` first. `daemon/` has the Docker daemon's rules, which the steps share with
`swarmsim serve`. To add a step, write its file and add a line to `_CLASSES`.
"""

from typing import Any

from ..action import ActionTable
from .base import RaftStep, SentSpecs, Step, StepContext
from .create import CreateObject

#: The module and the class of every step, in the order of the reference page.
_CLASSES = {
    "create": "create.Create",
    "remove": "remove.Remove",
    "scale": "scale.Scale",
    "update": "update.Update",
    "rollback": "rollback.Rollback",
    "deploy": "deploy.Deploy",
    "remove_stack": "remove_stack.RemoveStack",
    "push": "push.Push",
    "create_network": "networks.CreateNetwork",
    "remove_network": "networks.RemoveNetwork",
    "create_volume": "volumes.CreateVolume",
    "update_volume": "volumes.UpdateVolume",
    "remove_volume": "volumes.RemoveVolume",
    "drain": "availability.Drain",
    "pause": "availability.Pause",
    "activate": "availability.Activate",
    "label": "label.Label",
    "init_swarm": "init_swarm.InitSwarm",
    "join_token": "join_token.JoinToken",
    "join": "join.Join",
    "leave": "leave.Leave",
    "promote": "roles.Promote",
    "demote": "roles.Demote",
    "remove_node": "remove_node.RemoveNodes",
    "update_swarm": "update_swarm.UpdateSwarm",
    "request": "request.Request",
    "rotate_ca": "rotate_ca.RotateCa",
    "unlock_key": "unlock_key.UnlockKey",
    "unlock_swarm": "unlock_swarm.UnlockSwarm",
    "api": "api_request.ApiRequest",
    "propose": "raft_steps.Propose",
    "change_members": "raft_steps.ChangeMembers",
    "read": "raft_steps.Read",
    "campaign": "raft_steps.Campaign",
    "set_timer": "raft_steps.SetTimer",
}
BY_VERB: ActionTable[Step] = ActionTable(__name__, _CLASSES)
#: All classes. Using this name imports them.
STEPS: tuple[type[Step], ...]


def __getattr__(name: str) -> Any:
    return tuple(BY_VERB.values()) if name == "STEPS" else BY_VERB.class_named(name)


__all__ = ["BY_VERB", "STEPS", "SentSpecs", "CreateObject", "StepContext", "RaftStep", "Step"]
