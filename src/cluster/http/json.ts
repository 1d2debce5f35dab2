/**
 * Reads the JSON of a request. Its shape is measured first: a Schema describes a wrong value by recursion, and a few
 * megabytes of empty objects take a gigabyte of memory.
 */
import * as Result from "effect/Result"

/** Maximum depth of arrays and objects. The deepest body of the API has three levels. */
export const maxDepth = 32

/** Maximum number of elements and fields in a body. The largest batch has 5,121. */
export const maxValues = 16_384

/** Returns the value of a body, or why it is refused. A byte order mark is ignored. */
export const parseJson = (body: string): Result.Result<unknown, string> => {
  const fields = measure(body)
  if (typeof fields === "string") return Result.fail(fields)
  let value: unknown
  try {
    value = JSON.parse(body.startsWith("\ufeff") ? body.slice(1) : body)
  } catch (error) {
    return Result.fail(error instanceof Error ? error.message : String(error))
  }
  // `JSON.parse` keeps only the last of two fields with one name
  return fieldsIn(value) === fields ? Result.succeed(value) : Result.fail("an object has two fields with the same name")
}

/** Whether an object in a text of valid JSON has two fields with one name. `value` is what `JSON.parse` made of it. */
export const repeatsField = (text: string, value: unknown): boolean => measure(text, Infinity) !== fieldsIn(value)

const [quote, backslash, comma, colon] = [0x22, 0x5c, 0x2c, 0x3a]

/** Returns the number of fields in a text, or the limit that it exceeds. */
const measure = (text: string, most = maxValues): number | string => {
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

/** Returns the position of the quote that ends a string, or the end of the text. */
const endOfString = (text: string, start: number): number => {
  for (let end = text.indexOf("\"", start + 1); end >= 0; end = text.indexOf("\"", end + 1)) {
    let escapes = 0
    while (text.charCodeAt(end - 1 - escapes) === backslash) escapes++
    if (escapes % 2 === 0) return end
  }
  return text.length
}

const fieldsIn = (value: unknown): number => {
  if (typeof value !== "object" || value === null) return 0
  const isArray = Array.isArray(value)
  const inner: ReadonlyArray<unknown> = isArray ? value : Object.values(value)
  let fields = isArray ? 0 : inner.length
  for (const one of inner) fields += fieldsIn(one)
  return fields
}
