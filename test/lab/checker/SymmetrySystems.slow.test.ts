/** Symmetry reduction for systems of nodes. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { raft } from "synod/lab/catalogue/checked/Raft"
import { singleCopyRegister } from "synod/lab/catalogue/published/SingleCopyRegister"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import type { Report } from "synod/lab/checker/Checker"
import { check, checkSystem } from "synod/lab/checker/Checker"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as Event from "synod/lab/model/Event"
import * as Renaming from "synod/lab/model/internal/Renaming"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import { group } from "synod/lab/model/Symmetry"
import type { System } from "synod/lab/model/SystemModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as TimeModel from "synod/lab/model/TimeModel"
import * as Transitions from "synod/lab/model/Transitions"
import * as Workload from "synod/lab/model/Workload"
import { inSoak, isSoak, sized } from "../../scale.js"
import { a, b, c, voting } from "../model/models.js"
import { explorePlain, keyOf } from "../model/twin.js"

const all = [a, b, c]

/**
 * Every node sends to each peer by a separate timer, and remembers from whom it has heard. A client asks any node to
 * begin.
 */
type Gossip = Protocol.Types<
  {
    state: { readonly heard: ReadonlySet<NodeId.NodeId>; readonly peers: ReadonlyArray<NodeId.NodeId> }
    message: { readonly about: NodeId.NodeId }
    timer: readonly ["tell", NodeId.NodeId]
    request: "begin"
    reply: "begun"
    event: { readonly first: NodeId.NodeId }
  }
>

/** For each node, the peer from which it heard first. */
type Firsts = ReadonlyMap<NodeId.NodeId, NodeId.NodeId>

const gossip = (changes: Partial<SystemModel.SystemModel<Gossip, Firsts>> = {}) =>
  SystemModel.make<Gossip, Firsts>({
    name: "gossip",
    nodes: all,
    protocol: {
      name: "gossip",
      start: ({ id, nodes }) => ({ heard: new Set(), peers: nodes.filter((node) => node !== id) }),
      onRequest: (state, id, _, out) => {
        for (const peer of state.peers) out.setTimer(["tell", peer], 1, 3)
        out.reply(id, "begun")
        return state
      },
      onTimer: (state, [, peer], out) => {
        out.send(peer, { about: peer })
        return state
      },
      onMessage: (state, from, _, out) => {
        if (state.heard.size === 0) out.emit({ first: from })
        return state.heard.has(from) ? state : { ...state, heard: new Set([...state.heard, from]) }
      }
    },
    network: NetworkModel.unordered(),
    clients: [Workload.script<Gossip>(all, ["begin"])],
    history: {
      initial: new Map(),
      onDeliver: (seen) => seen,
      onSend: (seen) => seen,
      onEmit: (seen, node, { first }) => new Map(seen).set(node, first)
    },
    properties: [{
      name: "no node is told by two",
      kind: "always",
      reads: "nodes",
      holds: ({ nodes }) => nodes.every(({ state }) => (state?.heard.size ?? 0) < 2)
    }],
    symmetry: { classes: [all], inNodeOrder: ["peers"] },
    ...changes
  })

/** One node has the token and passes it to another. */
type Token = Protocol.Types<{ state: boolean; message: "token"; timer: "pass" }>

const token = (properties: SystemModel.SystemModel<Token, undefined>["properties"]) =>
  SystemModel.make<Token, undefined>({
    name: "token",
    nodes: [a, b],
    protocol: {
      name: "token",
      start: (_, __, out) => {
        out.setTimer("pass", 1)
        return false
      },
      onTimer: () => true,
      onMessage: (state) => state
    },
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    properties,
    symmetry: { classes: [[a, b]] }
  })

/** Simple reference search: renames every state in all ways, and identifies an orbit by the smallest text. */
const orbitsOf = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>) => {
  const images = group(model.symmetry!.classes)
  const orbits = new Set<string>()
  const { distinct } = explorePlain(model, (system) => {
    const texts = images.map((image) => Renaming.textOf(model, Renaming.renamed(model, system, image)))
    orbits.add(texts.reduce((x, y) => x < y ? x : y))
  })
  return { states: distinct, orbits: orbits.size }
}

const verdicts = <S>({ properties }: Report<S>) =>
  properties.map(({ name, trace, verdict }) => ({ name, verdict, steps: trace?.length }))

/** Checks that each trace is a run of the original model. */
const replays = <P extends Protocol.Vocabulary, H>(
  model: SystemModel.SystemModel<P, H>,
  { properties }: Report<System<P, H>>
): void => {
  for (const { trace = [] } of properties) {
    if (trace.length === 0) continue
    let at = Transitions.initial(model).find((system) => keyOf(model, system) === keyOf(model, trace[0]!.state))!
    for (const { event, state } of trace.slice(1)) {
      const named = Transitions.enabled(model, at).filter((one) => Event.describe(one) === event)
      const after = named.map((one) => Transitions.apply(model, at, one))
      at = after.find((system) => keyOf(model, system) === keyOf(model, state))!
      expect(at).toBeDefined()
    }
  }
}

/** Checks that the check with symmetry gives the same result, except for its number of states. */
const agrees = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>): Report<System<P, H>> => {
  const plain = checkSystem(model)
  const reduced = checkSystem(model, { symmetry: true })
  expect(verdicts(reduced)).toEqual(verdicts(plain))
  expect(reduced.coveredStates).toBe(plain.distinctStates)
  expect(reduced.depth).toBe(plain.depth)
  expect(reduced.distinctStates).toBeLessThan(plain.distinctStates)
  replays(model, reduced)
  return reduced
}

const votes = (
  classes: ReadonlyArray<ReadonlyArray<NodeId.NodeId>>,
  options: Partial<Parameters<typeof voting>[0]>
) => ({
  ...voting({ candidates: [a, b], network: NetworkModel.unordered(), ...options }),
  symmetry: { classes }
})

describe("symmetry of systems", () => {
  const small: ReadonlyArray<readonly [string, SystemModel.SystemModel<never, never>]> = ([
    ["two candidates", votes([[a, b]], {})],
    ["three candidates", votes([all], { candidates: all })],
    ["a candidate and two voters", votes([[b, c]], { candidates: [a] })],
    ["a set", gossip({ network: NetworkModel.set({ remembersLast: true }) })],
    ["channels that lose", votes([[a, b]], { network: NetworkModel.ordered({ lossy: true }), faults: { drops: 1 } })],
    ["crashes", votes([[a, b]], { faults: { crashes: 1, restarts: 1 }, wrong: "forgets" })],
    ["late writes", votes([all], { candidates: all, durability: "delayed", faults: { crashes: 1 }, wrong: "hasty" })],
    ["partitions", votes([all], { candidates: all, faults: { partitions: 1, heals: 1 } })],
    ["timers by peer, a client, a history", gossip()],
    [
      "deadlines",
      gossip({
        time: TimeModel.partiallySynchronous({ delta: 1, tick: 1 }),
        faults: { ...SystemModel.noFaults, timers: 1 }
      })
    ],
    ["Raft, two nodes", raft({ nodes: 2, elections: 1, proposals: 1 })]
    // the types of the models differ
  ] as ReadonlyArray<readonly [string, unknown]>) as never

  for (const [name, model] of small) {
    it(`law: one state per orbit, whose sizes add up, with equal verdicts and lengths of traces: ${name}`, () => {
      const { coveredStates, distinctStates } = agrees(model)
      // the reference renames every state in all ways, which takes seconds for the two largest models
      if (!isSoak && ["late writes", "Raft, two nodes"].includes(name)) return
      expect(orbitsOf(model)).toEqual({ states: coveredStates, orbits: distinctStates })
    })
  }

  it("law: a step from a state to a renaming of it counts as a step", () => {
    const moved = ActionModel.make<{ readonly at: string }>({
      name: "moved",
      initial: [{ at: "p" }, { at: "q" }],
      actions: [{ name: "move", reads: ["at"], step: ({ at }) => [{ at: at === "p" ? "q" : "p" }] }],
      symmetry: [["p", "q"]],
      properties: [
        { name: "stays", kind: "alwaysStep", holds: ({ after, before }) => after.at === before.at },
        { name: "goes on", kind: "noDeadlock", done: () => false }
      ]
    })
    const report = check(moved, { symmetry: true })
    expect([report.distinctStates, report.coveredStates]).toEqual([1, 2])
    expect(verdicts(report)).toEqual(verdicts(check(moved)))
    expect(report.properties.map(({ verdict }) => verdict)).toEqual(["violated", "holds"])
  })

  it("law: bugs of Raft with three nodes are found with traces of equal length that can be replayed", () => {
    const entry = Catalog.find("raft")!
    for (const mutant of ["R3-hasty-candidate", ...inSoak("R24-commits-uncovered")]) {
      Catalog.build(
        entry,
        { mutant },
        {
          actions: () => expect.unreachable("Raft is a system"),
          system: (model) => {
            const plain = checkSystem(model, { maxStates: sized(2_000, 10_000) })
            const reduced = checkSystem(model, { symmetry: true, maxStates: sized(2_000, 10_000) })
            const violated = ({ properties }: typeof plain) =>
              properties.filter(({ verdict }) => verdict === "violated").map(({ name, trace }) => [name, trace!.length])
            expect(violated(reduced)).toEqual(expect.arrayContaining(violated(plain)))
            expect(violated(reduced).length).toBeGreaterThan(0)
            replays(model, reduced)
          }
        }
      )
    }
  })

  if (isSoak) {
    it("Raft with three nodes and one election needs a sixth of the states", () => {
      const { coveredStates, distinctStates } = checkSystem(raft({ nodes: 3, elections: 1 }), { symmetry: true })
      expect(coveredStates! / distinctStates).toBeGreaterThan(5.9)
    })
  }
})

describe("models that symmetry refuses", () => {
  const refusal = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>) => () =>
    checkSystem(model, { symmetry: true, maxStates: 5_000 })
  const ids = (...names: ReadonlyArray<string>) => names.map(NodeId.make)

  it("law: clients that treat servers or values differently, with an example", () => {
    const network = NetworkModel.unordered()
    const paxos = singleDecreePaxos({ servers: 3, clients: 2, network })
    expect(refusal({ ...paxos, symmetry: { classes: [ids("3", "4")] } })).toThrow(
      /^paxos treats 3 and 4 differently, although .*: no initial state corresponds to \{/
    )
    const register = singleCopyRegister({ servers: 1, clients: 2, network })
    expect(refusal({ ...register, symmetry: { classes: [ids("1", "2")] } })).toThrow(
      /^single-copy-register treats 1 and 2 differently/
    )
    // all clients ask server 0 first, and then the next one
    const one = singleDecreePaxos({ servers: 3, clients: 1, network })
    expect(refusal({ ...one, symmetry: { classes: [ids("1", "2")] } })).toThrow(
      /^paxos treats 1 and 2 differently, although .*: its successors differ by deliver 0 -> 3 .*PutOk.* in \{/
    )
  })

  it("law: a property or a boundary that names a node", () => {
    const named = {
      name: "a loses",
      kind: "sometimes",
      holds: (s: System<Gossip, Firsts>) => s.nodes[0]!.state!.heard.size > 0
    } as const
    expect(refusal(gossip({ properties: [named] }))).toThrow(
      /^gossip treats . and . differently.*: property a loses differs in \{/
    )
    expect(checkSystem(gossip({ properties: [named] })).properties[0]!.verdict).toBe("holds")
    const nodeBoundary = ({ state }: { readonly state: Gossip["state"] | undefined }, id: NodeId.NodeId) =>
      id !== a || state === undefined || state.heard.size === 0
    expect(refusal(gossip({ nodeBoundary }))).toThrow(
      /^gossip treats . and . differently.*: the boundary differs in \{/
    )
    const step = {
      name: "b never",
      kind: "alwaysStep",
      holds: ({ event }: { readonly event: string }) => !event.includes("a -> b")
    } as const
    expect(refusal(gossip({ properties: [step] }))).toThrow(/: property b never differs, of deliver/)
  })

  it("law: properties of whole runs", () => {
    const ends = { name: "ends", kind: "eventually", holds: () => true } as const
    expect(refusal(token([ends]))).toThrow(
      "property ends of token is about whole runs, which symmetry does not keep"
    )
    expect(refusal(token([]))).not.toThrow()
  })

  it("law: lists that are not in node order, and declarations that concern single nodes", () => {
    const backwards = (state: Gossip["state"]) => ({ ...state, peers: state.peers.toReversed() })
    const { protocol } = gossip()
    if (typeof protocol === "function") return expect.unreachable("one protocol for all")
    const start: typeof protocol.start = (self, durable, out) => backwards(protocol.start(self, durable, out))
    expect(refusal(gossip({ protocol: { ...protocol, start } }))).toThrow(
      /^gossip: peers is not in the order of the nodes/
    )
    expect(refusal(gossip({ symmetry: { classes: [[a, b]] } }))).toThrow(/^gossip treats a and b differently/)
    expect(refusal(gossip({ symmetry: { classes: [ids("a", "z")] } }))).toThrow(
      "z is declared interchangeable, but is not a node"
    )
    expect(refusal(gossip({ symmetry: undefined }))).toThrow("gossip declares no symmetry")
    expect(refusal(gossip({ forgetful: [a] }))).toThrow(
      "a and b are interchangeable, but only one of them is in forgetful"
    )
    const partitions = { cuts: [Partition.between([a], [b, c])], blocked: "delay" } as const
    expect(refusal(gossip({ partitions }))).toThrow("a and b are interchangeable, but there is no partition")
  })
})

describe("large states", () => {
  it("law: a state may have thousands of parts, and the refusal of a larger one names its contents", () => {
    const shouting = (messages: number) =>
      SystemModel.make<Protocol.Types<{ state: number; message: number }>, undefined>({
        name: "shouting",
        nodes: [a, b],
        protocol: (id) => ({
          name: "shouting",
          start: (_, __, out) => {
            const count = id === a ? messages : 0
            for (let i = 0; i < count; i++) out.send(b, i)
            return 0
          },
          onMessage: (state) => state
        }),
        network: NetworkModel.unordered(),
        history: SystemModel.noHistory,
        properties: []
      })
    expect(checkSystem(shouting(4_000)).distinctStates).toBe(1)
    expect(() => checkSystem(shouting(5_000))).toThrow("a state has more than 4096 parts: 5000 messages are in flight")
    const wide = (variables: number) => {
      const initial = Object.fromEntries(Array.from({ length: variables }, (_, i) => [`v${i}`, 0]))
      const step = { name: "set", reads: ["v0"], step: () => [{ [`v${variables - 1}`]: 1 }] }
      return ActionModel.make<{ readonly [name: string]: number }>({
        name: "wide",
        initial: [initial],
        actions: [step],
        properties: []
      })
    }
    expect(check(wide(4_096)).distinctStates).toBe(2)
    expect(() => check(wide(4_097))).toThrow("wide has 4097 variables, more than 4096")
  })
})
