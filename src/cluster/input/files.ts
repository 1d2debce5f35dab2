/**
 * Text from files and standard input, as people and their programs save it: UTF-8 or UTF-16, with or without a byte
 * order mark, with lines that end in LF, CRLF or CR.
 *
 * Every command reads its text here. An error is one line that names the file, and the line if there is one.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isUtf8 } from "node:buffer"
import { createReadStream } from "node:fs"
import process from "node:process"
import { BadInput } from "./BadInput.js"
import { reasonOf } from "./systemErrors.js"
import { Utf8 } from "./Utf8.js"

/** Maximum length of a string in V8. */
const maxBytes = 512 * 1024 * 1024 - 32

/** `-` and the system's names for standard input. Opening these again would fail for a socket, and restart a file. */
export const isStandardInput = (file: string): boolean =>
  ["-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"].includes(file)

/** Returns how messages name an input. */
export const nameOf = (file: string): string => isStandardInput(file) ? "standard input" : file

let isTaken = false

/**
 * Returns the bytes of a file, or of standard input, which can be read only once. Those of a file come in pieces of
 * `size` bytes, except the last one.
 */
export const readBytes = (file: string, size = 1_048_576): Stream.Stream<Uint8Array, BadInput> =>
  Stream.suspend(() => {
    const refuse = (reason: string) => new BadInput({ message: `${nameOf(file)}: ${reason}` })
    if (isStandardInput(file)) {
      if (isTaken) return Stream.fail(refuse("two inputs cannot both be read from it"))
      isTaken = true
    }
    const source: AsyncIterable<Uint8Array> = isStandardInput(file)
      ? process.stdin
      : createReadStream(file, { highWaterMark: size })
    return Stream.fromAsyncIterable(source, (error) => refuse(reasonOf(error)))
  })

/**
 * Returns the text as pieces of UTF-8 without a byte order mark, with LF line ends. For files of any size. A piece may
 * end within a line or a character.
 */
export const readPieces = (file: string, text = new Utf8()): Stream.Stream<Uint8Array, BadInput> =>
  asUtf8(readBytes(file), file, text)

/** As `readPieces`, for bytes that have already been opened. */
export const asUtf8 = (
  source: Stream.Stream<Uint8Array, BadInput>,
  file: string,
  text = new Utf8()
): Stream.Stream<Uint8Array, BadInput> =>
  Stream.suspend(() => {
    const attempt = (step: () => Uint8Array) =>
      Effect.try({ try: step, catch: (error) => new BadInput({ message: `${nameOf(file)}: ${reasonOf(error)}` }) })
    return Stream.mapEffect(source, (bytes) => attempt(() => text.push(bytes))).pipe(
      Stream.concat(Stream.fromEffect(Effect.suspend(() => attempt(() => text.finish())))),
      Stream.filter((bytes) => bytes.length > 0)
    )
  })

/**
 * Returns the whole text. Bytes that are not UTF-8 are refused, because a replacement character would change what is
 * judged.
 */
export const readText = (file: string): Effect.Effect<string, BadInput> =>
  Effect.gen(function*() {
    const pieces: Array<Uint8Array> = []
    let size = 0
    yield* Stream.runForEach(readPieces(file), (bytes) => {
      pieces.push(bytes)
      size += bytes.length
      return size > maxBytes
        ? new BadInput({ message: `${nameOf(file)}: is longer than the limit of ${maxBytes} bytes` })
        : Effect.void
    })
    const bytes = Buffer.concat(pieces)
    if (isUtf8(bytes)) return bytes.toString()
    // no byte of a longer sequence is a newline, so each line can be judged by itself
    const line = bytes.toString("latin1").split("\n").findIndex((one) => !isUtf8(Buffer.from(one, "latin1"))) + 1
    return yield* new BadInput({ message: `${nameOf(file)}: line ${line}: not UTF-8` })
  })
