# Three nodes on one machine. README.md shows how to make the secrets and the certificate.
x-settings: &settings
  SYNOD_PEERS: a=a:7000,b=b:7000,c=c:7000
  SYNOD_SECRET: ${CLUSTER_SECRET:?set it in .env}
  SYNOD_CREATE: ${SYNOD_CREATE:-false} # the date of the first start
  SYNOD_HANDOVER_TIMEOUT: 45s # this fits stop_grace_period
  SYNOD_HTTP: 0.0.0.0:8080
  SYNOD_TOKENS: '[{"name":"operator","token":"${ADMIN_TOKEN:?set it in .env}","grants":[{"role":"admin"}]}]'
  SYNOD_TLS_CERT_FILE: /run/secrets/cert
  SYNOD_TLS_KEY_FILE: /run/secrets/key
  NODE_EXTRA_CA_CERTS: /run/secrets/cert # for the health check
  PORT: "3000"

x-node: &node
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 60s
  secrets: [cert, key]
  healthcheck:
    test: [CMD, node, -e, "fetch('https://127.0.0.1:8080/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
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

secrets:
  cert: { file: tls/cert.pem }
  key: { file: tls/key.pem }

volumes:
  data-a:
  data-b:
  data-c:
