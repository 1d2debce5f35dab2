/** Reads the value of a variable or a flag. Each form of a value gives its clean form, or the cause of a refusal. */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { homedir } from "node:os"
import { entriesOf, hasOuterQuote, unwrapped, visible } from "../../core/internal/settingText.js"
import { BadInput } from "./BadInput.js"

export type Kind =
  /** A name, an address or a number. */
  | "text"
  /** One of a few words in lower case, such as `true`. */
  | "word"
  /** The folder of a store. */
  | "folder"
  /** A file or a folder that must exist. */
  | "file"
  /** Entries with commas between them. */
  | "list"
  /** The URL of a database. It may have a password, so no cause quotes it. */
  | "url"
  /** The tokens of an API as JSON, or one token. No cause quotes them. */
  | "tokens"
  /** Members compare their secrets byte for byte, so a secret never changes. */
  | "secret"

/** Why a value has no clean form. `cause` continues a sentence that begins with the name of the setting. */
export interface Unreadable {
  readonly cause: string
}

export const readSetting = (kind: Kind, written: string): string | Unreadable => {
  switch (kind) {
    case "text":
      return readText(written)
    case "word":
      return map(readText(written), (word) => word.toLowerCase())
    case "folder":
      return map(readText(written), inHome)
    case "file":
      return existsSync(written) ? written : map(readText(written), inHome)
    case "list":
      return readList(written)
    case "url":
      return readUrl(written)
    case "tokens":
      return readTokens(written)
    case "secret":
      return written
  }
}

/** `readSetting` for a command. `origin` is the name of the flag or the variable. */
export const settingOf = (kind: Kind, origin: string, written: string): Effect.Effect<string, BadInput> => {
  const read = readSetting(kind, written)
  return typeof read === "string" ? Effect.succeed(read) : new BadInput({ message: `${origin} ${read.cause}` })
}

const map = (read: string | Unreadable, next: (text: string) => string | Unreadable) =>
  typeof read === "string" ? next(read) : read

/** `$NAME`, `${NAME}`, the `$(NAME)` of Kubernetes, and the `%NAME%` of Windows. */
const reference = /\$[A-Za-z_{(]|%[A-Z][A-Za-z_]{3,}%/

/** Whether a secret is nothing but the name of another variable. Within a longer secret, a `$` is a plain character. */
export const isReference = (text: string): boolean => /^\$([A-Z_]+|\{\w+\}|\(\w+\))$/.test(text)

const unexpanded = "names a variable that nothing has expanded: write its value"

const unmatched = "has a quote without its partner: remove it, or add the other one"

/** An unmatched quote is refused, because a tool may have cut the value at a blank. */
const flawOf = (text: string): string | undefined =>
  text === ""
    ? "is empty: give it a value, or remove it"
    : hasOuterQuote(text)
    ? unmatched
    : reference.test(text)
    ? unexpanded
    : undefined

const refusal = (written: string, flaw: string): Unreadable => ({ cause: `is ${visible(written)}, which ${flaw}` })

const readText = (written: string): string | Unreadable => {
  const text = unwrapped(written).replace(/[\s,;]+$/, "")
  const flaw = flawOf(text) ?? (/[\p{Cc}\p{Cf}]/u.test(text) ? "has an invisible character: remove it" : undefined)
  return flaw === undefined ? text : refusal(written, flaw)
}

const inHome = (path: string): string | Unreadable =>
  /^~([/\\]|$)/.test(path)
    ? `${homedir()}${path.slice(1)}`
    : path.startsWith("~")
    ? refusal(path, "begins with the home folder of another user: write the whole path")
    : path

const readList = (written: string): string | Unreadable => {
  const text = unwrapped(written)
  const list = entriesOf(text).map((entry) => entry.replace(/\s*=\s*/, "=")).join()
  // YAML folds the lines of a list into one, and the comment of one line then hides all later members
  const flaw = !hasOuterQuote(written.trim()) && /(^#\s|\s#).*(=|:\d)/.test(written)
    ? "has an entry within a comment: remove the comment"
    : hasOuterQuote(text)
    ? unmatched
    : flawOf(list)
  return flaw === undefined ? list : refusal(written, flaw)
}

/** The password and the query may have any character. */
const readUrl = (written: string): string | Unreadable => {
  const url = unwrapped(written).replace(/^\w+:/, (scheme) => scheme.toLowerCase())
  const flaw = flawOf(url.replace(/\/\/[^?]*@|\?.*/gs, ""))
  return flaw === undefined ? url : { cause: flaw }
}

const readTokens = (written: string): string | Unreadable => {
  const text = /^\s*\[.*\]\s*$/s.test(written) ? written.trim() : unwrapped(written) // JSON may have a # in a string
  return isReference(text) ? { cause: unexpanded } : text
}
