import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { ewd840 } from "synod/lab/catalogue/published/Ewd840"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import type { Exploration, Report } from "synod/lab/checker/Checker"
import { Refusal, start, startSystem } from "synod/lab/checker/Checker"
import { cellsFor, Control, Full, SharedTable } from "synod/lab/checker/internal/parallel/SharedTable"
import { capacityOf, larger, mostOf, shapeFor } from "synod/lab/checker/internal/tables/Capacities"
import type { Port, Sharing } from "synod/lab/checker/Workers"
import { explore, serve, WorkerDied } from "synod/lab/checker/Workers"
import * as Model from "synod/lab/model/ActionModel"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import type { Property } from "synod/lab/model/Property"
import { inSoak, scaled } from "../../scale.js"

/** Two connected ports on one thread. A message is copied and arrives later. */
const line = (): readonly [Port & { readonly end: (code: number) => void }, Port] => {
  const listeners = [new Map<string, (value: unknown) => void>(), new Map<string, (value: unknown) => void>()] as const
  const port = (own: 0 | 1): Port => ({
    postMessage: (message) => {
      const copy = structuredClone(message)
      setImmediate(() => listeners[own === 0 ? 1 : 0].get("message")?.(copy))
    },
    on: (event, listener) => listeners[own].set(event, listener)
  })
  return [{ ...port(0), end: (code) => listeners[0].get("exit")?.(code) }, port(1)]
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** Runs a check with this number of workers, each with its own exploration. */
const shared = <S>(make: (worker: number) => Exploration<S>, workers: number, sharing: Sharing = {}) => {
  let begun = 0
  const others = Array.from({ length: workers - 1 }, (_, i) => () => {
    const [mine, theirs] = line()
    serve(make(i + 1), theirs)
    begun++
    return mine
  })
  return explore(make(0), others, { turn: nextTurn, ...sharing }).report.then((report) => {
    expect(begun, "a space that was too small to be shared").toBe(workers - 1)
    return report
  })
}

const countsOf = ({ depth, distinctStates, end, finishedDepth, frontier, generatedStates }: Report<unknown>) => ({
  depth,
  distinctStates,
  end,
  finishedDepth,
  frontier,
  generatedStates
})

const verdictsOf = ({ properties }: Report<unknown>) =>
  properties.map(({ name, reason, trace, verdict }) => ({ name, verdict, reason, length: trace?.length }))

type Grid = { readonly x: number; readonly y: number; readonly z: number }

/** Three counters. The space grows wide, and most states are reached in several ways. */
const grid = (
  bound: number,
  properties: ReadonlyArray<Property<Grid>> = [],
  step: (axis: keyof Grid, value: number) => number = (_, value) => value + 1
) =>
  Model.make<Grid>({
    name: "grid",
    initial: [{ x: 0, y: 0, z: 0 }],
    actions: (["x", "y", "z"] as const).map((axis) => ({
      name: `step ${axis}`,
      reads: [axis],
      step: (state) => state[axis] < bound ? [{ [axis]: step(axis, state[axis]) }] : []
    })),
    properties
  })

describe("law: several workers give the counts and verdicts of one", () => {
  const twoPhase = () => start(twoPhaseCommit(6))
  const paxos = () => startSystem(singleDecreePaxos({ clients: 2, servers: 3, network: NetworkModel.unordered() }))

  it("equal counts, verdicts and lengths of traces for two-phase commit and paxos", async () => {
    const cases: ReadonlyArray<readonly [make: () => Exploration<unknown>, ...numbers: ReadonlyArray<number>]> = [
      [twoPhase, 2],
      [paxos, ...inSoak(1), 2]
    ]
    for (const [make, ...numbers] of cases) {
      const alone = make().run()
      for (const workers of numbers) {
        const report = await shared(make, workers)
        expect(countsOf(report)).toEqual(countsOf(alone))
        expect(verdictsOf(report)).toEqual(verdictsOf(alone))
      }
    }
  })

  it("works with symmetry", async () => {
    const atoms = ["x", "y", "z"]
    const make = () =>
      start(
        Model.make<{ readonly [name: string]: number }>({
          name: "cube",
          initial: [{ "at.x": 0, "at.y": 0, "at.z": 0 }],
          actions: atoms.map((atom) => ({
            name: `step.${atom}`,
            reads: [`at.${atom}`],
            step: (state) => state[`at.${atom}`]! < 61 ? [{ [`at.${atom}`]: state[`at.${atom}`]! + 1 }] : []
          })),
          properties: [],
          symmetry: [atoms]
        }),
        { symmetry: true }
      )
    const [alone, report] = [make().run(), await shared(make, 2)]
    expect(alone.coveredStates).toBeGreaterThan(alone.distinctStates)
    expect(report.coveredStates).toBe(alone.coveredStates)
    expect(countsOf(report)).toEqual(countsOf(alone))
    expect(verdictsOf(report)).toEqual(verdictsOf(alone))
  })

  it("a full table is replaced by a larger one, in a space of more than a hundred thousand states", async () => {
    const make = () => start(grid(49))
    const report = await shared(make, 2)
    expect(countsOf(report)).toEqual({
      distinctStates: 125_000,
      generatedStates: 1 + 3 * 49 * 2_500,
      depth: 148,
      finishedDepth: 148,
      frontier: 0,
      end: "exhausted"
    })
  })

  it("a claim about steps holds if the workers have tested it", async () => {
    const make = () =>
      start(grid(49, [{ name: "grows", kind: "alwaysStep", holds: ({ after, before }) => after.x >= before.x }]))
    expect((await shared(make, 2)).properties[0]!.verdict).toBe("holds")
  })

  it("a violation has a shortest trace that is a run of the model, whichever worker found it", async () => {
    const far = ({ x, y, z }: Grid) => x + 2 * y + 3 * z < 220
    const make = () =>
      start(grid(49, [
        { name: "near", kind: "always", holds: far },
        { name: "corner", kind: "sometimes", holds: ({ x, y, z }) => x + y + z === 147 },
        { name: "steps", kind: "alwaysStep", holds: ({ after, event }) => event !== "step y" || after.y + after.z < 90 }
      ]))
    const alone = make().run()
    const report = await shared(make, 3)
    expect(verdictsOf(report)).toEqual(verdictsOf(alone))
    expect(verdictsOf(report).map(({ length, verdict }) => [verdict, length])).toEqual([
      ["violated", 1 + 49 + 37],
      ["holds", 148],
      ["violated", 1 + 90]
    ])
    for (const { trace } of report.properties) {
      for (const [i, { event, state }] of trace!.entries()) {
        if (i === 0) continue
        const { state: before } = trace![i - 1]!
        const axis = event!.slice(-1) as keyof Grid
        expect(state).toEqual({ ...before, [axis]: before[axis] + 1 })
      }
    }
    expect(report.properties[2]?.trace?.at(-1)?.event).toBe("step y")
  })

  it("a search that is not exhaustive ends when everything is decided, by any worker", async () => {
    const make = () =>
      start(grid(49, [{ name: "near", kind: "always", holds: ({ x, y }) => x + y < 80 }]), { exhaustive: false })
    const report = await shared(make, 2)
    expect([report.end, report.properties[0]?.trace?.length]).toEqual(["decided", 81])
  })
})

describe("limits of a shared search", () => {
  const make = () => start(grid(40, [{ name: "all", kind: "always", holds: () => true }]))

  it("end at limits of states, depth and memory, and nothing holds then", async () => {
    const states = await shared(make, 2, { maxStates: 50_001 })
    expect([states.end, states.distinctStates, states.complete]).toEqual(["states", 50_001, false])
    expect(states.properties[0]?.verdict).toBe("unknown")
    expect(states.frontier).toBeGreaterThan(0)
    const depth = await shared(make, 2, { maxDepth: 90 })
    expect(countsOf(depth)).toEqual(countsOf(make().run({ maxDepth: 90 })))
    const memory = await shared(make, 2, { maxBytes: 2 << 20 })
    expect([memory.end, memory.complete, memory.properties[0]?.verdict]).toEqual(["memory", false, "unknown"])
  })

  it("a limit of states above the size of the space does not end the search", async () => {
    const report = await shared(make, 2, { maxStates: 68_922 })
    expect([report.end, report.distinctStates]).toEqual(["exhausted", 68_921])
  })

  it("a small space is searched without another thread", async () => {
    const { report } = explore(start(twoPhaseCommit(3)), [() => {
      throw new Error("a thread was begun")
    }])
    expect(countsOf(await report)).toEqual(countsOf(start(twoPhaseCommit(3)).run()))
  })

  it("stop() ends the search within a few thousand states, with the counts so far", async () => {
    let turns = 0
    const running = explore(make(), [], {
      turn: () => {
        if (++turns === 1) running.stop()
        return nextTurn()
      }
    })
    const report = await running.report
    expect([report.end, report.complete, report.properties[0]?.verdict]).toEqual(["interrupted", false, "unknown"])
    expect(running.progress()).toMatchObject({ distinctStates: report.distinctStates, depth: report.depth })
    expect(report.distinctStates).toBeGreaterThan(30_000)
  })
})

describe("a worker that fails", () => {
  it("a model function that throws in a worker is reported with its trace", async () => {
    const make = () =>
      start(grid(70, [{ name: "all", kind: "always", holds: () => true }], (axis, value) => {
        if (axis === "z" && value === 69) throw new Error("oops")
        return value + 1
      }))
    const report = await shared(make, 3)
    expect(report.failure).toMatchObject({ place: "action step z of grid", reason: "Error: oops" })
    expect(report.failure?.cause).toEqual(new Error("oops"))
    expect(report.failure?.trace.at(-1)?.state.z).toBe(69)
    expect(report.failure?.trace.length).toBe(70)
    expect([report.end, report.properties[0]?.verdict]).toEqual(["failed", "unknown"])
  })

  it("a property that throws in a worker is violated there", async () => {
    const make = () =>
      start(grid(40, [{
        name: "far",
        kind: "always",
        holds: ({ x, y, z }) => {
          if (x + y + z === 77) throw new Error("oops")
          return true
        }
      }]))
    const report = await shared(make, 2)
    expect(verdictsOf(report)).toEqual([
      { name: "far", verdict: "violated", reason: "property far of grid threw: Error: oops", length: 78 }
    ])
  })

  it("a thread that ends too early is an error that names the worker", async () => {
    const [mine] = line() // nothing serves the other end
    const running = explore(start(grid(49)), [() => mine], { turn: nextTurn })
    setImmediate(() => mine.end(7))
    await expect(running.report).rejects.toEqual(new WorkerDied(1, "exit code 7"))
  })

  it("a worker with another model is refused", async () => {
    const other = shared((worker) => start(worker === 1 ? grid(48) : grid(49)), 2)
    await expect(other).rejects.toThrow(/^the model of a worker differs from grid, /)
  })

  it("checks that need a single worker are refused", () => {
    const refused = (exploration: Exploration<unknown>): Refusal => {
      try {
        explore(exploration, [])
      } catch (error) {
        if (error instanceof Refusal) return error
      }
      throw new Error("was not refused")
    }
    const live = start(ewd840(3))
    expect(refused(live)).toMatchObject({ reason: "unsupported", place: "workers" })
    expect(refused(start(twoPhaseCommit(2), { exact: true }))).toMatchObject({ reason: "unsupported", place: "exact" })
    expect(refused(start(twoPhaseCommit(2), { order: "depth" }))).toMatchObject({
      reason: "unsupported",
      place: "order"
    })
    const begun = start(twoPhaseCommit(2))
    begun.run({ maxDepth: 2 })
    expect(refused(begun)).toMatchObject({ reason: "invalid", place: "workers" })
  })
})

describe("the shared table of states", () => {
  const addInKernel = (table: SharedTable, low: number, high: number): boolean => {
    const { close, functions, grow, open } = table.visited(() => true)!
    const { size } = table
    open()
    while (functions.add(low, high) === 2) grow()
    close()
    return table.size > size
  }

  it("law: of several workers that add a fingerprint one finds it new, and a larger table keeps all", async () => {
    const key = FastCheck.tuple(FastCheck.integer({ min: -3, max: 3 }), FastCheck.integer({ min: -3, max: 3 }))
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(FastCheck.tuple(key, FastCheck.nat(2)), { maxLength: 200 }), (adds) => {
        const control = Control.make()
        let shape = shapeFor(1)
        const tablesOf = () => {
          const cells = cellsFor(shape)
          return [0, 1, 2].map(() =>
            new SharedTable(cells, shape, control, { most: mostOf(capacityOf(shape)), block: 2 }, 0)
          )
        }
        let tables = tablesOf()
        const seen = new Set<string>()
        for (const [i, [[low, high], worker]] of adds.entries()) {
          // 0 is stored as another word, which no other key here uses
          const isNew = !seen.has(`${low} ${high}`)
          seen.add(`${low} ${high}`)
          // the last worker has a kernel
          expect(worker === 2 ? addInKernel(tables[2]!, low, high) : tables[worker]!.add(low, high)).toBe(isNew)
          if (i % 50 !== 49) continue
          shape = larger(shape)
          const next = tablesOf()
          for (const [index, table] of next.entries()) table.move(tables[0]!, index, 3)
          tables = next
        }
      }),
      { numRuns: scaled(100) }
    )
  })

  it("a full table throws before it changes anything, and asks all workers to pause", () => {
    const control = Control.make()
    const shape = shapeFor(1)
    const table = new SharedTable(cellsFor(shape), shape, control, { most: 4, block: 2 }, 0)
    for (let i = 1; i <= 4; i++) expect(table.add(i, i)).toBe(true)
    expect(() => table.add(5, 5)).toThrow(Full)
    expect([table.size, control.isStopping, table.add(4, 4)]).toEqual([4, true, false])
    control.reset(4)
    table.allow({ most: 5, block: 1 })
    expect([control.isStopping, table.add(5, 5), table.add(5, 5)]).toEqual([false, true, false])
  })

  it("law: a table grows by at most a half, and the index of every word is inside it", () => {
    let shape = shapeFor(1)
    for (let i = 0; i < 40; i++) {
      const next = larger(shape)
      expect(capacityOf(next) / capacityOf(shape)).toBeLessThanOrEqual(3 / 2)
      expect(capacityOf(next)).toBeGreaterThan(capacityOf(shape))
      shape = next
    }
    expect(capacityOf(shapeFor(1_000_000))).toBeGreaterThanOrEqual(1_000_000)
  })
})
