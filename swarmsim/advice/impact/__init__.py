"""Measures the effect of a run on a stack, for `survive` and `plan`. Read `services.py` first.

services.py       the time that each service was down, degraded or unreachable, and why it did not recover
own_outages.py    the part of that time which a service does not inherit from one that it needs
quorums.py        the time that a clustered application, such as etcd, had no quorum
entry_points.py   the time that any of the services behind a port or route gave no answer
"""
