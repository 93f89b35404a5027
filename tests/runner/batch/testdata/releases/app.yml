services:
  web:
    image: nginx
    deploy: {replicas: 2, placement: {constraints: [node.labels.disk == ssd]}}
