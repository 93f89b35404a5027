"""Bug: when the time is up, the loop ends as if the update had completed."""

import time

import docker

service = docker.from_env().services.get("shop_web")
service.update(image="shop:2")
deadline = time.monotonic() + 30
while time.monotonic() < deadline:
    time.sleep(2)
    try:
        service.reload()
    except docker.errors.DockerException, OSError:
        continue
    state = service.attrs.get("UpdateStatus", {}).get("State", "updating")
    if state == "completed":
        break
    if state != "updating":
        raise SystemExit(state)
