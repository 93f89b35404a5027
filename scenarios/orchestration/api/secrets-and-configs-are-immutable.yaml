# Rule:   An update can change the labels of a secret or config, but not its name or data.
# Source: SwarmKit manager/controlapi/secret.go, UpdateSecret; manager/controlapi/config.go, UpdateConfig
checks: all
cluster: {managers: 1}
x-secret: &secret {api: POST /secrets/key/update?version=0, live: true}  # `live` fills in the current version
x-config: &config {api: POST /configs/site/update?version=0, live: true}
timeline:
  - {at: 1s, api: POST /secrets/create, body: {Name: key}, secret_size: 8}
  - {at: 2s, <<: *secret, body: {Name: key}, secret_size: 9, refused: only updates to Labels are allowed}
  - {at: 3s, <<: *secret, body: {Name: other}, refused: only updates to Labels are allowed}
  - {at: 4s, <<: *secret, body: {Name: key, Labels: {team: a}}}
  - {at: 5s, <<: *secret, body: {Name: key, Labels: {team: b}}, secret_size: 8}  # the data is still the same
  - {at: 6s, api: POST /configs/create, body: {Name: site}, secret_size: 8}
  - {at: 7s, <<: *config, body: {Name: site}, secret_size: 9, refused: only updates to Labels are allowed}
  - {at: 8s, <<: *config, body: {Name: site, Labels: {team: a}}}
