/**
 * Limits the values that the commands in flight will return. A comparison of a few bytes can find a value of 1 MiB, and
 * a store on disk copies it for each of them at every member.
 *
 * A member estimates the sizes from its own copy of the store, and from the writes that it has in flight.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"

const maxCharacters = 33_554_432

/** The store refuses a transaction that reads more. */
const maxPerCommand = 2_097_152

/** Shorter values in flight are not remembered. */
const longCharacters = 4_096

const overloaded = new Unavailable({
  reason: "Overloaded",
  detail: "the commands in flight read too many large values"
})

/** Returns the store for the routes that compare and transact. */
export const guardResults = (store: KeyValueService): KeyValueService => {
  const { replica } = store
  let reserved = 0
  /** The keys with long values in flight: their number, and the greatest length. */
  const writing = new Map<string, { count: number; length: number }>()

  /** Reserves room for the values of keys. Returns its size, or `undefined` if they do not fit. */
  const reserve = (keys: ReadonlyArray<string>): number | undefined => {
    let size = 0
    replica.unsafeRead(
      (data) => keys.reduce((sum, key) => sum + Math.max(data.get(key)?.length ?? 0, writing.get(key)?.length ?? 0), 0),
      (found) => size = Exit.isSuccess(found) ? Math.min(found.value, maxPerCommand) : 0,
      "stale"
    )
    if (size <= longCharacters) return 0
    if (reserved + size > maxCharacters) return undefined
    reserved += size
    return size
  }

  /** Remembers a long value until the returned function is called. */
  const remember = (key: string, { length }: string): () => void => {
    const known = writing.get(key) ?? { count: 0, length }
    writing.set(key, known)
    known.count++
    known.length = Math.max(known.length, length)
    return () => --known.count === 0 && writing.delete(key)
  }

  const guarded = <A, E>(keys: ReadonlyArray<string>, command: () => Effect.Effect<A, E>) =>
    keys.length === 0 ? command() : Effect.acquireUseRelease(
      Effect.sync(() => reserve(keys)),
      (size): Effect.Effect<A, E | Unavailable> => size === undefined ? Effect.fail(overloaded) : command(),
      (size = 0) => Effect.sync(() => reserved -= size)
    )

  const unsafePropose: typeof replica.unsafePropose = (command, onDone, timeoutMillis) => {
    const size = command._tag === "CompareAndSet" ? reserve([command.key]) : 0
    if (size === undefined) return onDone(Exit.fail(overloaded))
    const value = command._tag === "Put" ? command.value : command._tag === "CompareAndSet" ? command.to : ""
    const forget = value.length > longCharacters ? remember(command.key, value) : undefined
    if (size === 0 && forget === undefined) return replica.unsafePropose(command, onDone, timeoutMillis)
    replica.unsafePropose(command, (outcome) => {
      reserved -= size
      forget?.()
      onDone(outcome)
    }, timeoutMillis)
  }

  return {
    ...store,
    compareAndSet: (key, ...rest) => guarded([key], () => store.compareAndSet(key, ...rest)),
    transact: (transaction, options) => {
      const { failure = [], success = [] } = transaction
      const keys = [...success, ...failure].flatMap(({ _tag, key }) => _tag === "Get" ? [key] : [])
      return guarded(keys, () => store.transact(transaction, options))
    },
    replica: { ...replica, unsafePropose }
  }
}
