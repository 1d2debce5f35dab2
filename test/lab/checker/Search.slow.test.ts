import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { alternatingBit } from "synod/lab/catalogue/published/AlternatingBit"
import { ewd840 } from "synod/lab/catalogue/published/Ewd840"
import { linearEquation } from "synod/lab/catalogue/published/LinearEquation"
import { peterson } from "synod/lab/catalogue/published/Peterson"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import type { Options } from "synod/lab/checker/Checker"
import { check, checkSystem, Refusal, start } from "synod/lab/checker/Checker"
import { Full } from "synod/lab/checker/internal/parallel/SharedTable"
import type { Entry } from "synod/lab/checker/internal/search/Frontier"
import { Search } from "synod/lab/checker/internal/search/Search"
import type { Judge } from "synod/lab/checker/internal/search/SearchOptions"
import type { Sink, Space } from "synod/lab/checker/internal/space/Space"
import type { States } from "synod/lab/checker/internal/tables/StateTable"
import { StateTable } from "synod/lab/checker/internal/tables/StateTable"
import type { ActionModel, Property } from "synod/lab/model/ActionModel"
import * as Model from "synod/lab/model/ActionModel"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import { property as propertyOf } from "../../properties.js"

type Counter = { readonly n: number; readonly log: ReadonlyArray<number> }

/** Counts up to a bound in steps of one or two. */
const counter = (
  bound: number,
  properties: ReadonlyArray<Property<Counter>>,
  step: Model.Action<Counter>["step"] = ({ n }) => n < bound ? [{ n: n + 1 }, { n: Math.min(bound, n + 2) }] : []
): ActionModel<Counter> =>
  Model.make<Counter>({
    name: "counter",
    initial: [{ n: 0, log: [] }],
    actions: [{ name: "add", reads: ["n"], step }],
    properties
  })

const numbers = (trace: ReadonlyArray<{ readonly state: Counter }> | undefined) => trace?.map(({ state }) => state.n)

describe("properties of states and steps", () => {
  it("alwaysStep is checked on every step, also to known states; a step that changes nothing does not count", () => {
    const edges = [[0, 1], [0, 2], [1, 3], [2, 3], [3, 3], [3, 1]]
    const model = (holds: (step: string) => boolean, reads?: ReadonlyArray<"n">): ActionModel<Counter> =>
      counter(9, [{
        name: "steps",
        kind: "alwaysStep",
        reads,
        holds: ({ after, before, event }) => holds(`${before.n} ${event} ${after.n}`)
      }], ({ n }) => edges.filter(([from]) => from === n).map(([, to]) => ({ n: to! })))
    for (const reads of [undefined, ["n"] as const]) {
      const asked = new Set<string>()
      check(model((step) => asked.add(step).size > 0, reads))
      expect([...asked].toSorted()).toEqual(["0 add 1", "0 add 2", "1 add 3", "2 add 3", "3 add 1"])
      const [steps] = check(model((step) => step !== "3 add 1", reads)).properties
      expect([steps?.verdict, numbers(steps?.trace)]).toEqual(["violated", [0, 1, 3, 1]])
      expect(check(model(() => true, reads)).properties[0]?.verdict).toBe("holds")
    }
  })

  it("noDeadlock: every state without successors must be done", () => {
    const deadlock = (done: number): Property<Counter> => ({
      name: "ends",
      kind: "noDeadlock",
      done: ({ n }) => n === done
    })
    expect(check(counter(5, [deadlock(5)])).properties[0]?.verdict).toBe("holds")
    const [ends] = check(counter(5, [deadlock(4)])).properties
    expect([ends?.verdict, numbers(ends?.trace)]).toEqual(["violated", [0, 1, 3, 5]])
    // a step that changes nothing does not count as leaving a state
    const [stays] = check(counter(5, [deadlock(4)], ({ n }) => [{ n: Math.min(5, n + 1) }])).properties
    expect([stays?.verdict, stays?.trace?.length]).toEqual(["violated", 6])
  })

  it("a property is evaluated once for each combination of values in its `reads`, or else in every state", () => {
    for (const reads of [undefined, ["tm"] as const]) {
      let asked = 0
      const model = twoPhaseCommit(3)
      const { distinctStates } = check({
        ...model,
        properties: [{ name: "counted", kind: "always", reads, holds: () => ++asked > 0 }]
      })
      const once = reads === undefined ? distinctStates : 8 + 1 + 8
      expect(asked).toBeGreaterThanOrEqual(once)
      expect(asked).toBeLessThanOrEqual(2 * once) // the audit repeats each call of a small search
    }
  })
})

describe("a model function that throws", () => {
  const oops = (): never => {
    throw new Error("oops")
  }

  it("in a property: this property is violated there, and the others are still checked", () => {
    for (const kind of ["always", "sometimes"] as const) {
      const report = check(counter(6, [
        { name: "bad", kind, holds: ({ n }) => n === 4 ? oops() : kind === "always" },
        { name: "reaches 6", kind: "sometimes", holds: ({ n }) => n === 6 }
      ]))
      const [bad, reaches] = report.properties
      expect([bad?.verdict, numbers(bad?.trace), bad?.reason]).toEqual([
        "violated",
        [0, 2, 4],
        "property bad of counter threw: Error: oops"
      ])
      expect([reaches?.verdict, report.complete, report.failure]).toEqual(["holds", true, undefined])
    }
    for (
      const property of [
        { name: "live", kind: "eventually", holds: ({ n }: Counter) => n === 4 ? oops() : false },
        {
          name: "step",
          kind: "alwaysStep",
          holds: ({ after }: { readonly after: Counter }) => after.n !== 4 || oops()
        },
        { name: "end", kind: "noDeadlock", done: oops }
      ] as const
    ) {
      const [found] = check(counter(5, [property])).properties
      expect([found?.verdict, found?.trace?.at(-1)?.state.n]).toEqual([
        "violated",
        property.kind === "noDeadlock" ? 5 : 4
      ])
      expect(found?.reason).toBe(`property ${property.name} of counter threw: Error: oops`)
    }
  })

  it("in an action or the boundary: the check fails with the path, and undecided properties are unknown", () => {
    const properties: ReadonlyArray<Property<Counter>> = [
      { name: "small", kind: "always", holds: ({ n }) => n < 9 },
      { name: "reaches 2", kind: "sometimes", holds: ({ n }) => n === 2 }
    ]
    const report = check(counter(9, properties, ({ n }) => n === 3 ? oops() : [{ n: n + 1 }]))
    expect([report.end, report.complete, report.properties.map(({ verdict }) => verdict)]).toEqual([
      "failed",
      false,
      ["unknown", "holds"]
    ])
    expect([report.failure?.place, report.failure?.reason, numbers(report.failure?.trace)]).toEqual([
      "action add of counter",
      "Error: oops",
      [0, 1, 2, 3]
    ])
    const bounded = check({ ...counter(9, []), boundary: ({ n }) => n < 3 || oops() })
    expect([bounded.end, bounded.failure?.place, numbers(bounded.failure?.trace)]).toEqual([
      "failed",
      "boundary of counter",
      [0, 1]
    ])
  })
})

describe("limits", () => {
  const models: ReadonlyArray<readonly [string, ActionModel<never>]> = [
    ["two-phase commit", twoPhaseCommit(4)],
    ["ewd840", ewd840(3)],
    ["peterson", peterson()],
    ["alternating bit", alternatingBit({ values: 2, queue: 2 })]
  ].map(([name, model]) => [name as string, model as unknown as ActionModel<never>]) // of any type of variables

  it("a search that is continued has the counts, verdicts and traces of a single run", () => {
    for (const [, model] of models) {
      for (const order of ["breadth", "depth"] as const) {
        const whole = check(model, { order })
        const exploration = start(model, { order })
        let report = exploration.run({ maxStates: 1 })
        let stops = 0
        for (let n = 1; !report.complete; n++) {
          expect(report.properties.every(({ kind, verdict }) => kind === "always" ? verdict !== "holds" : true)).toBe(
            true
          )
          expect([report.frontier > 0, report.distinctStates < whole.distinctStates + 1]).toEqual([true, true])
          stops++
          report = exploration.run(
            n % 3 === 0 ? { maxDepth: report.depth + 1 } : { maxStates: report.distinctStates + 7 }
          )
        }
        expect(stops).toBeGreaterThan(3)
        const { bytesPerState: _, ...pieces } = report
        if (order === "breadth") expect({ ...whole, ...pieces }).toEqual(whole)
        // depth first, another limit gives another path
        const counts = ({ distinctStates, generatedStates, properties }: typeof whole) => [
          distinctStates,
          generatedStates,
          properties.map(({ verdict }) => verdict)
        ]
        expect(counts(report)).toEqual(counts(whole))
      }
    }
  })

  it("each limit is reported, with what was covered", () => {
    const claims: ReadonlyArray<Property<Counter>> = [
      { name: "not 3", kind: "always", holds: ({ n }) => n !== 3 },
      { name: "reaches 9000", kind: "sometimes", holds: ({ n }) => n === 9_000 },
      { name: "ends", kind: "eventually", holds: ({ n }) => n === 9_000 }
    ]
    const run = (limits: Options) => check(counter(9_000, claims), limits)
    for (
      const [limits, end] of [
        [{ maxStates: 500 }, "states"],
        [{ maxDepth: 20 }, "depth"],
        [{ maxBytes: 1 }, "memory"],
        [{ isInterrupted: () => true }, "interrupted"],
        [{ order: "depth", maxDepth: 20 }, "depth"]
      ] as const
    ) {
      const report = run(limits)
      expect([report.end, report.complete]).toEqual([end, false])
      expect(report.properties.map(({ verdict }) => verdict)).toEqual(["violated", "unknown", "unknown"])
      expect(report.frontier).toBeGreaterThan(0)
    }
    expect(run({ maxDepth: 20 }).finishedDepth).toBe(20)
    expect(run({}).end).toBe("exhausted")
  })

  it("an infinite violating run is found among the states within a limit", () => {
    const model = counter(
      9,
      [{ name: "reaches 1000", kind: "eventually", holds: ({ n }) => n === 1_000 }],
      ({ n }) => n === 4 ? [{ n: 2 }, { n: 5 }] : [{ n: n + 1 }]
    )
    const [reaches] = check(model, { maxStates: 100 }).properties
    expect([reaches?.verdict, numbers(reaches?.trace), reaches?.loop]).toEqual(["violated", [0, 1, 2, 3, 4, 2], 2])
  })

  it("limits that are not positive are refused", () => {
    for (const limits of [{ maxStates: 0 }, { maxDepth: -1 }, { maxBytes: Number.NaN }, { purity: 0 }]) {
      expect(() => check(counter(3, []), limits)).toThrow(Refusal)
    }
  })

  it("a search that ends with its witness has the published counts of Stateright", () => {
    const model = linearEquation({ a: 2, b: 10, c: 14, modulus: 256 })
    for (
      const [order, states, witness] of [
        ["breadth", 12, "x x y"],
        ["depth", 55, Array.from({ length: 27 }, () => "y").join(" ")]
      ] as const
    ) {
      const { distinctStates, end, properties } = check(model, { exhaustive: false, order })
      expect([distinctStates, end]).toEqual([states, "decided"])
      expect(properties[0]?.trace?.slice(1).map(({ event }) => event?.at(-1)).join(" ")).toBe(witness)
    }
  })

  it("without exhaustive, the search ends with the last verdict", () => {
    const model = counter(1_000, [{ name: "reaches 4", kind: "sometimes", holds: ({ n }) => n === 4 }])
    const report = check(model, { exhaustive: false })
    expect([report.end, report.properties[0]?.verdict, report.distinctStates < 10]).toEqual(["decided", "holds", true])
  })

  it("depth first and exact states give the same counts as breadth first", () => {
    for (const [, model] of models) {
      const whole = check(model)
      for (const options of [{ order: "depth" }, { exact: true }, { order: "depth", exact: true }] as const) {
        const report = check(model, options)
        expect([report.distinctStates, report.generatedStates, report.complete]).toEqual([
          whole.distinctStates,
          whole.generatedStates,
          true
        ])
        expect(report.properties.map(({ verdict }) => verdict)).toEqual(whole.properties.map(({ verdict }) => verdict))
        expect(report.collisionProbability === 0).toBe("exact" in options)
      }
    }
    const paxos = singleDecreePaxos({ servers: 3, clients: 1, network: NetworkModel.unordered() })
    const { distinctStates, generatedStates } = checkSystem(paxos)
    for (const options of [{ order: "depth" }, { exact: true }] as const) {
      const report = checkSystem(paxos, options)
      expect([report.distinctStates, report.generatedStates]).toEqual([distinctStates, generatedStates])
    }
  })
})

/** A space of numbers with the given edges, in which `print` returns the fingerprint of a state. */
const spaceOf = (edges: ReadonlyArray<ReadonlyArray<number>>, print: (state: number) => number): Space => {
  const offer = (state: number, event: number, sink: Sink) => {
    if (!sink.edge(print(state), 7, event, 0)) return
    sink.vector[0] = state
    sink.commit(1)
  }
  return {
    begin: (sink) => offer(0, -1, sink),
    expand: (state, sink) => edges[state.vector[0]!]!.forEach((to, event) => offer(to, event, sink)),
    decode: (vector) => vector[0],
    eventName: (_: Entry, event) => `${event}`
  }
}

const anyEdges = FastCheck.array(FastCheck.array(FastCheck.nat(19), { maxLength: 4 }), { minLength: 20, maxLength: 20 })
const unlimited = {
  maxStates: Number.POSITIVE_INFINITY,
  maxDepth: Number.POSITIVE_INFINITY,
  maxBytes: Number.POSITIVE_INFINITY,
  isInterrupted: () => false
}

const judgeOf = (state: Judge["state"]): Judge => ({ isDecided: false, state, step: undefined, ended: undefined })

describe("the search engine", () => {
  propertyOf("law: exact mode distinguishes states with equal fingerprints", [anyEdges], ([edges]) => {
    const reached = new Set([0])
    for (const state of reached) for (const to of edges[state]!) reached.add(to)
    for (const order of ["breadth", "depth"] as const) {
      const visited = (isExact: boolean, print: (state: number) => number) => {
        const found: Array<number> = []
        const judge = judgeOf((vector) => found.push(vector[0]!))
        const search = new Search(spaceOf(edges, print), judge, { order, isExact, hasGraph: false })
        expect(search.run(unlimited)).toBe("exhausted")
        expect(found.length).toBe(search.distinct)
        return found.toSorted((a, b) => a - b)
      }
      const all = [...reached].toSorted((a, b) => a - b)
      expect(visited(true, () => 5)).toEqual(all)
      expect(visited(true, (state) => state % 3)).toEqual(all)
      expect(visited(false, (state) => state)).toEqual(all)
      expect(visited(false, () => 5)).toEqual([0])
    }
  })

  const limited = FastCheck.record({
    edges: FastCheck.array(FastCheck.array(FastCheck.nat(299), { maxLength: 9 }), { minLength: 300, maxLength: 300 }),
    pieces: FastCheck.array(FastCheck.nat(120), { maxLength: 6 }),
    decides: FastCheck.nat(600)
  })

  propertyOf(
    "law: looking up successors in batches changes nothing, whatever ends the search",
    [limited],
    ([{ decides, edges, pieces }]) => {
      const visited = (space: Space) => {
        const seen: Array<ReadonlyArray<number>> = []
        const judge: Judge = {
          get isDecided() {
            return seen.length > decides
          },
          state: ([state], _, number) => seen.push([state!, number, ...search.trail.to(number)]),
          step: undefined,
          ended: undefined
        }
        const search: Search = new Search(space, judge, { order: "breadth", isExact: false, hasGraph: false })
        const ends = [...pieces, Number.POSITIVE_INFINITY].map((more) => {
          const end = search.run({ ...unlimited, maxStates: search.distinct + more })
          const { depth, distinct, finished, generated, initial, waiting } = search
          return { end, depth, distinct, finished, generated, initial: [...initial], waiting }
        })
        return { seen, ends }
      }
      const together = spaceOf(edges, (state) => state)
      expect(visited(together)).toEqual(visited({ ...together, isInside: () => true }))
    }
  )

  /** A table of states that sometimes has no room. */
  const crowded = (isFull: () => boolean): States => {
    const table = new StateTable(false)
    return {
      get size() {
        return table.size
      },
      get last() {
        return table.last
      },
      bytes: 0,
      peek: (low, high) => table.peek(low, high),
      add: (low, high) => {
        if (isFull()) throw new Full()
        return table.add(low, high)
      }
    }
  }

  const stride = FastCheck.integer({ min: 2, max: 90 })

  propertyOf("law: a search continues after its table of states was full", [limited, stride], ([{ edges }, every]) => {
    const visited = (space: Space, isFull: () => boolean) => {
      const seen: Array<number> = []
      const judge = judgeOf(([state]) => seen.push(state!))
      const search = new Search(space, judge, { order: "breadth", isExact: false, hasGraph: false })
      search.states = crowded(isFull)
      while (search.run(unlimited) === "failed") {
        expect(search.failure?.error).toBeInstanceOf(Full)
        search.retry()
      }
      return { seen, distinct: search.distinct, generated: search.generated }
    }
    const together = spaceOf(edges, (state) => state)
    const whole = visited(together, () => false)
    let adds = 0
    expect(visited(together, () => ++adds % every === 0)).toEqual(whole)
    // with a boundary, successors are added one by one and the state is expanded again, so it needs room for all of
    // them
    adds = 0
    const isFull = () => ++adds % (every + 10) === 0
    expect(visited({ ...together, isInside: () => true }, isFull)).toEqual(whole)
  })

  it("an error of the model is reported even if the table of states is full too", () => {
    const space = spaceOf([[1, 2], [], []], (state) => state)
    const broken: Space = {
      ...space,
      expand: (state, sink) => {
        space.expand(state, sink)
        throw new Error("broken")
      }
    }
    const search = new Search(broken, judgeOf(() => {}), { order: "breadth", isExact: false, hasGraph: false })
    search.states = crowded(() => search.distinct > 0)
    expect(search.run(unlimited)).toBe("failed")
    expect(search.failure).toEqual({ number: 0, error: new Error("broken") })
  })

  propertyOf("law: depth first, the states on the path are the path to the current state", [anyEdges], ([edges]) => {
    let longest = 0
    const judge = judgeOf((_, __, number) => {
      const way = search.trail.to(number)
      longest = Math.max(longest, way.length)
      const onPath = Array.from({ length: search.states.size }, (_, at) => at).filter((at) => search.isOnPath(at))
      expect(onPath).toEqual(way.toSorted((a, b) => a - b))
    })
    const search = new Search(spaceOf(edges, (state) => state), judge, {
      order: "depth",
      isExact: false,
      hasGraph: false
    })
    search.run(unlimited)
    expect(search.depth).toBe(longest)
  })
})

describe("impure functions in a model", () => {
  it("an action that counts its calls is detected and named", () => {
    let calls = 0
    const model = counter(40, [], ({ n }) => n < 40 ? [{ n: n + 1 }, { n: ++calls % 40 }] : [])
    expect(() => check(model, { purity: 1 })).toThrow(
      "action add of counter returns different results for the same arguments"
    )
  })

  it("a property that reads more than its `reads` is refused by default and named", () => {
    const model = twoPhaseCommit(2)
    type V = typeof model.initial[number]
    const of = (property: Property<V>) => ({ ...model, properties: [property] })
    const claim = { name: "goes on", kind: "always", holds: ({ outcome }: V) => outcome !== "Abort" } as const
    const step: Property<V> = {
      name: "prepares early",
      kind: "alwaysStep",
      reads: ["rm.r1"],
      holds: ({ after, event }) => event !== "RMPrepare(r1)" || after["rm.r2"] !== "aborted"
    }
    for (const property of [{ ...claim, reads: ["rm.r1"] as const }, step]) {
      expect(() => check(of(property))).toThrow(
        `property ${property.name} of two-phase-commit depends on more than it reads`
      )
    }
    const whole: Property<V> = {
      name: "no abort",
      kind: "always",
      reads: ["rm.r1"],
      holds: (v) => !Object.values(v).includes("Abort")
    }
    expect(() => check(of(whole))).toThrow("property no abort of two-phase-commit depends on more than it reads")
    expect(check(of({ ...claim, reads: ["outcome"] }), { purity: 1 }).properties[0]?.verdict).toBe("violated")
  })

  it("an action that reads more than its `reads` is refused by default and named", () => {
    const model: ActionModel<Counter> = {
      ...counter(5, []),
      actions: [{ name: "add", reads: ["n"], step: ({ log, n }) => n < 5 && log.length < 9 ? [{ n: n + 1 }] : [] }]
    }
    expect(() => check(model)).toThrow("action add of counter depends on more than it reads: it accesses log")
  })

  it("an action that changes its arguments is refused by default, and named with `purity`", () => {
    const changing = (change: (log: Array<number>) => void): ActionModel<Counter> => ({
      ...counter(5, []),
      actions: [{
        name: "append",
        reads: ["n", "log"],
        step: ({ log, n }) => {
          change(log as Array<number>) // the type cannot prevent this
          return n < 5 ? [{ n: n + 1 }] : []
        }
      }]
    })
    expect(() => check(changing((log) => log.push(1)), { purity: 8 })).toThrow(
      "action append of counter changes its arguments"
    )
    expect(() => check(changing((log) => log.push(1)))).toThrow("variable log of counter was changed in place")
    expect(check(changing(() => {}), { purity: 8 }).complete).toBe(true)
    const set = Model.make<{ readonly seen: ReadonlySet<number> }>({
      name: "a set",
      initial: [{ seen: new Set<number>() }],
      actions: [{
        name: "see",
        reads: ["seen"],
        step: ({ seen }) => {
          const all = seen as Set<number> // the type cannot prevent this
          return all.size < 3 ? [{ seen: new Set(all.add(all.size)) }] : []
        }
      }],
      properties: []
    })
    expect(() => check(set, { purity: 8 })).toThrow("action see of a set changes its arguments")
  })
})
