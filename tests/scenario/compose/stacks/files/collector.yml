# collector.yml
