"""Run a scenario on real Docker daemons and in the simulator, and compare them (see docs/fidelity.md).

lab.py          hosts in namespaces, their engines and the switch between them; `packages.py` unpacks the programs
engine.py       a client for one engine's API
refusals.py     finds the parts of a scenario that the lab cannot run
translation.py  translates services, `x-sim` and link faults for Docker, busybox and nftables
swarm.py        forms the swarm and carries out steps and faults; `timeline.py` schedules them
observer.py     polls the managers; `probe.py` is the client of the services
recording.py    the observations of a real or simulated run; `comparison.py` prints two recordings side by side
agreement.py    compares the simulator with the real runs in `recordings/`; `generate.py` writes their scenarios

deploy.py             deploys two stack files, one after the other, and records the outcome
stack_translation.py  rewrites a stack file so that it runs on busybox
deploy_outcome.py     decides what a deploy did to each service
prediction.py         compares `swarmsim plan` with a recorded deploy
"""
