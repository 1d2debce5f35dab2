/**
 * Refuses a write to a key that is a claim, because it would take the lock from its holder. A client may delete a claim.
 *
 * A member checks its own copy of the store, so that other writes wait for nothing. If it has not seen the claim yet,
 * the write replaces the claim with an ordinary key, and the holder loses the lock.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { entryOf } from "../../protocols/key-value/Entries.js"
import type { Store } from "../../protocols/key-value/KeyValue.js"
import { claimType } from "../../services/internal/key-value/claimMarks.js"
import type { KeyValueService, Transaction } from "../../services/KeyValue.js"
import { Unavailable } from "../../services/ReplicatedStateMachine.js"

/** Returns the store for the routes that write ordinary keys. */
export const guardClaims = (store: KeyValueService): KeyValueService => {
  const { replica } = store

  /** Calls back synchronously unless this member knows a claim among the keys. So writes keep their order. */
  const check = (keys: ReadonlyArray<string>, onDone: (outcome: Exit.Exit<void, Unavailable>) => void): void => {
    const claimIn = (data: Store) => keys.find((key) => entryOf(data, key)?.contentType === claimType)
    let isSuspect = false
    replica.unsafeRead(claimIn, (found) => isSuspect = Exit.isSuccess(found) && found.value !== undefined, "stale")
    if (!isSuspect) return onDone(Exit.void)
    // the claim may have ended at another member
    replica.unsafeRead(
      claimIn,
      (found) => onDone(Exit.flatMap(found, (key) => key === undefined ? Exit.void : Exit.fail(claimed(key))))
    )
  }

  const guarded = <A, E>(
    puts: ReadonlyArray<{ readonly key: string; readonly contentType?: string | undefined }>,
    write: () => Effect.Effect<A, E>
  ): Effect.Effect<A, E | Unavailable> => {
    const numbered = puts.filter(({ key }) => isNumbered(key))
    if (numbered.length === 0) return write()
    if (numbered.some(({ contentType }) => contentType === claimType)) return Effect.fail(reserved)
    const keys = numbered.map(({ key }) => key)
    return Effect.flatMap(Effect.async<void, Unavailable>((resume) => check(keys, resume)), write)
  }

  return {
    ...store,
    put: (key, ...rest) => guarded([{ key }], () => store.put(key, ...rest)),
    compareAndSet: (key, ...rest) => guarded([{ key }], () => store.compareAndSet(key, ...rest)),
    putBytes: (key, content, options) => guarded([{ ...content, key }], () => store.putBytes(key, content, options)),
    transact: (transaction, options) => guarded(putsOf(transaction), () => store.transact(transaction, options)),
    replica: {
      ...replica,
      unsafePropose: (command, onDone, timeoutMillis) =>
        (command._tag === "Put" || command._tag === "CompareAndSet") && isNumbered(command.key)
          ? check([command.key], (outcome) =>
            Exit.isSuccess(outcome)
              ? replica.unsafePropose(command, onDone, timeoutMillis)
              : onDone(Exit.failCause(outcome.cause)))
          : replica.unsafePropose(command, onDone, timeoutMillis)
    }
  }
}

const isNumbered = (key: string): boolean => /\/[1-9]\d{0,15}$/.test(key)

const putsOf = ({ failure = [], success = [] }: Transaction) =>
  [...success, ...failure].filter((one) => one._tag === "Put")

const claimed = (key: string) =>
  new Unavailable({
    reason: "Unsupported",
    detail: `${JSON.stringify(key)} is a claim to a lock: write it after the lock is released, or rename the lock`
  })

const reserved = new Unavailable({ reason: "Unsupported", detail: `only claims have the content type ${claimType}` })
