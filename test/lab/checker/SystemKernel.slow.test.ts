/** The kernel finds in a system of nodes what a search finds that expands one state at a time. */
import { describe, expect, it } from "@effect/vitest"
import type * as Protocol from "synod/core/Protocol"
import { abdRegister } from "synod/lab/catalogue/published/AbdRegister"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import type { Options } from "synod/lab/checker/Checker"
import { startSystem } from "synod/lab/checker/Checker"
import { insideOf } from "synod/lab/checker/internal/search/exploration"
import type { Batch } from "synod/lab/checker/internal/space/Space"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { a, b, c, voting } from "../model/models.js"

/** Returns the report, and whether a kernel took part and could have gone on. */
const search = <P extends Protocol.Vocabulary, H>(
  model: SystemModel.SystemModel<P, H>,
  options: Options,
  hasKernel: boolean
) => {
  const exploration = startSystem(model, options)
  const { space } = insideOf(exploration)
  const batchOf = space.batch!.bind(space)
  let kernel: Batch | undefined
  Object.assign(space, {
    batch: hasKernel ? (...given: Parameters<typeof batchOf>) => kernel = batchOf(...given) : undefined
  })
  const { bytesPerState: _, ...report } = exploration.run(options)
  return { report, isUseful: kernel?.isUseful }
}

/** Requires equal reports. Returns that of the kernel. */
const agree = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>, options: Options = {}) => {
  const found = search(model, options, true)
  expect(found.report).toEqual(search(model, options, false).report)
  return found
}

/** Returns the depth at which a search has found about this many states. */
const upTo = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>, maxStates: number): Options => ({
  maxDepth: startSystem(model).run({ maxStates }).depth
})

const networks = [
  NetworkModel.unordered(),
  NetworkModel.unordered({ lossy: true }),
  NetworkModel.set({ lossy: true, remembersLast: true }),
  NetworkModel.ordered(),
  NetworkModel.ordered({ lossy: true })
]

type Count = Protocol.Types<{ state: number; message: "up" | "done"; request: "add"; reply: number }>

/** A request makes a node send messages to itself and to the next node. The history adds up the replies. */
const counting = (
  network: NetworkModel.NetworkModel,
  more: Partial<Omit<SystemModel.SystemModel<Count, number>, "faults">> = {},
  seen: (count: number) => void = () => {}
) =>
  SystemModel.make<Count, number>({
    name: "counting",
    nodes: [a, b],
    protocol: (id) => ({
      name: "counting",
      start: () => 0,
      onRequest: (count, request, _, out) => {
        for (const to of [id, id, id === a ? b : a, c]) out.send(to, "up")
        out.reply(request, count)
        return count
      },
      onMessage: (count, from, message, out) => {
        seen(count)
        if (message === "done" || count === 5) return count
        if (from !== id) out.send(from, "done")
        return count + 1
      }
    }),
    network,
    durability: "delayed",
    faults: { crashes: 1, restarts: 1 },
    clients: [Workload.script([a, b], ["add", "add"]), Workload.script([b], ["add"])],
    history: {
      initial: 0,
      onSend: (sum) => sum,
      onDeliver: (sum) => sum,
      onReply: (sum, _, reply) => sum + reply
    },
    properties: [
      { name: "below 4", kind: "always", reads: "nodes", holds: ({ nodes }) => nodes.some(({ state }) => state !== 4) },
      { name: "sum 5", kind: "sometimes", reads: "history", holds: ({ history }) => history === 5 }
    ],
    ...more
  })

/** A node sends itself each "done" again, so a step that delivers such a message of its own changes nothing. */
const echoing = (id: typeof a): Protocol.Protocol<Count> => {
  const protocol = (counting(NetworkModel.set()).protocol as typeof echoing)(id)
  return {
    ...protocol,
    onMessage: (count, from, message, out) => {
      if (message === "done") out.send(id, "done")
      return protocol.onMessage!(count, from, message, out)
    }
  }
}

describe("a search of a system with the kernel", () => {
  it("law: reports the counts, verdicts and traces of one without it, on every network and with every fault", () => {
    for (const network of networks) {
      for (const blocked of network.lossy ? ["drop"] as const : ["delay", "drop"] as const) {
        const duplicates = network.kind === "set" ? 0 : 1
        const model = voting({
          candidates: [a, b],
          network,
          durability: blocked === "drop" ? "atomic" : "delayed",
          wrong: "forgets",
          faults: {
            crashes: 1,
            restarts: 1,
            drops: network.kind === "set" ? 0 : 1,
            duplicates,
            partitions: 1,
            heals: 1,
            timers: 2
          },
          partitions: { cuts: [...Partition.halves([a, b, c]), new Map([[a, new Set([b])]])], blocked }
        })
        expect(agree(model, upTo(model, 3_000)).isUseful, `${network.kind}, ${blocked}`).toBe(true)
      }
    }
  })

  it("law: agrees on clients, histories and messages that a node sends to itself", () => {
    for (const network of networks) {
      const model = counting(network)
      expect(agree(model, upTo(model, 6_000)).isUseful, network.kind).toBe(true)
    }
  })

  it("finds the counts of published models", () => {
    const paxos = agree(singleDecreePaxos({ clients: 2, servers: 3, network: NetworkModel.unordered() }))
    expect(paxos).toMatchObject({ isUseful: true, report: { distinctStates: 16_668 } })
    const register = abdRegister({ clients: 3, servers: 2, network: NetworkModel.ordered(), mutant: "clock-only" })
    expect(agree(register, upTo(register, 10_000)).isUseful).toBe(true)
  })

  it("reports a boundary of the nodes that it reaches first", () => {
    const model = counting(NetworkModel.unordered(), { nodeBoundary: ({ state }) => state !== 5 })
    expect(startSystem(model).run({ maxStates: 1_500 }).reachedBoundary).toBe(false)
    expect(agree(model)).toMatchObject({ isUseful: true, report: { reachedBoundary: true } })
  })

  it("ends in the same state if the last property is decided there", () => {
    expect(agree(counting(NetworkModel.unordered()), { exhaustive: false }))
      .toMatchObject({ isUseful: true, report: { end: "decided" } })
  })

  it("law: shows `noDeadlock` the same states, and none that a step leaves through the boundary", () => {
    const variants = [
      counting(NetworkModel.unordered(), { nodeBoundary: ({ state }) => state !== 5 }),
      counting(NetworkModel.unordered(), { protocol: echoing }),
      {
        ...counting(NetworkModel.unordered({ lossy: true }), { clients: [Workload.script([a], ["add"])] }),
        faults: { ...SystemModel.noFaults, crashes: 1, duplicates: 1, partitions: 1, heals: 1 },
        partitions: { cuts: Partition.halves([a, b]), blocked: "delay" as const }
      }
    ]
    for (const model of variants) {
      const ends: Array<unknown> = []
      const properties = [{ name: "ends", kind: "noDeadlock", done: (end: unknown) => ends.push(end) > 0 }] as const
      // a node that uses its outbox ignores no message, so the kernel need not hand over
      const protocol = (id: typeof a): Protocol.Protocol<Count> => {
        const own = SystemModel.protocolOf(model, id)
        return {
          ...own,
          onMessage: (count, from, message, out) => {
            out.emit(undefined as never)
            return own.onMessage(count, from, message, out)
          }
        }
      }
      expect(agree({ ...model, protocol, properties }).isUseful).toBe(true)
      expect(ends.length).toBeGreaterThan(10)
      expect(ends.slice(0, ends.length / 2)).toEqual(ends.slice(ends.length / 2))
    }
  })

  it("law: agrees on the messages that crashes lose, and hands over a state with an ignored message", () => {
    const claims = [
      { name: "reads all", kind: "always", holds: () => true },
      { name: "ends", kind: "noDeadlock", done: () => true }
    ] as const
    for (const network of [NetworkModel.unordered(), NetworkModel.ordered()]) {
      for (const claim of claims) {
        const votes = voting({ candidates: [a, b, c], network, faults: { crashes: 2, restarts: 1 } })
        const model = { ...votes, properties: [claim] }
        const handsOver = claim.kind === "noDeadlock" && network.kind === "unordered"
        expect(agree(model, upTo(model, 6_000)).isUseful, `${network.kind}, ${claim.kind}`).toBe(!handsOver)
      }
    }
  })

  it("leaves the state in which a handler throws to the other search", () => {
    const model = counting(NetworkModel.unordered(), {}, (count) => {
      if (count === 5) throw new Error("too many")
    })
    expect(agree(model)).toMatchObject({ isUseful: false, report: { failure: { reason: "Error: too many" } } })
  })
})
