services:
  db:
    image: postgres:16
    environment: {POSTGRES_PASSWORD: "${PW}"}
    volumes: [data:/var/lib/postgresql/data]
volumes: {data: {}}
