services:
  web: {image: nginx, deploy: {replicas: 2}}
