"""An autoscaler and a chaos monkey, each a SimPy process in a live swarm. Run it with `python autoscaler.py`."""

import math
import random

import swarmsim

REQUESTS_PER_REPLICA = 50


def load(seconds):
    """Requests per second: a peak in the second minute."""
    return 400 if 60 <= seconds < 120 else 100


def autoscaler(swarm):
    replicas = 2
    while True:
        yield swarm.sleep("15s")
        needed = math.ceil(load(swarm.now) / REQUESTS_PER_REPLICA)
        if needed != replicas:
            print(f"{swarm.now:5.0f} s  {swarm.running('web')} containers are running; scale to {needed}")
            try:
                yield swarm.scale("web", needed)
                replicas = needed
            except swarmsim.SwarmsimError as error:  # for instance while there is no leader
                print(f"         refused, will try again: {error}")


def chaos_monkey(swarm, rng):
    for _ in range(2):
        yield swarm.sleep(f"{rng.randint(30, 50)}s")
        (node,) = yield swarm.crash("one of workers", for_="20s")
        print(f"{swarm.now:5.0f} s  {node} is off for 20 s")


swarm = swarmsim.Cluster(managers=3, workers=3, seed=1)
swarm.create("web", image="nginx:1.27", replicas=2)
swarm.process(autoscaler(swarm))
swarm.process(chaos_monkey(swarm, random.Random(1)))
swarm.run_for("4m")

result = swarm.result()
print(result.state, "with", swarm.running("web"), "containers")

# The exported scenario holds the actions that the processes took, so it repeats the run without them.
print("same digest:", swarmsim.run(swarm.export()).digest == result.digest)
