/**
 * The files that commands write: results, traces, tapes, pages and histories. Every command writes them here.
 *
 * The content is first written to a folder next to the file, and then takes the file's name. So a run that fails or is
 * stopped leaves the old file unchanged. `services/algorithms/internal/sort/replaceFile.ts` describes what is kept of the old file. `-`
 * and `/dev/stdout` are standard output.
 */
import * as Effect from "effect/Effect"
import { constants } from "node:fs"
import * as fsp from "node:fs/promises"
import { tmpdir } from "node:os"
import * as path from "node:path"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import type { Place } from "../../../services/algorithms/internal/sort/replaceFile.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { reserveStandardOutput } from "../../Output.js"
import { stopSignal } from "../process/signals.js"

/** It shares a file of the package with the services, which a command without an output need not load. */
const files = () => import("../../../services/algorithms/internal/sort/replaceFile.js")

/** An output: the option that named the file, and its name. */
export interface Output {
  readonly option: string
  readonly file: string
  /** Whether missing folders are created. */
  readonly makesFolders?: boolean
  /** Whether a file that is replaced loses the permissions of other users. */
  readonly isPrivate?: boolean
}

/** Whether a result goes to standard output. The report of the command then goes to standard error. */
export const isStandardOutput = (file: string): boolean =>
  ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"].includes(file)

const realName = (file: string): string => file === "-" ? "/dev/stdout" : file

/** Refuses a file that could not be written. It is called before the work, and changes nothing. */
export const checkOutput = (output: Output): Effect.Effect<void, BadInput | CheckFailed> => Effect.asVoid(find(output))

/** Writes a text, whole or in pieces. */
export const writeText = (
  output: Output,
  text: string | Iterable<string>
): Effect.Effect<void, BadInput | CheckFailed> =>
  writeFile(output, (file) => attempt(output, () => fsp.writeFile(file, text)))

/** Lets `fill` create a new file, which then becomes the output. */
export const writeFile = <A, E, R>(
  output: Output,
  fill: (file: string) => Effect.Effect<A, E, R>
): Effect.Effect<A, E | BadInput | CheckFailed, R> =>
  Effect.acquireUseRelease(
    Effect.flatMap(find(output), (place) => attempt(output, () => makeFolder(place))),
    (folder) => {
      const file = path.join(folder, "output")
      const replace = async () => {
        const { locate, replaceFile } = await files()
        const place = await locate(realName(output.file))
        if (output.isPrivate === true && place._tag === "File") await fsp.chmod(place.path, 0o600)
        await replaceFile(file, realName(output.file))
      }
      const written = Effect.tap(fill(file), () => attempt(output, replace))
      const stopped = Effect.flatMap(
        stopSignal,
        (signal) => new CheckFailed({ message: `${signal}: ${output.option}: ${output.file}: was not written` })
      )
      return Effect.raceFirst(written, stopped)
    },
    (folder) => Effect.promise(() => fsp.rm(folder, { recursive: true, force: true }))
  )

const find = (output: Output): Effect.Effect<Place, BadInput | CheckFailed> =>
  Effect.flatMap(
    attempt(output, async () => {
      if (isStandardOutput(output.file)) reserveStandardOutput()
      if (output.makesFolders === true) await fsp.mkdir(path.dirname(output.file), { recursive: true })
      const place = await (await files()).locate(realName(output.file))
      if (place._tag === "Absent") await fsp.access(path.dirname(place.path), constants.W_OK)
      if (place._tag === "File") await fsp.access(place.path, constants.W_OK)
      return place
    }),
    (place) => {
      const reason = place._tag === "Folder" || (place._tag === "Absent" && /[/\\]$/.test(output.file))
        ? "is a folder"
        : place._tag === "Socket"
        ? "is a socket"
        : undefined
      return reason === undefined ? Effect.succeed(place) : refuse(output, reason)
    }
  )

/** Creates a folder on the same file system, which no other user can read. */
const makeFolder = async (place: Place): Promise<string> => {
  const elsewhere = () => fsp.mkdtemp(path.join(tmpdir(), "synod-"))
  if (place._tag === "Stream") return elsewhere()
  try {
    return await fsp.mkdtemp(path.join(path.dirname(place.path), ".synod-"))
  } catch (error) {
    // the file can be written, but its folder cannot
    if (place._tag === "File" && ["EACCES", "EPERM", "EROFS"].includes(codeOf(error))) return elsewhere()
    throw error
  }
}

const codeOf = (error: unknown): string => error instanceof Error && "code" in error ? String(error.code) : ""

const refuse = ({ file, option }: Output, reason: string) => new BadInput({ message: `${option}: ${file}: ${reason}` })

/** A name that cannot be written is invalid input. A full disk is a failed run. */
const attempt = <A>(output: Output, step: () => Promise<A>): Effect.Effect<A, BadInput | CheckFailed> =>
  Effect.tryPromise({
    try: step,
    catch: (error) => {
      const code = codeOf(error)
      if (code === "ENOENT" || code === "ENOTDIR") return refuse(output, "its folder does not exist")
      const reason = reasonOf(error)
      if (["EACCES", "EPERM", "EROFS", "ELOOP", "EISDIR", "ENAMETOOLONG"].includes(code)) return refuse(output, reason)
      return new CheckFailed({ message: `${output.option}: ${output.file}: ${reason}` })
    }
  })
