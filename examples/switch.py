"""A controller that replaces blue by green. It has the bug that docs/crash-points.md finds and fixes."""

import time

import docker

client = docker.from_env()


def replicas(service):
    return service.attrs["Spec"]["Mode"]["Replicated"]["Replicas"]


while True:
    blue, green = client.services.get("blue"), client.services.get("green")
    if replicas(green) == 1:
        green.scale(4)
        blue.scale(0)
    time.sleep(10)
