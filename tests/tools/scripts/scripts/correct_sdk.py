"""Updates the service with docker-py, retries errors, and reports how the update ended."""

import time

import docker

deadline = time.time() + 300
while time.time() < deadline:
    try:
        service = docker.from_env().services.get("shop_web")
        state = service.attrs.get("UpdateStatus", {}).get("State", "")
        if state == "paused" or state.startswith("rollback"):
            raise SystemExit(state)
        if not service.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].startswith("shop:2"):
            service.update(image="shop:2")
        elif state == "completed":
            raise SystemExit(0)
    except (docker.errors.DockerException, OSError) as error:
        print(error)
    time.sleep(2)
raise SystemExit("timed out")
