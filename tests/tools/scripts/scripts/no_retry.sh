#!/bin/sh
# Bug: one failed read, as during an election, ends the script while the update goes on.
set -eu
docker service update --detach --image shop:2 shop_web
for _ in $(seq 60); do
    sleep 5
    state=$(docker service inspect --format '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}' shop_web)
    case $state in
        completed) exit 0 ;;
        paused | rollback*) exit 1 ;;
    esac
done
exit 1
