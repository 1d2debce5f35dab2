/**
 * Concurrent clients of a key-value store, and their history.
 *
 * Each client executes one operation at a time: gets, puts, comparisons and deletes on a few shared keys, and puts of
 * 1, 2, 3 ... to its own key. The result is recorded as `ok`, `fail` or `info`. After `info` the client continues under
 * a new process id, and after `fail` or `info` at another node. The keys with one writer provide a second check without
 * a history: the last acknowledged value, or a later one, must be there at the end.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Prng } from "../../../core/Prng.js"
import * as Prngs from "../../../core/Prng.js"
import { settlingClock } from "../../../fibers/testClock.js"
import type { History, Recorder } from "../../../lab/consistency/History.js"
import { makeRecorder } from "../../../lab/consistency/History.js"
import type { KeyValueInput, Value } from "../../../lab/consistency/Specification.js"

/** The result of an operation. `Fail` guarantees that it had no effect. `Info` guarantees nothing. */
export type Outcome =
  | { readonly _tag: "Ok"; readonly value: Value }
  | { readonly _tag: "Fail" }
  | { readonly _tag: "Info" }

/** Executes an operation at one node. It has its own deadline, and turns every failure into an outcome. */
export type Execute = (input: KeyValueInput) => Effect.Effect<Outcome>

/** The settings of the load. */
export interface Options {
  readonly clients: number
  /** The number of keys that all clients share. */
  readonly keys: number
  readonly seed: number
  readonly endpoints: ReadonlyArray<Execute>
  /** Maximum number of recorded operations. The clients stop when it is reached. */
  readonly capacity: number
  /** The pause of a client after an answered operation. */
  readonly thinkMillis?: number
  /** The pause of a client after an operation without an answer. Defaults to 20 ms. */
  readonly backoffMillis?: number
}

/** A client's own key that, at the end, had neither its last acknowledged value nor a later one. */
export interface LostWrite {
  readonly key: string
  readonly acknowledged: number
  readonly found: Value
}

/** The result of the run. */
export interface Result {
  readonly history: History<KeyValueInput, Value>
  readonly operations: number
  readonly acknowledged: number
  readonly failed: number
  readonly unknown: number
  /** The latencies of the acknowledged operations before the final reads, in ascending milliseconds. */
  readonly latencies: ReadonlyArray<number>
  /** The number of these operations per second, from the first invocation to the last completion. */
  readonly throughput: number
  readonly lost: ReadonlyArray<LostWrite>
}

/** Clients at work. */
export interface Workload {
  /** Returns the number of acknowledged operations, to show progress. */
  readonly acknowledged: () => number
  /** Runs the clients until `stop`. Each completes its present operation. */
  readonly run: Effect.Effect<void>
  readonly stop: () => void
  /**
   * Call it after `run`. Reads every key at every node, at most `attempts` times each until it is answered, and returns
   * the result.
   */
  readonly audit: (attempts: number) => Effect.Effect<Result>
}

/** Creates clients that wait for `run`. */
export const make = (options: Options): Workload => {
  const measured = new Measured(options.capacity)
  const keys = Array.from({ length: options.keys }, (_, i) => `k${i + 1}`)
  const owners = Array.from({ length: options.clients }, (_, i): Owner => ({
    key: `own${i + 1}`,
    attempted: 0,
    acknowledged: 0,
    unknown: new Set()
  }))
  const control = { stopping: false }
  let processes = options.clients
  let throughput = 0

  const client = (index: number) =>
    Effect.gen(function*() {
      const random = Prngs.make(options.seed, `client ${index}`)
      const owner = owners[index]!
      const seen = new Map<string, Value>()
      let process = index
      let endpoint = index
      for (let turn = 1; !control.stopping; turn++) {
        const input = draw(random, keys, seen, owner, `${index}.${turn}`)
        const outcome = yield* measured.operate(process, options.endpoints[endpoint % options.endpoints.length]!, input)
        if (outcome === undefined) return
        remember(seen, owner, input, outcome)
        if (outcome._tag === "Ok") {
          if (options.thinkMillis !== undefined) yield* Effect.sleep(options.thinkMillis)
        } else {
          if (outcome._tag === "Info") process = processes++
          endpoint++
          yield* Effect.sleep(options.backoffMillis ?? 20)
        }
      }
    })

  const audit = (attempts: number) =>
    Effect.gen(function*() {
      const latencies = measured.latencies.slice()
      const lost: Array<LostWrite> = []
      for (const execute of options.endpoints) {
        for (const key of [...keys, ...owners.map((owner) => owner.key)]) {
          const outcome = yield* Effect.suspend(() => measured.operate(processes++, execute, { _tag: "Get", key }))
            .pipe(
              Effect.repeat({
                until: (outcome) => outcome === undefined || outcome._tag === "Ok",
                times: attempts - 1
              })
            )
          const owner = owners.find((owner) => owner.key === key)
          if (outcome?._tag !== "Ok" || owner === undefined) continue
          const found = Number(outcome.value ?? 0)
          if (found < owner.acknowledged && !owner.unknown.has(found)) {
            lost.push({ key, acknowledged: owner.acknowledged, found: outcome.value })
          }
        }
      }
      return {
        ...measured.counts,
        history: measured.recorder.history(),
        latencies: latencies.sort((a, b) => a - b),
        throughput,
        lost
      }
    })

  return {
    acknowledged: () => measured.counts.acknowledged,
    run: Effect.gen(function*() {
      measured.started = yield* Clock.monotonicTimeNanos.pipe(
        Effect.map((nanos) => Math.round(Number(nanos) / 1e3) / 1e3)
      )
      yield* Effect.forEach(owners, (_, index) => client(index), { concurrency: "unbounded", discard: true })
      const elapsedMillis = Number(yield* Clock.monotonicTimeNanos) / 1e6 - measured.started
      throughput = Math.round(measured.counts.acknowledged / Math.max(elapsedMillis, 1) * 1000)
    }),
    stop: () => {
      control.stopping = true
    },
    audit
  }
}

/** What the clients have measured so far. */
class Measured {
  readonly counts = { operations: 0, acknowledged: 0, failed: 0, unknown: 0 }
  readonly latencies: Array<number> = []
  readonly recorder: Recorder<KeyValueInput, Value>
  /** The time of the start in milliseconds. */
  started = 0

  constructor(capacity: number) {
    this.recorder = makeRecorder({ capacity })
  }

  /** Executes and records an operation. Succeeds with `undefined` if the recorder is full. */
  operate(process: number, execute: Execute, input: KeyValueInput): Effect.Effect<Outcome | undefined> {
    const { counts, latencies, recorder, started } = this
    return Effect.gen(function*() {
      const clock = yield* settlingClock
      const millis = () => Math.round(Number(clock.monotonicTimeNanosUnsafe()) / 1e3) / 1e3 - started
      const from = millis()
      if (!recorder.invoke(process, input, from)) return undefined
      counts.operations++
      const outcome = yield* execute(input).pipe(Effect.onInterrupt(() => Effect.sync(() => recorder.info(process))))
      const to = millis()
      if (outcome._tag === "Ok") {
        recorder.ok(process, outcome.value, to)
        counts.acknowledged++
        latencies.push(to - from)
      } else if (outcome._tag === "Fail") {
        recorder.fail(process, to)
        counts.failed++
      } else {
        recorder.info(process, to)
        counts.unknown++
      }
      return outcome
    })
  }
}

/** A key with one writer, and what it has written. */
interface Owner {
  readonly key: string
  attempted: number
  acknowledged: number
  /** Writes with an unknown outcome. Each of them may be the last one to take effect. */
  readonly unknown: Set<number>
}

const draw = (
  random: Prng,
  keys: ReadonlyArray<string>,
  seen: ReadonlyMap<string, Value>,
  owner: Owner,
  value: string
): KeyValueInput => {
  const key = keys[random.below(keys.length)]!
  const lot = random.below(100)
  if (lot < 40) return { _tag: "Get", key }
  if (lot < 65) return { _tag: "Put", key, value }
  if (lot < 85) return { _tag: "Cas", key, from: seen.get(key) ?? null, to: value }
  if (lot < 90) return { _tag: "Delete", key }
  return { _tag: "Put", key: owner.key, value: String(++owner.attempted) }
}

/** Updates what a client believes about a key, so that some of its comparisons succeed. */
const remember = (seen: Map<string, Value>, owner: Owner, input: KeyValueInput, outcome: Outcome): void => {
  if (input.key === owner.key) {
    if (outcome._tag === "Ok") owner.acknowledged = owner.attempted
    if (outcome._tag === "Info") owner.unknown.add(owner.attempted)
    return
  }
  if (outcome._tag !== "Ok") return
  if (input._tag === "Get") seen.set(input.key, outcome.value)
  else if (input._tag === "Put") seen.set(input.key, input.value)
  else if (input._tag === "Delete") seen.set(input.key, null)
  else if (input._tag === "Cas" && outcome.value === true) seen.set(input.key, input.to)
}

/**
 * Returns the value below which a part `p` of ascending values lies, in milliseconds with two decimals. Returns 0
 * without values.
 */
export const percentile = (ascending: ReadonlyArray<number>, p: number): number => {
  const at = Math.min(ascending.length - 1, Math.floor(ascending.length * p))
  return Math.round((ascending[at] ?? 0) * 100) / 100
}
