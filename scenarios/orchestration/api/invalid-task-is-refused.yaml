# Rule:   A service is refused if its container, resources, restart policy or constraints are invalid.
# Source: SwarmKit manager/controlapi/service.go, validateTaskSpec
checks: all
cluster: {managers: 1}
x-app: &app {ContainerSpec: {Image: app:1}}
x-key: &key {SecretName: key, SecretID: id, File: {Name: key}}
x-create: &create {at: 1s, api: POST /services/create}
timeline:
  - {<<: *create, body: {Name: a, TaskTemplate: {ContainerSpec: {}}}, refused: image reference must be provided}
  - {<<: *create, body: {Name: b, TaskTemplate: {ContainerSpec: {Image: App}}}, refused: not a valid repository/tag}
  - <<: *create
    body: {Name: c, TaskTemplate: {ContainerSpec: {Image: app:1, Hostname: "{{.Node.Name}}"}}}
    refused: "expansion:1:7: executing \"expansion\" at <.Node.Name>: can't evaluate field Name in type struct {"
  - <<: *create
    body: {Name: d, TaskTemplate: {ContainerSpec: {Image: app:1, Mounts: [&tmp {Type: tmpfs, Target: /tmp}, *tmp]}}}
    refused: duplicate mount point
  - <<: *create
    body: {Name: e, TaskTemplate: {ContainerSpec: {Image: app:1, Healthcheck: {Interval: 999000}}}}
    refused: Interval in HealthConfig cannot be less than 1ms
  - <<: *create
    body: {Name: f, TaskTemplate: {<<: *app, Resources: {Limits: {MemoryBytes: 4194303}}}}
    refused: Must be at least 4MiB
  - <<: *create
    body: {Name: g, TaskTemplate: {<<: *app, Resources: {Reservations: {NanoCPUs: 999999}}}}
    refused: invalid cpu value
  - <<: *create
    body: {Name: h, TaskTemplate: {<<: *app, RestartPolicy: {Delay: -1000000}}}
    refused: restart-delay cannot be negative
  - <<: *create
    body: {Name: i, TaskTemplate: {<<: *app, RestartPolicy: {Window: -1000000}}}
    refused: restart-window cannot be negative
  - <<: *create
    body: {Name: j, TaskTemplate: {<<: *app, Placement: {Constraints: [node.role]}}}
    refused: constraint expected one operator
  - <<: *create
    body: {Name: k, TaskTemplate: {ContainerSpec: {Image: app:1, Secrets: [*key, {<<: *key, SecretName: other}]}}}
    refused: have a conflicting target
  - <<: *create
    body: {Name: l, TaskTemplate: {<<: *app, Resources: {Reservations: {MemoryBytes: 4194304, NanoCPUs: 1000000}}}}
