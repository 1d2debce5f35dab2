# An application of durable actors: apply this file with postgres.yaml or raft.yaml. See docs/operations/production.md.
# The image starts the application with `node` itself, so that it gets SIGTERM. Its PATH has the command synod.
# tokens.json gives the role backup to the token in the file backup-token. Only postgres.yaml needs postgres-url.
#   kubectl create secret generic bank --from-literal=secret="$(openssl rand -hex 32)" --from-file=tokens.json \
#     --from-literal=backup-token="$(cat backup-token)" --from-literal=postgres-url="$(cat postgres-url)"
# The API for operators needs a certificate for the names bank, each POD.bank-members and localhost, and its authority:
#   kubectl create secret generic bank-tls --from-file=tls.crt=node.pem --from-file=tls.key=node.key --from-file=ca.crt=ca.pem
apiVersion: v1
kind: Service
metadata: { name: bank }
spec:
  selector: { app: bank }
  ports:
    - { name: app, port: 3000 } # the application's own server
    - { name: admin, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: bank }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: bank } }
---
# Copy these files out of the cluster too.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: bank-backups }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 100Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: bank-backup }
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000
      template:
        # with the label of the nodes, this pod would get their traffic
        metadata: { labels: { app: bank-backup } }
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
          containers:
            - name: backup
              image: registry.example/bank:1
              workingDir: /backups
              command:
                - sh
                - -ec
                # files older than a day go only after a new one is whole
                - |
                  synod admin backup "bank-$(date -u +%Y%m%dT%H%M%SZ).actors"
                  find . -maxdepth 1 -name 'bank-*.actors' -mmin +1440 -delete
              env:
                - { name: SYNOD_ENDPOINTS, value: "https://bank:8080" }
                - { name: NODE_EXTRA_CA_CERTS, value: /tls/ca.crt }
                - { name: SYNOD_TOKEN, valueFrom: { secretKeyRef: { name: bank, key: backup-token } } }
              volumeMounts: [{ name: backups, mountPath: /backups }, { name: tls, mountPath: /tls, readOnly: true }]
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: bank-backups } }
            - { name: tls, secret: { secretName: bank-tls, items: [{ key: ca.crt, path: ca.crt }] } }
