#!/bin/bash
# A correct release with seven writes. UNCHECKED names a write whose errors are ignored, which makes it incorrect.
set -u
get() { docker "$1" inspect --format "$2" "$3" 2>/dev/null; }

# ensure NUMBER TEST COMMAND...: sends the write until the test shows that it has taken effect.
ensure() {
    local number=$1 is_done=$2 end=$((SECONDS + 180))
    shift 2
    if [ "$number" = "${UNCHECKED-}" ]; then "$@"; return 0; fi
    until "$@"; eval "$is_done"; do
        ((SECONDS < end)) || exit 1
        sleep 5
    done
}

# await NUMBER SERVICE IMAGE: waits until three tasks of a service run the image, and none runs another one.
await() {
    local number=$1 end=$((SECONDS + 180)) tasks
    shift
    if [ "$number" = "${UNCHECKED-}" ]; then sleep 120; return; fi
    while ((SECONDS < end)); do
        sleep 10
        tasks=$(docker service ps --filter desired-state=running --format '{{.Image}} {{.CurrentState}}' "$1") || continue
        [ "$(grep -c "^$2 Running" <<<"$tasks")/$(wc -l <<<"$tasks")" = 3/3 ] && return
        case $(get service '{{json .UpdateStatus}}' "$1") in *'"State":"rollback'* | *'"State":"paused'*) exit 1 ;; esac
    done
    exit 1
}
create() { echo "$RANDOM$RANDOM" | docker "$1" create "$2" -; }
has_image() { [[ $(get service '{{.Spec.TaskTemplate.ContainerSpec.Image}}' "$1") == "$2"* ]]; }

key=key_$(date +%s)
ensure 1 "get secret . $key" create secret "$key"
ensure 2 "get network . frontend" docker network create --driver overlay frontend
ensure 3 "has_image shop_api api:1" docker service create --detach --name shop_api --replicas 3 api:1
await 3 shop_api api:1
ensure 4 "has_image shop_web shop:2" docker service update --detach --image shop:2 shop_web
await 4 shop_web shop:2
ensure 5 "get node '{{.Spec.Labels}}' w1 | grep release:2" docker node update --label-add release=2 w1
ensure 6 "get config . release" create config release
ensure 7 "get node '{{.Spec.Availability}}' w3 | grep pause" docker node update --availability pause w3
