"""Bug: an error between the two node updates leaves the node drained."""

import subprocess
import time

subprocess.run(["docker", "node", "update", "--availability", "drain", "w1"], check=True)
time.sleep(30)
subprocess.run(["docker", "node", "update", "--availability", "active", "w1"], check=True)
