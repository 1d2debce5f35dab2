/** Reads and writes JSON with exact numbers. See `numbers.ts`. */
import { excerpt, ImportError, type Poll } from "../importers/Source.js"
import { exactNumber } from "./numbers.js"

/**
 * Matches texts with numbers that `JSON.parse` might round. These are parsed with numbers as strings, and strings are
 * marked to tell them apart.
 */
const mayRound = /[\d.]{16}|\d[eE]/
const STRING_OR_NUMBER = /"[^"\\]*(?:\\[^][^"\\]*)*"|-?\d[\d.eE+-]*/g
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/

/** A number that cannot be represented without rounding. */
export class Inexact {
  constructor(readonly text: string) {}
}

/** Parses JSON. Numbers may become a bigint or `Inexact`. Returns undefined if the text is not JSON. */
export const parseJson = (text: string): unknown => {
  try {
    if (!mayRound.test(text)) return JSON.parse(text)
    const marked = text.replace(
      STRING_OR_NUMBER,
      (token) => token[0] === "\"" ? `"s${token.slice(1)}` : NUMBER.test(token) ? `"n${token}"` : token
    )
    return JSON.parse(marked, unmarked)
  } catch {
    return undefined
  }
}

const unmarked = (_: string, value: unknown): unknown => {
  if (typeof value === "string") {
    const text = value.slice(1)
    return value[0] === "s" ? text : exactNumber(text) ?? new Inexact(text)
  }
  if (typeof value !== "object" || value === null || Array.isArray(value) || value instanceof Inexact) return value
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key.slice(1), field]))
}

/**
 * Calls `visit` for each object of a text, with its first line. Objects may be bare or in one array, and may span
 * several lines.
 */
export const forEachObject = (text: string, poll: Poll, visit: (source: string, line: number) => void): void => {
  let line = 1
  let depth = 0
  let start = 0
  let startLine = 1
  let array: { readonly line: number; isOpen: boolean } | undefined
  let count = 0
  for (let i = 0; i < text.length; i++) {
    const char = text[i]!
    if (char === "\n") line++
    else if (char === "{") {
      if (depth++ > 0) continue
      if (array?.isOpen === false) throw new ImportError(line, "nothing after the array", "an object")
      start = i
      startLine = line
    } else if (depth === 0) {
      if (char === "[" && count === 0 && array === undefined) array = { line, isOpen: true }
      else if (char === "]" && array?.isOpen === true) array.isOpen = false
      else if (char > " " && char !== "," && char !== "\ufeff") {
        throw new ImportError(line, "one JSON object", excerptAt(text, i))
      }
    } else if (char === "\"") {
      for (i++; i < text.length && text[i] !== "\"" && text[i] !== "\n"; i++) if (text[i] === "\\") i++
      if (text[i] !== "\"") throw new ImportError(line, "a closing quote", excerptAt(text, start))
    } else if (char === "}" && --depth === 0) {
      poll()
      count++
      visit(text.slice(start, i + 1), startLine)
    }
  }
  if (depth > 0) throw new ImportError(startLine, "a closing \"}\"", excerptAt(text, start))
  if (array?.isOpen === true) throw new ImportError(array.line, "a closing \"]\"", "the end of the text")
}

const excerptAt = (text: string, at: number): string => excerpt(text.slice(at, at + 100).split("\n")[0]!)
