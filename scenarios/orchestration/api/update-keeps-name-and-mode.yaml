# Rule:   An update is validated like a new service, and cannot change the service's name or mode.
# Source: SwarmKit manager/controlapi/service.go, UpdateService
checks: all
cluster: {managers: 1}
services:
  www: {image: app:1}
x-new: &new {Name: www, TaskTemplate: {ContainerSpec: {Image: app:2}}}
x-update: &update {api: POST /services/www/update?version=1}  # the version is checked last
timeline:
  - {at: 1s, <<: *update, body: {<<: *new, Name: site}, refused: renaming services is not supported}
  - {at: 2s, <<: *update, body: {<<: *new, Mode: {Global: {}}}, refused: service mode change is not allowed}
  - {at: 3s, <<: *update, body: {<<: *new, UpdateConfig: {Delay: -1000000}}, refused: update-delay cannot be negative}
expect:
  - {service: www, image: app:1, nothing_happens: true}
  - {service: www, update: none, nothing_happens: true}
