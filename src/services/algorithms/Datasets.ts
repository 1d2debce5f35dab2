/**
 * Named byte arrays that all nodes of a bulk job can read and write: in the memory of one process, or in files that all
 * nodes see.
 *
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as fsp from "node:fs/promises"
import { replaceFile } from "./internal/sort/replaceFile.js"

/**
 * A dataset could not be read or written. `code` is the system's error code, such as ENOENT or ENOSPC.
 *
 * @since 0.1.0
 * @category errors
 */
export class DatasetError extends Data.TaggedError("DatasetError")<{ readonly name: string; readonly code: string }> {
  override get message(): string {
    return `${this.name}: ${this.code}`
  }
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Datasets {
  /** Returns the size in bytes. */
  readonly size: (name: string) => Effect.Effect<number, DatasetError>
  /**
   * Returns exactly these bytes. They must not be changed, and start at a multiple of 8 in their buffer. Fails with the
   * code EOF if the dataset is too short. The bytes may be written into `room`, which must be large enough. A job with
   * many reads can pass the same array each time.
   */
  readonly read: (
    name: string,
    at: number,
    length: number,
    room?: Uint8Array
  ) => Effect.Effect<Uint8Array, DatasetError>
  /**
   * Changes the size of a dataset, and keeps its content. Creates the dataset if it does not exist. It is idempotent.
   */
  readonly allocate: (name: string, bytes: number) => Effect.Effect<void, DatasetError>
  readonly write: (name: string, at: number, bytes: Uint8Array) => Effect.Effect<void, DatasetError>
  /**
   * Renames a dataset, and atomically replaces another one with the new name. A replaced file keeps its mode, its owner
   * and its symbolic links.
   */
  readonly rename: (from: string, to: string) => Effect.Effect<void, DatasetError>
  /** Succeeds if the dataset does not exist. */
  readonly remove: (name: string) => Effect.Effect<void>
}

/**
 * Creates datasets in the memory of this process.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Datasets } from "synod"
 *
 * const datasets = Datasets.memory([["numbers", new Uint8Array(new Float64Array([3, 1, 2]).buffer)]])
 * const program = Effect.gen(function*() {
 *   const bytes = yield* datasets.read("numbers", 8, 16) // the second and the third number
 *   return new Float64Array(bytes.buffer, bytes.byteOffset, 2)
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const memory = (initial: Iterable<readonly [string, Uint8Array]> = []): Datasets => {
  const held = new Map(initial)
  /** The larger arrays behind datasets that have grown, so that appending takes constant time for each byte. */
  const rooms = new WeakMap<Uint8Array, Uint8Array>()
  const find = (name: string): Effect.Effect<Uint8Array, DatasetError> =>
    Effect.suspend(() => {
      const bytes = held.get(name)
      return bytes === undefined ? Effect.fail(new DatasetError({ name, code: "ENOENT" })) : Effect.succeed(bytes)
    })
  const allocate = (name: string, length: number): void => {
    const before = held.get(name)
    if (before?.length === length) return
    let room = before === undefined ? undefined : rooms.get(before) ?? before
    if (room === undefined || room.length < length) {
      const larger = new Uint8Array(room === undefined ? length : Math.max(length, 2 * room.length))
      if (before !== undefined) larger.set(before)
      room = larger
    }
    const bytes = room.subarray(0, length)
    rooms.set(bytes, room)
    held.set(name, bytes)
  }
  return {
    size: (name) => Effect.map(find(name), ({ length }) => length),
    read: (name, at, length) =>
      Effect.flatMap(find(name), (bytes) => {
        if (at + length > bytes.length) return Effect.fail(new DatasetError({ name, code: "EOF" }))
        const part = bytes.subarray(at, at + length)
        return Effect.succeed(part.byteOffset % 8 === 0 ? part : new Uint8Array(part))
      }),
    allocate: (name, bytes) => Effect.sync(() => allocate(name, bytes)),
    write: (name, at, bytes) => Effect.map(find(name), (all) => all.set(bytes, at)),
    rename: (from, to) =>
      Effect.map(find(from), (bytes) => {
        held.delete(from)
        held.set(to, bytes)
      }),
    remove: (name) => Effect.sync(() => void held.delete(name))
  }
}

/**
 * Datasets in files. Their names are paths. Each call opens and closes the file, so the calls should transfer large
 * pieces.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Datasets } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   yield* Datasets.files.allocate("/shared/numbers.f64", 16)
 *   yield* Datasets.files.write("/shared/numbers.f64", 8, new Uint8Array(new Float64Array([2.5]).buffer))
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const files: Datasets = {
  size: (name) => attempt(name, async () => (await fsp.stat(name)).size),
  read: (name, at, length, room) =>
    Effect.filterOrFail(
      withFile(name, "r", async (file) => {
        const bytes = room?.subarray(0, length) ?? new Uint8Array(length)
        let done = 0
        while (done < length) {
          const { bytesRead } = await file.read(bytes, done, Math.min(length - done, mostAtOnce), at + done)
          if (bytesRead === 0) return undefined
          done += bytesRead
        }
        return bytes
      }),
      (bytes) => bytes !== undefined,
      () => new DatasetError({ name, code: "EOF" })
    ),
  // opened for appending, which makes the file and never shortens it; a `remove` after an interruption must find it
  allocate: (name, bytes) => Effect.uninterruptible(withFile(name, "a", (file) => file.truncate(bytes))),
  write: (name, at, bytes) =>
    withFile(name, "r+", async (file) => {
      let done = 0
      while (done < bytes.length) {
        done += (await file.write(bytes, done, Math.min(bytes.length - done, mostAtOnce), at + done)).bytesWritten
      }
    }),
  rename: (from, to) => attempt(to, () => replaceFile(from, to)),
  remove: (name) => Effect.promise(() => fsp.rm(name, { force: true }))
}

/** System calls accept less than 2 GiB. */
const mostAtOnce = 1024 ** 3

const withFile = <A>(
  name: string,
  flags: string,
  body: (file: fsp.FileHandle) => Promise<A>
): Effect.Effect<A, DatasetError> =>
  attempt(name, async () => {
    const file = await fsp.open(name, flags)
    try {
      return await body(file)
    } finally {
      await file.close()
    }
  })

const attempt = <A>(name: string, body: () => Promise<A>): Effect.Effect<A, DatasetError> =>
  Effect.tryPromise({
    try: body,
    catch: (error) => new DatasetError({ name, code: (error as NodeJS.ErrnoException).code ?? String(error) }) // of node:fs
  })
