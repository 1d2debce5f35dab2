/** Customers who repeat each transfer with its key until a node acknowledges it, and the audit of their accounts. */
import { Effect } from "effect"
import { expect } from "vitest"
import type { ActorPage } from "../../src/cluster/contract/actors/data.js"
import { type Site, until } from "./site.js"

const accounts = ["ann", "bob", ...Array.from({ length: 15 }, (_, i) => `customer-${i}`)]

interface Transfer {
  readonly key: string
  readonly from: string
  readonly to: string
  readonly amount: number
}

type Account = { readonly balance: number } & Record<"debits" | "credits" | "mails", ReadonlyArray<string>>

/** Only sets the rate of the traffic. */
const pause = (millis: number) => Effect.runPromise(Effect.sleep(millis))

const sum = (numbers: ReadonlyArray<number>) => numbers.reduce((a, b) => a + b, 0)

export type Traffic = ReturnType<typeof makeTraffic>

export const makeTraffic = (site: Site) => {
  const begun: Array<Transfer> = []
  const acknowledged = new Set<string>()
  /** The transfers whose mail an operator has discarded. */
  const unmailed = new Set<string>()
  let customers: ReadonlyArray<Promise<void>> = []
  let [isOpen, turn, hurried] = [false, 0, 0]

  const deliver = async ({ amount, from, key, to }: Transfer) => {
    while (!site.closed.aborted) {
      const machine = [...site.running.keys()][turn++ % site.running.size]
      const answer = machine &&
        await site.request(machine, 3000, `${key}/${from}/${to}/${amount}`, "POST").then((one) => one.text()).catch(
          () => undefined
        )
      if (answer === "done") return void acknowledged.add(key)
      if (answer !== undefined) site.note(`${key} at ${machine}`, answer)
      await pause(500)
    }
  }

  const transfer = (from: string, to: string, amount: number) => {
    begun.push({ key: `t${begun.length}`, from, to, amount })
    return deliver(begun.at(-1)!)
  }

  const customer = async () => {
    while (!site.closed.aborted) {
      if (!isOpen) return
      const n = begun.length
      await transfer(accounts[n % accounts.length]!, accounts[(5 * n + 1) % accounts.length]!, 1 + n % 23)
      if (hurried-- <= 0) await pause(1_000)
    }
  }

  const open = () => {
    isOpen = true
    customers = Array.from({ length: 3 }, customer)
  }

  const finish = async () => {
    isOpen = false
    await until(() => expect(acknowledged.size).toBe(begun.length))
    await Promise.all(customers)
  }

  /** The next transfers follow each other without a pause. */
  const hurry = (count: number) => void (hurried = count)

  /** Waits until each account has acknowledged a transfer that begins from now on. */
  const flows = async () => {
    const first = begun.length
    hurry(accounts.length)
    await until(() =>
      expect(new Set(begun.slice(first).filter(({ key }) => acknowledged.has(key)).map(({ from }) => from))).toEqual(
        new Set(accounts)
      )
    )
  }

  const read = async (): Promise<Record<string, Account>> => {
    const found: Record<string, Account> = {}
    let cursor: string | null = null
    do {
      const page: ActorPage = await site.look(
        `list?${new URLSearchParams({ type: "Account", ...cursor && { cursor } })}`
      )
      for (const { id, state } of page.items) {
        found[id] = JSON.parse(state!, (_, value) => Array.isArray(value) ? value.toSorted() : value)
      }
      cursor = page.cursor
    } while (cursor !== null)
    return found
  }

  const recorded = async (list: "debits" | "mails") => Object.values(await until(read)).flatMap((one) => one[list])

  /** When nothing is under way, the accounts have exactly these transfers, each once, and all the money. */
  const audit = async (keys: ReadonlySet<string> = acknowledged) => {
    await finish()
    await until(async () => {
      for (const { report } of (await site.look("overview")).hosts) {
        expect(report.figures).toMatchObject({ sends: 0, jobs: 0 })
      }
      const found = await read()
      const made = begun.filter(({ key }) => keys.has(key))
      expect(sum(Object.values(found).map(({ balance }) => balance))).toBe(1_000 * accounts.length)
      expect(found).toEqual(Object.fromEntries(accounts.map((id) => [id, accountAfter(id, made, unmailed)])))
      expect((await site.look("dead-letters")).items).toEqual([])
    })
    site.note("audit", `${keys.size} transfers`)
  }

  const repeatAll = () =>
    Promise.all(accounts.map(async (id) => {
      for (const one of begun) if (one.from === id) await deliver(one)
    }))

  return { acknowledged, unmailed, open, finish, hurry, flows, transfer, recorded, repeatAll, audit }
}

const accountAfter = (id: string, transfers: ReadonlyArray<Transfer>, unmailed: ReadonlySet<string>): Account => {
  const side = (name: "from" | "to") => {
    const own = transfers.filter((one) => one[name] === id)
    return { keys: own.map(({ key }) => key).toSorted(), total: sum(own.map(({ amount }) => amount)) }
  }
  const [paid, got] = [side("from"), side("to")]
  return {
    balance: 1_000 - paid.total + got.total,
    debits: paid.keys,
    credits: got.keys,
    mails: paid.keys.filter((key) => !unmailed.has(key))
  }
}
