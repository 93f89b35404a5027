"""Proposes fixes for each cause of an outage, in the order in which they should be tried.

There are three kinds of fix (`fix.py`). A *written* fix goes into the Compose override file, because it can be
expressed there and is safe for the service's role. A *manual* fix is tested with a `FixExperiment`, but left to the
user. *Advice* is neither written nor tested.

Read `by_cause.py` first. It maps each cause to a function in one of the other modules, which builds its fixes with the
`ServiceFixer` of `fixer.py`. `room.py` adds the nodes that each fix needs.
"""

from .by_cause import proposals
from .fix import Fix

__all__ = ["Fix", "proposals"]
