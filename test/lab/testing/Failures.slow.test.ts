import { Cause, Effect, Layer } from "effect"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { KeyValue, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Deterministic, Nodes } from "synod/testing"
import { describe, expect, it } from "vitest"
import { simulate as sim } from "../../../src/lab/testing/internal/simulate.js"
import { seedsTo } from "../../scale.js"
import { simulate } from "./nodesSupport.js"

const failureOf = (program: Parameters<typeof Deterministic.check>[0], options: Deterministic.CheckOptions) =>
  Effect.runPromise(Effect.flip(Deterministic.check(program, { onFailure: () => {}, ...options })))

/** Fails if the node b was restarted, because it keeps its count only in memory. */
const forgetful = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  let count = 0
  yield* cluster.start("a", Layer.empty)
  const b = yield* cluster.start("b", Layer.effectDiscard(Effect.sync(() => count = 0)))
  yield* b.run(Effect.andThen(Effect.log("counts <one>"), Effect.sync(() => count++)))
  yield* cluster.nemesis({ duration: "10 seconds", faults: ["kill", "pause", "skew", "partition"] })
  yield* b.run(Effect.void)
  if (count !== 1) return yield* Effect.fail("the count is lost")
})

describe("a failure", () => {
  it("is reported before any further run, and a budget of zero ends the reduction at once", async () => {
    let runs = 0
    const reported: Array<unknown> = []
    const found = await failureOf(Effect.andThen(Effect.sync(() => runs++), forgetful), {
      from: 2,
      reduceFor: 0,
      onFailure: (seed, failure) => reported.push(runs, seed, Cause.squash(failure))
    })
    expect(reported).toEqual([runs - 1, found.seed, "the count is lost"])
    expect(found.message).toMatch(/^fails under seed \d+, .* a longer `reduceFor` may find.*the count is lost$/s)
  })

  it("is named even if its seed does not fail again", async () => {
    for (const failing of [0, 1]) {
      let runs = 0
      const found = await failureOf(
        Effect.suspend(() => runs++ === failing ? Effect.fail("only once") : Effect.void),
        {}
      )
      expect(found.message).toMatch(/^seed 1 gave two different runs.*only once$/s)
    }
  })

  it("is reduced to the one fault that it needs, and has a page with a lane for each node", async () => {
    const found = await failureOf(forgetful, { reduceFor: Infinity })
    if (found._tag !== "Counterexample") throw found
    const faults = found.trace.filter(({ millis, what }) => millis > 0 && what !== "cut" && what !== "ready")
    expect(faults.map(({ node, what }) => `${node} ${what}`)).toEqual(["b kill", "b start"])
    expect(found.message).toContain("ms  b: is killed")
    const page = Deterministic.toHtml(found)
    for (const part of ["title=\"a\"", "title=\"b\"", "b is killed", "counts &lt;one&gt;", "the count is lost"]) {
      expect(page).toContain(part)
    }
  })
})

describe("it.sim", () => {
  const replay = (seed: number) => `replay ${seed}`

  it("reports a failure that it has found, also after its timeout, and writes its page", async () => {
    const folder = mkdtempSync(`${tmpdir()}/synod-page-`)
    const page = `${folder}/failures/run.html`
    const slow = Effect.sync(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 350))
    try {
      await expect(
        sim("slow", { timeout: 300, page, onFailure: () => {} }, Effect.andThen(slow, Effect.fail("wrong")), replay)
      )
        .rejects.toThrow(/^fails under seed 1.*wrong\npage: .*run\.html\nreplay 1$/s)
      expect(readFileSync(page, "utf8")).toContain("slow, seed 1")
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  it("ends a search at its timeout", () =>
    expect(sim("long", { timeout: 1, seeds: 1e9 }, Effect.void, replay)).rejects.toThrow("no seed has failed"))
})

describe("replicas on nodes", () => {
  const names = ["a", "b", "c"]
  const started = (store: typeof DiskKeyValue.layer) =>
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const start = (node: string) => cluster.start(node, Layer.provide(store, Raft.layer({ node, nodes: names })))
      const nodes = yield* Effect.forEach(names, start)
      yield* nodes[0]!.run(KeyValue.put("colour", "blue"))
      return nodes
    })

  it("stop on virtual time, one after the other, and leave nothing", async () => {
    for (const seed of seedsTo(3)) {
      const leaks = Effect.flatMap(started(KeyValue.layer), Effect.forEach((node) => node.stop))
      expect(await simulate(leaks, seed)).toEqual(names.map(() => ({ fibers: [], timers: [] })))
    }
  })

  it("keep a state on disk through a kill of all, and a trace does not change the run", async () => {
    const program = Effect.gen(function*() {
      const nodes = yield* started(DiskKeyValue.layer)
      yield* Effect.forEach(nodes, (node) => node.restart())
      return yield* Nodes.eventually(nodes[1]!.run(KeyValue.get("colour")), { within: "10 seconds" })
    })
    const plain = await Effect.runPromise(Deterministic.run(program))
    const traced = await Effect.runPromise(Deterministic.run(program, { trace: true }))
    expect(JSON.stringify(plain.exit)).toContain("blue")
    expect(traced.hash).toBe(plain.hash)
    expect(Deterministic.toHtml(traced)).toMatch(/a receives from b: .*b sends to a/s)
  })
})
