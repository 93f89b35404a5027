"""Generates random scenarios for the lab, mostly with manager faults: `python -m tests.real.generate SEED`."""

import sys
from random import Random

#: Outage durations in seconds: shorter than an election timeout, about as long, and much longer.
OUTAGE_DURATIONS = (5, 15, 30, 30, 60)
#: Seconds from the end of the last entry to the end of the run. TCP can wait for more than a minute.
SETTLING_TIME = 110


class _Draft:
    """A scenario under construction. m1 is the first leader, both in the lab and in the simulator."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.managers = [f"m{n + 1}" for n in range(self.random.choice((1, 2, 3, 3, 3, 3, 3, 3, 3, 5)))]
        self.workers = [f"w{n + 1}" for n in range(1 if len(self.managers) == 5 else 2)]
        self.lines: list[str] = []
        self.now = self.end = 5

    def add(self, text: str, lasts: int = 0) -> None:
        length = f", for: {lasts}s" if lasts else ""
        self.lines.append(f"  - {{at: steady + {self.now}s, {text}{length}}}")
        self.end = max(self.end, self.now + lasts)

    def outage(self, *names: str) -> None:
        verbs = ["crash", "crash", "stop_engine"] + ["partition"] * (len(names) < len(self.managers + self.workers))
        lasts = 0 if len(names) == 1 < len(self.managers) and self.random.random() < 0.15 else self.length()
        self.add(f"{self.random.choice(verbs)}: [{', '.join(names)}]", lasts)

    def length(self) -> int:
        return self.random.choice(OUTAGE_DURATIONS)

    def manager(self) -> str:
        return self.random.choice(["m1", *self.managers])

    def one_manager(self) -> None:
        self.outage(self.manager())

    def majority(self) -> None:
        self.outage(*sorted(self.random.sample(self.managers, len(self.managers) // 2 + 1)))

    def everything(self) -> None:
        self.outage(*self.managers, *self.workers)

    def worker(self) -> None:
        self.outage(self.random.choice(self.workers))

    def bad_link(self) -> None:
        fault = self.random.choice(
            ["loss: {}, share: 50%", "partition: {}, direction: in", "partition: {}, direction: out"]
        )
        self.add(fault.format(self.manager()), self.length())

    def role(self) -> None:
        if len(self.managers) > 1 and self.random.random() < 0.6:
            self.add(f"demote: {self.manager()}")
        else:
            self.add(self.random.choice(["promote: w1", "promote: w1", "join: new, as: manager"]))

    def service(self) -> None:
        self.add(self.random.choice(["scale: web, replicas: 8", 'update: web, image: "web:2"', "drain: w1"]))


def scenario_text(seed: int) -> str:
    draft = _Draft(seed)
    faults = [draft.one_manager] * 5 + [draft.majority] * 2 + [draft.everything, draft.worker, draft.bad_link]
    first = draft.random.choice([None, None, draft.role, draft.role, draft.service, draft.one_manager])
    if first:
        first()
        draft.now += draft.random.choice((1, 3, 8, 20))
    draft.random.choice(faults)()
    return "\n".join(
        [
            f"duration: {draft.end + SETTLING_TIME}s",
            f"cluster: {{managers: {len(draft.managers)}, workers: {len(draft.workers)}}}",
            "services:",
            f'  web: {{image: "web:1", deploy: {{replicas: {len(draft.managers + draft.workers)}}}}}',
            '  db: {image: "db:1", deploy: {placement: {constraints: [node.hostname == w1]}}}',
            "timeline:",
            *draft.lines,
            "",
        ]
    )


if __name__ == "__main__":
    sys.stdout.write(scenario_text(int(sys.argv[1])))
