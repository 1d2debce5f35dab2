/**
 * How a map on disk stores its keys and values.
 *
 * Keys are bytes whose order is that of the strings: by UTF-16 code units, as JavaScript compares them. UTF-8 has this
 * order except for surrogates. These are written as three bytes each.
 *
 * Values are UTF-8, which cannot hold a lone surrogate. A value with one is written as JSON after a mark.
 *
 * @internal
 */
import { Buffer } from "node:buffer"

/** Maximum length of an encoded key. */
export const maxKeyBytes = 1_900

const surrogate = /[\ud800-\udfff]/

export const encodeKey = (key: string): Buffer => {
  if (!surrogate.test(key)) return Buffer.from(key)
  const bytes: Array<number> = []
  for (let i = 0; i < key.length; i++) {
    const unit = key.charCodeAt(i)
    if (unit < 0x80) bytes.push(unit)
    else if (unit < 0x800) bytes.push(0xc0 | unit >> 6, 0x80 | unit & 0x3f)
    else bytes.push(0xe0 | unit >> 12, 0x80 | unit >> 6 & 0x3f, 0x80 | unit & 0x3f)
  }
  return Buffer.from(bytes)
}

const scratch = new Uint8Array(maxKeyBytes)
/** The beginnings of `scratch`, by length. */
const views: Array<Uint8Array | undefined> = []

/** Encodes a key without an allocation. The next call overwrites the result. */
export const transientKey = (key: string): Uint8Array => {
  const { length } = key
  if (length > maxKeyBytes) return encodeKey(key)
  for (let i = 0; i < length; i++) {
    const unit = key.charCodeAt(i)
    if (unit >= 0x80) return encodeKey(key)
    scratch[i] = unit
  }
  return views[length] ??= scratch.subarray(0, length)
}

const isAscii = (bytes: Uint8Array): boolean => {
  for (let i = 0; i < bytes.length; i++) if (bytes[i]! >= 0x80) return false
  return true
}

export const decodeKey = (bytes: Uint8Array): string => {
  // the bytes of a small array are in the heap, and `buffer` would move them
  if (isAscii(bytes)) return Reflect.apply(String.fromCharCode, undefined, bytes)
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (!hasSurrogate(text)) return text.toString()
  let key = ""
  for (let i = 0; i < text.length;) {
    const byte = text[i]!
    const length = byte < 0x80 ? 1 : byte < 0xe0 ? 2 : 3
    const [second = 0, third = 0] = [text[i + 1], text[i + 2]]
    key += String.fromCharCode(
      length === 1
        ? byte
        : length === 2
        ? (byte & 0x1f) << 6 | second & 0x3f
        : (byte & 0x0f) << 12 | (second & 0x3f) << 6 | third & 0x3f
    )
    i += length
  }
  return key
}

/** Only surrogates have this first byte with such a second one. */
const hasSurrogate = (text: Buffer): boolean => {
  for (let i = text.indexOf(0xed); i >= 0; i = text.indexOf(0xed, i + 1)) if (text[i + 1]! >= 0xa0) return true
  return false
}

const mark = "\uffff"

export const encodeValue = (value: string): Buffer =>
  Buffer.from(value.isWellFormed() && !value.startsWith(mark) ? value : mark + JSON.stringify(value))

export const decodeValue = (bytes: Buffer): string => {
  const text = bytes.toString()
  return text.startsWith(mark) ? JSON.parse(text.slice(1)) as string : text // written by `encodeValue`
}

/** Throws a `RangeError` for a key that is too long. */
export const checkedKey = (key: string): string => {
  if (key.length * 3 <= maxKeyBytes || encodeKey(key).length <= maxKeyBytes) return key
  throw new RangeError(`a key has ${encodeKey(key).length} bytes, and a map on disk accepts at most ${maxKeyBytes}`)
}
