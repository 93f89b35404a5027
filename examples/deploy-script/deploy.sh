#!/bin/sh
# A naive deploy script: sh deploy.sh SERVICE IMAGE
# It waits until the update is over and all replicas run. Both are also true after a rollback.
set -eu

docker service update --detach --image "$2" "$1"

while :; do
    sleep 1
    state=$(docker service inspect --format '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}' "$1")
    replicas=$(docker service ls --filter name="$1" --format '{{.Replicas}}')
    case $state in
        *completed) if [ "${replicas%/*}" = "${replicas#*/}" ]; then break; fi ;;
        *paused) echo "the update of $1 is paused" >&2; exit 1 ;;
    esac
done

echo "deployed $2"
