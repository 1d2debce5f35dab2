/**
 * Refuses to write or delete a key that is a claim, because that would take the lock from its holder.
 *
 * Only lease N can claim the key `name/N`. If that lease may exist, the write becomes a transaction that compares the
 * lease of the key. So the log decides, also at a member that lags, and the write waits for nothing.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Entry, EntryStore } from "../../protocols/key-value/Entries.js"
import type { Command, Result, Store } from "../../protocols/key-value/KeyValue.js"
import type { Compare } from "../../protocols/key-value/Transaction.js"
import { Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import { claimType } from "../../services/key-value/internal/claimMarks.js"
import { firstKeyOf } from "../../services/key-value/internal/commandCodecs.js"
import { type KeyValueService, make, type Transaction } from "../../services/key-value/KeyValue.js"

type Write = Exclude<Command, { readonly _tag: "Lease" }>

/** The number of a lease is a revision. Keys with far greater numbers, such as times, get no guard. */
const maxLag = 1_048_576

/** How often a transaction in two steps begins again, if other writes come between them. */
const maxAttempts = 16

/** Returns the store for the routes that write ordinary keys. */
export const guardClaims = (store: KeyValueService): KeyValueService => {
  const { replica } = store

  const suspects = (keys: ReadonlyArray<string>): ReadonlyArray<string> => {
    let found: ReadonlyArray<string> = []
    replica.unsafeRead(
      (data, revision) => found = keys.filter((key) => mayBeClaim(data, revision, key)),
      () => {},
      "stale"
    )
    return found
  }

  const proposeWith = (keys: ReadonlyArray<string>): typeof replica.propose => (command, options) => {
    const write = command as Write // only writes have suspects
    const plain = () => replica.propose(write, options)
    if (write._tag === "Transact" && write.failure?.some(({ _tag }) => _tag !== "Get") === true) {
      return inTwoSteps(write, (step) => proposeWith(keys)(step, options), maxAttempts)
    }
    return Effect.flatMap(
      replica.propose(guardOf(write, keys), options),
      (result) => outcomeOf(write, keys, result) ?? plain()
    )
  }

  const guarded = <A, E>(
    changed: ReadonlyArray<{ readonly key: string; readonly contentType?: string | undefined }>,
    write: (through: KeyValueService) => Effect.Effect<A, E>
  ): Effect.Effect<A, E | Unavailable> => {
    const numbered = changed.filter(({ key }) => isNumbered(key))
    if (numbered.length === 0) return write(store)
    if (numbered.some(({ contentType }) => contentType === claimType)) return Effect.fail(reserved)
    return Effect.suspend(() => {
      const keys = suspects(numbered.map(({ key }) => key))
      return write(keys.length === 0 ? store : make({ ...replica, propose: proposeWith(keys) }))
    })
  }

  const unsafePropose: typeof replica.unsafePropose = (command, onDone, timeoutMillis) => {
    if (command._tag === "Transact" || command._tag === "Lease" || !isNumbered(command.key)) {
      return replica.unsafePropose(command, onDone, timeoutMillis)
    }
    const keys = suspects([command.key])
    if (keys.length === 0) return replica.unsafePropose(command, onDone, timeoutMillis)
    replica.unsafePropose(guardOf(command, keys), (exit) => {
      const outcome = Exit.isSuccess(exit) ? outcomeOf(command, keys, exit.value) : exit
      if (outcome === undefined) replica.unsafePropose(command, onDone, timeoutMillis)
      else onDone(outcome)
    }, timeoutMillis)
  }

  return {
    ...store,
    put: (key, ...rest) => guarded([{ key }], ({ put }) => put(key, ...rest)),
    delete: (key, options) => guarded([{ key }], (through) => through.delete(key, options)),
    compareAndSet: (key, ...rest) => guarded([{ key }], ({ compareAndSet }) => compareAndSet(key, ...rest)),
    putBytes: (key, content, options) =>
      guarded([{ ...content, key }], ({ putBytes }) => putBytes(key, content, options)),
    transact: (transaction, options) =>
      guarded(changesOf(transaction), ({ transact }) => transact(transaction, options)),
    replica: { ...replica, unsafePropose }
  }
}

/**
 * Executes a transaction that writes if its comparisons fail. The guard needs that branch, so the first step only reads
 * the compared keys there. The second step writes if they have not changed since.
 */
const inTwoSteps = <E>(
  write: Transaction,
  propose: (step: Command) => Effect.Effect<Result, E>,
  attempts: number
): Effect.Effect<Result, E | Unavailable> =>
  Effect.gen(function*() {
    const { compare = [], failure, success } = write
    const reads = [...new Set(compare.map(({ key }) => key))].map((key) => ({ _tag: "Get", key } as const))
    const first = yield* propose(commandOf({ compare, success, failure: reads }))
    if (typeof first.transacted !== "object" || first.transacted.succeeded) return first

    const unchanged = first.transacted.results.map((done): Compare => (
      { key: done.key, target: "modRevision", value: done._tag === "Get" ? done.entry?.modRevision ?? 0 : 0 }
    ))
    const second = yield* propose(commandOf({ compare: unchanged, success: failure }))
    const { transacted } = second
    if (typeof transacted !== "object") return second
    if (transacted.succeeded) return { ...second, transacted: { ...transacted, succeeded: false } }
    if (attempts > 1) return yield* inTwoSteps(write, propose, attempts - 1)
    return yield* new Unavailable({ reason: "Overloaded" })
  })

const commandOf = (transaction: Transaction): Command => ({
  _tag: "Transact",
  key: firstKeyOf(transaction),
  ...transaction
})

const isNumbered = (key: string): boolean => /\/[1-9]\d{0,15}$/.test(key)

const leaseOf = (key: string): number => Number(key.slice(key.lastIndexOf("/") + 1))

/** A store that does not count has no leases, and a transaction would make it count. */
const mayBeClaim = (data: Store, revision: number, key: string): boolean => {
  if (!(data instanceof EntryStore)) return false
  const [entry, lease] = [data.entry(key), leaseOf(key)]
  if (entry?.contentType === claimType) return true
  return lease > revision ? lease - revision <= maxLag && data.counts : data.lease(lease) !== undefined
}

const transactionOf = (write: Write): Transaction => {
  if (write._tag === "Transact") return write
  if (write._tag === "Put" || write._tag === "Delete") return { success: [write] }
  const { from, key, to } = write
  return {
    compare: [from === undefined ? { key, target: "version", value: 0 } : { key, target: "value", value: from }],
    success: [{ _tag: "Put", key, value: to }]
  }
}

/** Returns a command that executes a write unless one of the keys has the lease of its name. Then it reads them. */
const guardOf = (write: Write, keys: ReadonlyArray<string>): Command => {
  const { compare = [], failure = [], success } = transactionOf(write)
  return commandOf({
    compare: [...compare, ...keys.map((key) => ({ key, target: "lease", is: "!=", value: leaseOf(key) } as const))],
    success,
    failure: [...failure, ...keys.map((key) => ({ _tag: "Get", key } as const))]
  })
}

/** Returns the outcome of a write from that of its guard, or undefined if an ordinary key has stopped it. */
const outcomeOf = (
  write: Write,
  keys: ReadonlyArray<string>,
  result: Result
): Exit.Exit<Result, Unavailable> | undefined => {
  const { transacted } = result
  if (typeof transacted !== "object") return write._tag === "Transact" ? Exit.succeed(result) : undefined
  if (transacted.succeeded) {
    const [done] = transacted.results
    if (write._tag === "Delete") {
      return Exit.succeed({ applied: done?._tag === "Delete" && done.existed, previous: undefined })
    }
    return Exit.succeed(write._tag === "CompareAndSet" ? { applied: true, previous: write.from } : result)
  }
  const entries = transacted.results.slice(-keys.length).map((one) => one._tag === "Get" ? one.entry : undefined)
  if (entries.some((entry) => entry !== undefined && entry.lease === leaseOf(entry.key))) return refusalOf(entries)
  const results = transacted.results.slice(0, -keys.length)
  return Exit.succeed({ applied: false, previous: entries[0]?.value, transacted: { ...transacted, results } })
}

const refusalOf = (entries: ReadonlyArray<Entry | undefined>): Exit.Exit<never, Unavailable> | undefined => {
  const claim = entries.find((entry) => entry?.contentType === claimType)
  return claim && Exit.fail(claimed(claim.key))
}

const changesOf = ({ failure = [], success = [] }: Transaction) =>
  [...success, ...failure].filter((one) => one._tag !== "Get")

const claimed = (key: string) =>
  new Unavailable({
    reason: "Unsupported",
    detail: `${JSON.stringify(key)} is a claim to a lock: release the lock first, or use another key`
  })

const reserved = new Unavailable({ reason: "Unsupported", detail: `only claims have the content type ${claimType}` })
