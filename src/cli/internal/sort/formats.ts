/**
 * The input formats of `synod sort`: packed elements, text with a number in each line, and `.npy`. Each becomes a file
 * of elements that the nodes sort, and is converted back.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isUtf8 } from "node:buffer"
import { stat } from "node:fs/promises"
import { join } from "node:path"
import { isStandardInput, nameOf, readBytes } from "../../../input/files.js"
import { reasonOf } from "../../../input/systemErrors.js"
import { Utf8 } from "../../../input/Utf8.js"
import type { KindName, RecordName } from "../../../protocols/sort/Kinds.js"
import { kinds } from "../../../protocols/sort/Kinds.js"
import type { CheckFailed } from "../../Errors.js"
import { BadInput } from "../../Errors.js"
import { withFile } from "../output/withFile.js"
import { isNpy, readHead } from "./npy.js"
import { toRecords, toText } from "./text.js"

export const formats = ["auto", "raw", "text", "npy"] as const
export type Format = Exclude<(typeof formats)[number], "auto">

/** What the nodes sort, and how it becomes the output. */
export interface Elements {
  readonly format: Format
  readonly kind: KindName | RecordName
  readonly file: string
  /** The number of bytes before the first element, in the input and in the output. */
  readonly head: number
  /** The size of the input. */
  readonly bytes: number
  /** The file for the sorted elements. Absent if they are the output itself. */
  readonly sorted?: string
  /** Completes the output. */
  readonly finish: (output: string) => Effect.Effect<void, BadInput | CheckFailed>
}

interface Asked {
  readonly input: string
  readonly type: KindName
  readonly format: (typeof formats)[number]
  /** For temporary files. */
  readonly folder: string
}

/** The number of bytes that distinguish text from numbers. */
const headBytes = 65_536

/** Detects the format of the input, and creates its elements. */
export const open = (asked: Asked): Effect.Effect<Elements, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const { folder, input, type } = asked
    const refuse = (reason: string) => new BadInput({ message: `${nameOf(input)}: ${reason}` })
    const file = yield* asFile(input, join(folder, "input"))
    const { size } = yield* Effect.tryPromise({ try: () => stat(file), catch: (error) => refuse(reasonOf(error)) })
    const head = yield* Stream.runHead(readBytes(file, headBytes))
    const begin = head._tag === "Some" ? head.value : new Uint8Array(0)
    const format = asked.format === "auto" ? formatOf(begin, type) : asked.format
    if (format === "packed") return yield* refuse("is compressed, or a spreadsheet; --format raw sorts its bytes")
    if (format !== "raw" && type === "record100") return yield* refuse(`--format ${format} has numbers, not ${type}`)
    const { width } = kinds[type]
    const raw = { format, kind: type, file, head: 0, bytes: size, finish: () => Effect.void } as const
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
    yield* withFile(copy, "w", (write) =>
      Stream.runForEach(readBytes(input), (bytes) =>
        write((file) => file.writeFile(bytes))))
    return copy
  })

const writeHead = (head: Uint8Array, output: string): Effect.Effect<void, CheckFailed> =>
  withFile(output, "r+", (write) => Effect.asVoid(write((file) => file.write(head, 0, head.length, 0))))

/**
 * Detects text, `.npy` and archives by the start of the file. Other files have packed elements. Records may be text
 * themselves.
 */
const formatOf = (begin: Uint8Array, type: KindName): Format | "packed" => {
  if (type === "record100" || begin.length === 0) return "raw"
  if (isNpy(begin)) return "npy"
  const archive = [[0x1f, 0x8b, 8], [0x50, 0x4b, 3, 4], [0xd0, 0xcf, 0x11, 0xe0]]
  if (archive.some((mark) => mark.every((byte, at) => begin[at] === byte))) return "packed"
  return isText(begin) ? "text" : "raw"
}

/**
 * Text has no control characters, and numbers of 8 bytes have many. Some characters of an old encoding do not turn a
 * text into packed numbers.
 */
const isText = (begin: Uint8Array): boolean => {
  let utf8: Uint8Array
  try {
    utf8 = new Utf8().push(begin)
  } catch {
    return false
  }
  // oxlint-disable-next-line no-control-regex -- these are what is looked for
  if (/[\0-\x08\x0e-\x1f\x7f]/.test(Buffer.from(utf8).toString("latin1"))) return false
  const isWhole = isUtf8(utf8.subarray(0, Math.max(utf8.lastIndexOf(0x0a), begin.length < headBytes ? utf8.length : 0)))
  return isWhole || (utf8.includes(0x0a) && utf8.filter((byte) => byte < 0x80).length > utf8.length * 7 / 8)
}
