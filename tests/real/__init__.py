"""Run a scenario on real Docker daemons and in the simulator, and compare them (see docs/fidelity.md).

lab.py          hosts in namespaces, their engines and the switch between them; `packages.py` unpacks the programs
engine.py       a client for one engine's API
refusals.py     what the lab cannot run
translation.py  services, `x-sim` and link faults in the terms of Docker, busybox and nftables
swarm.py        forms the swarm and carries out steps and faults; `timeline.py` decides when
observer.py     what the managers report; `probe.py` is the client of the services
recording.py    what was observed on either side; `comparison.py` prints two recordings side by side
agreement.py    judges the simulator by the real runs in `recordings/`; `generate.py` writes scenarios for them
"""
