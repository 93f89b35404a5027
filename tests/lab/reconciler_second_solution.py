"""A second solution of the reconciler lab, written from the handout alone."""

from swarmsim.lab.reconciler import Service, ServiceReconciler, Task


class Reconciler(ServiceReconciler):
    def reconcile(self, service: Service, tasks: list[Task], nodes: dict[str, str]) -> None:
        live = []
        for t in tasks:
            if t.stopped:
                continue
            if t.state == "ended" or nodes.get(t.node or "") == "down":
                self.stop_task(t)
            else:
                live.append(t)
        # Least valuable first: starting before running, outdated before current.
        live.sort(key=lambda t: (t.state == "running", t.image == service.image, -t.slot))
        while len(live) > service.replicas:
            self.stop_task(live.pop(0))
        spare = sum(t.state == "running" for t in live) - (service.replicas - service.max_unavailable)
        for t in list(live):
            if t.image != service.image:
                if t.state == "running":
                    if spare <= 0:
                        continue
                    spare -= 1
                self.stop_task(t)
                live.remove(t)
        used = {t.slot for t in live}
        slot = 1
        for _ in range(service.replicas - len(live)):
            while slot in used:
                slot += 1
            used.add(slot)
            self.create_task(slot)
