// What a row of the suite is made of: its constructors, its inputs, and the stopwatch for its timed work.
import { Effect, Layer, Logger, Schedule, Scope } from "effect"
import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import process from "node:process"
import { treeCpuSeconds } from "../harness/ProcessTree.ts"

const rowWith = (job) => (name, { layer = Layer.empty, needsPostgres = false, through }, size, run) => ({
  name,
  through,
  size,
  job,
  needsPostgres,
  layer,
  run
})

/**
 * A row whose job grows with its size. `through` names the interface, and `layer` provides it anew for each run. The
 * generator `run` gets the size, sets up, calls `timed` once, and checks the result.
 */
export const linear = rowWith(10)

/** A row whose job stays the same, while its size counts the things beside it. */
export const constant = rowWith(1)

const seed = Number(process.env.GROWTH_SEED ?? 1)

/** Random numbers below 2^32, which the seed decides. */
export const numbersOf = (count) =>
  new Uint32Array(new Uint8Array(createHash("shake256", { outputLength: 4 * count }).update(`${seed}`).digest()).buffer)

const orders = [(keys) => keys.toSorted().toReversed(), (keys) => keys, (keys) => keys.toSorted()]

/** Distinct keys. The seed also decides whether they descend, are shuffled, or ascend. */
export const keysOf = (count, prefix = "key") =>
  orders[seed % orders.length](Array.from(numbersOf(count), (number, i) => `${prefix}-${number.toString(36)}-${i}`))

/** A text of 16 to 215 characters. */
export const value = "v".repeat(16 + numbersOf(1)[0] % 200)

/** The processes whose CPU time counts besides that of this one, each with its descendants. */
const servers = new Set()

/** Counts the CPU time of a server until the Scope closes. */
export const countServer = (pid) =>
  Effect.acquireRelease(Effect.sync(() => servers.add(pid)), () => Effect.sync(() => servers.delete(pid)))

const ownSeconds = () => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1e6
}

const secondsOf = (pids) =>
  pids.reduce((sum, pid) => sum + (treeCpuSeconds(pid) ?? assert.fail("the CPU time of a server needs Linux")), 0)

let timings = []

/** Measures `work`, which consists of this many operations. */
export const timed = (operations, work) =>
  Effect.gen(function*() {
    globalThis.gc?.() // the garbage of the setup
    const pids = [...servers]
    const before = secondsOf(pids) + ownSeconds()
    const result = yield* work
    const seconds = ownSeconds() + secondsOf(pids) - before
    timings.push({ operations, seconds })
    return result
  })

/** Measures a child process from its start to its end. */
export const timedChild = (operations, run) =>
  Effect.gen(function*() {
    const before = secondsOf([process.pid])
    const result = yield* Effect.promise(run)
    timings.push({ operations, seconds: secondsOf([process.pid]) - before })
    return result
  })

/** Calls `operation` for each item, by default with 64 in flight. */
export const each = (items, operation, concurrency = 64) => Effect.forEach(items, operation, { concurrency })

export const timedEach = (items, operation, concurrency) => timed(items.length, each(items, operation, concurrency))

/** The finalizers that this effect adds run at the same time. */
export const closingTogether = (effect) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
    return yield* Scope.provide(effect, scope)
  })

/** Polls a function or an Effect until it gives true. The runner ends a row that waits too long. */
export const until = (holds) =>
  Effect.repeat(Effect.isEffect(holds) ? holds : Effect.sync(holds), {
    until: (isTrue) => isTrue,
    schedule: Schedule.spaced("10 millis")
  })

/** Runs a row at one size, and returns the CPU seconds and the operations of its timed work. */
export const measure = async ({ layer, run }, size) => {
  timings = []
  await Effect.gen(() => run(size)).pipe(
    Effect.scoped,
    Effect.provide(layer),
    Effect.provide(Logger.layer([])),
    Effect.runPromise
  )
  assert.equal(timings.length, 1, "a row must time its work once")
  return timings[0]
}
