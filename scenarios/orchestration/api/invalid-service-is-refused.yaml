# Rule:   A service is refused if its update settings or ports are invalid, or if it is a job with update settings.
# Source: SwarmKit manager/controlapi/service.go, validateServiceSpec
checks: all
cluster: {managers: 1}
x-app: &app {Name: www, TaskTemplate: {ContainerSpec: {Image: app:1}}}
x-create: &create {at: 1s, api: POST /services/create}
timeline:
  - {<<: *create, body: {<<: *app, UpdateConfig: {Delay: -1000000}}, refused: update-delay cannot be negative}
  - {<<: *create, body: {<<: *app, UpdateConfig: {Monitor: -1000000}}, refused: update-monitor cannot be negative}
  - {<<: *create, body: {<<: *app, UpdateConfig: {MaxFailureRatio: 1.5}}, refused: update-maxfailureratio}
  - {<<: *create, body: {<<: *app, UpdateConfig: {MaxFailureRatio: -0.5}}, refused: update-maxfailureratio}
  - <<: *create
    body: {<<: *app, Mode: {GlobalJob: {}}, UpdateConfig: {Parallelism: 1}}
    refused: Jobs may not have an update config
  - <<: *create
    body: {<<: *app, EndpointSpec: {Mode: dnsrr, Ports: [&tcp {TargetPort: 53, PublishedPort: 53}]}}
    refused: can't be used with dnsrr mode
  - {<<: *create, body: {<<: *app, EndpointSpec: {Ports: [*tcp, *tcp]}}, refused: duplicate published ports}
  - <<: *create
    at: 2s
    body: {<<: *app, UpdateConfig: {MaxFailureRatio: 1}, EndpointSpec: {Ports: [*tcp, {<<: *tcp, Protocol: udp}]}}
  - <<: *create
    at: 3s
    body: {<<: *app, Name: other, EndpointSpec: {Ports: [*tcp]}}
    refused: port '53' is already in use by service 'www'
  - <<: *create
    at: 4s
    body: &host {<<: *app, Name: one, EndpointSpec: {Ports: [{TargetPort: 80, PublishedPort: 80, PublishMode: host}]}}
  - {<<: *create, at: 5s, body: {<<: *host, Name: two, Mode: {Replicated: {Replicas: 0}}}}  # host ports may be shared
