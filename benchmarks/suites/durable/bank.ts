/** The clients of all transfers and purchases. They keep their own books, and compare each balance with them. */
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
export const keys = (): () => string => {
  const random = randomBelow(2 ** 31)
  return () => `${random().toString(16).padStart(8, "0")}-7f3a-4c1e-9b5d-${random().toString(16).padStart(12, "0")}`
}

const patienceMillis = 60_000

export const inParallel = async (inFlight: number, count: number, task: (i: number) => Promise<unknown>) => {
  let next = 0
  await Promise.all(Array.from({ length: inFlight }, async () => {
    while (next < count) await task(next++)
  }))
}

/**
 * Reads each of these accounts, the last first, until its balance is that of the books. Returns when the round has ended:
 * after the reads of the last accounts, or later if the deposit of any other account was still missing.
 */
const untilBooked = async (
  balance: (account: number) => Promise<number>,
  books: Float64Array,
  accounts: ReadonlyArray<number>,
  inFlight: number
): Promise<number> => {
  let ended = performance.now()
  const deadline = ended + patienceMillis
  const ids = [...new Set(accounts.toReversed())]
  await inParallel(inFlight, ids.length, async (i) => {
    const id = ids[i]!
    for (let isTimed = i < inFlight;; isTimed = true) {
      const found = await balance(id)
      if (isTimed) ended = performance.now()
      if (found === books[id]) return
      if (found > books[id]! || performance.now() > deadline) {
        throw new Error(`account ${id} has ${found}, it must have ${books[id]}`)
      }
      await pause(5)
    }
  })
  return ended
}

/**
 * A round makes `n` transfers between random accounts, and its checksum is `n`. It lasts until each account that it has
 * changed has the right balance.
 */
export const transferring = (bank: Bank, { accounts, inFlight, isHot = false }: Traffic) => {
  const random = randomBelow(accounts * (accounts - 1))
  const nextKey = keys()
  const books = new Float64Array(accounts).fill(opening)
  return async (n: number): Promise<Round> => {
    const changed: Array<number> = []
    const began = performance.now()
    await inParallel(inFlight, n, (i) => {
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
    const ended = await untilBooked((id) => bank.balance(String(id)), books, changed, inFlight)
    return { operations: n, checksum: String(n), wallSeconds: (ended - began) / 1_000 }
  }
}

/** The id of the wallet that gets the fee of each purchase, if there is one. */
export const feeWallet = "fees"

/** The buyer pays the price. The broker gets the fee, and the seller the rest. */
export interface Purchase {
  /** The idempotency key. */
  readonly key: string
  readonly buyer: string
  readonly seller: string
  readonly broker: string
  readonly price: number
  readonly fee: number
}

export interface Market {
  /** Resolves when the debit is durable. The credits may arrive later. */
  readonly buy: (purchase: Purchase) => Promise<unknown>
  readonly balance: (id: string) => Promise<number>
}

export interface Trade {
  /** Their ids count from "0". The fee wallet is a further one. */
  readonly wallets: number
  readonly inFlight: number
  /** Whether the broker is always the fee wallet. Otherwise it is random too. */
  readonly hasFeeWallet: boolean
}

/**
 * A round makes `n` purchases among three different wallets, and lasts until all their credits have arrived. It reads
 * every wallet, and its checksum is the money that has appeared or vanished in their sum.
 */
export const purchasing = (market: Market, { hasFeeWallet, inFlight, wallets }: Trade) => {
  const random = randomBelow(wallets)
  const nextKey = keys()
  const books = new Float64Array(wallets + 1).fill(opening)
  const idOf = (wallet: number) => wallet === wallets ? feeWallet : String(wallet)
  const other = (...taken: Array<number>): number => {
    const wallet = random()
    return taken.includes(wallet) ? other(...taken) : wallet
  }
  return async (n: number): Promise<Round> => {
    const changed = [...books.keys()]
    const began = performance.now()
    await inParallel(inFlight, n, (i) => {
      const buyer = random()
      const seller = other(buyer)
      const broker = hasFeeWallet ? wallets : other(buyer, seller)
      const [price, fee] = [100 + i % 9, 3]
      books[buyer]! -= price
      books[seller]! += price - fee
      books[broker]! += fee
      changed.push(buyer, seller, broker)
      const purchase = { key: nextKey(), buyer: idOf(buyer), seller: idOf(seller), broker: idOf(broker), price, fee }
      // the books show a server that ignores the key
      return i === 0 ? market.buy(purchase).then(() => market.buy(purchase)) : market.buy(purchase)
    })
    const found = new Float64Array(books.length)
    const read = async (wallet: number) => found[wallet] = await market.balance(idOf(wallet))
    const ended = await untilBooked(read, books, changed, inFlight)
    const surplus = found.reduce((sum, balance) => sum + balance - opening, 0)
    return { operations: n, checksum: String(surplus), wallSeconds: (ended - began) / 1_000 }
  }
}
