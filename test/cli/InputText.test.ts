/** Text files with different encodings and line ends. */
import { assert, describe, it } from "@effect/vitest"
import { Utf8 } from "../../src/cluster/input/Utf8.js"

const text = "source,target\n1,2\n3,ä€😀\n"
const utf16 = (text: string, isBigEndian: boolean): Uint8Array => {
  const bytes = Buffer.from(text, "utf16le")
  return isBigEndian ? bytes.swap16() : bytes
}
const utf8 = (text: string): Uint8Array => Buffer.from(text)

/** Returns the text of bytes that arrive in pieces of one size. */
const read = (bytes: Uint8Array, size: number): string => {
  const decoder = new Utf8()
  const pieces: Array<Uint8Array> = []
  for (let at = 0; at < bytes.length; at += size) pieces.push(decoder.push(bytes.subarray(at, at + size)))
  return Buffer.concat([...pieces, decoder.finish()]).toString()
}

describe("text files of users", () => {
  const forms: { readonly [form: string]: Uint8Array } = {
    "UTF-8": utf8(text),
    "UTF-8 with a byte-order mark": utf8(`\ufeff${text}`),
    "UTF-16 of Windows": utf16(`\ufeff${text}`, false),
    "UTF-16, big-endian": utf16(`\ufeff${text}`, true),
    "UTF-16 without a byte-order mark": utf16(text, false),
    "UTF-16, big-endian, without a byte-order mark": utf16(text, true),
    "lines that end with CRLF": utf8(text.replaceAll("\n", "\r\n")),
    "lines that end with CR": utf8(text.replaceAll("\n", "\r")),
    "UTF-16 with CRLF": utf16(`\ufeff${text.replaceAll("\n", "\r\n")}`, false)
  }
  for (const [form, bytes] of Object.entries(forms)) {
    it(`${form} gives the same text, however it is divided`, () => {
      for (let size = 1; size <= bytes.length; size++) assert.strictEqual(read(bytes, size), text)
    })
  }

  it("empty lines are kept", () => {
    for (const size of [1, 2, 3, 100]) assert.strictEqual(read(utf8("a\r\n\r\n\rb\n\r\n"), size), "a\n\n\nb\n\n")
  })

  it("texts that are shorter than a byte order mark are read", () => {
    for (const short of ["", "7", "7\n", "ä"]) assert.strictEqual(read(utf8(short), 1), short)
    assert.strictEqual(read(utf16("7", false), 1), "7")
  })

  it("binary data are refused with advice", () => {
    assert.throws(() => read(Uint8Array.of(0x1f, 0x8b, 8, 0, 0), 2), /gunzip/)
    assert.throws(() => read(utf8("PK\u0003\u0004\u0014\u0000"), 6), /save a spreadsheet as CSV/)
    assert.throws(() => read(Uint8Array.of(0xff, 0xfe, 0, 0, 0x41, 0, 0, 0), 8), /not text in UTF-8 or UTF-16/)
    assert.throws(() => read(Uint8Array.of(0xff, 0xfe, 0x00, 0xd8, 0x41, 0x00), 6), /damaged UTF-16/)
  })
})
