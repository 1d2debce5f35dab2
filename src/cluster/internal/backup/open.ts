/** Opens a backup as people keep one: in a file or on standard input, plain or compressed. It needs little memory. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as fsp from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { pipeline, Readable } from "node:stream"
import { isStandardInput } from "../../input/files.js"
import { ActorArchiveError } from "./error.js"
import { attempt, fileError, open } from "./files.js"
import { type Content, contentOf, headBytes, type Kind } from "./wrappings.js"

export type Pieces = Stream.Stream<Uint8Array, ActorArchiveError>

type Source = AsyncIterable<Uint8Array>
type Compression = Extract<Content, { readonly _tag: "Compressed" }>

const pieceBytes = 1_048_576

/** A download may compress a compressed file once more. */
const maxLayers = 2

const ofOtherKind: Readonly<Record<Kind, string>> = {
  application:
    "is the backup of an application, and not of `synod node`. `synod admin restore` takes it without --peers",
  server: "is a backup of the key-value server `synod node`, and not of an application. `synod admin restore` checks " +
    "and restores it with --id, --peers, --cluster and --data"
}

/**
 * Returns the plain bytes of a backup of this kind. Only an error with the reason `File` names the file. To be read
 * `"repeatedly"`, a pipe is first copied into a temporary file.
 */
export const openBackup = (
  file: string,
  kind: Kind,
  use: "once" | "repeatedly"
): Effect.Effect<Pieces, ActorArchiveError, Scope.Scope> =>
  Effect.map(sourceOf(file, use), (source) =>
    Stream.suspend(() =>
      Stream.fromAsyncIterable(
        plainOf(source(), kind),
        (error) => error instanceof ActorArchiveError ? error : fileError(file, error)
      )
    ))

/** Returns `undefined` if the file is no backup, or is a pipe, whose bytes can be read only once. */
export const kindIn = (file: string): Effect.Effect<Kind | undefined> =>
  Effect.gen(function*() {
    if (isStandardInput(file) || !(yield* attempt(file, () => fsp.stat(file))).isFile()) return undefined
    const source = yield* sourceOf(file, "once")
    const { content, pieces } = yield* attempt(file, () => unpacked(source()))
    yield* attempt(file, () => pieces.return(undefined))
    return content._tag === "Backup" ? content.kind : undefined
  }).pipe(Effect.scoped, Effect.orElseSucceed(() => undefined))

const sourceOf = (
  file: string,
  use: "once" | "repeatedly"
): Effect.Effect<() => Source, ActorArchiveError, Scope.Scope> =>
  Effect.gen(function*() {
    const handle = isStandardInput(file) ? undefined : yield* open(file, () => fsp.open(file))
    if (handle !== undefined && (yield* attempt(file, () => handle.stat())).isFile()) return () => piecesOf(handle, 0)
    const pipe: Source = handle === undefined ? process.stdin : piecesOf(handle, null)
    if (use === "once") return () => pipe

    const path = join(tmpdir(), `synod-${yield* Random.nextIntBetween(0, 2 ** 31, { halfOpen: true })}`)
    const copy = yield* open(path, () => fsp.open(path, "wx+", 0o600))
    // without a name, the data are gone even if the process is killed
    yield* attempt(path, () => fsp.rm(path))
    yield* Stream.runForEach(
      Stream.fromAsyncIterable(pipe, (error) => fileError(file, error)),
      (piece) => attempt(`${path}, a copy of the input in TMPDIR`, () => copy.writeFile(piece))
    )
    return () => piecesOf(copy, 0)
  })

/** A pipe has no positions. */
async function* piecesOf(handle: fsp.FileHandle, start: number | null): Source {
  for (let offset = 0;;) {
    const position = start === null ? null : start + offset
    const { buffer, bytesRead } = await handle.read(new Uint8Array(pieceBytes), 0, pieceBytes, position)
    if (bytesRead === 0) return
    offset += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}

async function* plainOf(source: Source, kind: Kind): Source {
  const { content, head, pieces } = await unpacked(source)
  try {
    // the reader of the server's text knows more encodings, and refuses the rest itself
    const isAccepted = content._tag === "Backup"
      ? content.kind === kind
      : content._tag === "Unknown" && kind === "server"
    if (!isAccepted) throw refusal(reasonOf(content, head))
    yield head
    yield* pieces
  } finally {
    await pieces.return(undefined)
  }
}

/** Removes the compression. `pieces` has what follows `head`. */
const unpacked = async (source: Source) => {
  const layers: Array<Compression> = []
  let pieces = joined(source)
  while (true) {
    const head = await headOf(pieces)
    const content = contentOf(head)
    if (content._tag !== "Compressed" || layers.length === maxLayers) return { content, head, layers, pieces }
    layers.push(content)
    pieces = decompressed(joined([head], pieces), content)
  }
}

async function* joined(...sources: ReadonlyArray<Source | Iterable<Uint8Array>>): AsyncGenerator<Uint8Array> {
  for (const source of sources) yield* source
}

const headOf = async (pieces: AsyncGenerator<Uint8Array>): Promise<Buffer> => {
  let head = Buffer.alloc(0)
  while (head.length < headBytes) {
    const next = await pieces.next()
    if (next.done === true) break
    head = Buffer.concat([head, next.value])
  }
  return head
}

async function* decompressed(source: Source, { name, tool, unpack }: Compression): AsyncGenerator<Uint8Array> {
  const input = Readable.from(source, { objectMode: false })
  const unpacker = unpack()
  try {
    // a failure of either stream also ends the iteration
    yield* pipeline(input, unpacker, () => {})
  } catch (error) {
    if (!(error instanceof Error) || error instanceof ActorArchiveError || "syscall" in error) throw error
    throw refusal(
      `cannot be decompressed as ${name}: ${error.message}. If \`${tool}\` can read it, pipe that into this command ` +
        "with - as the file. Otherwise use another copy"
    )
  }
}

const refusal = (detail: string) => new ActorArchiveError({ reason: "Damaged", detail })

const reasonOf = (content: Content, head: Buffer): string => {
  switch (content._tag) {
    case "Backup":
      return ofOtherKind[content.kind]
    case "Unusable":
      return content.reason
    case "Unknown":
      return head.length === 0
        ? "is empty, so the command that should have written the backup has failed"
        : "is not a backup of a Synod store, or has lost its first bytes. If it is in an archive, encrypted, or " +
          "compressed by another tool than gzip or zstd, pipe its plain content into this command with - as the file"
    case "Compressed":
      return `is compressed more than ${maxLayers} times. Pipe its plain content into this command with - as the file`
  }
}
