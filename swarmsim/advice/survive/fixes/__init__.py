"""Proposes fixes for each cause of an outage, in the order in which they should be tried.

There are three kinds of fix (`fix.py`). A *written* fix goes into the Compose override file, because it can be
expressed there and is safe for the service's role. A *manual* fix is tested with a `FixExperiment`, but left to the
user. *Advice* is neither written nor tested.

Read `by_cause.py` first. It maps each cause to a function in one of the other modules, which builds its fixes with the
`ServiceFixer` of `fixer.py`. `room.py` adds the nodes that each fix needs.

Besides those that the role or `safety.py` rules out, these changes are manual:

- a key that the file's `version` does not allow, and any change to a stack of `--with-stack`;
- more `replicas` and `start-first` for a single replica that mounts a host path, which other nodes may lack;
- pinning for a host path or an external volume, which may be a network mount;
- `failure_action: rollback` and a longer `monitor` for a service whose new version may convert its data;
- `failure_action: rollback` for several replicas that are not stateless, because a rollback can overlap containers;
- while the nodes are assumed, a change that needs more of them, such as a second replica with a host-mode port, or
  another container that reserves 1 GiB, 1 CPU or more. On given nodes it is written, with the number that it needs.

A service on the `host` network never gets `start-first`, because the old container holds its ports. Services that share
a local volume are pinned together if one writes to it, unless their constraints keep them apart. Configuration files,
certificates and logs are no reason to pin.
"""

from .by_cause import proposals
from .fix import Candidate

__all__ = ["Candidate", "proposals"]
