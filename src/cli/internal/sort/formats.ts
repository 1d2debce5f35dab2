/**
 * The input formats of `synod sort`: packed elements, text with a number in each line, CSV, and `.npy`. Each becomes a file
 * of elements that the nodes sort, and is converted back.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { stat } from "node:fs/promises"
import { join } from "node:path"
import { isStandardInput, nameOf, readBytes } from "../../../cluster/input/files.js"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import type { KindName, RecordName } from "../../../protocols/sort/Kinds.js"
import { kinds } from "../../../protocols/sort/Kinds.js"
import type { CheckFailed } from "../../Errors.js"
import { BadInput } from "../../Errors.js"
import { withFile } from "../output/withFile.js"
import { type Column, fromCsv } from "./csv.js"
import { detect } from "./detection.js"
import { readHead } from "./npy.js"
import { toRecords, toText } from "./text.js"

export const formats = ["auto", "raw", "text", "csv", "npy"] as const
export type Format = Exclude<(typeof formats)[number], "auto">

/** Only a column can have the type `text`. */
export type Type = KindName | "text"

/** What the nodes sort, and how it becomes the output. */
export interface Elements {
  readonly format: Format
  readonly type: Type
  readonly kind: KindName | RecordName
  readonly file: string
  /** The number of bytes before the first element, in the input and in the output. */
  readonly head: number
  /** The size of the input. */
  readonly bytes: number
  /** The file for the sorted elements. Absent if they are the output itself. */
  readonly sorted?: string
  /** What was guessed about the input. */
  readonly warnings?: ReadonlyArray<string>
  /** Completes the output. */
  readonly finish: (output: string) => Effect.Effect<void, BadInput | CheckFailed>
}

interface Asked {
  readonly input: string
  /** Defaults to the type of the column. */
  readonly type: Type | undefined
  readonly column: Column | undefined
  readonly format: (typeof formats)[number]
  /** For temporary files. */
  readonly folder: string
}

/** The number of bytes that distinguish text from numbers. */
const headBytes = 65_536

/** Detects the format of the input, and creates its elements. */
export const open = (asked: Asked): Effect.Effect<Elements, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const { column, folder, input, type } = asked
    const refuse = (reason: string) => new BadInput({ message: `${nameOf(input)}: ${reason}` })
    const file = yield* asFile(input, join(folder, "input"))
    const { size } = yield* Effect.tryPromise({ try: () => stat(file), catch: (error) => refuse(reasonOf(error)) })
    const head = yield* Stream.runHead(readBytes(file, headBytes))
    const begin = head._tag === "Some" ? head.value : new Uint8Array(0)
    if (column !== undefined) {
      if (asked.format !== "auto" && asked.format !== "csv") {
        return yield* refuse(`--format ${asked.format} has no columns`)
      }
      if (type === "record100") return yield* refuse("a column has numbers or text, not record100")
      const table = yield* fromCsv({ file, name: nameOf(input), begin, column, type, folder })
      return { ...table, format: "csv", head: 0, bytes: size }
    }
    if (asked.format === "csv" || type === "text") {
      return yield* refuse("--column is missing: the name or number of a column")
    }
    if (type === undefined) {
      return yield* new BadInput({ message: "--type is missing; only a CSV file with --column needs none" })
    }
    const format = asked.format === "auto" ? detect({ name: input, begin, size, type }) : asked.format
    if (typeof format !== "string") return yield* refuse(format.doubt)
    if (format !== "raw" && type === "record100") return yield* refuse(`--format ${format} has numbers, not ${type}`)
    const { width } = kinds[type]
    const raw = { format, type, kind: type, file, head: 0, bytes: size, finish: () => Effect.void } as const
    switch (format) {
      case "raw":
        return size % width === 0
          ? raw
          : yield* refuse(`has ${size} bytes, which is not a multiple of the size of ${type} (${width} bytes)`)
      case "npy": {
        const { bytes, elements, type: found } = yield* Effect.try({
          try: () => readHead(begin),
          catch: (error) => refuse(reasonOf(error))
        })
        if (found !== type) return yield* refuse(`has the type ${found}; give --type ${found}`)
        return size === bytes + elements * width
          ? { ...raw, head: bytes, finish: (output) => writeHead(begin.subarray(0, bytes), output) }
          : yield* refuse(`has ${size} bytes, and its header declares ${elements} elements: the file is damaged`)
      }
      case "text": {
        const [records, sorted] = [join(folder, "records"), join(folder, "sorted")]
        const made = yield* toRecords({ file, name: nameOf(input), type: type as "float64" }, records)
        return { ...raw, kind: made.kind, file: records, sorted, finish: (output) => toText(made, sorted, output) }
      }
    }
  })

/** Returns the input itself if it is a regular file. Any other input is copied, because all nodes read it. */
const asFile = (input: string, copy: string): Effect.Effect<string, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const isRegular = !isStandardInput(input) &&
      (yield* Effect.promise(() => stat(input).then((found) => found.isFile(), () => false)))
    if (isRegular) return input
    yield* withFile(
      copy,
      "w",
      (write) => Stream.runForEach(readBytes(input), (bytes) => write((file) => file.writeFile(bytes)))
    )
    return copy
  })

const writeHead = (head: Uint8Array, output: string): Effect.Effect<void, CheckFailed> =>
  withFile(output, "r+", (write) => Effect.asVoid(write((file) => file.write(head, 0, head.length, 0))))
