/**
 * Converts errors of LMDB to errors of the storage.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { dirname } from "node:path"
import { StorageFailed } from "../../../../../storage/StorageError.js"
import { StateDamaged } from "../damage.js"
import type { Device } from "./device.js"
import { Mismatch } from "./tree.js"

const lookMillis = 1_000
/** The number of checks after which an unfinished commit counts as failed. */
const looks = 60
/** If the disk has less free space than this, a commit that takes longer than one check has failed. */
const leastBytes = 65_536

/** The names of error codes of the system and of LMDB. */
const names: ReadonlyMap<unknown, string> = new Map([[5, "EIO"], [13, "EACCES"], [28, "ENOSPC"], [-30_792, "ENOSPC"]])
/** The codes of LMDB for damaged files. */
const damages: ReadonlySet<unknown> = new Set([-30_797, -30_796, -30_794, -30_793])

const rawCodeOf = (error: unknown): unknown =>
  typeof error === "object" && error !== null && "code" in error ? error.code : undefined

const codeOf = (error: unknown): string => {
  const code = rawCodeOf(error)
  return names.get(code) ?? String(code ?? "unknown")
}

/** Returns the error of the storage for an error of an operation on a file. */
export const errorOf = (operation: string, file: string, cause: unknown): StateDamaged | StorageFailed => {
  if (cause instanceof StateDamaged) return cause
  if (cause instanceof Mismatch) return new StateDamaged({ file, offset: 0, detail: cause.message })
  if (damages.has(rawCodeOf(cause))) {
    return new StateDamaged({ file, offset: 0, detail: `LMDB reports ${String(cause)}` })
  }
  return new StorageFailed({ operation, file, code: codeOf(cause), cause })
}

const isFull = ({ freeBytes }: Device, file: string): Effect.Effect<boolean> =>
  Effect.promise(() => freeBytes(dirname(file)).then((bytes) => bytes < leastBytes, () => false))

const full = (cause?: unknown): Error => Object.assign(new Error("the disk is full", { cause }), { code: 28 })

/** Fails when a commit has taken too long. */
const watching = (device: Device, file: string): Effect.Effect<never, Error> =>
  Effect.gen(function*() {
    for (let i = 0; i < looks; i++) {
      yield* Effect.sleep(lookMillis)
      if (yield* isFull(device, file)) return yield* Effect.fail(full())
    }
    return yield* Effect.fail(Object.assign(new Error("the disk does not answer"), { code: 5 }))
  })

/** Returns the cause of an error. The package provides it as a promise, which must be handled here. */
const reasonOf = (error: unknown): Effect.Effect<unknown> => {
  if (!(error instanceof Error && "commitError" in error)) return Effect.succeed(error)
  const reason = Promise.resolve(error.commitError).catch((reason: unknown) => reason)
  return Effect.timeoutTo(Effect.promise(() => reason), {
    duration: lookMillis,
    onSuccess: (reason) => reason,
    onTimeout: () => error
  })
}

/**
 * Waits for LMDB, and returns the error if there is one. LMDB does not always answer if the disk is full or fails.
 */
export const failureOf = (device: Device, file: string, work: PromiseLike<unknown>): Promise<unknown> =>
  Effect.tryPromise({ try: () => work, catch: (error) => error }).pipe(
    Effect.raceFirst(watching(device, file)),
    Effect.as(undefined),
    Effect.catchAll((error) =>
      Effect.flatMap(
        reasonOf(error),
        (reason) => Effect.map(isFull(device, file), (isFull) => isFull ? full(reason) : reason)
      )
    ),
    Effect.runPromise
  )
