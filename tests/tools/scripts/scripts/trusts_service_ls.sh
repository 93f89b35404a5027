#!/bin/sh
# Bug: `service ls` counts the old version's tasks, too.
set -eu
docker service update --detach --image shop:2 shop_web
until sleep 5; [ "$(docker service ls --filter name=shop_web --format '{{.Replicas}}')" = 3/3 ]; do :; done
