# Rule:   A service's name is a DNS label that no other service has, in any case, until that service is removed.
# Source: SwarmKit manager/controlapi/common.go, validateAnnotations; manager/state/store/services.go, CreateService
checks: all
cluster: {managers: 1}
x-task: &task {TaskTemplate: {ContainerSpec: {Image: app:1}}}
x-create: &create {api: POST /services/create}
services:
  www: {image: app:1}
timeline:
  - {at: 1s, <<: *create, body: {<<: *task}}  # the engine chooses a name
  - {at: 2s, <<: *create, body: {<<: *task, Name: www.1}, refused: valid as a DNS name component}
  - at: 3s
    <<: *create
    body: {<<: *task, Name: a-name-of-64-characters-0123456789012345678901234567890123456789}
    refused: 63 characters or fewer
  - {at: 4s, <<: *create, body: {<<: *task, Name: a-name-of-63-characters-012345678901234567890123456789012345678}}
  - {at: 5s, <<: *create, body: {<<: *task, Name: www}, refused: service www already exists}
  - {at: 6s, <<: *create, body: {<<: *task, Name: WWW}, refused: service WWW already exists}
  - {at: 7s, remove: www}
  - {at: 8s, api: DELETE /services/www, refused: service www not found}
  - {at: 9s, create: www}
expect:
  - {service: www, running: 1..}
