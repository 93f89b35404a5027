#!/bin/bash
# Sends the update until the service has the image, then waits for the update to finish. Errors are retried.
show() { docker service inspect --format "$1" shop_web; }
while ((SECONDS < 300)); do
    if found=$(show '{{.Spec.TaskTemplate.ContainerSpec.Image}} {{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}'); then
        case $found in
            shop:2*" completed") exit 0 ;;
            *paused | *rollback_*) exit 1 ;;
            shop:2*) ;;
            *) docker service update --detach --image shop:2 shop_web ;;
        esac
    fi
    sleep 5
done
exit 1
