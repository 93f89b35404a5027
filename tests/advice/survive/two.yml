# A small stack for which `survive` writes fixes of several kinds.
version: "3.8"
services:
  web:
    image: web:1
    ports: ["80:80"]
  db:
    image: postgres:16
    volumes: [rows:/var/lib/postgresql/data]
volumes:
  rows:
