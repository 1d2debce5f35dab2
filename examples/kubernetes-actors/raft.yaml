# Three nodes on Raft, each with a replica of the store on its volume. Apply common.yaml too.
# A change of the ConfigMap restarts no pod. Each reads it at its next start.
# The pods refuse empty volumes. For the first start, set SYNOD_CREATE to today's date.
apiVersion: v1
kind: ConfigMap
metadata: { name: bank }
data:
  SYNOD_DATA: /data/store
  # a wrong folder or a missing volume stops the pod, and does not begin an empty store
  SYNOD_CREATE: "false"
  # set it to "true" once the cluster is ready, so that a pod with an empty volume copies the data from the others
  SYNOD_JOIN: "false"
  SYNOD_PEERS: >-
    bank-0=bank-0.bank-members:7000,
    bank-1=bank-1.bank-members:7000,
    bank-2=bank-2.bank-members:7000
---
apiVersion: v1
kind: Service
metadata: { name: bank-members }
spec:
  clusterIP: None
  # members must meet before they are ready, so their names must resolve before then
  publishNotReadyAddresses: true
  selector: { app: bank }
  ports: [{ name: members, port: 7000 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: bank }
spec:
  serviceName: bank-members
  replicas: 3
  # the first pod cannot become ready alone
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: bank } }
  template:
    metadata: { labels: { app: bank } }
    spec:
      # a Service whose name begins with synod would add SYNOD_ variables
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      # one machine must not hold a majority
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: bank } } }
      containers:
        - name: bank
          image: registry.example/bank:1
          envFrom: [{ configMapRef: { name: bank } }]
          env:
            - { name: SYNOD_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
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
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: tokens, secret: { secretName: bank, items: [{ key: tokens.json, path: tokens.json }] } }
        - { name: tls, secret: { secretName: bank-tls } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
