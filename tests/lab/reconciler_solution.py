"""A solution of the reconciler lab."""

from itertools import count

from swarmsim.lab.reconciler import ServiceReconciler


class Reconciler(ServiceReconciler):
    def reconcile(self, service, tasks, nodes):
        live = []
        for task in (task for task in tasks if not task.stopped):
            if task.state == "ended" or nodes.get(task.node) == "down":
                self.stop_task(task)  # it is dead
            else:
                live.append(task)

        live.sort(key=lambda task: (task.state == "running", task.image == service.image))
        while len(live) > service.replicas:
            self.stop_task(live.pop(0))

        spare = sum(task.state == "running" for task in live) - (service.replicas - service.max_unavailable)
        for task in [task for task in live if task.image != service.image]:
            if task.state != "running" or spare > 0:
                spare -= task.state == "running"
                self.stop_task(task)
                live.remove(task)

        taken = {task.slot for task in live}
        free = (slot for slot in count(1) if slot not in taken)
        for _ in range(service.replicas - len(live)):
            self.create_task(next(free))
