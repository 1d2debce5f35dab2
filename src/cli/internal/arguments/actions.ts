/** A command whose first argument is an action. Each action has its own arguments and options. */
import type * as Effect from "effect/Effect"
import * as Command from "./command.js"
import type { Chooser } from "./help.js"
import * as Options from "./inputs.js"
import { suggestion } from "./nearest.js"

export interface Action {
  /** Its line in the help. */
  readonly summary: string
  readonly run: Options.Input<Effect.Effect<void, unknown>>
}

/** Returns the help of the actions, and the command for the action that some words name. */
export const withActions = (name: string, about: string, table: Readonly<Record<string, Action>>) => {
  const actions = new Map(Object.entries(table))
  const names = [...actions.keys()]
  const options = Object.values(table).flatMap(({ run }) => run.described).filter(({ kind }) => kind === "option")
  const withValues = [...Command.common, ...options].flatMap(({ name, value }) =>
    value === undefined ? [] : [`--${name}`]
  )
  const chooser: Chooser = {
    choices: ["Actions", [...actions].map(([word, { summary }]) => [word, summary])],
    own: [],
    about: (word) => {
      const summary = actions.get(word)?.summary
      return summary === undefined ? undefined : { summary: summary[0]!.toUpperCase() + summary.slice(1), lists: [] }
    }
  }
  const commandOf = (words: ReadonlyArray<string>): Command.Command => {
    const word = words.find((word, at) => !word.startsWith("-") && !withValues.includes(words[at - 1] ?? "")) ?? ""
    const run = actions.get(word)?.run ?? {
      ...Options.none,
      // a misspelt action is the mistake, and not the options that follow it
      described: options.filter((option) => words.some((word) => word.split("=")[0] === `--${option.name}`)),
      read: () =>
        Options.refuse(
          `${name}: unknown action ${JSON.stringify(word)}${suggestion(word, names)}; the actions: ${names.join(", ")}`
        )
    }
    return Command.make(name, about, { action: Options.argument("ACTION"), run }, ({ run }) => run)
  }
  return { chooser, commandOf }
}
