/**
 * Three processes of etcd, asked and administered through the JSON gateway.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import * as Dialects from "../replicated/dialects.js"
import { nodes, optionsOf } from "../replicated/etcd.js"
import { type Leashed, ready, spawnLeashed } from "../replicated/processes.js"
import { json, type Store, until } from "./Store.js"

interface Status {
  readonly header: { readonly member_id: string }
  readonly leader?: string
  readonly raftTerm: string
}

/** The id of a member is a number of 64 bits, which JSON has as text. */
interface Members {
  readonly members: ReadonlyArray<{ readonly ID: string; readonly peerURLs: ReadonlyArray<string> }>
}

export const startEtcd = async (options: ReadonlyArray<string>): Promise<Store> => {
  const folder = temporaryFolder("etcd")
  const ports = await freePorts(6)
  const clientPorts = ports.slice(3)
  const launch = async (i: number, clusterState?: "existing"): Promise<readonly [Leashed, number]> => {
    const member = spawnLeashed("etcd", [...optionsOf(i, folder, ports, clusterState), ...options])
    return [member, await member.pid]
  }
  const members = await Promise.all(nodes.map((_, i) => launch(i)))
  await Promise.all(clientPorts.map(ready))
  const status = (i: number): Promise<Status> => json(clientPorts[i]!, "/v3/maintenance/status", {})
  return {
    dialect: Dialects.etcd,
    ports: clientPorts,
    pid: (i) => members[i]![1],
    standing: () =>
      until(async () => {
        const all = await Promise.all(nodes.map((_, i) => status(i)))
        const leader = all.findIndex((one) => one.leader === one.header.member_id)
        return leader < 0 ? undefined : { leader, term: Number(all[leader]!.raftTerm) }
      }),
    kill: (i) => members[i]![0].stop(),
    start: async (i) => {
      members[i] = await launch(i)
    },
    // as its manual replaces a failed member: removed, added as a learner, and promoted when it has the log
    replace: async (i) => {
      const other = clientPorts[(i + 1) % nodes.length]!
      const peerURLs = [`http://127.0.0.1:${ports[i]}`]
      const { members: known } = await json<Members>(other, "/v3/cluster/member/list", {})
      const old = known.find((member) => member.peerURLs[0] === peerURLs[0])!
      await until(() => json(other, "/v3/cluster/member/remove", { ID: old.ID }))
      const added = await until(() =>
        json<{ readonly member: { readonly ID: string } }>(other, "/v3/cluster/member/add", {
          peerURLs,
          isLearner: true
        })
      )
      rmSync(join(folder, nodes[i]!), { recursive: true })
      members[i] = await launch(i, "existing")
      await until(() => json(other, "/v3/cluster/member/promote", { ID: added.member.ID }))
    },
    stop: async () => {
      await Promise.all(members.map(([member]) => member.stop()))
      rmSync(folder, { recursive: true, force: true })
    }
  }
}
