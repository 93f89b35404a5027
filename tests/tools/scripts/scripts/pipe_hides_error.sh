#!/bin/bash
# Bug: without pipefail, the exit code is that of `tail`.
set -e
docker service update --image shop:2 shop_web 2>&1 | tail -n 1
