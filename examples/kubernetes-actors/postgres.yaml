# Hosts on PostgreSQL. They keep no data, and find each other through the database. Apply common.yaml too.
# The pods refuse a database without a store. For the first start, set SYNOD_CREATE to today's date.
apiVersion: apps/v1
kind: Deployment
metadata: { name: bank }
spec:
  replicas: 3
  # a new host that the others cannot reach never becomes ready, and halts the deploy
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector: { matchLabels: { app: bank } }
  template:
    metadata: { labels: { app: bank } }
    spec:
      # a Service whose name begins with synod would add SYNOD_ variables
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: bank } }
      containers:
        - name: bank
          image: registry.example/bank:1
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # with IPv6, write "[$(POD_IP)]:7000" here and "[::]:8080" below
            - { name: SYNOD_ADVERTISE, value: "$(POD_IP):7000" }
            - { name: SYNOD_POSTGRES_URL, valueFrom: { secretKeyRef: { name: bank, key: postgres-url } } }
            - { name: SYNOD_CREATE, value: "false" } # a wrong URL stops the pod, and does not begin an empty store
            - { name: SYNOD_SECRET, valueFrom: { secretKeyRef: { name: bank, key: secret } } }
            - { name: SYNOD_HANDOVER_TIMEOUT, value: 45s } # with preStop, this fits the grace period
            - { name: SYNOD_HTTP, value: "0.0.0.0:8080" }
            - { name: SYNOD_TOKENS_FILE, value: /tokens/tokens.json } # a change needs no restart
            - { name: SYNOD_TLS_CERT_FILE, value: /tls/tls.crt }
            - { name: SYNOD_TLS_KEY_FILE, value: /tls/tls.key }
          ports: [{ containerPort: 3000 }, { containerPort: 7000 }, { containerPort: 8080 }]
          startupProbe:
            httpGet: { path: /healthz, port: 8080, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: 8080, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: 8080, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          # the Service needs a moment to take its traffic away
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          resources: { requests: { cpu: "1", memory: 1Gi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tokens, mountPath: /tokens, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: tokens, secret: { secretName: bank, items: [{ key: tokens.json, path: tokens.json }] } }
        - { name: tls, secret: { secretName: bank-tls } }
