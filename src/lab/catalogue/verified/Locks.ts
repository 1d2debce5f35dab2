/**
 * Verifies Peterson's algorithm, the lock around a counter, and the lock machine of `DistributedLock` against the lock
 * pack. Their faults are actions of the models, and the rows differ in the number of these.
 */
import { each } from "../../model/Fairness.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { Bounds } from "../checked/Lock.js"
import { build, lockEntry } from "../checked/Lock.js"
import type { Mutant as MachineMutant } from "../checked/LockBugs.js"
import * as Lock from "../packs/Lock.js"
import { actions } from "../packs/Rows.js"
import type { LockMutant, Variables as Threads } from "../published/Increment.js"
import { incrementEntries, incrementLock } from "../published/Increment.js"
import type { Mutant, Variables } from "../published/Peterson.js"
import { peterson, petersonEntry } from "../published/Peterson.js"
import { atoms } from "../published/Quorums.js"

/** Peterson's algorithm. A process waits after it has announced that it wants to enter and given the turn away. */
export const petersonSubject: Subject = {
  name: "peterson",
  summary: "mutual exclusion of two processes",
  pack: Lock.pack,
  mutants: petersonEntry.mutants,
  rows: (mutant) => [
    actions(
      peterson(mutant as Mutant | undefined), // the verifier has checked the name
      Lock.claims<Variables>({
        clients: ["p1", "p2"],
        isWaiting: (v, client) => ["a2", "a3"].includes(v[`process.${client}`]?.at ?? ""),
        isHolding: (v, client) => ["cs", "a4"].includes(v[`process.${client}`]?.at ?? "")
      })
    )
  ]
}

/** Threads that each take the lock once. Each thread makes progress. */
export const incrementLockSubject: Subject = {
  name: "increment-lock",
  summary: "threads that each increment a counter once under a lock",
  pack: Lock.pack,
  mutants: incrementEntries[1]!.mutants,
  rows: (mutant) =>
    [2, 3].map((threads): Row => {
      const model = incrementLock(threads, mutant as LockMutant | undefined)
      return actions(
        { ...model, fairness: each("weak", model.actions.map(({ name }) => name)) },
        Lock.claims<Threads>({
          clients: atoms("t", threads),
          isWaiting: (v, client) => v[`thread.${client}`]?.at === 0,
          isHolding: (v, client) => {
            const at = v[`thread.${client}`]?.at ?? 0
            return at >= 1 && at < 4
          }
        }),
        { setting: `${threads} threads` }
      )
    })
}

/** The production machine, with only the claims of the pack. */
export const lockSubject: Subject = {
  name: "lock",
  summary: "the replicated lock machine: clients re-enter, give up and crash",
  pack: Lock.pack,
  mutants: lockEntry.mutants,
  rows: (mutant) => {
    const row = (setting: string, bounds: Bounds): Row => {
      const { claims, model } = build(bounds, mutant as MachineMutant | undefined) // as above
      return actions(model, claims, { setting })
    }
    return [
      row("3 clients", { clients: 3, rounds: 1, losses: 0, crashes: 0 }),
      row("2 clients, twice, 1 lost answer", { clients: 2, rounds: 2, losses: 1, crashes: 0 }),
      row("3 clients, 1 node that restarts", { clients: 3, rounds: 1, losses: 0, crashes: 1 })
    ]
  }
}
