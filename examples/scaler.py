"""A controller that scales web so that each replica uses at most half a CPU. Its scenario is scaler.yaml."""

import math
import time

import docker

TARGET, FEWEST, MOST = 0.5, 2, 10
client = docker.from_env()


def cpus(container):
    stats = container.stats(stream=False)
    now, before = stats["cpu_stats"], stats["precpu_stats"]
    used = now["cpu_usage"]["total_usage"] - before["cpu_usage"]["total_usage"]
    return used / (now["system_cpu_usage"] - before["system_cpu_usage"]) * now["online_cpus"]


while True:
    web = client.services.get("web")
    replicas = web.attrs["Spec"]["Mode"]["Replicated"]["Replicas"]
    running = sum(task["Status"]["State"] == "running" for task in web.tasks({"desired-state": "running"}))
    # A daemon shows only the containers of its own node, so they stand for all replicas.
    local = client.containers.list(filters={"label": "com.docker.swarm.service.name=web"})
    if local and running == replicas:
        load = sum(map(cpus, local)) / len(local) * running
        wanted = min(MOST, max(FEWEST, math.ceil(load / TARGET)))
        if wanted != replicas:
            web.scale(wanted)  # the first call also writes Docker's defaults into the spec, which replaces the tasks
    time.sleep(15)
