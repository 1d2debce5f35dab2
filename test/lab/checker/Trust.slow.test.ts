import { HashMap, Option, Redacted, Result, Schema } from "effect"
import { deserialize, serialize } from "node:v8"
import { MessageChannel } from "node:worker_threads"
import * as Choice from "synod/core/Choice"
import * as Checker from "synod/lab/checker/Checker"
import * as Checkpoint from "synod/lab/checker/Checkpoint"
import * as Walks from "synod/lab/checker/Walks"
import * as Workers from "synod/lab/checker/Workers"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import { describe, expect, it } from "vitest"
import { seedsTo } from "../../scale.js"

const collections = [
  { empty: new Set(), add: (all, one) => new Set(all).add(one), keys: (all) => [...all] },
  { empty: new Map(), add: (all, one) => new Map(all).set(one, 1), keys: (all) => [...all.keys()] },
  { empty: {}, add: (all, one) => ({ ...all, [one]: 1 }), keys: (all) => Object.keys(all) }
]

/** Names join a collection. An action and a claim look at one position, of the arrivals or of the sorted names. */
const generated = (seed: number) => {
  const choice = Choice.random(seed)
  const below = (n: number) => choice.below(n, "model")
  const { add, empty, keys } = collections[below(3)]
  const names = ["a", "b", "c", "d"].slice(0, 3 + below(2))
  const looker = () => {
    const [isSorted, at] = [below(2) === 0, below(names.length)]
    return (all) => keys(all).length < names.length ? "" : (isSorted ? keys(all).toSorted() : keys(all))[at]
  }
  const [pick, see, target] = [looker(), looker(), names[below(names.length)]]
  const join = (name: string) => ({ all }) => keys(all).includes(name) ? [] : [{ all: add(all, name) }]
  return {
    name: `seed ${seed}`,
    initial: [{ all: empty, won: "" }],
    actions: [
      ...names.map((name) => ({ name: `join ${name}`, reads: ["all"], step: join(name) })),
      { name: "grant", reads: ["all"], step: ({ all }) => pick(all) === "" ? [] : [{ won: pick(all) }] }
    ],
    properties: [
      { name: "never wins", kind: "always", reads: ["won"], holds: ({ won }) => won !== target },
      { name: "never seen", kind: "always", holds: ({ all }) => see(all) !== target }
    ]
  }
}

/** Follows every run, and merges no states. */
const naive = ({ actions, initial, properties }) => {
  const from = (state) =>
    state.won !== ""
      ? [state]
      : [state, ...actions.flatMap(({ step }) => step(state).flatMap((next) => from({ ...state, ...next })))]
  const states = initial.flatMap(from)
  return properties.map(({ holds }) => states.every(holds) ? "holds" : "violated")
}

const resumed = (model, maxStates = 5) => {
  const [first, second] = [Checker.start(model), Checker.start(model)]
  first.run({ maxStates })
  Checkpoint.load(second, deserialize(serialize(Checkpoint.save(first))))
  return second.run()
}

const shared = (model) => {
  const thread = () => {
    const { port1, port2 } = new MessageChannel()
    Workers.serve(Checker.start(model), port2)
    return Object.assign(port1, { terminate: async () => port1.close() })
  }
  return Workers.explore(Checker.start(model), [thread]).report
}

const modes = [
  ...[{}, { order: "depth" }, { lean: true }, { exact: true }, { coverage: true }, { purity: 1 }]
    .map((settings) => (model) => Checker.check(model, settings)),
  resumed,
  shared
]

const verdicts = ({ properties }) => properties.map(({ verdict }) => verdict)

const claim = (more) => (model) => ({ ...model, properties: [{ ...model.properties[1], ...more }] })
const step = (step) => (model) => ({ ...model, actions: [...model.actions, { name: "slip", reads: ["won"], step }] })

const slips = [
  [claim({ kind: "invariant" }), /never seen.*kind/],
  [claim({ holds: async () => false }), /never seen.*Promise/],
  [claim({ holds: () => [] }), /never seen.*a list/],
  [claim({ holds: ({ wonn }) => wonn !== "a" }), /never seen.*wonn/],
  [step(() => ({ won: "a" })), /slip.*list of assignments/],
  [step(() => [true]), /slip.*a record/],
  // oxlint-disable-next-line no-restricted-properties -- this is the slip
  [step(() => Math.random() < 1e-9 ? [{ won: "a" }] : []), /slip.*different results/],
  [step((state) => Object.values(state).length > 1 ? [{}] : []), /slip.*more than it reads/],
  [(model) => ({ ...model, initial: [...model.initial, { owner: 1 }] }), /initial\[1\].*owner/],
  [(model) => ({ ...model, boundry: () => true }), /unknown field boundry/],
  [(model) => ({ ...model, boundary: () => false }), /no initial state/]
]

const counter = (wrap, unwrap, more = {}) => ({
  name: "counter",
  initial: [{ n: wrap(0) }],
  actions: [{ name: "add", reads: ["n"], step: ({ n }) => unwrap(n) < 9 ? [{ n: wrap(unwrap(n) + 1) }] : [] }],
  properties: [{ name: "small", kind: "always", holds: ({ n }) => unwrap(n) < 8 }],
  ...more
})

const system = (protocol, more) =>
  SystemModel.make({
    name: "system",
    nodes: ["s", "a", "b"],
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    protocol: { name: "protocol", ...protocol },
    properties: [],
    ...more
  })

const asking = (state) => ({ id }, _, out) => {
  if (id !== "s") out.send("s", "ask")
  return state
}

describe("a verdict of the checker", () => {
  it("equals that of a naive search in every mode, also if functions depend on an order", async () => {
    for (const seed of seedsTo(8, 24)) {
      const model = generated(seed)
      const expected = naive(model)
      for (const mode of modes) expect(verdicts(await mode(model)), model.name).toEqual(expected)
      const walked = verdicts(Walks.run(Checker.start(model), { walks: 200, seed }))
      // walks end at their first violation
      expect(walked.includes("violated"), model.name).toBe(expected.includes("violated"))
      for (const [at, verdict] of walked.entries()) expect([expected[at], "unknown"]).toContain(verdict)
    }
  })

  it("is refused in every mode for a model with a slip, with its place", async () => {
    for (const [at, [slip, message]] of slips.entries()) {
      for (const mode of modes) await expect(async () => mode(slip(generated(at + 1)))).rejects.toThrow(message)
    }
  })

  it("keeps the order only if a handler depends on it", () => {
    for (const { add, empty, keys } of collections) {
      const check = (first) =>
        Checker.checkSystem(system(
          {
            start: asking({ all: empty }),
            onMessage: ({ all }, from, _, out) => {
              if (keys(all).length === 1) out.setTimer("grant", 5)
              return { all: add(all, from) }
            },
            onTimer: ({ all }) => ({ won: first(keys(all)) })
          },
          { properties: [{ name: "not b", kind: "always", holds: ({ nodes }) => nodes[0].state.won !== "b" }] }
        ))
      expect(check((all) => all[0]))
        .toMatchObject({ orderSeenBy: "onTimer of protocol at s", properties: [{ verdict: "violated" }] })
      const sorted = check((all) => all.toSorted()[0])
      expect([sorted.distinctStates, verdicts(sorted), sorted.properties[0].assumptions])
        .toEqual([5, ["holds"], undefined])
    }
  })

  it("covers a budget of drops on any network, and names faults that never happened", () => {
    const protocol = { start: asking(0), onMessage: (n) => n + 1 }
    const properties = [{ name: "arrive", kind: "eventually", holds: ({ nodes }) => nodes[0].state === 2 }]
    expect(Checker.checkSystem(system(protocol, { properties, faults: { drops: 1, restarts: 1 } })))
      .toMatchObject({ neverHappened: ["restart"], properties: [{ verdict: "violated" }] })
    expect(() => system(protocol, { faults: { duplicate: 1 } })).toThrow("no fault duplicate")
    expect(() => Checker.checkSystem(system({ ...protocol, onTimeout: () => 0 }))).toThrow("onTimeout")
  })

  it("names a boundary and a symmetry as assumptions", () => {
    const assumed = (more, settings) => Checker.check(counter(Number, Number, more), settings).properties[0].assumptions
    const begun = { name: "begun", kind: "eventually", holds: () => true }
    expect(assumed({ boundary: ({ n }) => n < 3, properties: [begun] })).toEqual([
      expect.stringMatching(/boundary/),
      expect.stringMatching(/fairness/)
    ])
    expect(assumed({ symmetry: [["p", "q"]], properties: [{ ...begun, kind: "always" }] }, { symmetry: true })).toEqual(
      [expect.stringMatching(/symmetry/)]
    )
  })

  it("sees into the data types of Effect and typed arrays, also after a checkpoint", () => {
    class Count extends Schema.Class("Count")({ n: Schema.Number }) {
      get value() {
        return this.n
      }
    }
    for (
      const [wrap, unwrap] of [
        [Option.some, Option.getOrThrow],
        [(n) => n < 3 ? Result.succeed(n) : Result.fail(n), Result.merge],
        [(n) => ({ n }), ({ n }) => n],
        [(n) => [n], ([n]) => n],
        [(n) => new Count({ n }), ({ value }) => value],
        [(n) => HashMap.make(["n", n], ["m", 0]), (map) => HashMap.getUnsafe(map, "n")],
        [(n) => BigInt64Array.of(BigInt(n)), ([n]) => Number(n)]
      ]
    ) {
      const report = resumed(counter(wrap, unwrap))
      expect([report.distinctStates, report.properties[0].trace?.length]).toEqual([10, 9])
    }
    expect(() => Checker.check(counter(Redacted.make, Redacted.value))).toThrow("content of a Redacted")
  })
})
