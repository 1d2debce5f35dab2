/** Small protocols that fail in reality, and of which the checker must therefore not say `holds`. */
import * as Checker from "synod/lab/checker/Checker"
import * as Checkpoint from "synod/lab/checker/Checkpoint"
import * as SystemTrace from "synod/lab/explorer/SystemTrace"
import * as Adversary from "synod/lab/model/Adversary"
import * as Fairness from "synod/lab/model/Fairness"
import * as Formula from "synod/lab/model/Formula"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as TimeModel from "synod/lab/model/TimeModel"
import { describe, expect, it } from "vitest"
import { agree } from "../model/twin.js"
import * as Laws from "./laws.js"

const quiet = { name: "quiet", start: () => "waits", onMessage: (state) => state }
const stable = TimeModel.partiallySynchronous({ delta: 100, tick: 100 })

/** A model with a protocol for each node, and one claim. */
const system = (protocols, claim, more = {}) =>
  SystemModel.make({
    name: "system",
    nodes: Object.keys(protocols),
    protocol: (node) => ({ ...quiet, ...protocols[node] }),
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    properties: [{ name: "claim", ...claim }],
    ...more
  })

/** Returns the verdict. The plain semantics must have the same states, and must draw the trace also without the claim. */
const verdictOf = (protocols, claim, more = {}) => {
  const model = system(protocols, claim, more)
  agree(model)
  const [found] = Checker.checkSystem(model).properties
  if (found.trace !== undefined) SystemTrace.make({ ...model, properties: [] }, { steps: found.trace, finding: "" })
  return { ...found, events: found.trace?.slice(1).map(({ event }) => event) }
}

const sends = (...messages) => ({
  start: (_, __, out) => {
    for (const [to, message] of messages) out.send(to, message)
    return "waits"
  }
})

const hears = { onMessage: () => "done" }
const isDone = ({ nodes }) => nodes[0].state === "done"
const progress = (goal) => [{ kind: "eventuallyAlways", holds: goal }, { kind: "noDeadlock", done: goal }]

describe("a crash", () => {
  const broadcast = { a: hears, b: hears, c: sends(["a", "hello"], ["b", "hello"]) }
  const allOrNone = ({ nodes: [a, b] }) => !a.up || !b.up || a.state === b.state
  const settings = [
    { network: NetworkModel.unordered() },
    { network: NetworkModel.ordered() },
    { network: NetworkModel.set() },
    { time: TimeModel.synchronous },
    { time: stable }
  ]

  it.each(settings)("cuts the broadcast of a start short, unless the verdict says otherwise: %j", (setting) => {
    for (const claim of progress(allOrNone)) {
      const crashing = { ...setting, faults: { crashes: 1 } }
      expect(verdictOf(broadcast, claim, crashing).verdict).toBe("violated")
      const kept = verdictOf(broadcast, claim, { ...crashing, inFlightAtCrash: "kept" })
      expect(kept.verdict).toBe("holds")
      expect(kept.assumptions).toContain("a crash loses no message in flight")
    }
  })

  it("is named as the cause of a loss", () => {
    const { events } = verdictOf(broadcast, progress(allOrNone)[0], { faults: { crashes: 1 } })
    expect(events).toContainEqual(expect.stringMatching(/^lose c -> [ab] "hello" in the crash of c$/))
  })

  it("breaks an invariant that counts on a message in flight", () => {
    const claim = { kind: "always", holds: ({ network, nodes: [a] }) => a.state !== "waits" || network.length > 0 }
    expect(verdictOf({ a: hears, b: sends(["a", "token"]) }, claim, { faults: { crashes: 1 } }).verdict).toBe(
      "violated"
    )
  })

  it("loses what reaches the node while it is down", () => {
    const durable = { empty: "waits", fold: () => "done" }
    const a = { durable, start: (_, disk) => disk, onMessage: (_, __, ___, out) => (out.persist(1), "done") }
    const b = { start: (_, __, out) => (out.send("a", "hello"), "sent") }
    const more = { faults: { crashes: 1, restarts: 1 }, fairness: { ...Fairness.ofSystems, restarts: "weak" } }
    expect(verdictOf({ a, b }, { kind: "eventually", holds: isDone }, more).events)
      .toEqual(["crash a", `lose b -> a "hello" in the crash of a`, "restart a"])
  })

  it("leaves no gap in an ordered channel", () => {
    const a = { start: () => [], onMessage: (heard, _, message) => [...heard, message] }
    const claim = { kind: "always", holds: ({ nodes: [{ state = [] }] }) => state[0] !== 2 }
    const more = { network: NetworkModel.ordered(), faults: { crashes: 1 } }
    expect(verdictOf({ a, b: sends(["a", 1], ["a", 2]) }, claim, more).verdict).toBe("holds")
  })

  it("does not spoil a message that its node sends again, also after a checkpoint", () => {
    const more = {
      network: NetworkModel.set(),
      faults: { crashes: 1, restarts: 1 },
      fairness: { ...Fairness.ofSystems, restarts: "weak" }
    }
    const model = system({ a: hears, b: sends(["a", "hello"]) }, progress(isDone)[0], more)
    const first = Checker.startSystem(model)
    first.run({ maxStates: 4 })
    const second = Checker.startSystem(model)
    Checkpoint.load(second, structuredClone(Checkpoint.save(first)))
    expect(second.run()).toMatchObject({ distinctStates: agree(model).distinct, properties: [{ verdict: "holds" }] })
  })

  it("need not happen in rounds", () => {
    const asks = {
      start: (_, __, out) => (out.setTimer("again", 100), "waits"),
      onTimer: (state, _, out) => (out.send("b", "question"), out.setTimer("again", 100), state)
    }
    const claim = { kind: "eventually", holds: ({ nodes }) => nodes.some(({ up }) => !up) }
    expect(verdictOf({ a: asks, b: {} }, claim, { time: TimeModel.synchronous, faults: { crashes: 1 } }).verdict)
      .toBe("violated")
  })

  it.each([TimeModel.asynchronous, TimeModel.synchronous])(
    "is followed by a restart only if that is fair: %j",
    (time) => {
      for (const claim of progress(({ nodes }) => nodes[0].up)) {
        const more = { time, faults: { crashes: 1, restarts: 1 } }
        expect(verdictOf({ a: {} }, claim, more).verdict).toBe("violated")
        expect(verdictOf({ a: {} }, claim, { ...more, fairness: { ...Fairness.ofSystems, restarts: "weak" } }).verdict)
          .toBe("holds")
      }
    }
  )
})

describe("a round", () => {
  const time = TimeModel.synchronous
  const keepsFirst = (state, input) => state === "waits" ? input : state
  const claim = { kind: "always", holds: ({ nodes }) => nodes[0].state !== "z" }

  it("delivers its messages in any order", () => {
    const a = { onMessage: (state, _, message) => keepsFirst(state, message) }
    expect(verdictOf({ a, b: sends(["a", "y"]), c: sends(["a", "z"]) }, claim, { time }).verdict).toBe("violated")
  })

  it("fires its timers in any order", () => {
    const a = { start: (_, __, out) => (out.setTimer("y", 1), out.setTimer("z", 1), "waits"), onTimer: keepsFirst }
    expect(verdictOf({ a }, claim, { time }).verdict).toBe("violated")
  })

  it("with many messages names the orders that it leaves out", () => {
    const many = sends(...[1, 2, 3, 4, 5, 6].map((number) => ["a", number]))
    expect(verdictOf({ a: hears, b: many }, claim, { time }).assumptions).toContainEqual(
      expect.stringContaining("the order of more than 5 messages")
    )
  })
})

describe("an adversary", () => {
  const liar = (inRounds = false) => Adversary.protocol({ alphabet: ["yes"], sends: 1, targets: ["a"], inRounds })

  it.each([TimeModel.asynchronous, TimeModel.synchronous, stable])("may stay silent: %j", (time) => {
    for (const claim of progress(isDone)) {
      expect(verdictOf({ a: hears, b: liar() }, claim, { time }).verdict).toBe("violated")
    }
  })

  it("does not stop the clock by its silence", () => {
    const a = { start: (_, __, out) => (out.setTimer("first", 100), "waits") }
    const twice = {
      ...a,
      onTimer: (state, timer, out) => timer === "first" ? (out.setTimer("next", 100), state) : "done"
    }
    expect(verdictOf({ a: twice, b: liar() }, progress(isDone)[0], { time: stable }).verdict).toBe("holds")
  })

  it.each([false, true])("may lie in each round, with inRounds %s", (inRounds) => {
    const counts = {
      start: (_, __, out) => (out.setTimer("round", 1), { round: 1 }),
      onTimer: (state, _, out) =>
        state.round === 3 ? state : (out.setTimer("round", 1), { ...state, round: state.round + 1 }),
      onMessage: (state) => ({ ...state, heardIn: state.round })
    }
    for (const round of [1, 2, 3]) {
      const claim = { kind: "always", holds: ({ nodes }) => nodes[0].state.heardIn !== round }
      expect(verdictOf({ a: counts, b: liar(inRounds) }, claim, { time: TimeModel.synchronous }).verdict).toBe(
        "violated"
      )
    }
  })
})

describe("without a clock", () => {
  it("a message that arrives too early is gone", () => {
    const late = {
      start: (_, __, out) => (out.setTimer("ready", 10), "starts"),
      onTimer: () => "waits",
      onMessage: (state) => state === "starts" ? state : "done"
    }
    for (const claim of progress(isDone)) {
      expect(verdictOf({ a: late, b: sends(["a", "hello"]) }, claim).events)
        .toEqual([`ignore b -> a "hello"`, `timer "ready" of a`])
    }
  })

  it("messages that nobody takes do not push a failing run over the boundary", () => {
    const pings = {
      start: (_, __, out) => (out.setTimer("again", 10), "waits"),
      onTimer: (state, _, out) => (out.send("b", "ping"), out.setTimer("again", 10), state),
      onMessage: (_, __, ___, out) => (out.cancelTimer("again"), "done")
    }
    const answers = { onMessage: (state, _, __, out) => (out.send("a", "pong"), state) }
    const claim = { kind: "eventually", holds: (system) => isDone(system) || !system.nodes[0].up }
    const boundary = ({ network }) => network.length <= 3
    for (const network of [NetworkModel.unordered(), NetworkModel.ordered()]) {
      expect(verdictOf({ a: pings, b: answers }, claim, { boundary, network }).verdict).toBe("holds")
      expect(verdictOf({ a: pings, b: answers }, claim, { boundary, network, faults: { crashes: 1 } }).verdict)
        .toBe("violated")
      expect(verdictOf({ a: pings, b: {} }, claim, { boundary, network }).verdict).toBe("violated")
    }
  })

  it("a node that can put its work off forever need not do it", () => {
    const defers = {
      ...sends(["a", "work"]),
      onMessage: (state, _, __, out) => out.choose(2, "now") === 1 ? "done" : (out.send("a", "work"), state)
    }
    for (const claim of [progress(isDone)[0], { kind: "ltl", formula: Formula.eventually(Formula.state(isDone)) }]) {
      expect(verdictOf({ a: defers }, claim).verdict).toBe("violated")
    }
  })

  it("a timer that messages set again and again need not fire, unless its fairness is strong", () => {
    const a = {
      start: (_, __, out) => (out.setTimer("timeout", 10), out.send("b", "ping"), "waits"),
      onMessage: (state, _, __, out) => (out.setTimer("timeout", 10), out.send("b", "ping"), state),
      onTimer: () => "done"
    }
    const b = { onMessage: (state, _, __, out) => (out.send("a", "pong"), state) }
    const [claim] = progress(isDone)
    expect(verdictOf({ a, b }, claim).verdict).toBe("violated")
    expect(verdictOf({ a, b }, claim, { network: NetworkModel.set() }).verdict).toBe("violated")
    expect(verdictOf({ a, b }, claim, { fairness: { ...Fairness.ofSystems, timers: "strong" } }).verdict).toBe("holds")
  })
})

describe("partial synchrony", () => {
  /** b beats every 100 ms, and a message takes up to 100 ms, so a hears a beat at least every 200 ms. */
  const detector = (timeout: number) => ({
    a: {
      start: (_, __, out) => (out.setTimer("timeout", timeout), "done"),
      onMessage: (_, __, ___, out) => (out.setTimer("timeout", timeout), "done"),
      onTimer: () => "suspects"
    },
    b: {
      start: (_, __, out) => (out.setTimer("beat", 100), "beats"),
      onTimer: (state, _, out) => (out.send("a", "beat"), out.setTimer("beat", 100), state)
    }
  })
  const [trusts] = progress(isDone)
  const timed = { time: stable, boundary: ({ network }) => network.length <= 3 }

  it("names the rounded timer that a violation needs, and a tick with which the claim holds", () => {
    expect(verdictOf(detector(250), trusts, timed).caveat).toBe(
      "in this run the timer timeout of a is rounded from 250 ms to 200 to 300 ms: set `tick: 50` to check without rounding"
    )
    const time = TimeModel.partiallySynchronous({ delta: 100, tick: 50 })
    expect(verdictOf(detector(250), trusts, { ...timed, time }).verdict).toBe("holds")
  })

  it("names a rounded `delta`, and no rounding that the violation does not need", () => {
    const time = TimeModel.partiallySynchronous({ delta: 50, tick: 100 })
    expect(verdictOf(detector(200), trusts, { ...timed, time }).caveat).toContain(
      "`delta` is rounded from 50 ms to 100 ms"
    )
    const early = verdictOf(detector(250), { kind: "always", holds: isDone }, timed)
    expect(early.verdict).toBe("violated")
    expect(early.caveat).toBeUndefined()
  })

  it("heals each partition, or refuses the model with the remedy", () => {
    const cut = { ...timed, partitions: { cuts: Partition.halves(["a", "b"]), blocked: "drop" } }
    expect(verdictOf(detector(400), trusts, { ...cut, faults: { partitions: 1, heals: 1 } }).verdict).toBe("holds")
    expect(() => system(detector(400), trusts, { ...cut, faults: { partitions: 1 } })).toThrow("allow `heals: 1`")
  })
})

it("the laws hold on some generated protocols", () => {
  for (const law of [Laws.moreNeverRepairs, Laws.crashCutsBroadcast, Laws.liesInAnyRound]) {
    expect([1, 2, 3, 4, 5, 6].flatMap((seed) => law(seed, new Map()))).toEqual([])
  }
})
