/**
 * Converts text files to plain UTF-8 with LF line ends. Accepts a byte order mark, UTF-16, and lines that end with CRLF
 * or CR.
 */
import { TextDecoder } from "node:util"

/** Encodings that the first bytes of a file identify. A refused one comes with advice for the user. */
const marks: ReadonlyArray<readonly [mark: ReadonlyArray<number>, form: Form | { readonly refused: string }]> = [
  [[0xff, 0xfe, 0, 0], { refused: "UTF-32 text; save it as UTF-8" }],
  [[0, 0, 0xfe, 0xff], { refused: "UTF-32 text; save it as UTF-8" }],
  [[0xef, 0xbb, 0xbf], { encoding: "utf-8", skipped: 3 }],
  [[0xff, 0xfe], { encoding: "utf-16le", skipped: 2 }],
  [[0xfe, 0xff], { encoding: "utf-16be", skipped: 2 }],
  [[0x1f, 0x8b], { refused: "compressed by gzip; unpack it first, or pipe it: gunzip -c FILE | synod ... -" }],
  [[0x50, 0x4b, 3, 4], { refused: "a ZIP archive or a spreadsheet, not text; save the sheet as CSV" }],
  [[0xd0, 0xcf, 0x11, 0xe0], { refused: "a spreadsheet of Excel, not text; save the sheet as CSV" }]
]

interface Form {
  readonly encoding: "utf-8" | "utf-16le" | "utf-16be"
  /** The number of bytes in the byte order mark. */
  readonly skipped: number
}

/** The number of bytes that identify every encoding. */
const enough = 4

const formOf = (head: Uint8Array): Form => {
  const found = marks.find(([mark]) => mark.every((byte, at) => head[at] === byte))?.[1]
  if (found !== undefined) {
    if ("refused" in found) throw new Error(found.refused)
    return found
  }
  // text has no NUL characters, so a NUL in each of the first two characters means UTF-16 without its mark
  const [first, second] = head
  if (head.length > 1 && second === 0 && first !== 0) return { encoding: "utf-16le", skipped: 0 }
  if (head.length > 1 && first === 0 && second !== 0) return { encoding: "utf-16be", skipped: 0 }
  return { encoding: "utf-8", skipped: 0 }
}

const nothing = new Uint8Array(0)

/** Converts a text piece by piece. Throws an Error that names a refused encoding. */
export class Utf8 {
  private head: Uint8Array = nothing
  private form: Form | undefined
  private decoder: TextDecoder | undefined
  private readonly encoder = new TextEncoder()
  private isAfterReturn = false
  private hasReturn = false
  private hasPair = false

  /** The original line end of the text. */
  get lineEnd(): "\n" | "\r" | "\r\n" {
    return this.hasPair ? "\r\n" : this.hasReturn ? "\r" : "\n"
  }

  /** The original byte order mark, or nothing. */
  get mark(): Uint8Array {
    return this.form === undefined || this.form.skipped === 0 ? nothing : this.encode("\ufeff")
  }

  /** Returns a text in the original encoding. */
  encode(text: string): Uint8Array {
    if (this.decoder === undefined) return Buffer.from(text)
    const bytes = Buffer.from(text, "utf16le")
    return this.decoder.encoding === "utf-16be" ? bytes.swap16() : bytes
  }

  push(bytes: Uint8Array): Uint8Array {
    if (this.form !== undefined) return this.convert(bytes)
    this.head = Buffer.concat([this.head, bytes])
    return this.head.length < enough ? nothing : this.begin()
  }

  finish(): Uint8Array {
    const rest = this.form === undefined ? this.begin() : nothing
    return this.decoder === undefined ? rest : Buffer.concat([rest, this.decode(this.decoder, undefined)])
  }

  private begin(): Uint8Array {
    this.form = formOf(this.head)
    const { encoding, skipped } = this.form
    if (encoding !== "utf-8") this.decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
    return this.convert(this.head.subarray(skipped))
  }

  private convert(bytes: Uint8Array): Uint8Array {
    return this.decoder === undefined ? this.newlines(bytes) : this.decode(this.decoder, bytes)
  }

  private decode(decoder: TextDecoder, bytes: Uint8Array | undefined): Uint8Array {
    try {
      return this.newlines(this.encoder.encode(decoder.decode(bytes, { stream: bytes !== undefined })))
    } catch {
      throw new Error("damaged UTF-16 text; save it as UTF-8")
    }
  }

  /** Replaces CRLF and CR by LF, also if a piece ends between the two. */
  private newlines(bytes: Uint8Array): Uint8Array {
    if (bytes.length === 0) return bytes
    const from = this.isAfterReturn && bytes[0] === lf ? 1 : 0
    if (from === 1) this.hasPair = true
    this.isAfterReturn = bytes.at(-1) === cr
    if (bytes.indexOf(cr) < 0) return bytes.subarray(from)
    this.hasReturn = true
    const lines = new Uint8Array(bytes.length)
    let length = 0
    for (let at = from; at < bytes.length; at++) {
      const byte = bytes[at]!
      lines[length++] = byte === cr ? lf : byte
      if (byte === cr && bytes[at + 1] === lf) {
        this.hasPair = true
        at++
      }
    }
    return lines.subarray(0, length)
  }
}

const cr = 0x0d
const lf = 0x0a
