/**
 * Detects the format of a file to sort. Any bytes can be sorted as packed elements, and that destroys any other file.
 * So a file is `raw` only if nothing else is likely.
 */
import type { KindName } from "../../../protocols/sort/Kinds.js"
import { kinds } from "../../../protocols/sort/Kinds.js"
import { isNpy } from "./npy.js"

interface Input {
  readonly name: string
  /** The start of the file. */
  readonly begin: Uint8Array
  readonly size: number
  readonly type: KindName
}

/** Returns the format, or why the user must name it. */
export const detect = ({ begin, name, size, type }: Input): "raw" | "text" | "npy" | { readonly doubt: string } => {
  if (size === 0) return "raw"
  if (isNpy(begin)) return "npy"
  const bytes = Buffer.from(begin).toString("latin1")
  const container = containers.find(([mark]) => mark.test(bytes))?.[1]
  if (container !== undefined) return { doubt: `is ${container}; --format raw sorts its bytes` }
  const texts = readingsOf(bytes)
  const isText = texts.some(looksLikeText) || /\.(?:txt|csv|tsv|json|jsonl)$/i.test(name)
  const doubt = {
    doubt: `may be text or packed elements of ${type}; add --format text, --format raw, or --column for CSV`
  }
  if (type === "record100") {
    const hasRecordLines = /^(?:[^\n]{99}\n)+[^\n]{0,99}$/.test(bytes)
    return texts.some((text) => text.includes("\n") && looksLikeText(text)) && !hasRecordLines ? doubt : "raw"
  }
  if (size % kinds[type].width !== 0) return isText ? "text" : "raw"
  const plain = texts.find((text) => !control.test(text))
  if (plain !== undefined && /[\n\r]/.test(plain) && /\d/.test(plain) && looksLikeText(plain)) return "text"
  return isText ? doubt : "raw"
}

/* oxlint-disable no-control-regex -- these are what is looked for */
const containers: ReadonlyArray<readonly [RegExp, string]> = [
  [/^(?:\x1f\x8b\x08|PK\x03\x04|\xd0\xcf\x11\xe0)/, "compressed, or a spreadsheet"],
  [/^(?:BZh\d1AY|\xfd7zXZ\0|\x28\xb5\x2f\xfd|\x04\x22\x4d\x18|7z\xbc\xaf)|^[^]{257}ustar/, "compressed, or an archive"],
  [/^(?:PAR1|ARROW1|\x89HDF|\x89PNG|%PDF-|SQLite format|MATLAB \d|Obj\x01)/, "in a format with a structure of its own"]
]

const control = /[\0-\x08\x0e-\x1f\x7f]/

/** Returns the bytes as characters of 1 byte, and of 2 or 4 bytes in both orders. Other characters than ASCII become NUL. */
const readingsOf = (bytes: string): ReadonlyArray<string> => {
  const wide = ([[2, 0], [2, 1], [4, 0], [4, 3]] as const).map(([width, at]) => {
    const units = bytes.match(new RegExp(`[^]{${width}}`, "g")) ?? []
    const marked = /\xff\xfe|\xfe\xff/.test(units[0] ?? "") ? units.slice(1) : units
    return marked.map((unit) => unit.replaceAll("\0", "") === unit[at] ? unit[at] : "\0").join("")
  })
  return [bytes, ...wide]
}

/** Text may have a few control characters, an old encoding, or NUL at its end. */
const looksLikeText = (padded: string): boolean => {
  let end = padded.length
  while (end > 0 && padded[end - 1] === "\0") end--
  const text = padded.slice(0, end)
  const printable = text.replace(/[^\t\n\r -~]/g, "").length
  if (!/[\n\r]/.test(text)) return printable === padded.length || (text.length >= 64 && !control.test(text))
  return text.length >= 4 && (printable >= text.length * 3 / 4 || (text.length >= 16 && !control.test(text)))
}
