# Rule:   A secret or config needs a valid name that is not taken, and data that is neither empty nor too large.
# Source: SwarmKit manager/controlapi/secret.go, CreateSecret; manager/controlapi/config.go, CreateConfig
checks: all
cluster: {managers: 1}
timeline:
  - {at: 1s, api: POST /secrets/create, body: {Name: key.}, secret_size: 8, refused: invalid name}
  - {at: 2s, api: POST /secrets/create, body: {Name: key}, refused: larger than 0 and less than 512000 bytes}
  - {at: 3s, api: POST /secrets/create, body: {Name: key}, secret_size: 512000, refused: less than 512000 bytes}
  - {at: 4s, api: POST /secrets/create, body: {Name: key}, secret_size: 511999}
  - {at: 5s, api: POST /secrets/create, body: {Name: key}, secret_size: 8, refused: secret key already exists}
  - {at: 6s, api: POST /configs/create, body: {Name: key}, secret_size: 1024000, refused: less than 1024000 bytes}
  - {at: 7s, api: POST /configs/create, body: {Name: key}, secret_size: 512000}
  - {at: 8s, api: POST /configs/create, body: {Name: key}, secret_size: 8, refused: config key already exists}
