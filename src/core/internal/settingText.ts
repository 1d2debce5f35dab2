/**
 * The text of a setting as people, editors and container tools write it. A shell removes quotes and comments, but
 * `docker run --env-file`, a ConfigMap and `node --env-file` each pass some of them on to the program.
 */

/** Blanks, line ends, and characters without a width, such as the byte order mark. */
const trimmed = (text: string): string => text.replace(/^[\s\p{Cc}\p{Cf}]+|[\s\p{Cc}\p{Cf}]+$/gu, "")

/** A word processor or a chat replaces straight quotes, so any two of one family match. */
const families = ["\"“”„«»", "'‘’‚", "`"]

const inQuotes = families.map((marks) => new RegExp(`^[${marks}](.*?)[${marks}][\\s,;]*(?:\\s#.*)?$`, "s"))

const outerQuotes = new RegExp(`^[${families.join("")}]+|[${families.join("")}]+$`, "g")

/** Returns the text within its quotes, or undefined if it has none. */
const unquoted = (text: string): string | undefined => {
  const found = inQuotes.map((pattern) => pattern.exec(trimmed(text))?.[1]).find((inner) => inner !== undefined)
  return found === undefined ? undefined : unquoted(found) ?? trimmed(found)
}

/** Removes the blanks, the quotes and the comment around a value. A `#` within a word is no comment, as in a shell. */
export const unwrapped = (text: string): string => unquoted(text) ?? trimmed(text.replace(/(?:^#\s|\s#).*/g, ""))

export const hasOuterQuote = (text: string): boolean => text.replace(outerQuotes, "") !== text

/** Returns the entries of a list that commas or line ends separate. Empty entries do not count. */
export const entriesOf = (list: string): ReadonlyArray<string> =>
  list.split(/[,\r\n]/).map((entry) => trimmed(trimmed(entry).replace(outerQuotes, ""))).filter((entry) => entry !== "")

/** Puts a text in quotes for a message, and writes each invisible character as an escape. */
export const visible = (text: string): string =>
  JSON.stringify(text).replace(
    /[^\S ]|[\p{Cc}\p{Cf}]/gu,
    (char) => `\\u${char.codePointAt(0)!.toString(16).padStart(4, "0")}`
  )

/** Returns a name for a message. Only a name that could be misread gets quotes. */
export const shown = (name: string): string => /^[\p{L}\p{N}_./:@+-]+$/u.test(name) ? name : visible(name)

/**
 * Returns the name that a variable was meant to have. If a file begins with a byte order mark, `node --env-file` keeps
 * the mark and an `export` in the first name.
 */
export const plainName = (name: string): string => trimmed(name).replace(/^(export|set)\s+/i, "").toUpperCase()

export interface Environment {
  readonly [name: string]: string | undefined
}

/** Returns the name under which an environment has a variable. The exact name has priority. */
export const spellingIn = (environment: Environment, name: string): string | undefined =>
  environment[name] !== undefined
    ? name
    : Object.keys(environment).find((other) => environment[other] !== undefined && plainName(other) === name)

/** Returns the value of a variable as it was written, however its name was written. */
export const variableIn = (environment: Environment, name: string): string | undefined =>
  environment[spellingIn(environment, name) ?? name]
