/** The claims of the model of transactions in one commit. */
import type { Property } from "../../src/lab/model/ActionModel.js"
import { hasEnded } from "../../src/protocols/transactions/Coordinator.js"
import { type Call, places, type Setup, type System } from "./OneCommitSystem.js"
import { type Edge, hasCycle } from "./TransactionsClaims.js"

/** For each part that writes, whether the store has it. */
const effectsOf = ({ store }: System, { key, parts }: Call): ReadonlyArray<boolean> =>
  parts.flatMap(({ actor, isWrite }) => isWrite ? [store[places.indexOf(actor)]!.log.includes(key)] : [])

/** A call follows the writes that it has seen and the answers before its beginning, and precedes all other writes. */
const isStrictlySerializable = ({ calls }: Setup, { callers, store }: System): boolean => {
  const edges = store.flatMap(({ log }) => log.slice(1).map((key, i): Edge => [log[i]!, key]))
  for (const [i, { after, result }] of callers.entries()) {
    const { key } = calls[i]!
    for (const [partition, seen] of result?.seen ?? []) {
      const { log } = store[partition]!
      if (seen.some((earlier, at) => earlier !== log[at])) return false
      for (const earlier of [...after, ...seen]) edges.push([earlier, key])
      for (const later of log.slice(seen.length)) if (later !== key) edges.push([key, later])
    }
  }
  return !hasCycle(edges)
}

export const claimsOf = (setup: Setup): ReadonlyArray<Property<System>> => [
  {
    name: "all parts take effect, or none",
    kind: "always",
    reads: ["store"],
    holds: (s) => setup.calls.every((call) => new Set(effectsOf(s, call)).size <= 1)
  },
  {
    name: "a key takes effect once",
    kind: "always",
    reads: ["store"],
    holds: ({ store }) => store.every(({ log }) => new Set(log).size === log.length)
  },
  {
    name: "the store agrees with each answer",
    kind: "always",
    reads: ["store", "callers"],
    holds: (s) =>
      s.callers.every(({ result }, i) =>
        result === null || !effectsOf(s, setup.calls[i]!).includes(!result.isCommitted)
      )
  },
  {
    name: "transactions and asks are strictly serializable",
    kind: "always",
    reads: ["store", "callers"],
    holds: (s) => isStrictlySerializable(setup, s)
  },
  {
    name: "the memory of an idle actor agrees with the store",
    kind: "always",
    reads: ["store", "owners"],
    holds: ({ owners, store }) =>
      owners.every((one) =>
        hasEnded(one, store) || one.lock !== null || one.steps.length > 0 ||
        `${one.log}` === `${store[one.partition]!.log}`
      )
  },
  {
    name: "each call is answered, and no lock or attempt remains",
    kind: "eventuallyAlways",
    holds: ({ callers, owners, runs }) =>
      runs.length === 0 && callers.every(({ result }) => result !== null) && owners.every(({ lock }) => lock === null)
  },
  {
    name: "all calls succeed",
    kind: "sometimes",
    holds: ({ callers }) => callers.every(({ result }) => result?.isCommitted === true)
  }
]

/** The situations that a crash or an expulsion must bring about. */
export const recoveries: ReadonlyArray<Property<System>> = [
  {
    name: "a coordinator learns of a commit from its receipt",
    kind: "sometimes",
    holds: ({ owners }) =>
      owners.some(({ steps }) => steps.some(({ output }) => output._tag === "Receipt" && output.result !== null))
  },
  {
    name: "a locked actor learns of a commit from its rows",
    kind: "sometimes",
    holds: ({ owners, store }) =>
      owners.some(({ lock, log, partition }) =>
        lock !== null && hasEnded(lock.home, store) && store[partition]!.log.length > log.length
      )
  }
]
