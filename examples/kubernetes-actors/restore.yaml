# Restores a backup for raft.yaml, into a new folder beside the old one.
# 1. After a lost majority, first back up a survivor: run the Job of common.yaml with the further options
#    --stale --endpoint https://POD.bank-members:8080. Replace each lost volume by an empty one.
# 2. kubectl scale statefulset bank --replicas=0, and wait until the pods have ended.
# 3. In the ConfigMap, set SYNOD_JOIN to "true", SYNOD_DATA to a new folder such as /data/restored, and
#    SYNOD_CLUSTER to a new name such as bank-2.
# 4. Name the file below, run kubectl create -f restore.yaml, and wait until the Job is complete.
# 5. kubectl scale statefulset bank --replicas=3
# 6. Discard the jobs and reminders that must not run again, and run synod actors resume-store.
apiVersion: batch/v1
kind: Job
metadata: { generateName: bank-restore- }
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      containers:
        - name: restore
          image: registry.example/bank:1
          command: [synod, admin, restore, /backups/FILE, --id, bank-0]
          envFrom: [{ configMapRef: { name: bank } }]
          volumeMounts: [{ name: data, mountPath: /data }, { name: backups, mountPath: /backups, readOnly: true }]
      # one machine must be able to mount both, so keep them in one zone
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-bank-0 } }
        - { name: backups, persistentVolumeClaim: { claimName: bank-backups } }
