/**
 * Finds signs that the settings do not name the store that their author meant. None of them is certain, so a slip only
 * forbids a new store, and an existing one opens with a warning. No text quotes a value, which may include a secret.
 */
import process from "node:process"
import { shown } from "../../../core/internal/settingText.js"
import { envFiles } from "../../../input/envFiles.js"
import { type Name, variableOf } from "./settings.js"

const ownLines = "put each variable on a line of its own, and save the file with LF or CRLF line ends"

/** Judges the name of a folder or a schema. The result continues a sentence that begins with the setting. */
export const slipInName = (name: string): string | undefined => {
  if (name.startsWith("=")) return "begins with =: write only one = between the name and the value"
  if (/^[a-z][a-z\d+.-]+:\//i.test(name)) return "is a URL: write a plain path or name"
  if (process.platform !== "win32" && name.includes("\\")) {
    return "has a backslash, as in an escape such as \\n that nothing has replaced: remove that"
  }
  // a part of a path such as shard=1 or UUID=7 is a usual name
  return /\s\w+=|[^/\\A-Z_][A-Z][A-Z\d_]+=/.test(name)
    ? `has another variable within its value: ${ownLines}`
    : undefined
}

/** Without one of these, a node may create a store that it would otherwise have found, copied or refused. */
const decisive: ReadonlyArray<Name> = ["data", "postgresUrl", "postgresSchema", "peers", "join", "create"]

/** One word and then only assignments. A command that sets variables has its program after them. */
const joinedLines = /^(?!-)\S*(\s+(export\s+)?\w+=\S*)*\s*$/

/** Variables in which tools keep commands or prose, which may well quote a setting. */
const quoting = /^(npm|CI|GITHUB|BASH)_|COMMAND|CMD|SCRIPT|ARG[SV]|OPT(ION)?S|FLAGS|OVERRIDES|MESSAGE|TITLE/i

const swallowedBy = (value: string, variables: ReadonlyArray<string>): string | undefined =>
  variables.find((variable) => new RegExp(`[\\s\\da-z]${variable}=`).test(value) && joinedLines.test(value))

/** Node.js drops what follows a value in quotes, so only the file shows a setting there. */
const valuesIn = (text: string): ReadonlyArray<string> =>
  text.replace(/=(["'`]).*?\1/gs, "=quoted").split("\n").flatMap((line) => /^[^#=]*=([^#]*)/.exec(line)?.[1] ?? [])

/** Finds lines of variables that have run together. `needed` are the settings that no option in the code gives. */
export const slipsInLines = (needed: ReadonlyArray<Name>, isSet: (name: Name) => boolean): ReadonlyArray<string> => {
  const names = decisive.filter((name) => needed.includes(name))
  const missing = names.filter((name) => !isSet(name)).map(variableOf)
  const ofFiles = envFiles().flatMap(({ file, text }) => {
    if (names.some((name) => new RegExp(`${variableOf(name)}[^\\n]*\\r[^\\n]*\\S`).test(text))) {
      return `the file ${shown(file)} has lines that end with only a carriage return, which Node.js joins: ${ownLines}`
    }
    const [lost] = valuesIn(text).flatMap((value) => swallowedBy(value, missing) ?? [])
    return lost === undefined ? [] : `the file ${shown(file)} has ${lost}= behind another variable: ${ownLines}`
  })
  if (ofFiles.length > 0) return ofFiles
  // a container tool reads the file itself, and passes on only the variables
  return Object.entries(process.env).flatMap(([name, value = ""]) => {
    const lost = /^\w+$/.test(name) && !quoting.test(name) ? swallowedBy(value, missing) : undefined
    return lost === undefined ? [] : `${name} has ${lost}= within its value, and ${lost} is not set: ${ownLines}`
  })
}
