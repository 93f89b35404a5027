services:
  web: {image: "nginx:1.28", ports: ["80:80"], deploy: {replicas: 3}}
  agent: {image: "agent:1", deploy: {mode: global}}
