"""The simulated world, which runs the state machines of `swarmsim.swarm` as SimPy processes. Read `cluster.py` first.

cluster.py   builds all hosts of a run, and gives access to the leader, the store and the containers
node/        starts and stops the Docker software on one host
sim/         hosts, links, disks and container engines, which know nothing about any protocol
"""
