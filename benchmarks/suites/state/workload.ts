/**
 * A store of many keys, which is filled once. Each round puts some of them anew, kills a follower, starts it again, and
 * takes its disk away twice: without and with puts.
 */
import type { Round, Started } from "../../harness/Suite.js"
import type { Pair } from "../replicated/dialects.js"
import { type Connections, open } from "../replicated/httpClient.js"
import { memoryOf } from "../replicated/processes.js"
import { closedLoop } from "../replicated/workload.js"
import { type Store, until } from "./Store.js"

export interface Size {
  /** Keys in the store for each put that is measured. */
  readonly keysPerPut: number
  readonly valueBytes: number
  /** Keys for each put in the smaller store, whose rate of puts is compared with that of the whole one. */
  readonly fewPerPut?: number
}

const inFlight = 256

const keyOf = (i: number): string => `key-${String(i).padStart(8, "0")}`

/** Prime, so that neighbouring puts write to all parts of the store, and each key once. */
const stride = 7_919

/** Refused or lost for a moment, and worth another attempt: a put can be repeated. */
const isTransient = (error: Error): boolean => /^HTTP\/1\.1 50[34] /.test(error.message)

const persistently = (to: Connections, request: string, done: (error?: Error) => void, attempts = 10): void =>
  to.ask(request, (error) => {
    if (error === undefined || !isTransient(error) || attempts === 1) done(error)
    else persistently(to, request, done, attempts - 1)
  })

/**
 * One linearizable read at a time, by all members in turn, until `end` is called. It returns the longest time in
 * milliseconds until a read was served, and throws if one was not.
 */
const reading = ({ dialect, ports }: Store): { readonly end: () => number } => {
  const connections = open(ports, ports.length)
  let longest = 0
  let isOver = false
  let failure: Error | undefined
  const get = (): void => {
    if (isOver) return
    const at = performance.now()
    persistently(connections, dialect.get(keyOf(0)), (error) => {
      longest = Math.max(longest, performance.now() - at)
      failure ??= error
      setTimeout(get, 10)
    })
  }
  get()
  return {
    end: () => {
      isOver = true
      connections.close()
      if (failure !== undefined) throw failure
      return longest
    }
  }
}

/** The keys, and the round in which each was last written. */
class Data {
  private readonly rounds: Uint8Array
  constructor(readonly keys: number, private readonly valueBytes: number) {
    this.rounds = new Uint8Array(keys)
  }

  pair(i: number): Pair {
    return { key: keyOf(i), value: `${this.rounds[i]}:${i}:`.padEnd(this.valueBytes, "synod") }
  }

  anew(i: number): Pair {
    this.rounds[i]!++
    return this.pair(i)
  }
}

const fill = async (store: Store, connections: Connections, data: Data, from: number, to: number): Promise<void> => {
  const size = Math.max(1, Math.min(128, Math.floor(1_000_000 / data.pair(0).value.length)))
  await closedLoop(Math.ceil((to - from) / size), 16, (i, done) => {
    const first = from + i * size
    const pairs = Array.from({ length: Math.min(size, to - first) }, (_, j) => data.pair(first + j))
    persistently(connections, store.dialect.putAll(pairs), done)
  })
}

interface Watcher {
  answers: number
  isOver: boolean
}

/**
 * Puts `n` of the first `keys` keys anew. A key has one put under way at a time, so that the last one is known. `watcher`
 * counts the answers, and can end the puts early.
 */
const put = (store: Store, connections: Connections, data: Data, keys: number, n: number, watcher?: Watcher) => {
  const busy = new Set<number>()
  let next = 0
  const free = (): number => {
    for (;;) {
      const key = next++ * stride % keys
      if (!busy.has(key)) return key
    }
  }
  return closedLoop(n, Math.min(inFlight, Math.ceil(keys / 2)), (_, done) => {
    if (watcher?.isOver === true) return void setImmediate(done)
    const key = free()
    busy.add(key)
    persistently(connections, store.dialect.put(data.anew(key)), (error) => {
      busy.delete(key)
      if (watcher !== undefined) watcher.answers++
      done(error)
    })
  })
}

/** Seconds until a follower answers a linearizable read after this. */
const secondsUntilItServes = async (store: Store, member: number, start: () => Promise<void>): Promise<number> => {
  const at = performance.now()
  await start()
  await until(() => read(store, member, store.dialect.get(keyOf(0))))
  return (performance.now() - at) / 1000
}

/** Returns the puts a second of the other members, while a killed one starts with a blank disk and catches up. */
const rateDuringCatchUp = async (store: Store, member: number, data: Data, n: number): Promise<number> => {
  const connections = open(store.ports.filter((_, i) => i !== member), inFlight)
  const watcher = { answers: 0, isOver: false }
  const at = performance.now()
  try {
    const both = [store.replace(member), put(store, connections, data, data.keys, n, watcher)]
    await Promise.race(both)
    watcher.isOver = true
    const rate = 1000 * watcher.answers / (performance.now() - at)
    await Promise.all(both)
    await until(() => read(store, member, store.dialect.get(keyOf(0))))
    return rate
  } finally {
    connections.close()
  }
}

const read = async ({ ports }: Store, member: number, request: string): Promise<string> => {
  const connection = open([ports[member]!], 1)
  try {
    return await new Promise((resolve, reject) =>
      connection.ask(request, (error, body) => error === undefined ? resolve(body) : reject(error))
    )
  } finally {
    connection.close()
  }
}

/**
 * Reads up to 100,000 keys in ten parts of the store from a member, and counts those that are missing or have another
 * value.
 */
const missing = async (store: Store, member: number, data: Data): Promise<number> => {
  const pages = Math.min(10, data.keys)
  const inPage = Math.min(10_000, Math.floor(data.keys / pages))
  const atOnce = Math.max(1, Math.floor(10_000_000 / data.pair(0).value.length))
  let wrong = 0
  for (let page = 0; page < pages; page++) {
    let at = Math.floor(page * data.keys / pages)
    const end = at + inPage
    while (at < end) {
      const request = store.dialect.list(at === 0 ? "key-" : keyOf(at - 1), Math.min(atOnce, end - at))
      const pairs = store.dialect.pairsOf(await read(store, member, request)) // fewer where an answer would be too long
      if (pairs.length === 0) return wrong + end - at
      for (const { key, value } of pairs) {
        const expected = data.pair(at++)
        if (key !== expected.key || value !== expected.value) wrong++
      }
    }
  }
  return wrong
}

/** `n` puts to a store of `n * keysPerPut` keys, which the first round fills. */
export const rounds =
  (start: () => Promise<Store>, { fewPerPut, keysPerPut, valueBytes }: Size) => async (): Promise<Started> => {
    const store = await start()
    let { term } = await store.standing()
    const connections = open(store.ports, inFlight)
    let data: Data | undefined
    let putsWhenSmall: number | undefined

    const begin = async (n: number): Promise<Data> => {
      const keys = Math.max(1, Math.round(n * keysPerPut))
      const few = Math.max(1, Math.round(n * (fewPerPut ?? keysPerPut)))
      const filled = new Data(keys, valueBytes)
      await fill(store, connections, filled, 0, few)
      await put(store, connections, filled, few, Math.ceil(n / 2)) // lets the members compile their code
      if (few < keys) {
        putsWhenSmall = n / (await put(store, connections, filled, few, n)).wallSeconds
        await fill(store, connections, filled, few, keys)
      }
      return filled
    }

    return {
      run: async (n): Promise<Round> => {
        data ??= await begin(n)
        await store.longestTurn?.()
        const gets = reading(store)
        const { latency, longest, wallSeconds } = await put(store, connections, data, data.keys, n)
        const longestGet = gets.end()
        const longestTurn = await store.longestTurn?.()
        const memory = store.ports.map((_, i) => memoryOf(store.pid(i)))
        const [present, peak] = [
          Math.max(...memory.map((one) => one.present)),
          Math.max(...memory.map((one) => one.peak))
        ]
        const stored = data.keys * (keyOf(0).length + valueBytes)
        const after = await store.standing()
        const changes = after.term - term
        const follower = (after.leader + 1) % store.ports.length
        await store.kill(follower)
        const restart = await secondsUntilItServes(store, follower, () => store.start(follower))
        await store.kill(follower)
        const replacement = await secondsUntilItServes(store, follower, () => store.replace(follower))
        await store.kill(follower)
        const meanwhile = await rateDuringCatchUp(store, follower, data, n)
        const wrong = await missing(store, follower, data)
        term = (await store.standing()).term
        return {
          operations: n,
          checksum: wrong === 0 ? String(n) : `${wrong} keys missing at a member that lost its disk`,
          wallSeconds,
          latency,
          figures: {
            "longest put, ms": longest,
            "longest get meanwhile, ms": longestGet,
            ...(longestTurn !== undefined && { "longest turn of an event loop, CPU ms": longestTurn }),
            ...(putsWhenSmall !== undefined && { "part of the rate with 10 k keys": n / wallSeconds / putsWhenSmall }),
            "leader changes": changes,
            "memory of the largest member, MB": present / 1e6,
            "its peak, MB": peak / 1e6,
            "memory for each stored byte": present / stored,
            "its peak for each stored byte": peak / stored,
            "killed member serves again, s": restart,
            "member with a blank disk votes again, s": replacement,
            "part of the rate while a member catches up": meanwhile * wallSeconds / n
          }
        }
      },
      stop: async () => {
        connections.close()
        await store.stop()
      }
    }
  }
