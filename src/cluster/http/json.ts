/**
 * Reads the JSON of a request or of a file of settings. Its shape is measured first: a Schema describes a wrong value by
 * recursion, and a few megabytes of empty objects take a gigabyte of memory.
 */
import * as Result from "effect/Result"
import { endOfString, mistakeIn } from "./jsonMistake.js"

/** Maximum depth of arrays and objects. The deepest body of the API has three levels. */
export const maxDepth = 32

/** Maximum number of elements and fields in a body. The largest batch has 5,121. */
export const maxValues = 16_384

/**
 * Returns the value of a text, or why it is refused, with the place. No refusal quotes the text. A byte order mark is
 * ignored. `most` is the maximum number of elements and fields.
 */
export const parseJson = (written: string, most = maxValues): Result.Result<unknown, string> => {
  const text = written.startsWith("\ufeff") ? written.slice(1) : written
  const fields = measure(text, most)
  if (typeof fields === "string") return Result.fail(fields)
  const parsed = Result.try((): unknown => JSON.parse(text))
  // `JSON.parse` keeps only the last of two fields with one name
  if (Result.isSuccess(parsed) && fieldsIn(parsed.success) === fields) return Result.succeed(parsed.success)

  const { at, problem } = mistakeIn(text)! // it accepts the same texts
  return Result.fail(`${placeOf(text, at)}: ${problem}`)
}

const placeOf = (text: string, at: number): string => {
  let line = 1
  let start = 0
  for (let end = text.indexOf("\n"); end >= 0 && end < at; end = text.indexOf("\n", start)) {
    line++
    start = end + 1
  }
  return `line ${line}, column ${at - start + 1}`
}

const quote = 0x22
const comma = 0x2c
const colon = 0x3a

/** Returns the number of fields in a text, or the limit that it exceeds. */
const measure = (text: string, most: number): number | string => {
  let depth = 0
  let values = 0
  let fields = 0
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit === quote) i = endOfString(text, i)
    else if (unit === colon) fields++
    else if (unit === comma) values++
    else if (unit === 0x5d || unit === 0x7d) depth-- // ] and }
    else if (unit === 0x5b || unit === 0x7b) { // [ and {
      if (++depth > maxDepth) return `arrays and objects are nested at most ${maxDepth} levels deep`
      values++
    }
  }
  return values > most ? `a body has at most ${most} elements and fields` : fields
}

const fieldsIn = (value: unknown): number => {
  if (typeof value !== "object" || value === null) return 0
  const isArray = Array.isArray(value)
  const inner: ReadonlyArray<unknown> = isArray ? value : Object.values(value)
  let fields = isArray ? 0 : inner.length
  for (const one of inner) fields += fieldsIn(one)
  return fields
}
