# Three members of the key-value server `synod node`. For your own application, see kubernetes-actors.
# The image has Node.js 26 and the command synod. First create the secrets:
#   kubectl create secret generic synod --from-literal=secret="$(openssl rand -hex 32)" --from-file=tokens.json
#   kubectl create secret tls synod-tls --cert=member.pem --key=member.key   # for the names that the clients use
# A member that moves gets another address. Its name stays, and the others resolve it again at each connection.
# The pods refuse empty volumes. For the first start, or to replace a lost volume, set SYNOD_CREATE to today's date.
apiVersion: v1
kind: ConfigMap
metadata: { name: synod }
data:
  SYNOD_CREATE: "false"
---
apiVersion: v1
kind: ConfigMap
metadata: { name: synod-config }
data:
  node.json: '{ "tlsCertFile": "/tls/tls.crt", "tlsKeyFile": "/tls/tls.key" }'
---
apiVersion: v1
kind: Service
metadata: { name: synod }
spec:
  clusterIP: None
  # members find each other before they are ready
  publishNotReadyAddresses: true
  selector: { app: synod }
  ports:
    - { name: members, port: 7101 }
    - { name: http, port: 8101 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: synod }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: synod } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: synod }
spec:
  serviceName: synod
  replicas: 3
  # a new cluster begins when all members are there
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: synod } }
  template:
    metadata: { labels: { app: synod } }
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      containers:
        - name: synod
          image: registry.example/synod:0.1.0
          command: [synod]
          args:
            - node
            - --id=$(POD)
            - --listen=0.0.0.0:7101
            - --peers=synod-0=synod-0.synod:7101,synod-1=synod-1.synod:7101,synod-2=synod-2.synod:7101
            - --http=0.0.0.0:8101
            - --data=/data/member
            - --config=/config/node.json
          envFrom: [{ configMapRef: { name: synod } }]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SYNOD_SECRET, valueFrom: { secretKeyRef: { name: synod, key: secret } } }
            - { name: SYNOD_TOKENS, valueFrom: { secretKeyRef: { name: synod, key: tokens.json } } }
          ports: [{ containerPort: 7101 }, { containerPort: 8101 }]
          # a probe without a token gets 401, which is an answer, so these only connect
          startupProbe: { tcpSocket: { port: 8101 }, periodSeconds: 2, failureThreshold: 300 }
          livenessProbe: { tcpSocket: { port: 8101 }, periodSeconds: 10 }
          readinessProbe:
            httpGet:
              path: /health/ready
              port: 8101
              scheme: HTTPS
              httpHeaders: [{ name: authorization, value: Bearer TOKEN-WITHOUT-GRANTS }]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: config, configMap: { name: synod-config } }
        - { name: tls, secret: { secretName: synod-tls } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
