import * as Checker from "synod/lab/checker/Checker"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { describe, expect, it } from "vitest"

const always = (holds, more = {}) => [{ name: "claim", kind: "always", holds, ...more }]

/** Nodes a and b each send their name to s, which counts them. */
const system = (protocol, more = {}) =>
  SystemModel.make({
    name: "system",
    nodes: ["s", "a", "b"],
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    protocol: {
      name: "counter",
      start: ({ id }, _, out) => {
        if (id !== "s") out.send("s", id)
        return 0
      },
      onMessage: (n) => n + 1,
      ...protocol
    },
    properties: always(() => true),
    ...more
  })

const verdictOf = (protocol, more = {}) => Checker.checkSystem(system(protocol, more)).properties[0]

const assuming = (text: RegExp) => ({
  verdict: "unknown",
  reason: expect.stringMatching(text),
  assumptions: [expect.stringMatching(text)]
})

const alsoAssuming = (text: RegExp) => ({
  verdict: "holds",
  assumptions: expect.arrayContaining([expect.stringMatching(text)])
})

const actions = (step, more = {}) =>
  Checker.check({
    name: "model",
    initial: [{ n: 0, m: 5 }],
    actions: [{ name: "go", reads: ["n"], step }],
    properties: always(({ n }) => n !== 2),
    ...more
  }).properties[0]

describe("a message that its receiver ignores", () => {
  // the message of b counts only after that of a
  const early = { onMessage: (n, from) => from === "a" ? 1 : n === 1 ? 2 : n }
  const got = ({ nodes }) => nodes[0].state === 2

  it("gets a run stuck, on a channel and elsewhere", () => {
    for (const claim of [{ kind: "eventually", holds: got }, { kind: "noDeadlock", done: got }]) {
      const properties = [{ name: "got", ...claim }]
      expect(verdictOf(early, { network: NetworkModel.ordered(), properties }).verdict).toBe("violated")
      expect(verdictOf(early, { properties }).verdict).toBe("violated")
      expect(verdictOf({}, { properties })).not.toMatchObject(alsoAssuming(/can arrive again/))
    }
  })

  it("comes again on a set network, which is an assumption about progress only", () => {
    const network = NetworkModel.set()
    expect(verdictOf(early, { network, properties: [{ name: "got", kind: "eventually", holds: got }] }))
      .toMatchObject(alsoAssuming(/repeats each message/))
    expect(verdictOf(early, { network }).assumptions).toBeUndefined()
  })

  it("leaves its channel if only one choice of the handler ignores it", () => {
    const onMessage = (n, _, __, out) => out.choose(2, "heed") === 0 ? n + 1 : n
    const properties = always((state) => state.network.length > 0 || got(state))
    expect(verdictOf({ onMessage }, { network: NetworkModel.ordered(), properties }).verdict).toBe("violated")
  })

  it("is an assumption only of an invariant that could see it", () => {
    const isBusy = (state) => state.network.length > 0
    expect(verdictOf(early, { properties: always((state) => got(state) || isBusy(state)) }))
      .toMatchObject(assuming(/can arrive again/))
    const history = { initial: 0, onSend: (n) => n, onDeliver: (n) => n + 1 }
    expect(verdictOf(early, { history })).toMatchObject(assuming(/history need not record/))
    expect(verdictOf(early, { properties: always(({ nodes }) => nodes[0].state < 3) }).assumptions).toBeUndefined()
  })
})

describe("a slip in a system", () => {
  const persisting = (n, _, __, out) => {
    out.persist(1)
    return n
  }
  const ticking = (n, _, __, out) => {
    out.setTimer("tick", 5)
    return n
  }

  it("is refused with its place", () => {
    const history = { initial: 0, onSend: (n) => n, onDeliver: () => {} }
    for (
      const [protocol, more, message] of [
        [{ onMessage: () => {} }, {}, /onMessage of counter must return the next state/],
        [{ onMessage: ticking, onTimer: () => {} }, {}, /onTimer of counter must return/],
        [{ onMessage: persisting, durable: { empty: 0, fold: () => {} } }, {}, /fold of counter must return/],
        [{ onMessage: undefined }, {}, /has no onMessage/],
        [{ onMessage: (_, from, __, out) => out.send([from], 1) ?? 1 }, {}, /sends to a list/],
        [{ onMessage: (_, __, ___, out) => out.reply("yes", 1) ?? 1 }, {}, /replies to "yes"/],
        [{}, { history }, /onDeliver of the history/],
        [{}, { faults: 1 }, /must be a record/],
        [{}, { properties: always(({ node }) => node?.[0].state !== 2) }, /accesses node,/],
        [{}, { properties: always(({ nodes }) => nodes.s?.state !== 2) }, /accesses s,/],
        [{}, { properties: always(({ nodes }) => nodes[0].stat !== 2, { reads: "nodes" }) }, /accesses stat,/],
        [{}, { boundary: ({ node }) => node === undefined }, /boundary.*accesses node,/]
      ]
    ) expect(() => verdictOf(protocol, more)).toThrow(message)
  })

  it("is an assumption if it may be meant", () => {
    expect(verdictOf({ onMessage: ticking })).toMatchObject(assuming(/needs no onTimer/))
    expect(verdictOf({ onMessage: persisting })).toMatchObject(assuming(/needs no `durable`/))
    expect(verdictOf({}, { clients: [Workload.script(["s"], [1])] })).toMatchObject(assuming(/needs no onRequest/))
    const timed = { onMessage: ticking, onTimer: (n) => n + 1 }
    expect(verdictOf(timed, { faults: { timers: 1 } })).toMatchObject(assuming(/more timers/))
    expect(verdictOf(timed, { faults: { timers: 2 } }).assumptions).toBeUndefined()
    expect(Checker.checkSystem(system({}, { clients: [Workload.script([], [1])] })).neverHappened)
      .toEqual(["request of client 0"])
  })

  it("is not seen in a state that may be undefined, or in a claim that clones", () => {
    const start = ({ id }, _, out) => void (id !== "s" && out.send("s", id))
    const properties = always(({ nodes }) => structuredClone(nodes).length === 3, { reads: "nodes" })
    expect(verdictOf({ start, onMessage: (n) => n === undefined ? 1 : undefined }, { properties }).verdict).toBe(
      "holds"
    )
  })
})

describe("a slip in an action", () => {
  it("is refused with its place", () => {
    const catching = (state) => {
      try {
        return [{ n: state.m }]
      } catch {
        return []
      }
    }
    expect(() => actions((state) => Object.assign(state, { n: 2 }) && [{}])).toThrow(/go.*assigns to n/)
    expect(() => actions(catching)).toThrow(/go.*accesses m/)
    expect(() => actions((state) => Object.hasOwn(state, "m") ? [{ n: 2 }] : [])).toThrow(/go.*accesses m/)
    const properties = always(({ n }) => n !== 2, { kind: "alwaysStep" })
    expect(() => actions(() => [{ n: 2 }], { properties })).toThrow(/accesses n, but a step has only/)
  })

  it("may hide in a copy of the state, which is an assumption", () => {
    expect(actions(({ n, ...rest }) => [{ n: rest.m === 5 ? 2 : n }])).toMatchObject(assuming(/go.*its copy/))
    const cloning = (state) => [Object.assign(structuredClone(state), { n: 1 })]
    expect(actions(cloning)).toMatchObject(assuming(/go.*its copy/))
    const whole = actions(cloning, { initial: [{ n: 0 }] })
    expect([whole.verdict, whole.assumptions]).toEqual(["holds", undefined])
  })
})

describe("two values that a function can tell apart", () => {
  const apart = (first, second, isSecond) =>
    actions(({ n }) => n === 0 ? [{ n: first }, { n: second }] : [], {
      properties: always(({ n }) => n === 0 || !isSecond(n))
    }).verdict

  it("are two states, or are refused", () => {
    expect(apart([], Object.assign([], { [-1]: 2 }), (list) => list[-1] === 2)).toBe("violated")
    expect(apart({}, Object.defineProperty({}, "v", { value: 2 }), ({ v }) => v === 2)).toBe("violated")
    expect(apart(Uint8Array.of(97), Buffer.from("a"), (bytes) => String(bytes) === "a")).toBe("violated")
  })
})

describe("an empty result", () => {
  const same = (history) => history

  it.each(["onSendFrom", "onEmit", "onRequest", "onReply", "onLost"])("of %s is the next history", (hook) => {
    const onRequest = (n, id, _, out) => {
      out.emit("asked")
      if (n > 0) out.reply(id, "done")
      return n
    }
    expect(
      verdictOf(
        { onRequest },
        {
          clients: [Workload.script(["s"], ["ask"])],
          faults: { crashes: 1 },
          history: { initial: "held", onSend: same, onDeliver: same, [hook]: () => null },
          properties: always(({ history }) => history !== null)
        }
      ).verdict
    ).toBe("violated")
  })

  it("of onLost is the next state of a client", () => {
    expect(Workload.client({ initial: 1, asks: () => [], onReply: same, onLost: () => null }).onLost(1, {})).toBeNull()
  })

  it("of an optional handler is the next state", () => {
    const model = {
      clients: [Workload.script(["s"], ["ask"])],
      properties: always(({ nodes }) => nodes.every(({ state }) => state !== null))
    }
    expect(verdictOf({ onRequest: () => null }, model).verdict).toBe("violated")
  })
})

describe("a mistyped field of a value that the checker provides", () => {
  it.each([
    ["crash", {}, { properties: always(({ used }) => used.crash !== 1) }],
    ["msg", {}, { history: { initial: false, onSend: (seen) => seen, onDeliver: (_, { msg }) => msg === "a" } }],
    ["self", { start: ({ self }) => self === "a" ? 1 : 0 }, {}]
  ])("is refused: %s", (field, protocol, more) => {
    expect(() => verdictOf(protocol, more)).toThrow(`accesses ${field}, but`)
  })
})

describe("a step that changes nothing", () => {
  it("is an assumption of a claim about steps", () => {
    const properties = always(({ after, before }) => after.n > before.n, { kind: "alwaysStep" })
    expect(actions(({ n }) => [{ n: Math.min(3, n + 1) }], { properties })).toMatchObject(
      alsoAssuming(/changes nothing/)
    )
    expect(actions(({ n }) => n < 3 ? [{ n: n + 1 }] : [], { properties }).assumptions).toBeUndefined()
  })
})
