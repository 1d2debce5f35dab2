/**
 * Witnesses of 7.3.1: the distributed lock, with the files that run in production and with a
 * naive version, and the purpose of fencing tokens.
 *
 * @since 0.2.0
 */
import type { State } from "../../../protocols/lock/index.js"
import { apply, exclusive, initial, tokenOf } from "../../../protocols/lock/index.js"
import type { ActionModel } from "../../model/ActionModel.js"
import { lock } from "../checked/Lock.js"
import type { Mutant } from "../checked/LockBugs.js"
import { makeActions } from "../internal/models.js"
import type { Rules } from "./seed/Lock.js"
import { asWritten, corrected, lock as seedLock } from "./seed/Lock.js"
import type { Row, Witness } from "./Witness.js"
import { actions } from "./Witness.js"

// ---- a holder that is paused for longer than its lease

/** `read` is the value of the counter when the holder entered. */
interface Holder {
  readonly at: "out" | "in" | "over"
  readonly token: bigint
  readonly read: number
}

/** `written` has the updates that the counter confirmed. */
type Counter = {
  readonly lock: State
  readonly value: number
  readonly written: number
  readonly highest: bigint
  readonly [holder: `holder.${number}`]: Holder
}

/**
 * Two holders increment a counter under the lock: they read it with their token, and write later. A lease may end while
 * its holder is paused, and the holder does not notice. With fencing, the counter refuses a smaller token than one that
 * it has seen, like `FencedResource`.
 */
const increments = (isFenced: boolean): ActionModel<Counter> => {
  const holders = [1, 2] as const
  const reads = ["lock", "value", "written", "highest", "holder.1", "holder.2"] as const
  const about = (session: number) => ({ session, holder: "a", seq: 1, floor: 1 })
  return makeActions<Counter>({
    name: "increments under a lease",
    initial: [{
      lock: holders.reduce((state, id) => apply(state, { _tag: "Open", node: `n${id}`, lease: 1 })[0], initial),
      value: 0,
      written: 0,
      highest: 0n,
      "holder.1": { at: "out", token: 0n, read: 0 },
      "holder.2": { at: "out", token: 0n, read: 0 }
    }],
    actions: holders.flatMap((id) => {
      const slot = `holder.${id}` as const
      return [
        {
          name: `acquire and read(${id})`,
          reads,
          step: (v: Counter) => {
            if (v[slot]!.at !== "out") return []
            const [lock, { answer }] = apply(v.lock, {
              _tag: "Acquire",
              ...about(id),
              names: ["x"],
              mode: exclusive,
              isTry: true,
              maxHolds: 1
            })
            if (answer._tag !== "Granted") return []
            const token = tokenOf(answer.grants[0]!)
            return [{
              lock,
              highest: token > v.highest ? token : v.highest,
              [slot]: { at: "in", token, read: v.value }
            }]
          }
        },
        {
          name: `the lease ends(${id})`,
          reads,
          step: (v: Counter) =>
            v[slot]!.at === "in" && v.lock.sessions.has(String(id))
              ? [{ lock: apply(v.lock, { _tag: "Expire", session: id, epoch: v.lock.epoch })[0] }]
              : []
        },
        {
          name: `write and release(${id})`,
          reads,
          step: (v: Counter) => {
            const { at, read, token } = v[slot]!
            if (at !== "in") return []
            const lock = apply(v.lock, { _tag: "Release", ...about(id) })[0]
            const over = { lock, [slot]: { at: "over", token, read } }
            return [isFenced && token < v.highest ? over : { ...over, value: read + 1, written: v.written + 1 }]
          }
        }
      ]
    }),
    properties: [
      { name: "no update is lost", kind: "always", holds: ({ value, written }) => value === written },
      { name: "both write", kind: "sometimes", holds: ({ written }) => written === 2 }
    ]
  })
}

// ---- the rows

const claimed = [
  "exclusion",
  "first come, first served",
  "giving up leaves the queue",
  "the lock and its clients agree",
  "no deadlock"
]

const bounds = "3 clients, 2 of them on one node; one enters twice, each may give up; every interleaving"

const machine = (mutant?: Mutant) => lock({ clients: 3, rounds: 1, losses: 0, crashes: 0 }, mutant)

const without = (mutant: Mutant, claim: string, property: string, words: string): Witness => ({
  claim,
  bounds,
  predicted: "Violated",
  without: words,
  run: () => actions(machine(mutant), property, { exhaustive: false })
})

const seedBounds = "2 fibers of one node and 1 of another, which enter up to twice; every interleaving"

const seedLacks = (rule: keyof Rules, property: string, words: string): Witness => ({
  claim: `the naive lock: ${property}`,
  bounds: seedBounds,
  predicted: "Violated",
  without: words,
  run: () => actions(seedLock({ ...corrected, [rule]: false }), property)
})

const paused = "2 holders that each add one to a counter; a lease may end while its holder is paused"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def/Alg",
    number: "7.3.1",
    statement: "lock: exclusion, re-entrancy by count, first in first out, timeout",
    witnesses: [
      {
        claim:
          "one client holds the lock until it has released it as often as it acquired it; the first in the queue is next; a client leaves the queue after its timeout",
        bounds,
        predicted: "Holds",
        run: () => actions(machine(), claimed)
      },
      without(
        "first-release-frees",
        "a client holds the lock until it has released it as often as it acquired it",
        "the lock and its clients agree",
        "counting the acquisitions"
      ),
      without(
        "ghost-waiter",
        "a client that gives up leaves the queue",
        "giving up leaves the queue",
        "removing clients from the queue after their timeout"
      ),
      without(
        "freed-before-hand-over",
        "the client that has waited longest is next",
        "first come, first served",
        "releasing and granting the lock in one step"
      ),
      {
        claim: "a holder that is paused for longer than its lease does not overwrite the update of another client",
        bounds: paused,
        predicted: "Holds",
        run: () => actions(increments(true), ["no update is lost", "both write"])
      },
      {
        claim: "a holder that is paused for longer than its lease does not overwrite the update of another client",
        bounds: paused,
        predicted: "Violated",
        without: "fencing tokens",
        run: () => actions(increments(false), "no update is lost")
      },
      {
        claim: "the naive lock: at most one client holds the lock",
        bounds: seedBounds,
        predicted: "Violated",
        run: () => actions(seedLock(asWritten), "exclusion")
      },
      {
        claim:
          "the naive lock, with the missing rules: at most one client holds the lock, and each waiting client gets it or gives up",
        bounds: seedBounds,
        predicted: "Holds",
        run: () => actions(seedLock(corrected), ["exclusion", "no deadlock"])
      },
      seedLacks("count", "exclusion", "counting the acquisitions"),
      seedLacks("fibers", "exclusion", "an owner for each fiber"),
      seedLacks("leavesQueue", "no deadlock", "removing clients from the queue after their timeout")
    ]
  }
]
