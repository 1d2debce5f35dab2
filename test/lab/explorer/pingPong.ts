/** A small system and runs of it, for tests of traces. */
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as SystemTrace from "synod/lab/explorer/SystemTrace"
import type { Trace } from "synod/lab/explorer/Trace"
import type { Event } from "synod/lab/model/Event"
import { describe } from "synod/lab/model/Event"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import type { System } from "synod/lab/model/SystemModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Transitions from "synod/lab/model/Transitions"
import * as Workload from "synod/lab/model/Workload"

export const [a, b] = ["a", "b"].map(NodeId.make) as [NodeId.NodeId, NodeId.NodeId]

export type PingPong = Protocol.Types<
  {
    state: { readonly seen: number; readonly asked: Protocol.RequestId | undefined }
    message: { readonly _tag: "Ping" | "Pong"; readonly n: number }
    timer: "again"
    request: string
    reply: string
    record: number
    durable: number
  }
>

/** On a request `a` sends a ping, which `b` answers. Nodes store the received number on disk. */
export const pingPong = (words: { readonly request: string; readonly reply: string } = {
  request: "play",
  reply: "won"
}): SystemModel.SystemModel<PingPong, undefined> =>
  SystemModel.make<PingPong, undefined>({
    name: "ping-pong",
    nodes: [a, b],
    protocol: {
      name: "ping-pong",
      durable: { empty: 0, fold: (_, n) => n },
      start: (_, seen) => ({ seen, asked: undefined }),
      onRequest: (state, asked, _, out) => {
        out.send(b, { _tag: "Ping", n: state.seen + 1 })
        out.setTimer("again", 1)
        return { ...state, asked }
      },
      onTimer: (state, _, out) => {
        out.send(b, { _tag: "Ping", n: state.seen + 1 })
        return state
      },
      onMessage: (state, from, { _tag, n }, out) => {
        out.persist(n)
        if (_tag === "Ping") out.send(from, { _tag: "Pong", n })
        else if (state.asked !== undefined) out.reply(state.asked, words.reply)
        return { seen: n, asked: undefined }
      }
    },
    network: NetworkModel.unordered({ lossy: true }),
    durability: "atomic",
    faults: { drops: 9, duplicates: 9, crashes: 9, restarts: 9, partitions: 9, heals: 9, timers: 9 },
    partitions: { cuts: Partition.halves([a, b]), blocked: "delay" },
    clients: [Workload.script<PingPong>([a], [words.request])],
    history: SystemModel.noHistory,
    properties: [{
      name: "nobody saw a second ping",
      kind: "always",
      reads: "nodes",
      holds: ({ nodes }) => nodes.every(({ state }) => state === undefined || state.seen < 2)
    }]
  })

/** Returns a run. At each step it takes the first event whose name starts with the next of `names`. */
export const runOf = <P extends Protocol.Vocabulary, H>(
  model: SystemModel.SystemModel<P, H>,
  names: ReadonlyArray<string>
): ReadonlyArray<{ readonly event: string | undefined; readonly state: System<P, H> }> => {
  const steps: Array<{ readonly event: string | undefined; readonly state: System<P, H> }> = [
    { event: undefined, state: Transitions.initial(model)[0]! }
  ]
  for (const name of names) {
    const before = steps.at(-1)!.state
    const events: ReadonlyArray<Event<P>> = Transitions.enabled(model, before)
    const event = events.find((candidate) => describe(candidate).startsWith(name))
    if (event === undefined) throw new Error(`none of ${events.map(describe).join("; ")} is called ${name}`)
    steps.push({ event: describe(event), state: Transitions.apply(model, before, event) })
  }
  return steps
}

/**
 * Contains each case: messages that are delivered, duplicated, delivered again, lost and in flight at the end; a crash,
 * a partition, and a request with a reply.
 */
const storyEvents = [
  "request",
  "duplicate a -> b",
  "deliver a -> b",
  "timer",
  "crash b",
  "restart b",
  "partition 0",
  "heal",
  "deliver b -> a",
  "deliver a -> b",
  "drop a -> b"
]

export const story = (): Trace => {
  const model = pingPong()
  return SystemTrace.make(model, { steps: runOf(model, storyEvents), finding: "a story", loop: 11 })
}

/** A text with special characters of every format. */
export const hostile = "</script><img src=x onerror=alert(1)>\"'&;#%%{init}%%\nend\u2028\u001b[31m wrap:"

export const hostileStory = (text = hostile): Trace => {
  const model = pingPong({ request: text, reply: text })
  return SystemTrace.make(model, { steps: runOf(model, ["request", "deliver a -> b", "deliver b -> a"]) })
}
