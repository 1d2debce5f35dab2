/** Writes the commands that Synod suggests in its output, logs and errors, so that a person can paste them into a shell. */
import { shellWord } from "./shellWord.js"

/** The options of a command, by their names without hyphens. `true` stands for an option without a value. */
export type PrintedOptions = Readonly<Record<string, string | true | undefined>>

/**
 * Returns a command with its arguments and options. `name` is fixed text, such as `synod actors purge`. An argument that begins
 * with a hyphen would be read as an option, so the arguments then come last, after `--`.
 */
export const printedCommand = (name: string, args: ReadonlyArray<string>, options: PrintedOptions = {}): string => {
  const words = args.map(shellWord)
  const flags = printedOptions(options)
  const parts = args.some((one) => one.startsWith("-")) ? [name, flags, "--", ...words] : [name, ...words, flags]
  return parts.filter((part) => part !== "").join(" ")
}

/** Returns options to add to a command. A value that begins with a hyphen is joined to its option, since it may be `--` or `-h`. */
export const printedOptions = (options: PrintedOptions): string =>
  Object.entries(options).flatMap(([name, value]) => {
    if (value === undefined) return []
    if (value === true) return `--${name}`
    return `--${name}${value.startsWith("-") ? "=" : " "}${shellWord(value)}`
  }).join(" ")
