/**
 * A temporary file for data that does not fit into memory. Its name is removed when it is open, so nothing remains of
 * it, however the process ends.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as fsp from "node:fs/promises"
import * as path from "node:path"
import { DatasetError } from "../../Datasets.js"

export interface Scratch {
  /** Fills all of `bytes`. */
  readonly read: (at: number, bytes: Uint8Array) => Effect.Effect<void, DatasetError>
  readonly write: (at: number, bytes: Uint8Array) => Effect.Effect<void, DatasetError>
  /** Releases the disk space. */
  readonly clear: Effect.Effect<void, DatasetError>
  readonly close: Effect.Effect<void>
}

/** What opens the files. A simulation replaces it. */
export const ScratchFiles = Context.Reference("synod/internal/ScratchFiles", {
  defaultValue: () => ({ open: openFile })
})

const open = (name: string) => Effect.flatMap(ScratchFiles, (files) => files.open(name))

/** Opens two files, or none. */
export const openTwo = (name: string): Effect.Effect<readonly [Scratch, Scratch], DatasetError> =>
  Effect.flatMap(open(name), (first) =>
    open(name).pipe(
      Effect.map((second) => [first, second] as const),
      Effect.tapError(() => first.close)
    ))

const openFile = (name: string): Effect.Effect<Scratch, DatasetError> => {
  const attempt = <A>(body: () => Promise<A>): Effect.Effect<A, DatasetError> =>
    Effect.tryPromise({
      try: body,
      // the error comes from node:fs
      catch: (error) => new DatasetError({ name, code: (error as NodeJS.ErrnoException).code ?? String(error) })
    })
  return Effect.map(
    attempt(async () => {
      const folder = await fsp.mkdtemp(`${name}-`) // other processes may use this name
      try {
        return await fsp.open(path.join(folder, "elements"), "w+", 0o600)
      } finally {
        await fsp.rm(folder, { recursive: true })
      }
    }),
    (file): Scratch => ({
      read: (at, bytes) =>
        attempt(async () => {
          for (let done = 0; done < bytes.length;) {
            const { bytesRead } = await file.read(bytes, done, bytes.length - done, at + done)
            if (bytesRead === 0) throw new Error("EOF")
            done += bytesRead
          }
        }),
      write: (at, bytes) =>
        attempt(async () => {
          for (let done = 0; done < bytes.length;) {
            done += (await file.write(bytes, done, bytes.length - done, at + done)).bytesWritten
          }
        }),
      clear: attempt(() => file.truncate(0)),
      close: Effect.promise(() => file.close().catch(() => undefined)) // a late write may have closed it
    })
  )
}
