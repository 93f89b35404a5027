services:
  web:
    image: shop:1
    deploy:
      replicas: 3
      update_config: {failure_action: rollback}
