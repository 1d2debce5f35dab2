/**
 * Converts errors of LMDB to errors of the storage.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../../../fibers/Microtask.js"
import { codeOf } from "../../../../../../storage/internal/FileSystem.js"
import { isNoRoom } from "../../../../../../storage/internal/noRoom.js"
import { StorageFailed } from "../../../../../../storage/StorageError.js"
import { StateDamaged } from "../damage.js"
import type { Device } from "./device.js"
import { Mismatch } from "./tree.js"

const lookMillis = 1_000
/** The number of checks after which an unfinished commit counts as failed. */
const looks = 60
/** How long a test for room may take after a failure. */
const probeMillis = 5_000

/** The code of LMDB for a map that cannot grow. */
const mapFull = -30_792
/** The codes of LMDB for damaged files. */
const damages: ReadonlySet<unknown> = new Set([-30_797, -30_796, -30_794, -30_793])

const rawCodeOf = (error: unknown): unknown =>
  typeof error === "object" && error !== null && "code" in error ? error.code : undefined

/** Returns the error of the storage for an error of an operation on a file. */
export const errorOf = (operation: string, file: string, cause: unknown): StateDamaged | StorageFailed => {
  if (cause instanceof StateDamaged) return cause
  if (cause instanceof Mismatch) return new StateDamaged({ file, offset: 0, detail: cause.message })
  if (damages.has(rawCodeOf(cause))) {
    return new StateDamaged({ file, offset: 0, detail: `LMDB reports ${String(cause)}` })
  }
  return new StorageFailed({ operation, file, code: rawCodeOf(cause) === mapFull ? "ENOSPC" : codeOf(cause), cause })
}

/** Fails if the file cannot grow. */
const expectRoom = (device: Device, file: string, cause?: unknown): Effect.Effect<void, Error> =>
  Effect.flatMap(
    Effect.promise(() => device.lackOfRoom(file)),
    (code) => code === undefined ? Effect.void : Effect.fail(noRoom(code, cause))
  )

export const noRoom = (code: string, cause?: unknown): Error =>
  Object.assign(new Error("the disk is full", { cause }), { code })

/** Fails when a commit has taken too long, or takes long on a full disk. */
const watching = (device: Device, file: string): Effect.Effect<never, Error> =>
  Effect.gen(function*() {
    yield* Effect.sleep(lookMillis)
    const patience = Effect.gen(function*() {
      for (let i = 1; i < looks; i++) yield* Effect.sleep(lookMillis)
      return yield* Effect.fail(Object.assign(new Error("the disk does not answer"), { code: "EIO" }))
    })
    // the test for room may hang as the commit does
    const probes = Microtask.forever(Effect.andThen(expectRoom(device, file), Effect.sleep(lookMillis)))
    return yield* Effect.raceFirst(probes, patience)
  })

/** LMDB reports a write that found room for only a part of its bytes as `EIO`. So the disk is asked. */
const explained = (device: Device, file: string, reason: unknown): Effect.Effect<unknown> =>
  isNoRoom(codeOf(reason)) ? Effect.succeed(reason) : Effect.match(
    Effect.timeoutOption(expectRoom(device, file, reason), probeMillis),
    { onFailure: (full) => full, onSuccess: () => reason }
  )

/** Returns the cause of an error. The package provides it as a promise, which must be handled here. */
const reasonOf = (error: unknown): Effect.Effect<unknown> => {
  if (!(error instanceof Error && "commitError" in error)) return Effect.succeed(error)
  const reason = Promise.resolve(error.commitError).catch((reason: unknown) => reason)
  return Effect.timeoutOrElse(Effect.promise(() => reason), {
    duration: lookMillis,
    orElse: () => Effect.succeed(error)
  })
}

/**
 * Waits for LMDB, and returns the error if there is one. LMDB does not always answer if the disk is full or fails.
 */
export const failureOf = (device: Device, file: string, work: PromiseLike<unknown>): Promise<unknown> =>
  Effect.tryPromise({ try: () => work, catch: (error) => error }).pipe(
    Effect.raceFirst(watching(device, file)),
    Effect.as(undefined),
    Effect.catch((error) => Effect.flatMap(reasonOf(error), (reason) => explained(device, file, reason))),
    Effect.runPromise
  )
