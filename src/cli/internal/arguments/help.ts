/** The help of a command: its arguments and its options, one after the other. */
import type { Command } from "./command.js"
import type { Described } from "./inputs.js"
import { flagOf } from "./inputs.js"
import { columns, everywhere, type Item, list, paragraph } from "./layout.js"

/** A command whose help depends on its first argument, such as a model. */
export interface Chooser {
  /** The heading of the list, and its items. */
  readonly choices: readonly [heading: string, items: ReadonlyArray<Item>]
  /** Options that belong to some choices only. They are described with their choice. */
  readonly own: ReadonlyArray<string>
  /** Describes one choice with its own options, or returns undefined for an unknown one. */
  readonly about: (
    choice: string
  ) => { readonly summary: string; readonly lists: ReadonlyArray<readonly [string, ReadonlyArray<Item>]> } | undefined
}

const options = (described: ReadonlyArray<Described>): string => {
  const own = described.filter(({ kind }) => kind === "option").map(itemOf)
  return list("Options", [...own, ...Object.values(everywhere)])
}

/** How an option or argument is written. Choices that are too long for a line follow the description. */
const itemOf = ({ kind, name, text, value }: Described): Item => {
  const written = kind === "argument" ? name : flagOf(name)
  if (value === undefined) return [written, text]
  const whole = `${written} ${value}`
  if (whole.length <= columns - 2) return [whole, text]
  return [`${written} WORD`, `${text}; one of ${value.replaceAll("|", ", ")}`]
}

const more = (name: string, argument: string, own: ReadonlyArray<string>): string => {
  const about = `\`synod ${name} ${argument} --help\` describes one of them`
  return own.length === 0 ? `${about}.` : `${about}, and which of these options it accepts: ${own.join(", ")}`
}

/** The help of a command. `chosen` is its first argument, if it is given. */
export const ofCommand = (
  { described, name, summary }: Pick<Command, "described" | "name" | "summary">,
  chooser?: Chooser,
  chosen?: string
): string => {
  const choice = chosen === undefined ? undefined : chooser?.about(chosen)
  const words = described.filter(({ kind }) => kind === "argument")
  const usage = words.map(({ isRepeated, name }) => isRepeated ? `${name}...` : name)
  const lists = choice?.lists ??
    (chooser === undefined ? [["Arguments", words.map(itemOf)]] as const : [chooser.choices])
  return [
    `${paragraph(choice?.summary ?? summary)}\n`,
    `Usage: ${
      ["synod", name, ...(choice === undefined ? usage : [chosen!, ...usage.slice(1)]), "[OPTIONS]"].join(" ")
    }\n`,
    ...lists.map(([heading, items]) => list(heading, items)).filter((text) => text !== ""),
    options(described.filter((input) => chooser?.own.includes(flagOf(input.name)) !== true)),
    ...chooser !== undefined && choice === undefined ? [paragraph(more(name, usage[0]!, chooser.own))] : []
  ].join("\n").trimEnd()
}
