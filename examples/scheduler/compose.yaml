# Three nodes on one machine. README.md shows how to set the two secrets.
x-settings: &settings
  SYNOD_PEERS: a=a:7000,b=b:7000,c=c:7000
  SYNOD_SECRET: ${CLUSTER_SECRET:?set it in .env}
  SYNOD_HANDOVER_TIMEOUT: 45s # this fits stop_grace_period
  SYNOD_HTTP: 0.0.0.0:8080
  SYNOD_TOKENS: '[{"name":"operator","token":"${ADMIN_TOKEN:?set it in .env}","grants":[{"role":"admin"}]}]'
  PORT: "3000"

x-node: &node
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    start_period: 60s

services:
  a:
    <<: *node
    environment: { <<: *settings, SYNOD_ID: a }
    ports: ["127.0.0.1:3001:3000", "127.0.0.1:8081:8080"]
    volumes: ["data-a:/app/data"]
  b:
    <<: *node
    environment: { <<: *settings, SYNOD_ID: b }
    ports: ["127.0.0.1:3002:3000", "127.0.0.1:8082:8080"]
    volumes: ["data-b:/app/data"]
  c:
    <<: *node
    environment: { <<: *settings, SYNOD_ID: c }
    ports: ["127.0.0.1:3003:3000", "127.0.0.1:8083:8080"]
    volumes: ["data-c:/app/data"]

volumes:
  data-a:
  data-b:
  data-c:
