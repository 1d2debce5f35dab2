/** Clusters of three, in which a leads, whose applications make and restore the images of snapshots. */
import type { Vocabulary as Paxos } from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import type { Vocabulary } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import * as PaxosConfig from "synod/protocols/multi-paxos/Config"
import * as MultiPaxos from "synod/protocols/multi-paxos/MultiPaxos"
import * as RaftConfig from "synod/protocols/raft/Config"
import * as Raft from "synod/protocols/raft/Raft"
import { Replicas } from "../replicas.js"

const limits = { machine, snapshotEvery: 4, snapshotTail: 0, snapshotsBy: "application" } as const

/** What the stories need of a cluster. */
export interface Cluster {
  readonly of: (id: string) => Vocabulary["state"] | Paxos["state"]
  readonly ask: (id: string, request: Vocabulary["request"]) => ReadonlyArray<Vocabulary["reply"]>
  readonly boot: (id: string) => void
  readonly part: (some: string, others: string) => void
  readonly heal: () => void
  /** Fires a heartbeat of the leader, and returns the chunks of snapshots with their answers, as texts. */
  readonly beat: () => ReadonlyArray<string>
}

type Make = (options?: { readonly maxHeldBytes?: number }) => Cluster

export const clusters: { readonly [algorithm: string]: Make } = {
  Raft: (options) => {
    const nodes = new Replicas<Vocabulary>(Raft.protocol(RaftConfig.make({ ...limits, ...options })), "flush", "abc")
    nodes.fire("a", "election")
    return {
      of: (id) => nodes.of(id),
      ask: (id, request) => nodes.ask(id, request),
      boot: (id) => nodes.boot(id),
      part: (some, others) => nodes.part(some, others),
      heal: () => {
        nodes.cut.clear()
        for (let i = 0; i < 4; i++) nodes.fire("a", "heartbeat")
      },
      beat: () => {
        const said = new Array<string>()
        nodes.loses = (message) => {
          if (message._tag === "SnapshotChunk") said.push(`${message.data.length} bytes`)
          if (message._tag === "SnapshotReceived") said.push(`from ${message.offset}`)
          return false
        }
        nodes.fire("a", "heartbeat")
        return said
      }
    }
  },
  "Multi-Paxos": (options) => {
    const config = PaxosConfig.make({ ...limits, ...options })
    const nodes = new Replicas<Paxos>(MultiPaxos.protocol(config), "flush", "abc")
    const beat = (times: number) => {
      for (let i = 0; i < times; i++) for (const id of "abc") nodes.fire(id, "beat")
    }
    beat(2)
    return {
      of: (id) => nodes.of(id),
      ask: (id, request) => nodes.ask(id, request),
      boot: (id) => nodes.boot(id),
      part: (some, others) => nodes.part(some, others),
      heal: () => {
        nodes.cut.clear()
        beat(12)
      },
      beat: () => {
        const said = new Array<string>()
        nodes.loses = (message) => {
          if (message._tag === "Image") said.push(`${message.data.length} bytes`)
          if (message._tag === "Pull") said.push(`from ${message.offset}`)
          return false
        }
        beat(1)
        return said
      }
    }
  }
}

export const open = (cluster: Cluster, count: number): void => {
  for (let i = 0; i < count; i++) cluster.ask("a", { _tag: "OpenSession" })
}

/** Returns the requested image to the node, for the requested index or for `index`. */
export const answer = (cluster: Cluster, id: string, { due } = cluster.of(id), index = due?.index ?? 0) => {
  if (due === undefined) throw new Error(`no snapshot is due at ${id}`)
  return cluster.ask(id, { _tag: "SnapshotMade", index, data: machine.encode(due.image) })
}

/** Restores the image that arrived at a node, for its own index or for `index`. */
export const restore = (
  cluster: Cluster,
  id: string,
  { arrived } = cluster.of(id),
  index = arrived?.snapshot.index ?? 0
) => {
  if (arrived === undefined) throw new Error(`no snapshot arrived at ${id}`)
  const { data } = arrived.snapshot
  return cluster.ask(id, { _tag: "SnapshotRestored", index, image: machine.decode(data), data })
}
