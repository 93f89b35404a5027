#!/bin/sh
# Bug: assumes that no update takes longer than 25 s.
set -eu
docker service update --detach --image shop:2 shop_web
sleep 25
