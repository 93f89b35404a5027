"""Builds the layouts of small stacks, without running them."""

import json
import tempfile
from pathlib import Path
from typing import Any

import swarmsim
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import DataLayout, data_layout

Keys = dict[str, Any]
NAME = "site_main"


def service(image: str, *mounts: str, sim: Keys | None = None, **keys: Any) -> Keys:
    return {"image": image, "volumes": list(mounts), **({"x-sim": sim} if sim else {}), **keys}


def site(keys: Keys, workers: int = 0) -> Scenario:
    """Load a stack whose only service is `main`. It has the volumes `rows` and `more`."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "site.yml")
        file.write_text(json.dumps({"services": {"main": keys}, "volumes": {"rows": {}, "more": {}}}))
        return swarmsim.load(str(file), stack="site", managers=1, workers=workers)


def layout(keys: Keys, workers: int = 0) -> DataLayout:
    return data_layout(site(keys, workers), NAME)
