#!/bin/sh
# Bug: after a rollback, the state never becomes "completed".
until docker service update --detach --image shop:2 shop_web; do sleep 5; done
until [ "$(docker service inspect --format '{{.UpdateStatus.State}}' shop_web)" = completed ]; do sleep 10; done
