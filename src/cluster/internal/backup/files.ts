/** Archives in files. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import * as fsp from "node:fs/promises"
import { dirname } from "node:path"
import { nodeFileSystem, syncDirectory } from "../../../storage/internal/FileSystem.js"
import { ActorArchiveError } from "./error.js"

export const fileError = (path: string, error: unknown): ActorArchiveError =>
  new ActorArchiveError({
    reason: "File",
    detail: `cannot use the file ${path}: ${error instanceof Error ? error.message : String(error)}`
  })

export const attempt = <A>(path: string, step: () => Promise<A>): Effect.Effect<A, ActorArchiveError> =>
  Effect.tryPromise({ try: step, catch: (error) => fileError(path, error) })

export const open = (path: string, opening: () => Promise<fsp.FileHandle>) =>
  Effect.acquireRelease(attempt(path, opening), (file) => Effect.ignore(attempt(path, () => file.close())))

/** The file has its former content until the new one is whole and durable. Only its owner may read it. */
export const write = <E, R>(
  path: string,
  bytes: Stream.Stream<Uint8Array, E, R>
): Effect.Effect<void, ActorArchiveError | E, R> =>
  Effect.scoped(Effect.gen(function*() {
    const target = yield* attempt(path, async () => {
      const real = await fsp.realpath(path).catch(() => undefined)
      if (real !== undefined && !(await fsp.stat(real)).isFile()) throw new Error("it is not a regular file")
      return real ?? path
    })
    const temporary = `${target}.${yield* Random.nextIntBetween(0, 2 ** 31, { halfOpen: true })}.tmp`
    const file = yield* Effect.acquireRelease(
      open(path, () => fsp.open(temporary, "wx", 0o600)),
      () => Effect.ignore(attempt(path, () => fsp.rm(temporary, { force: true })))
    )
    yield* Stream.runForEach(bytes, (piece) => attempt(path, () => file.writeFile(piece)))
    yield* attempt(path, async () => {
      await file.sync()
      await fsp.rename(temporary, target)
      await syncDirectory(nodeFileSystem, dirname(target))
    })
  }))
