/**
 * Reads lines of numbers from pieces of a file, without a string for each line, because a graph has millions of them.
 */
import { decode } from "../../core/Utf8.js"
import { Growing } from "./Growing.js"

/**
 * A line that its format does not allow.
 *
 * @since 0.1.0
 * @category errors
 */
export class MalformedLine extends Error {
  readonly _tag = "MalformedLine"
  /** `line` counts from 1. `found` is the text of the line, if the error concerns one. */
  constructor(readonly line: number, readonly expected: string, readonly found?: string) {
    super(`line ${line}: expected ${expected}${found === undefined ? "" : `, found ${quoted(found)}`}`)
    this.name = "MalformedLine"
  }
}

const quoted = (text: string): string => JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}...` : text)

/** A line: the words at its start, if any, and its numbers. It is valid only during the call. */
export interface Line {
  readonly number: number
  readonly word: string
  readonly fields: Growing
}

export interface LinesOptions {
  /** Lines that start with one of these characters are comments. */
  readonly comments: string
  /** Lines that start with one of these words are skipped. */
  readonly ignored?: ReadonlyArray<string>
  /** Also passes on empty lines. */
  readonly keepsEmpty?: boolean
  readonly onComment?: (text: string, line: number) => void
  /** Receives each line as a range of bytes, instead of `onLine`. */
  readonly onBytes?: (bytes: Uint8Array, begin: number, end: number, line: number) => void
}

const newline = 10
const space = 32
const zero = 48
/** Maximum length of a line. A file with a longer one is not a list of edges, although rows of METIS can be long. */
const maxLineBytes = 0x4000000

/** Calls `onLine` for every line. The last line may lack its end. */
export class Lines {
  private rest = new Uint8Array(0)
  private readonly fields = new Growing()
  private number = 0

  constructor(private readonly onLine: (line: Line) => void, private readonly options: LinesOptions) {}

  /** The number of lines so far. */
  get count(): number {
    return this.number
  }

  push(bytes: Uint8Array): void {
    let begin = 0
    let end = bytes.indexOf(newline)
    if (end >= 0 && this.rest.length > 0) {
      const first = joined(this.rest, bytes.subarray(0, end))
      this.rest = new Uint8Array(0)
      this.take(first, 0, first.length)
      begin = end + 1
      end = bytes.indexOf(newline, begin)
    }
    while (end >= 0) {
      this.take(bytes, begin, end)
      begin = end + 1
      end = bytes.indexOf(newline, begin)
    }
    this.rest = joined(this.rest, bytes.subarray(begin))
    if (this.rest.length > maxLineBytes) {
      throw new MalformedLine(this.number + 1, `at most ${maxLineBytes} bytes`)
    }
  }

  finish(): void {
    const { rest } = this
    this.rest = new Uint8Array(0)
    if (rest.length > 0) this.take(rest, 0, rest.length)
  }

  private take(bytes: Uint8Array, begin: number, end: number): void {
    const number = ++this.number
    const from = number === 1 ? begin + markOf(bytes, begin, end) : begin
    try {
      if (this.options.onBytes === undefined) this.split(bytes, from, end, number)
      else this.options.onBytes(bytes, from, end, number)
    } catch (error) {
      // adds the text of the line to an error that lacks it
      if (!(error instanceof MalformedLine) || error.found !== undefined || error.line !== number) throw error
      throw new MalformedLine(number, error.expected, textOf(bytes, from, Math.min(end, from + 256)).trim())
    }
  }

  /** Splits a line into words and numbers, and passes them on. */
  split(bytes: Uint8Array, begin: number, end: number, number: number): void {
    const { fields, options } = this
    let word = ""
    fields.clear()
    for (let at = begin; at < end;) {
      if (bytes[at]! <= space) {
        at++
        continue
      }
      const from = at
      let value = 0
      while (at < end && bytes[at]! >= zero && bytes[at]! < zero + 10) value = value * 10 + (bytes[at++]! - zero)
      if ((at === end || bytes[at]! <= space) && at - from <= 15) {
        fields.push(value)
        continue
      }
      // long, signed, with a fraction, or not a number
      while (at < end && bytes[at]! > space) at++
      const text = textOf(bytes, from, Math.min(at, from + 64))
      if (fields.length === 0) {
        if (word === "" && options.comments.includes(text[0]!)) {
          return options.onComment?.(textOf(bytes, from, Math.min(end, from + 256)), number)
        }
        if (/^[a-z]+$/.test(text)) {
          if (word === "" && options.ignored?.includes(text) === true) return
          word = word === "" ? text : `${word} ${text}`
          continue
        }
      }
      const parsed = Number(text)
      if (Number.isNaN(parsed)) throw new MalformedLine(number, "a number", text)
      fields.push(parsed)
    }
    if (fields.length > 0 || word !== "" || options.keepsEmpty === true) this.onLine({ number, word, fields })
  }
}

const joined = (a: Uint8Array, b: Uint8Array): Uint8Array<ArrayBuffer> => {
  const both = new Uint8Array(a.length + b.length)
  both.set(a)
  both.set(b, a.length)
  return both
}

/** Returns the length of a UTF-8 byte order mark. Other encodings contain bytes that are invalid in UTF-8. */
const markOf = (bytes: Uint8Array, begin: number, end: number): number => {
  const [first, second, third] = bytes.subarray(begin, Math.min(end, begin + 3))
  if (first === 0xef && second === 0xbb && third === 0xbf) return 3
  if (first === 0x1f && second === 0x8b) {
    throw new MalformedLine(1, "text, and this is compressed by gzip: unpack it first")
  }
  if (first === 0xff || first === 0xfe || first === 0 || second === 0) {
    throw new MalformedLine(1, "text in UTF-8, and this is UTF-16 or no text: decode it first")
  }
  return 0
}

/** Returns the text of a range of bytes. */
export const textOf = (bytes: Uint8Array, begin: number, end: number): string => {
  const range = bytes.subarray(begin, end)
  try {
    return decode(range)
  } catch {
    return String.fromCharCode(...range.subarray(0, 1_024)) // an older encoding; no number depends on it
  }
}
