/** The pods of the examples get settings that a node accepts, and the manifests agree with them. */
import { type Plan, planOf } from "synod/cluster/internal/settings/plan"
import { describe, expect, it } from "vitest"
import { backupPod, manifest, textOf } from "./manifests.js"

const deployment = manifest("postgres", "Deployment")
const statefulSet = manifest("raft", "StatefulSet")
const settings = manifest("raft", "ConfigMap")
const service = manifest("common", "Service")

/** The variables of a pod, as the kubelet fills them in. */
const variablesOf = (pod: typeof backupPod, name: string): Record<string, string> => {
  const [{ env = [], envFrom = [] }] = pod.spec.containers
  const sources: Record<string, string> = {
    "metadata.name": name,
    "status.podIP": "192.0.2.7",
    "secret": "a secret-0123456789abcdef",
    "backup-token": "a token",
    "postgres-url": "postgres://app@db/bank"
  }
  const found = envFrom[0]?.configMapRef.name === settings.metadata.name ? { ...settings.data } : {}
  for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} } of env) {
    if (secretKeyRef) {
      expect(textOf("common")).toMatch(new RegExp(`generic ${secretKeyRef.name} .*=${secretKeyRef.key}=`, "s"))
    }
    found[name] = value?.replaceAll(/\$\((\w+)\)/g, (whole: string, other: string) => found[other] ?? whole) ??
      sources[fieldRef?.fieldPath ?? secretKeyRef.key]
  }
  return Object.fromEntries(Object.entries<string>(found).filter(([name]) => name.startsWith("SYNOD_")))
}

const planFor = (workload: typeof deployment, name: string): Plan => {
  const plan = planOf({}, variablesOf(workload.spec.template, name), { freshName: name })
  if (plan instanceof Error) throw plan
  return plan
}

describe("on Kubernetes", () => {
  it("a pod of the Deployment is a host on PostgreSQL, and publishes its own address", () => {
    expect(planFor(deployment, "pod")).toMatchObject({
      store: { _tag: "Postgres" },
      tcp: { listen: { host: "0.0.0.0", port: 7000 }, peers: { pod: { host: "192.0.2.7", port: 7000 } } }
    })
  })

  it("the pods of the StatefulSet are the members, and find each other before they are ready", () => {
    const { podManagementPolicy, replicas, serviceName, template } = statefulSet.spec
    const nodes = Array.from({ length: replicas }, (_, i) => `${statefulSet.metadata.name}-${i}`)
    const peers = Object.fromEntries(nodes.map((id) => [id, { host: `${id}.${serviceName}`, port: 7000 }]))
    for (const id of nodes) {
      expect(planFor(statefulSet, id)).toMatchObject({
        id,
        store: { _tag: "Raft", nodes, joins: false, data: expect.stringMatching(/^\/data\/./) },
        tcp: { listen: { host: "0.0.0.0", port: 7000 }, peers }
      })
    }
    expect(template.spec.containers[0].volumeMounts).toContainEqual({ name: "data", mountPath: "/data" })
    expect(podManagementPolicy).toBe("Parallel")
    expect(manifest("raft", "Service")).toMatchObject({
      metadata: { name: serviceName },
      spec: { clusterIP: "None", publishNotReadyAddresses: true, selector: template.metadata.labels }
    })
  })

  it.each([deployment, statefulSet])("the probes, the budget and the backup reach the $kind", (workload) => {
    const { address: { host, port }, tokensFile } = planFor(workload, "bank-0").http!
    const { metadata: { labels }, spec: { containers: [container], enableServiceLinks, volumes } } =
      workload.spec.template
    expect([host, enableServiceLinks]).toEqual(["0.0.0.0", false])
    expect(tokensFile).toBe(`${container.volumeMounts[0].mountPath}/${volumes[0].secret.items[0].path}`)
    expect(container).toMatchObject({
      startupProbe: { httpGet: { path: "/healthz", port, scheme: "HTTPS" } },
      livenessProbe: { httpGet: { path: "/healthz", port, scheme: "HTTPS" } },
      readinessProbe: { httpGet: { path: "/readyz", port, scheme: "HTTPS" } }
    })
    expect(manifest("common", "PodDisruptionBudget").spec.selector.matchLabels).toEqual(labels)
    expect(service.spec).toEqual({ selector: labels, ports: expect.arrayContaining([{ name: "admin", port }]) })
    expect(backupPod.metadata.labels).not.toMatchObject(labels)
    expect(variablesOf(backupPod, "backup")).toEqual({
      SYNOD_ENDPOINTS: `https://${service.metadata.name}:${port}`,
      SYNOD_TOKEN: "a token"
    })
  })

  it.each([deployment, statefulSet])("a pod of the $kind creates no store", (workload) => {
    expect(planFor(workload, "bank-0").create).toBe(false)
  })

  it("a restore fills the folder of the pod whose volume it mounts", () => {
    const { template } = manifest("restore", "Job").spec
    const [{ command }] = template.spec.containers
    const id = command[command.indexOf("--id") + 1]
    expect(planFor(statefulSet, id).store).toMatchObject({ data: variablesOf(template, "restore")["SYNOD_DATA"] })
    expect(template.spec.volumes).toContainEqual({ name: "data", persistentVolumeClaim: { claimName: `data-${id}` } })
  })
})
