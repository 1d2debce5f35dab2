/**
 * Closed loops of `inFlight` callers, who write and read every key in turn.
 */
import process from "node:process"
import { quantile } from "../../../src/lab/benchmark/internal/statistics.js"
import { treeCpuSeconds } from "../../harness/ProcessTree.js"
import type { Latency, Round, Started } from "../../harness/Suite.js"
import type { Client } from "./Client.js"
import type { Calls } from "./wire.js"

/** How many keys a workload has, and the size of their values. */
export interface Data {
  readonly keys: number
  readonly valueBytes: number
}

export const small: Data = { keys: 1_024, valueBytes: 256 }

export const keyOf = (i: number, { keys } = small): string => `key-${String(i % keys).padStart(6, "0")}`

/** Carries its round and number, so that a value of an earlier round cannot pass for a present one. */
export const valueOf = (round: number, i: number, { valueBytes } = small): string =>
  `${round}:${i}:`.padEnd(valueBytes, "synod")

export const numberOf = (value: string | undefined, round: number, { valueBytes }: Data): number => {
  const [writtenIn, i] = (value ?? "").split(":")
  if (writtenIn !== String(round) || value?.length !== valueBytes) {
    throw new Error(`round ${round} found ${value?.slice(0, 24) ?? "nothing"}`)
  }
  return Number(i)
}

const fold = (hash: number, n: number): number => (Math.imul(hash, 31) + n) | 0

/** The last number that was written to a key by puts 0 .. n - 1, or undefined. */
const lastOf = (key: number, n: number, keys: number): number | undefined =>
  key >= n ? undefined : key + Math.floor((n - 1 - key) / keys) * keys

/** What all keys hold after puts 0 .. n - 1. */
export const expectedPuts = (n: number, { keys } = small): string => {
  let hash = 0
  for (let key = 0; key < Math.min(n, keys); key++) hash = fold(hash, lastOf(key, n, keys)!)
  return String(hash)
}

/** The sum of what n gets find, the keys being preloaded with their own numbers. */
export const expectedGets = (n: number, { keys } = small): string => {
  let sum = 0
  for (let i = 0; i < n; i++) sum += i % keys
  return String(sum)
}

/** Starts operations 0 .. n - 1, at most `inFlight` unfinished at a time. */
export const closedLoop = (
  n: number,
  inFlight: number,
  operation: (i: number, done: (error?: Error) => void) => void
): Promise<{ readonly wallSeconds: number; readonly latency: Latency; readonly longest: number }> =>
  new Promise((resolve, reject) => {
    const millis = new Float64Array(n)
    const started = performance.now()
    let sent = 0
    let finished = 0
    const next = (): void => {
      const i = sent++
      const at = performance.now()
      operation(i, (error) => {
        if (error !== undefined) return reject(error)
        millis[i] = performance.now() - at
        finished++
        if (sent < n) return next()
        if (finished < n) return
        const wallSeconds = (performance.now() - started) / 1000
        const sample = [...millis]
        const latency = { p50: quantile(sample, 0.5), p99: quantile(sample, 0.99) }
        resolve({ wallSeconds, latency, longest: quantile(sample, 1) })
      })
    }
    for (let i = 0; i < Math.min(n, inFlight); i++) next()
  })

const readBack = async (client: Client, n: number, round: number, data: Data, inFlight = 64): Promise<string> => {
  const found = new Float64Array(Math.min(n, data.keys))
  await closedLoop(found.length, inFlight, (i, done) =>
    client.get(keyOf(i, data), (error, value) => {
      if (error === undefined) found[i] = numberOf(value, round, data)
      done(error)
    }))
  return String(found.reduce((hash, i) => fold(hash, i), 0))
}

/** Puts; afterwards every key is read back. */
export const puts = (connect: () => Promise<Client>, inFlight: number, data = small) => async (): Promise<Started> => {
  const client = await connect()
  let round = 0
  return {
    run: async (n): Promise<Round> => {
      round++
      const before = treeCpuSeconds(process.pid)
      const { longest, ...measured } = await closedLoop(
        n,
        inFlight,
        (i, done) => client.put(keyOf(i, data), valueOf(round, i, data), done)
      )
      const after = treeCpuSeconds(process.pid)
      const figures = {
        // of all processes, the client's included; where the cores are shared this says more than the rate
        ...(before === undefined || after === undefined ? {} : { "CPU us an operation": 1e6 * (after - before) / n }),
        "longest ms": longest,
        ...client.figures?.()
      }
      return {
        operations: n,
        checksum: await readBack(client, n, round, data, Math.max(64, inFlight)),
        ...measured,
        figures
      }
    },
    stop: client.stop
  }
}

/** Gets of preloaded keys. */
export const gets = (connect: () => Promise<Client>, inFlight: number, data = small) => async (): Promise<Started> => {
  const client = await connect()
  await closedLoop(
    data.keys,
    Math.max(16, inFlight),
    (i, done) => client.put(keyOf(i, data), valueOf(0, i, data), done)
  )
  return {
    run: async (n): Promise<Round> => {
      let sum = 0
      const { latency, longest, wallSeconds } = await closedLoop(
        n,
        inFlight,
        (i, done) =>
          client.get(keyOf(i, data), (error, value) => {
            if (error === undefined) sum += numberOf(value, 0, data)
            done(error)
          })
      )
      return { operations: n, checksum: String(sum), wallSeconds, latency, figures: { "longest ms": longest } }
    },
    stop: client.stop
  }
}

/** Puts by the leader's own process; the client reads them back. */
export const embeddedPuts = (connect: () => Promise<Client>, inFlight: number) => async (): Promise<Started> => {
  const client = await connect()
  let round = 0
  return {
    run: async (n): Promise<Round> => {
      round++
      if (client.embedded === undefined) throw new Error("this store cannot be embedded")
      const { p50, p99, seconds } = await client.embedded(n, inFlight, round)
      const checksum = await readBack(client, n, round, small)
      return { operations: n, checksum, wallSeconds: seconds, latency: { p50, p99 } }
    },
    stop: client.stop
  }
}

/** Puts or gets by fibers. The client preloads the keys of the gets, and reads back what was put. */
export const byFibers =
  (connect: () => Promise<Client>, kind: Calls["kind"], inFlight: number) => async (): Promise<Started> => {
    const client = await connect()
    if (client.fibers === undefined) throw new Error("no fibers can call this store")
    const { fibers } = client
    let round = 0
    if (kind === "get") await fibers({ kind: "put", n: small.keys, inFlight, round })
    return {
      run: async (n): Promise<Round> => {
        if (kind === "put") round++
        const { seconds, sum } = await fibers({ kind, n, inFlight, round })
        const checksum = kind === "get" ? String(sum) : await readBack(client, n, round, small)
        return { operations: n, checksum, wallSeconds: seconds }
      },
      stop: client.stop
    }
  }
