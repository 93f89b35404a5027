#!/bin/sh
# Bug: `rollback_completed` also ends in "completed".
for _ in $(seq 30); do docker service update --detach --image shop:2 shop_web && sent=1 && break; sleep 5; done
[ "${sent-}" ] || exit 1
for _ in $(seq 60); do
    sleep 5
    case $(docker service inspect --format '{{.UpdateStatus.State}}' shop_web) in
        *completed) exit 0 ;;
        *paused) exit 1 ;;
    esac
done
exit 1
