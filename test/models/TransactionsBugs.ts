/** Planted bugs of transactions: in a rule of the protocol, or in a duty of its driver. */
import { PersistentMap } from "../../src/core/PersistentMap.js"
import type { Code } from "./TransactionsSystem.js"

export const mutants = {
  "unsorted-parts": "the actors are locked in the caller's order",
  "lock-in-memory": "a new owner does not have the locks of its predecessor",
  "lock-times-out": "a locked actor drops its draft and unlocks when the verdict is late",
  "audit-without-locks": "a part that only reads does not lock its actor",
  "read-past-lock": "a locked actor answers a message that only reads",
  "announce-early": "a verdict is announced before its commit",
  "unconfirmed-repetition": "a notice that changes nothing is acknowledged without a commit",
  "finish-first": "the record hears the verdict without waiting for the locked actors",
  "settle-any-attempt": "a Settle ends the lock of any attempt",
  "finish-any-attempt": "a Finish ends any attempt of its record",
  "begin-again": "a repeated call begins an attempt although one is running",
  "forget-early": "a verdict is deleted before the record has acknowledged it"
} as const

export const planted = (code: Code, mutant: keyof typeof mutants | undefined): Code => {
  switch (mutant) {
    case "unsorted-parts":
      return {
        ...code,
        begin: (notes, attempt, parts, client) => {
          const transition = code.begin(notes, attempt, parts, client)
          return transition && { ...transition, prepare: { ...transition.prepare!, parts } }
        }
      }
    case "lock-in-memory":
      return { ...code, load: (notes) => ({ ...notes, locks: PersistentMap.empty() }) }
    case "lock-times-out":
      return { ...code, unlocksOnTimeout: true }
    case "audit-without-locks":
      return {
        ...code,
        prepare: (received, answer, draft, hasWrites) => {
          const transition = code.prepare(received, answer, draft, hasWrites)
          return hasWrites ? transition : { ...transition, change: { ...transition.change, note: undefined } }
        }
      }
    case "read-past-lock":
      return { ...code, waitsForLock: ({ amount }) => amount !== null }
    case "announce-early":
      return { ...code, announcesAt: "submission" }
    case "unconfirmed-repetition":
      return { ...code, needsCommit: ({ change }) => change !== undefined }
    case "finish-first":
      return {
        ...code,
        noticesOf: (one) => [one.unsettled, []].flatMap((unsettled) => code.noticesOf({ ...one, unsettled }))
      }
    case "settle-any-attempt":
      return {
        ...code,
        settle: (notes, notice) => code.settle(notes, { ...notice, id: notes.locks.get(notice.actor)?.id ?? notice.id })
      }
    case "finish-any-attempt":
      return {
        ...code,
        finish: (notes, notice) =>
          code.finish(notes, { ...notice, id: notes.records.get(notice.record)?.running ?? notice.id })
      }
    case "begin-again":
      return { ...code, begin: (notes, ...rest) => code.begin({ ...notes, records: PersistentMap.empty() }, ...rest) }
    case "forget-early":
      return { ...code, isOver: (left) => left === undefined || left.unsettled.length === 0 }
    case undefined:
      return code
  }
}
