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

/** An action whose next argument is another action. */
interface Group {
  readonly summary: string
  readonly actions: Readonly<Record<string, Action>>
}

export interface Actions {
  /** Returns the help of the actions among which some words choose. */
  readonly chooserOf: (words: ReadonlyArray<string>) => Chooser
  /** Returns the command for the action that they name. */
  readonly commandOf: (words: ReadonlyArray<string>) => Command.Command
}

const capitalized = (text: string): string => text[0]!.toUpperCase() + text.slice(1)

export const withActions = (name: string, about: string, table: Readonly<Record<string, Action | Group>>): Actions => {
  const actions = new Map(Object.entries(table))
  const names = [...actions.keys()]
  const options = Object.values(table).flatMap((one) => "actions" in one ? Object.values(one.actions) : [one])
    .flatMap(({ run }) => run.described).filter(({ kind }) => kind === "option")
  const withValues = [...Command.common, ...options].flatMap(({ name, value }) =>
    value === undefined ? [] : [`--${name}`]
  )
  const chooser: Chooser = {
    choices: ["Actions", [...actions].map(([word, { summary }]) => [word, summary])],
    own: [],
    about: (word) => {
      const summary = actions.get(word)?.summary
      return summary === undefined ? undefined : { summary: capitalized(summary), lists: [] }
    }
  }
  const choose = (words: ReadonlyArray<string>): { readonly chooser: Chooser; readonly command: Command.Command } => {
    const at = words.findIndex((word, at) => !word.startsWith("-") && !withValues.includes(words[at - 1] ?? ""))
    const word = words[at] ?? ""
    const action = actions.get(word)
    if (action !== undefined && "actions" in action) {
      const [group, rest] = [
        withActions(`${name} ${word}`, capitalized(action.summary), action.actions),
        words.toSpliced(at, 1)
      ]
      const command = group.commandOf(rest)
      return {
        chooser: group.chooserOf(rest),
        command: { ...command, read: (given) => command.read({ ...given, words: given.words.slice(1) }) }
      }
    }
    const run = action?.run ?? {
      ...Options.none,
      // a misspelt action is the mistake, and not the options that follow it
      described: options.filter((option) => words.some((word) => word.split("=")[0] === `--${option.name}`)),
      read: () =>
        Options.refuse(
          `${name}: unknown action ${JSON.stringify(word)}${suggestion(word, names)}; the actions: ${names.join(", ")}`
        )
    }
    return {
      chooser,
      command: Command.make(name, about, { action: Options.argument("ACTION"), run }, ({ run }) => run)
    }
  }
  return { chooserOf: (words) => choose(words).chooser, commandOf: (words) => choose(words).command }
}
