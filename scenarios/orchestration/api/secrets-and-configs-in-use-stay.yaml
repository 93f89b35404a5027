# Rule:   A secret or config cannot be removed while a service uses it, and a service cannot use a removed one.
# Source: SwarmKit manager/controlapi/secret.go, RemoveSecret; manager/controlapi/config.go, RemoveConfig;
#         manager/controlapi/service.go, checkSecretExistence and checkConfigExistence
checks: all
cluster: {managers: 1}
secrets: {key: {external: true}}
configs: {site: {external: true}}
services:
  www: {image: app:1, secrets: [key]}
  proxy: {image: app:1, configs: [site]}
x-key: &key {SecretName: key, SecretID: old, File: {Name: key}}
x-site: &site {ConfigName: site, ConfigID: old, File: {Name: site}}
timeline:
  - {at: 1s, api: DELETE /secrets/key, refused: "secret 'key' is in use by the following service: www"}
  - {at: 2s, api: DELETE /configs/site, refused: "config 'site' is in use by the following service: proxy"}
  - {at: 3s, remove: www}
  - {at: 4s, update: proxy, configs: []}
  - {at: 8s, api: DELETE /secrets/key}
  - {at: 9s, api: DELETE /configs/site}
  - at: 10s
    api: POST /services/create
    body: {Name: www, TaskTemplate: {ContainerSpec: {Image: app:1, Secrets: [*key]}}}
    refused: "secret not found: key"
  - at: 11s
    api: POST /services/proxy/update?version=1  # the version is checked last
    body: {Name: proxy, TaskTemplate: {ContainerSpec: {Image: app:1, Configs: [*site]}}}
    refused: "config not found: site"
