# registry.yml
