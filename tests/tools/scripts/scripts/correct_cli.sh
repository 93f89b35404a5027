#!/bin/sh
# Lets the CLI wait, and then checks the outcome itself, because the CLI also exits with 0 after a rollback.
end=$(($(date +%s) + 300))
while [ "$(date +%s)" -lt "$end" ]; do
    if found=$(docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}} {{json .UpdateStatus}}' shop_web); then
        case $found in
            *'"State":"rollback'* | *'"State":"paused"'*) exit 1 ;;
            shop:2*'"State":"completed"'*) exit 0 ;;
            shop:2*) ;;
            *) timeout 120 docker service update --quiet --image shop:2 shop_web ;;
        esac
    fi
    sleep 3
done
exit 1
