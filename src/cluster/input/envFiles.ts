/** Finds the settings in a file of `node --env-file` that Node.js has misread. It does so without any message. */
import { readFileSync, statSync } from "node:fs"
import process from "node:process"
import { shown, variableIn } from "../../core/internal/settingText.js"

const filesIn = (flags: ReadonlyArray<string>): ReadonlyArray<string> =>
  flags.flatMap((flag, i) => {
    const found = /^--env-file(?:-if-exists)?(?:=(.*))?$/s.exec(flag)
    return found === null ? [] : found[1] ?? flags[i + 1] ?? []
  })

/** A pipe is not read, because it is empty by now, and opening it could wait forever. */
const textOf = (file: string): string => {
  try {
    return statSync(file).isFile() ? readFileSync(file, "utf8") : ""
  } catch {
    return "" // the file is optional, or the process has changed its folder or its user since Node.js read it
  }
}

const quotedValuesAndComments = /(?<==\s*)(["'`]).*?\1|#[^\r\n]*/gs

/** Returns a refusal for each file that names one of these variables in vain. It quotes no value, which may be a secret. */
export const problemsOfEnvFiles = (variables: ReadonlyArray<string>): ReadonlyArray<string> =>
  filesIn(process.execArgv).flatMap((file) => {
    const text = textOf(file).replace(quotedValuesAndComments, "")
    const words = text.toUpperCase().match(/(?<![\w$]|\$\{)SYNOD_\w+/g) ?? []
    // Node.js joins lines that end with only a carriage return
    const isJoined = /\r[^\r\n]/.test(text)
    const misread = variables.filter((name) =>
      words.some((word) => word === name) && (isJoined || variableIn(process.env, name) === undefined)
    )
    return misread.length === 0 ?
      [] :
      `the file ${shown(file)} has a line for ${misread.join(", ")}, but Node.js has not read it as one: write each ` +
      "variable as NAME=value on its own line, and save the file with LF or CRLF line ends. If this node has run " +
      "with that file before, it has run without that setting, so see in its log which store it has used"
  })
