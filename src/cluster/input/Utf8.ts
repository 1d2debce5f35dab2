/**
 * Converts a text in UTF-8 or UTF-16 to UTF-8 with LF line ends, and remembers its original form. Bytes of UTF-8 are not
 * decoded, so the numbers of a table in an older encoding can be read too.
 */
import { Buffer } from "node:buffer"
import { TextDecoder } from "node:util"

const nothing = Buffer.alloc(0)

const notText = "not text in UTF-8 or UTF-16; save a spreadsheet as CSV, and unpack a compressed file or pipe it: " +
  "gunzip -c FILE | synod ... -"

/** Converts a text piece by piece. Throws an Error that says what to do if the bytes are no text. */
export class Utf8 {
  /** The original line end of the text. */
  lineEnd: "\n" | "\r" | "\r\n" = "\n"
  /** The original byte order mark, or nothing. */
  mark: Uint8Array = nothing
  /** The first bytes, until there are enough to tell the encoding. */
  private head: Buffer | undefined = nothing
  private utf16: TextDecoder | undefined
  private isAfterReturn = false

  /** Returns a text in the original encoding. */
  encode(text: string): Uint8Array {
    const bytes = Buffer.from(text, this.utf16 === undefined ? "utf8" : "utf16le")
    return this.utf16?.encoding === "utf-16be" ? bytes.swap16() : bytes
  }

  push(bytes: Uint8Array): Uint8Array {
    if (this.head === undefined) return this.convert(bytes, true)
    this.head = Buffer.concat([this.head, bytes])
    return this.head.length < 4 ? nothing : this.begin(this.head, true)
  }

  finish(): Uint8Array {
    return this.head === undefined ? this.convert(nothing, false) : this.begin(this.head, false)
  }

  /** UTF-16 begins with its mark, or with a character that has a zero byte. No text has the character NUL. */
  private begin(head: Buffer, hasMore: boolean): Uint8Array {
    this.head = undefined
    const start = head.toString("hex", 0, 2)
    const encoding = /^(fffe|..00)/.test(start) ? "utf-16le" : /^(feff|00..)/.test(start) ? "utf-16be" : undefined
    this.utf16 = encoding && new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
    const mark = this.encode("\ufeff")
    if (head.subarray(0, mark.length).equals(mark)) this.mark = mark

    const bytes = this.convert(head.subarray(this.mark.length), hasMore)
    if (bytes.subarray(0, 512).includes(0)) throw new Error(notText)
    return bytes
  }

  private convert(bytes: Uint8Array, hasMore: boolean): Uint8Array {
    if (this.utf16 === undefined) return this.newlines(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
    try {
      return this.newlines(Buffer.from(this.utf16.decode(bytes, { stream: hasMore })))
    } catch {
      throw new Error("damaged UTF-16 text; save it as UTF-8")
    }
  }

  /** Replaces CRLF and CR by LF, also if a piece ends between the two. */
  private newlines(bytes: Buffer): Uint8Array {
    const before = this.isAfterReturn ? "\r" : ""
    if (before === "" && !bytes.includes("\r")) return bytes
    const text = before + bytes.toString("latin1")
    this.isAfterReturn = text.endsWith("\r")
    if (this.lineEnd !== "\r\n") this.lineEnd = text.includes("\r\n") ? "\r\n" : "\r"
    return Buffer.from(text.replace(/\r\n?/g, "\n").slice(before.length), "latin1")
  }
}
