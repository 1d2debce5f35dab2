/** Turns the EDN forms that can name an object or a client into texts. Different forms get different texts. */
import { type Edn, isKeyword, MapForm } from "./edn.js"
import { isValue } from "./values.js"

/** `-1x` and `.5` are malformed numbers, and no symbols. */
const SYMBOL = /^(?![+\-.]\d)[\p{L}*+!\-_?$%&=<>./][\p{L}\p{M}\p{N}*+!\-_?$%&=<>./:#']*$/u
const UUID = /^#uuid[\s,]*"([\da-fA-F]{8}(?:-[\da-fA-F]{4}){3}-[\da-fA-F]{12})"$/

const namedCharacters = new Map([["newline", "\n"], ["return", "\r"], ["space", " "], ["tab", "\t"]])

/** Returns the character that follows a backslash, in any of its spellings. */
const characterOf = (spelling: string): string | undefined =>
  /^u[\da-fA-F]{4}$/.test(spelling)
    ? String.fromCharCode(Number.parseInt(spelling.slice(1), 16))
    : spelling.length === 1
    ? spelling
    : namedCharacters.get(spelling)

/**
 * Returns the text for a keyword, a symbol, a character or a UUID, and undefined for any other form. That of a keyword
 * begins with a colon, and the others with an apostrophe, like a quoted form of Clojure.
 */
export const identifierOf = (form: Edn): string | undefined => {
  if (isKeyword(form)) return `:${form.keyword}`
  if (isValue(form) || form instanceof MapForm || !("text" in form)) return undefined
  const { text } = form
  if (SYMBOL.test(text)) return `'${text}`
  const character = text.startsWith("\\") ? characterOf(text.slice(1)) : undefined
  if (character !== undefined) return `'\\${character}`
  const uuid = UUID.exec(text)?.[1]
  return uuid === undefined ? undefined : `'#uuid "${uuid.toLowerCase()}"`
}

/** The strings that would be mistaken for another kind of key, or for an operation without a key. */
const ambiguous = /^(?:["':+\-\d]|(?:nil|null|true|false|)$)/

/** Returns the name of the object with this key, or undefined if the form cannot be a key. */
export const keyName = (form: Edn): string | undefined => {
  if (!isValue(form)) return identifierOf(form)
  return typeof form === "string" && ambiguous.test(form) ? JSON.stringify(form) : String(form)
}

/** The strings that would be mistaken for another kind of holder, for a process, or for anybody. */
const ambiguousHolder = /^(?:["':]|(?:-?\d+|null|)$)/

/** Returns the name of a lock's holder, or undefined if the form cannot be one. No process has such a name. */
export const holderName = (form: Edn): string | undefined => {
  if (typeof form === "string") return ambiguousHolder.test(form) ? JSON.stringify(form) : form
  return isValue(form) ? `'${form}` : identifierOf(form)
}
