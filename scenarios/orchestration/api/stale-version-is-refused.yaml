# Rule:   An update is refused unless it names the object's current version, so it cannot undo another client's change.
# Source: SwarmKit manager/state/store/memory.go, update
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
timeline:
  - {at: 1s, update: www, image: app:2}
  - {at: 1s, label: m1, labels: {zone: a}}
  - {at: 1s, update_swarm: default, task_history_limit: 3}
  - {at: 1s, api: POST /secrets/create, body: {Name: key}, secret_size: 8}
  - at: 2s
    api: POST /services/www/update?version=1
    body: &old {Name: www, TaskTemplate: {ContainerSpec: {Image: app:1}}}
    refused: update out of sequence
  - {at: 3s, api: POST /services/www/update?version=9999, body: *old, refused: update out of sequence}
  - at: 4s
    api: POST /nodes/m1/update?version=1
    body: {Role: manager, Availability: active}
    refused: update out of sequence
  - {at: 5s, api: POST /swarm/update?version=1, body: {Name: default}, refused: update out of sequence}
  - {at: 6s, api: POST /secrets/key/update?version=1, body: {Name: key}, refused: update out of sequence}
expect:
  - {service: www, image: app:2}
  - {node: m1, labels: {zone: a}}
