/** The client of all implementations of the transfer. It keeps its own books, and compares each balance with them. */
import type { Round } from "../../harness/Suite.js"
import { pause, randomBelow } from "./workload.js"

/** The first balance of each account. No run uses it up. */
export const opening = 100_000_000

export interface Order {
  /** The idempotency key. */
  readonly key: string
  readonly from: string
  readonly to: string
  readonly amount: number
}

export interface Bank {
  /** Resolves when the withdrawal is durable. The deposit may arrive later. */
  readonly transfer: (order: Order) => Promise<unknown>
  readonly balance: (id: string) => Promise<number>
}

export interface Traffic {
  /** Their ids count from "0". */
  readonly accounts: number
  readonly inFlight: number
  /** Whether account "0" pays each transfer. */
  readonly isHot?: boolean
}

/** Returns distinct keys that are as long and as scattered as UUIDs. */
const keys = (): () => string => {
  const random = randomBelow(2 ** 31)
  return () => `${random().toString(16).padStart(8, "0")}-7f3a-4c1e-9b5d-${random().toString(16).padStart(12, "0")}`
}

const patienceMillis = 60_000

/**
 * A round makes `n` transfers between random accounts, and its checksum is `n`. Then it reads each account that it has
 * changed, the latest first, until the balance is right. The time includes the reads of the latest accounts, and runs
 * on to each other account whose deposit was still missing.
 */
export const transferring = (bank: Bank, { accounts, inFlight, isHot = false }: Traffic) => {
  const random = randomBelow(accounts * (accounts - 1))
  const nextKey = keys()
  const books = new Float64Array(accounts).fill(opening)
  const inParallel = async (count: number, task: (i: number) => Promise<unknown>) => {
    let next = 0
    await Promise.all(Array.from({ length: inFlight }, async () => {
      while (next < count) await task(next++)
    }))
  }
  return async (n: number): Promise<Round> => {
    const changed: Array<number> = []
    const began = performance.now()
    await inParallel(n, (i) => {
      const pair = random()
      const from = isHot ? 0 : pair % accounts
      const to = (from + 1 + Math.floor(pair / accounts)) % accounts
      const amount = 1 + i % 9
      books[from]! -= amount
      books[to]! += amount
      changed.push(from, to)
      const order = { key: nextKey(), from: String(from), to: String(to), amount }
      // the books show a server that ignores the key
      return i === 0 ? bank.transfer(order).then(() => bank.transfer(order)) : bank.transfer(order)
    })
    let ended = performance.now()
    const deadline = ended + patienceMillis
    const ids = [...new Set(changed.toReversed())]
    await inParallel(ids.length, async (i) => {
      const id = ids[i]!
      for (let isTimed = i < inFlight;; isTimed = true) {
        const found = await bank.balance(String(id))
        if (isTimed) ended = performance.now()
        if (found === books[id]) return
        if (found > books[id]! || performance.now() > deadline) {
          throw new Error(`account ${id} has ${found}, it must have ${books[id]}`)
        }
        await pause(5)
      }
    })
    return { operations: n, checksum: String(n), wallSeconds: (ended - began) / 1_000 }
  }
}
