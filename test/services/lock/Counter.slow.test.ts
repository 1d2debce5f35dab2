/** The README's counter, with partitions and pauses that are longer than the lease. */
import { Cause, Effect, Exit, Option, Random } from "effect"
import { DistributedLock, KeyValue } from "synod"
import { Deterministic, TestCluster } from "synod/testing"
import { expect } from "vitest"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { start, visit } from "./fencing.js"

/** No two visits get one number, a later visit gets a higher one, and the counter has each confirmed visit, and none that was not tried. */
const counting = (foundation, around) =>
  Effect.gen(function*() {
    const { cluster, nodes } = yield* start(foundation)
    const numbers = []
    let inDoubt = 0
    let isOver = false
    const strike = (node, round) =>
      round % 2 === 0
        ? Effect.all([cluster.cut(node, nodes.filter((one) => one !== node)), Effect.delay(cluster.heal, 4_000)])
        : Effect.all([node.pause, Effect.delay(node.resume, 4_000)])
    let victim
    // a fault begins at a random moment of a visit
    const visitor = (node) =>
      Effect.gen(function*() {
        const highest = Math.max(0, ...numbers)
        const exit = yield* Effect.exit(node.run(visit((body) => Effect.suspend(() => (victim?.(node), around(body))))))
        if (Exit.isFailure(exit)) return inDoubt++
        expect(exit.value).toBeGreaterThan(highest)
        expect(numbers).not.toContain(exit.value)
        return numbers.push(exit.value)
      }).pipe(Effect.delay(400), Effect.repeat({ until: () => isOver }))
    const faults = Effect.forEach([0, 1], (round) =>
      Effect.gen(function*() {
        const node = yield* Effect.callback((resume) => void (victim = (one) => resume(Effect.succeed(one))))
        yield* Effect.sleep(yield* Random.nextIntBetween(0, 30, { halfOpen: true }))
        yield* strike(node, round)
      }))
    for (const node of nodes) yield* cluster.slow(node, nodes.filter((one) => one !== node), 2)
    yield* Effect.all([Effect.map(faults, () => isOver = true), ...nodes.map(visitor)], { concurrency: "unbounded" })
    const read = TestCluster.eventually(nodes[0].run(KeyValue.get("visits")), { within: "1 minute" })
    const stored = Number(Option.getOrThrow(yield* Effect.delay(read, 1_000)))
    expect(stored).toBeGreaterThanOrEqual(Math.max(...numbers))
    expect(stored).toBeLessThanOrEqual(numbers.length + inDoubt)
  })

const seeds = { "raft": 1_000, "multi-paxos": 30, "pbft": 10, "shared log": 30 }
for (const [foundation, count] of Object.entries(seeds)) {
  const options = { seeds: scaled(count), timeout: "20 minutes" }
  it.sim(`the counter is exact on ${foundation}`, options, counting(foundation, (body) => body))
}

it("the counter is wrong without the fencing", async () => {
  let failure = ""
  for (let seed = 1; seed <= 100 && failure === ""; seed++) {
    const { exit } = await Effect.runPromise(Deterministic.run(counting("raft", DistributedLock.unfenced), { seed }))
    if (Exit.isFailure(exit)) failure = Cause.pretty(exit.cause)
  }
  expect(failure).toContain("AssertionError")
})
