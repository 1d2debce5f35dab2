import { describe, expect, it } from "@effect/vitest"
import type * as Protocol from "synod/core/Protocol"
import { checkSystem } from "synod/lab/checker/Checker"
import * as Adversary from "synod/lab/model/Adversary"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as TimeModel from "synod/lab/model/TimeModel"
import * as Transitions from "synod/lab/model/Transitions"
import { a, b, c, voting } from "./models.js"
import { agree } from "./twin.js"

/**
 * FloodSet: in each of a fixed number of rounds, each node sends the values that it knows to all others. Then it
 * decides the smallest one. Consensus with f crashes takes f + 1 rounds.
 */
type Flood = Protocol.Types<{
  state: { readonly known: ReadonlyArray<number>; readonly round: number; readonly decided: number | undefined }
  message: ReadonlyArray<number>
  timer: "round"
}>

const floodSet = (rounds: number, crashes: number) =>
  SystemModel.make<Flood, undefined>({
    name: "floodset",
    nodes: [a, b, c],
    time: TimeModel.synchronous,
    protocol: (id) => ({
      name: "floodset",
      start: (_, __, out) => {
        out.setTimer("round", 1)
        return { known: [[a, b, c].indexOf(id)], round: 0, decided: undefined }
      },
      onMessage: (state, _, values) => ({
        ...state,
        known: [...new Set([...state.known, ...values])].toSorted((x, y) => x - y)
      }),
      onTimer: (state, _, out) => {
        if (state.round === rounds) return { ...state, decided: state.known[0] }
        out.setTimer("round", 1)
        for (const peer of [a, b, c]) if (peer !== id) out.send(peer, state.known)
        return { ...state, round: state.round + 1 }
      }
    }),
    network: NetworkModel.unordered(),
    faults: { crashes },
    history: SystemModel.noHistory,
    properties: [{
      name: "agreement",
      kind: "always",
      reads: "nodes",
      holds: ({ nodes }) =>
        new Set(nodes.flatMap(({ state }) => state?.decided === undefined ? [] : [state.decided])).size <= 1
    }]
  })

describe("synchronous rounds", () => {
  it("both searches agree, with crashes during a broadcast and restarts", () => {
    for (const crashes of [0, 1, 2]) agree(floodSet(2, crashes))
    const votes = voting({ candidates: [a, b], network: NetworkModel.unordered(), faults: { crashes: 1, restarts: 1 } })
    expect(agree({ ...votes, time: TimeModel.synchronous }).distinct).toBeGreaterThan(40)
  })

  it("FloodSet has agreement after f + 1 rounds but not after f: the trace shows which node missed a message", () => {
    for (const crashes of [1, 2]) {
      expect(checkSystem(floodSet(crashes + 1, crashes)).properties[0]?.verdict).toBe("holds")
    }
    const [agreement] = checkSystem(floodSet(1, 1)).properties
    expect(agreement?.verdict).toBe("violated")
    expect(agreement?.trace?.some(({ event }) => /crash . after messages \[\d\]/.test(event ?? ""))).toBe(true)
  })

  it("a Byzantine node with different values in the last round violates the agreement of FloodSet; a silent node does not", () => {
    const model = floodSet(2, 0)
    const { protocol } = model
    const lying = (sends: number): typeof model => {
      const liar = Adversary.protocol<Flood>({ alphabet: [[0]], sends, targets: [b, c], inRounds: true })
      return { ...model, protocol: (id) => id === a ? liar : typeof protocol === "function" ? protocol(id) : protocol }
    }
    for (const sends of [0, 1, 2, 3]) {
      agree(lying(sends))
      expect(checkSystem(lying(sends)).properties[0]?.verdict).toBe(sends === 0 ? "holds" : "violated")
    }
  })

  it("without faults each round is the only possible event, and the protocol determines their number", () => {
    expect(agree(floodSet(2, 0))).toEqual({ distinct: 4, generated: 4, depth: 4 })
  })
})

/**
 * A monitor that reports another node as dead after 10 ms of silence. The other node sends one heartbeat, at the start.
 */
type Beat = Protocol.Types<{ state: "waiting" | "heard" | "dead"; message: "beat"; timer: "timeout" | "other" }>

const monitor = (delta: number) =>
  SystemModel.make<Beat, undefined>({
    name: "monitor",
    nodes: [a, b],
    time: TimeModel.partiallySynchronous({ delta, tick: 1 }),
    protocol: (id) => ({
      name: "monitor",
      start: (_, __, out) => {
        if (id === a) out.setTimer("timeout", 10, 12)
        else out.send(a, "beat")
        return "waiting"
      },
      onMessage: (state, _, __, out) => {
        if (state !== "waiting") return state
        out.cancelTimer("timeout")
        return "heard"
      },
      onTimer: (state) => state === "waiting" ? "dead" : state
    }),
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    properties: [{
      name: "accurate once stable",
      kind: "always",
      holds: ({ isStable, nodes }) => !isStable || nodes[0]!.state !== "dead"
    }]
  })

/** Asks every 10 ms until it is answered: the second try is made after GST, whenever that is. */
type Retry = Protocol.Types<
  { state: { readonly tries: number; readonly done: boolean }; message: "ask" | "answer"; timer: "retry" }
>
const retrying = (network: NetworkModel.NetworkModel) =>
  SystemModel.make<Retry, undefined>({
    name: "retrying",
    nodes: [a, b],
    time: TimeModel.partiallySynchronous({ delta: 2, tick: 1 }),
    protocol: (id) => ({
      name: "retrying",
      start: (_, __, out) => {
        if (id === a) out.setTimer("retry", 5)
        return { tries: 0, done: false }
      },
      onMessage: (state, from, message, out) => {
        if (message === "ask") {
          out.send(from, "answer")
          return state
        }
        out.cancelTimer("retry")
        return { ...state, done: true }
      },
      onTimer: (state, _, out) => {
        if (state.tries === 2) return state
        out.send(b, "ask")
        out.setTimer("retry", 5)
        return { ...state, tries: state.tries + 1 }
      }
    }),
    network,
    faults: { drops: 2, crashes: 1, restarts: 1 },
    history: SystemModel.noHistory,
    properties: []
  })

describe("partial synchrony", () => {
  it("both searches agree, on networks that lose messages until GST", () => {
    let states = 0
    for (const delta of [0, 9, 10]) states += agree(monitor(delta)).distinct
    for (const network of [NetworkModel.unordered({ lossy: true }), NetworkModel.ordered({ lossy: true })]) {
      states += agree(retrying(network), 5_000).distinct
    }
    expect(states).toBeGreaterThan(500)
  })

  it("before GST a timer fires at any moment, and afterwards only within its range", () => {
    const model = monitor(9)
    const kinds = (system: SystemModel.System<Beat, undefined>) =>
      Transitions.enabled(model, system).map(({ _tag }) => _tag)
    let [system] = Transitions.initial(model)
    expect(kinds(system!)).toEqual(["Deliver", "Fire", "Stabilise"])
    system = Transitions.apply(model, system!, { _tag: "Stabilise" })
    // it was set some time ago, so it may be due
    expect(system.nodes[0]!.deadlines).toEqual([[0, 12]])
    for (let tick = 0; tick < 9; tick++) system = Transitions.apply(model, system, { _tag: "Tick" })
    expect(kinds(system)).toEqual(["Deliver", "Fire"]) // the message is due, so time cannot advance
  })

  it("a timer fires within its range of ticks, and the clock waits for it", () => {
    type Lone = Protocol.Types<{ state: number; message: never; timer: "again" }>
    const model = SystemModel.make<Lone, undefined>({
      name: "lone",
      nodes: [a],
      time: TimeModel.partiallySynchronous({ delta: 1, tick: 10 }),
      protocol: {
        name: "lone",
        start: (_, __, out) => {
          out.setTimer("again", 25, 35)
          return 0
        },
        onMessage: (state) => state,
        onTimer: (state, _, out) => {
          if (state === 0) out.setTimer("again", 25, 35)
          return state + 1
        }
      },
      network: NetworkModel.unordered(),
      history: SystemModel.noHistory,
      properties: []
    })
    agree(model)
    let [system] = Transitions.initial(model)
    system = Transitions.apply(model, system!, { _tag: "Stabilise" })
    const fire = { _tag: "Fire", node: a, timer: "again", outcome: 0 } as const
    const until = (): ReadonlyArray<string> => {
      const may: Array<string> = []
      for (;;) {
        const kinds = Transitions.enabled(model, system!).map(({ _tag }) => _tag)
        may.push(kinds.join("+"))
        if (!kinds.includes("Tick")) return may
        system = Transitions.apply(model, system!, { _tag: "Tick" })
      }
    }
    expect(until()).toEqual(["Fire+Tick", "Fire+Tick", "Fire+Tick", "Fire+Tick", "Fire"]) // set at some time before GST
    system = Transitions.apply(model, system, fire)
    expect(until()).toEqual(["Tick", "Tick", "Fire+Tick", "Fire+Tick", "Fire"])
  })

  it("a timer that is set after GST may use its whole range", () => {
    const model = retrying(NetworkModel.unordered())
    let [system] = Transitions.initial(model)
    system = Transitions.apply(model, system!, { _tag: "Stabilise" })
    system = Transitions.apply(model, system, { _tag: "Fire", node: a, timer: "retry", outcome: 0 })
    const may = () => Transitions.enabled(model, system!).some(({ _tag }) => _tag === "Fire")
    expect(may()).toBe(false)
    const [envelope] = system.network
    system = Transitions.apply(model, system, { _tag: "Deliver", envelope: envelope!, outcome: 0 })
    for (let tick = 0; tick < 2; tick++) system = Transitions.apply(model, system, { _tag: "Tick" })
    expect(Transitions.enabled(model, system).map(({ _tag }) => _tag)).not.toContain("Tick")
  })

  it("a message that changes nothing, or whose receiver is down, is removed when it is due", () => {
    const model = monitor(1)
    let [system] = Transitions.initial(model)
    system = Transitions.apply(model, system!, { _tag: "Fire", node: a, timer: "timeout", outcome: 0 })
    system = Transitions.apply(model, system, { _tag: "Stabilise" })
    system = Transitions.apply(model, system, { _tag: "Tick" })
    expect(system.network.map(({ left }) => left)).toEqual([0])
    expect(Transitions.enabled(model, system)).toEqual([]) // nothing would change but the message
  })

  it("contradictory options are refused", () => {
    const model = monitor(1)
    const refused = (changes: object) => () => SystemModel.make({ ...model, ...changes })
    expect(refused({ durability: "delayed" })).toThrow("delayed durability needs asynchronous time")
    expect(refused({ network: NetworkModel.set() })).toThrow("a set network keeps messages forever")
    expect(refused({ time: TimeModel.synchronous, network: NetworkModel.ordered() })).toThrow(
      "synchronous time allows crashes only"
    )
    expect(refused({ faults: { partitions: 1 } })).toThrow("needs at least one cut")
    expect(refused({ faults: { crashes: -1 } })).toThrow("the bound of a fault is negative")
    expect(() => TimeModel.partiallySynchronous({ delta: 1, tick: 0 })).toThrow(RangeError)
  })
})
