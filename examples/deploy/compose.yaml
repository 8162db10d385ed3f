# Three nodes and the console, for development: clients need a token, and there is no TLS.
# docs/operations/containers.md shows how to build the image and connect.
name: fulcrum

x-fulcrum: &fulcrum
  image: fulcrum:0.7.0
  pull_policy: never
  # The first container writes cluster.json and cluster.secret. Each node has its own folder beside them.
  volumes: ['data:/data']
  entrypoint:
    - sh
    - -ec
    - |
      flock . sh -c 'test -e cluster.json || fulcrum init n1 n2 n3 > /dev/null'
      exec fulcrum "$$@"
    - sh
  restart: on-failure
  stop_grace_period: 30s

x-healthcheck: &healthcheck
  test: node -e 'fetch("http://127.0.0.1:7501/readyz").then((reply) => process.exit(Number(!reply.ok)))'
  interval: 5s
  start_period: 2m

services:
  n1:
    <<: *fulcrum
    command: [node, --id, n1, --insecure, --require-auth]
    ports: ['127.0.0.1:7401:7401']
    healthcheck: *healthcheck
  n2:
    <<: *fulcrum
    command: [node, --id, n2, --insecure, --require-auth]
    ports: ['127.0.0.1:7402:7401']
    healthcheck: *healthcheck
  n3:
    <<: *fulcrum
    command: [node, --id, n3, --insecure, --require-auth]
    ports: ['127.0.0.1:7403:7401']
    healthcheck: *healthcheck
  console:
    <<: *fulcrum
    command: [console, --host, 0.0.0.0, --port, '7600', --insecure]
    ports: ['127.0.0.1:7600:7600']
    depends_on:
      n1: { condition: service_healthy }

volumes:
  data:
