/**
 * The text files of `synod sort`. Lines become records, and sorted records become lines again, with the encoding and
 * the line ends of the file.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { readBytes, readPieces } from "../../../cluster/input/files.js"
import { Utf8 } from "../../../cluster/input/Utf8.js"
import type { RecordName } from "../../../protocols/sort/Kinds.js"
import type { CheckFailed } from "../../Errors.js"
import { BadInput } from "../../Errors.js"
import { withFile } from "../output/withFile.js"
import type { NumberType } from "./numberLines.js"
import { keyBytes, writeKey } from "./numberLines.js"

/** The records of a text, and how to write them back. */
export interface Records {
  readonly kind: RecordName
  readonly width: number
  readonly text: Utf8
  /** The number of empty lines. They come last. */
  readonly emptyLines: number
}

/** Maximum length of a number. All records are as long as the longest number. */
const longest = 1_024

/**
 * Returns lines without surrounding blanks, from pieces of the file. Each character is a byte, because numbers contain
 * no others.
 */
const linesOf = (file: string, text: Utf8): Stream.Stream<ReadonlyArray<string>, BadInput> =>
  readPieces(file, text).pipe(
    Stream.map((bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1")),
    Stream.concat(Stream.make("\n")),
    Stream.mapAccum(() => "", (begun, piece) => {
      const lines = `${begun}${piece}`.split("\n")
      const rest = lines.pop() ?? ""
      // the start of a longer line suffices to refuse it
      return [rest.slice(0, 2 * longest), [lines.map((line) => line.trim())]]
    })
  )

/** Writes a record for each number of `file`. Messages use `name`. */
export const toRecords = (
  { file, name, type }: { readonly file: string; readonly name: string; readonly type: NumberType },
  records: string
): Effect.Effect<Records, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const length = yield* Stream.runFold(
      linesOf(file, new Utf8()),
      () => 0,
      (length, lines) => lines.reduce((most, line) => Math.max(most, line.length), length)
    )
    const width = keyBytes + Math.ceil(Math.min(length, longest) / 4) * 4
    const text = new Utf8()
    let line = 0
    let emptyLines = 0
    let isLastEmpty = false
    yield* withFile(
      records,
      "w",
      (write) =>
        Stream.runForEach(linesOf(file, text), (lines): Effect.Effect<void, BadInput | CheckFailed> => {
          const bytes = Buffer.alloc(lines.length * width)
          let filled = 0
          for (const number of lines) {
            line++
            isLastEmpty = number === ""
            if (isLastEmpty) {
              emptyLines++
              continue
            }
            if (number.length > longest || !writeKey(number, type, bytes, filled)) {
              return new BadInput({ message: `${name}: line ${line}: ${refusal(number, type)}` })
            }
            bytes.write(number, filled + keyBytes, "latin1")
            filled += width
          }
          return write((target) => target.writeFile(bytes.subarray(0, filled)))
        })
    )
    if (isLastEmpty) {
      emptyLines-- // no line follows the last line end
    }
    return { kind: `record${width}:${keyBytes}`, width, text, emptyLines }
  })

const refusal = (line: string, type: NumberType): string => {
  const found = JSON.stringify(Buffer.from(line.slice(0, 40), "latin1").toString())
  return `${found} is not a number of type ${type}. A text has one number a line; --column sorts a CSV file; --format raw sorts the bytes of any file`
}

/** The number of records in each piece of a file, except the last one. No piece ends within a record. */
const recordsAtOnce = 32_768

/** Writes the numbers of sorted records, each on a line, and then the empty lines. */
export const toText = (
  { emptyLines, text, width }: Records,
  records: string,
  output: string
): Effect.Effect<void, BadInput | CheckFailed> =>
  withFile(output, "w", (write) =>
    Effect.all([
      write((target) => target.writeFile(text.mark)),
      Stream.runForEach(readBytes(records, recordsAtOnce * width), (bytes) => {
        const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1")
        let lines = ""
        for (let record = 0; record < all.length; record += width) {
          const end = all.indexOf("\0", record + keyBytes)
          lines += all.slice(record + keyBytes, end < 0 ? record + width : Math.min(end, record + width)) + text.lineEnd
        }
        return write((target) => target.writeFile(text.encode(lines)))
      }),
      write((target) => target.writeFile(text.encode(text.lineEnd.repeat(emptyLines))))
    ], { discard: true }))
