/** The clients of durable actors notice what a server does late, or twice. */
import { expect, it } from "vitest"
import { type Bank, type Market, opening, purchasing, transferring } from "../../benchmarks/suites/durable/bank.js"
import { arriving, pause } from "../../benchmarks/suites/durable/workload.js"

const bankWith = (deliver: (deposit: () => void, isFirst: boolean) => void): Bank => {
  const balances = new Map<string, number>()
  const add = (id: string, amount: number) => balances.set(id, (balances.get(id) ?? opening) + amount)
  const keys = new Set<string>()
  let count = 0
  return {
    balance: async (id) => balances.get(id) ?? opening,
    transfer: async ({ amount, from, key, to }) => {
      if (keys.has(key)) return
      keys.add(key)
      add(from, -amount)
      deliver(() => add(to, amount), count++ === 0)
    }
  }
}

const traffic = { accounts: 100, inFlight: 2 }

it("a round of transfers lasts until its first deposit has arrived too", async () => {
  const bank = bankWith((deposit, isFirst) => isFirst ? setTimeout(deposit, 100) : deposit())
  expect((await transferring(bank, traffic)(50)).wallSeconds).toBeGreaterThan(0.09)
})

it("a round of transfers repeats a key", async () => {
  const [bank, keys] = [bankWith((deposit) => deposit()), new Array<string>()]
  await transferring({ ...bank, transfer: (order) => (keys.push(order.key), bank.transfer(order)) }, traffic)(50)
  expect([keys.length, new Set(keys).size]).toEqual([51, 50])
})

it("a round of transfers fails if a deposit arrives twice", async () => {
  const bank = bankWith((deposit, isFirst) => [deposit(), isFirst && deposit()])
  await expect(transferring(bank, traffic)(50)).rejects.toThrow("it must have")
})

const marketWith = (deliver: (credit: () => void, isFirst: boolean) => void, hasKeys = true) => {
  const balances = new Map<string, number>()
  const add = (id: string, amount: number) => balances.set(id, (balances.get(id) ?? opening) + amount)
  const keys = new Set<string>()
  const market: Market = {
    balance: async (id) => balances.get(id) ?? opening,
    buy: async ({ broker, buyer, fee, key, price, seller }) => {
      expect(new Set([buyer, seller, broker]).size).toBe(3)
      if (hasKeys && keys.has(key)) return
      keys.add(key)
      add(buyer, -price)
      add(seller, price - fee)
      deliver(() => add(broker, fee), keys.size === 1)
    }
  }
  return { add, market }
}

const trade = { wallets: 10, inFlight: 2, hasFeeWallet: false }

it.each([false, true])(
  "a round of purchases lasts until its first fee has arrived; fee wallet: %s",
  async (hasFeeWallet) => {
    const { market } = marketWith((credit, isFirst) => isFirst ? setTimeout(credit, 100) : credit())
    const { checksum, wallSeconds } = await purchasing(market, { ...trade, hasFeeWallet })(50)
    expect([checksum, wallSeconds! > 0.09]).toEqual(["0", true])
  }
)

it("a round of purchases fails if a key is ignored", async () => {
  await expect(purchasing(marketWith((credit) => credit(), false).market, trade)(50)).rejects.toThrow("it must have")
})

it("a round of purchases fails if money appears in a wallet that it has not used", async () => {
  const { add, market } = marketWith((credit) => credit())
  add("fees", 1)
  await expect(purchasing(market, trade)(50)).rejects.toThrow("it must have")
})

it("one stall counts for each arrival behind it", async () => {
  let count = 0
  const add = async () => {
    if (count === 0) await pause(200)
    return ++count
  }
  const { checksum, figures } = await arriving(add, { ids: 1, inFlight: 1 }, 0.1)(200)
  expect(checksum).toBe("200")
  expect(figures?.["ms at the median"]).toBeGreaterThan(100)
})
