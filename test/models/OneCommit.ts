/**
 * Transactions in one commit, over up to three actors: `npm run model oneCommit`.
 *
 * The model leaves out actors that share a partition, reads that lag, timeouts, a full store, and keys that expire.
 */
import type { Action, ActionModel } from "../../src/lab/model/ActionModel.js"
import { actionEntry, type Entry, whole, word } from "../../src/lab/model/Entry.js"
import { together } from "../../src/lab/model/Fairness.js"
import { hasEnded } from "../../src/protocols/transactions/Coordinator.js"
import { claimsOf, recoveries } from "./OneCommitClaims.js"
import * as System from "./OneCommitSystem.js"
import { type Call, mutants, type Owner, places, type Setup } from "./OneCommitSystem.js"

const faults = {
  crashes: whole("how often an owner loses its memory, while its batch may still reach the store", 1, 0, 3),
  handovers: whole("how often an owner commits its steps, turns waiting parts away, and closes", 0, 0, 3),
  expulsions: whole("how often a partition gets a new owner while the former one goes on", 0, 0, 2),
  failures: whole("how often the handler of a part fails", 0, 0, 2),
  copies: whole("maximum number of batches that reach the store again, at any time", 0, 0, 2)
}

type Budgets = Readonly<Record<keyof typeof faults, number>>
type Variables = System.System & { readonly faults: Budgets }
type Next = (s: Variables) => ReadonlyArray<System.System>

const callOf = (key: string, uses: Readonly<Record<string, "read" | "write">>): Call => ({
  key,
  parts: Object.entries(uses).map(([actor, use], position) => (
    { actor, position, isHot: actor === "fees", isWrite: use === "write" }
  ))
})

const transfer = callOf("x", { ann: "write", tom: "write" })

const workloads = {
  transfers: [transfer, callOf("y", { tom: "write", ann: "write" })],
  audit: [transfer, callOf("s", { tom: "read", ann: "read" })],
  skew: [callOf("x", { ann: "read", tom: "write" }), callOf("y", { ann: "write", tom: "read" })],
  writes: [transfer, callOf("v", { ann: "write" }), callOf("w", { tom: "write" })],
  reads: [transfer, callOf("q", { tom: "read" }), callOf("r", { ann: "read" })],
  key: [transfer, transfer],
  purchase: [callOf("p", { tom: "write", fees: "write", ann: "write" })]
}

const reads = ["store", "receipts", "owners", "runs", "requests", "unlocks", "late", "callers", "faults"] as const

/** `work` must happen in the end, and `accidents` need not. */
const actionsOf = (setup: Setup, budgets: Budgets) => {
  const [work, accidents]: [Array<Action<Variables>>, Array<Action<Variables>>] = [[], []]
  const action = (name: string, next: Next): Action<Variables> => ({
    name,
    reads,
    step: (s) => next(s).filter((after) => after !== s).map((after) => System.pruned(setup, after))
  })
  const must = (name: string, next: Next) => work.push(action(name, next))
  const may = (name: string, next: Next) => accidents.push(action(name, next))
  const fault = (kind: keyof Budgets, name: string, next: Next) =>
    budgets[kind] > 0 &&
    may(name, (s) => s.faults[kind] === 0 ? [] : next({ ...s, faults: { ...s.faults, [kind]: s.faults[kind] - 1 } }))

  setup.calls.forEach(({ key }, i) => must(`call ${i + 1} (${key}) is handled`, (s) => System.handleCall(setup, s, i)))
  may("a late batch arrives", (s) => s.late.flatMap((batch) => System.write(setup, s, batch) ?? []))
  for (const [partition, place] of places.entries()) {
    if (partition > 0 && !setup.calls.some(({ parts }) => parts.some(({ actor }) => actor === place))) continue
    const each = (next: (s: Variables, owner: Owner) => ReturnType<Next>): Next => (s) =>
      s.owners.flatMap((owner) => owner.partition === partition ? next(s, owner) : [])
    const by = (next: typeof System.commit) => each((s, owner) => next(setup, s, owner))
    const isOwned = (s: Variables) => s.owners.some((one) => one.partition === partition && !hasEnded(one, s.store))
    if (partition === 0) {
      must("the coordinator gives an epoch up", by(System.giveUp))
      must("the coordinator reads a receipt", by(System.readReceipt))
    } else {
      must(`${place} runs a part`, by(System.runPart))
      must(`${place} gets an Unlock`, by(System.receiveUnlock))
      must(`${place} reads its own rows`, by(System.readOwnRows))
      fault("failures", `a part fails at ${place}`, each((s, owner) => System.runPart(setup, s, owner, true)))
      if (setup.mutant === "lock-times-out") may(`${place} unlocks`, each((s, one) => [System.unlock(s, one, false)]))
    }
    must(`${place} gets the verdict on a batch`, by(System.commit))
    must(`${place} gets a new owner`, (s) => isOwned(s) ? [] : [System.claim(s, partition)])
    must(`a former owner of ${place} stops`, each((s, one) => hasEnded(one, s.store) ? [System.close(s, one)] : []))
    may(
      `the store writes a batch of ${place}`,
      each((s, { steps }) => steps.slice(0, 1).flatMap(({ batch }) => System.write(setup, s, batch) ?? []))
    )
    fault("crashes", `the owner of ${place} crashes`, each((s, one) => [System.close(System.copyBatch(s, one), one)]))
    fault("expulsions", `the owner of ${place} is expelled`, (s) => isOwned(s) ? [System.claim(s, partition)] : [])
    fault(
      "handovers",
      `${place} is handed over`,
      each((s, one) => one.steps.length > 0 ? [] : [System.handOver(setup, s, one)])
    )
    fault(
      "copies",
      `${place} repeats a batch`,
      each((s, one) => one.steps.length > 0 ? [System.copyBatch(s, one)] : [])
    )
  }
  return { work, accidents }
}

/** For the catalogue. */
export const oneCommitEntry: Entry = actionEntry({
  name: "one-commit",
  summary: "transactions over durable actors in one commit: locks in memory, and epochs as fences",
  elsewhere: "the code that runs in production",
  parameters: {
    workload: word(
      "two opposite transfers; a transfer and an audit; two transactions that each read what the other writes; a transfer " +
        "and two ordinary writes; a transfer and two reads; two calls with one key; a purchase with a hot account",
      ["transfers", "audit", "skew", "writes", "reads", "key", "purchase"]
    ),
    ...faults
  },
  mutants,
  bounds: {
    "early-vote": { workload: "writes", crashes: 0 },
    "lock-times-out": { crashes: 0 },
    "unconfirmed-receipt": { workload: "purchase", crashes: 0, expulsions: 1, failures: 1 },
    "unconfirmed-refusal": { workload: "writes", crashes: 0, failures: 1 },
    "unlock-any-attempt": { crashes: 0, expulsions: 1 }
  }
}, ({ workload, ...budgets }, mutant): ActionModel<Variables> => {
  const setup: Setup = { calls: workloads[workload], mutant }
  const { accidents, work } = actionsOf(setup, budgets)
  return {
    name: "one-commit",
    strict: false, // a budget of 0 turns its action off
    initial: [{ ...System.initial(setup), faults: budgets }],
    actions: [...work, ...accidents],
    properties: [...claimsOf(setup), ...budgets.crashes + budgets.expulsions > 0 ? recoveries : []],
    fairness: together("weak", work.map(({ name }) => name))
  }
})
