/** The checks of `synod demo bank`, against banks in memory that are right or wrong. */
import { Effect } from "effect"
import { complaint, play } from "synod/cli/internal/demo/bank"
import type { BankProcess, Order } from "synod/cli/internal/demo/bankProcess"
import { expect } from "vitest"
import { it } from "../simulated.js"

interface Flaws {
  /** The number of the audit that finds a cent too many. */
  readonly wrongAudit?: number
  readonly hasLateDeposits?: boolean
  readonly losesDeposits?: boolean
}

const run = (accounts: number, { hasLateDeposits, losesDeposits, wrongAudit }: Flaws = {}) => {
  const balances = new Map<string, number>()
  const add = (id: string, amount: number) => balances.set(id, (balances.get(id) ?? 0) + amount).get(id)!
  let audits = 0
  const execute = (order: Order) =>
    Effect.gen(function*() {
      yield* Effect.sleep(order._tag === "Audit" ? 70 : 100)
      if (order._tag === "Deposit") return add(order.account, order.amount)
      if (order._tag === "Balance") return add(order.account, 0)
      if (order._tag === "Audit") {
        return order.accounts.reduce((sum, id) => sum + add(id, 0), ++audits === wrongAudit ? 1 : 0)
      }
      // a transaction would refuse it
      expect(order.from).not.toBe(order.to)
      add(order.from, -order.amount)
      if (hasLateDeposits) yield* Effect.sleep(50)
      if (!losesDeposits) add(order.to, order.amount)
      return order.amount
    })
  const fake: BankProcess = { pid: 1, execute, ready: Effect.void, pause: () => Effect.void, kill: Effect.void }
  const setups = ["a", "b", "c"].map((node) => ({ node, peers: {}, secret: "", directory: "" }))
  return Effect.scoped(play({ accounts, seed: 1, setups, tell: () => {} }, () => Effect.succeed({ ...fake })))
}

for (const [accounts, auditedAccounts] of [[1, 1], [5, 5], [6, 4], [100, 32]] as const) {
  it.sim(
    `a right bank of ${accounts} accounts passes`,
    { seeds: 1 },
    Effect.map(run(accounts), (report) => {
      expect(complaint(report)).toBeUndefined()
      expect(report).toMatchObject({ auditedAccounts, total: 100 * accounts })
      expect(report.audits).toBeGreaterThanOrEqual(8)
    })
  )
}

it.sim(
  "a single wrong sum fails the demo",
  { seeds: 1 },
  Effect.map(run(100, { wrongAudit: 5 }), (report) => {
    expect(complaint(report)).toBe(`1 of ${report.audits} audits found a wrong sum`)
  })
)

it.sim(
  "the auditor sees half of a transfer, although each final balance is right",
  { seeds: 1 },
  Effect.map(run(100, { hasLateDeposits: true }), (report) => {
    expect(report.wrongAccounts).toBe(0)
    expect(complaint(report)).toMatch(/audits found a wrong sum$/)
  })
)

it.sim(
  "lost deposits fail the demo",
  { seeds: 1 },
  Effect.map(run(100, { losesDeposits: true }), (report) => {
    expect(complaint(report)).toMatch(/accounts are wrong/)
  })
)
