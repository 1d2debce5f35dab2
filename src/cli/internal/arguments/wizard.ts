/**
 * `--completions` and `--wizard`: @effect/cli writes completions for a shell, and asks for each option of a command. It
 * is loaded only for these two.
 */
import * as Args from "@effect/cli/Args"
import * as Cli from "@effect/cli/Command"
import * as HelpDoc from "@effect/cli/HelpDoc"
import * as Options from "@effect/cli/Options"
import * as ValidationError from "@effect/cli/ValidationError"
import * as NodeContext from "@effect/platform-node/NodeContext"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import process from "node:process"
import { version } from "../../../core/internal/version.js"
import { BadInput } from "../../Errors.js"
import { plain } from "../../Output.js"
import type { Command } from "./command.js"
import type { Described } from "./inputs.js"
import { flagOf } from "./inputs.js"

/** Returns the words that give these values. */
type Written = Options.Options<ReadonlyArray<string>>

const optionOf = ({ isRepeated, name, text, value }: Described): Written => {
  const flag = flagOf(name)
  if (value === undefined) {
    return Options.boolean(name).pipe(Options.withDescription(text), Options.map((isOn) => isOn ? [flag] : []))
  }
  const option = Options.text(name).pipe(Options.withPseudoName(value), Options.withDescription(text))
  return isRepeated
    ? option.pipe(Options.repeated, Options.map((values) => values.flatMap((value) => [flag, value])))
    : option.pipe(Options.map((value) => [flag, value]), Options.withDefault<ReadonlyArray<string>>([]))
}

const argumentOf = ({ name, text }: Described): Args.Args<ReadonlyArray<string>> =>
  Args.text({ name }).pipe(Args.withDescription(text), Args.repeated)

const commandOf = <E>(
  { described, name, summary }: Command,
  run: (words: ReadonlyArray<string>) => Effect.Effect<void, E>
) =>
  Cli.make(name, {
    options: Options.all(described.filter(({ kind }) => kind === "option").map(optionOf)),
    words: Args.all(described.filter(({ kind }) => kind === "argument").map(argumentOf))
  }, ({ options, words }) => run([name, ...options.flat(), ...words.flat()])).pipe(Cli.withDescription(summary))

/** Its text is coloured, which is for terminals. It prints a wrong usage over several lines, which is said once. */
const quietly = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Console.consoleWith((console) =>
    Effect.withConsole(effect, {
      ...console,
      error: () => Effect.void,
      log: (...texts) =>
        process.stdout.isTTY ? console.log(...texts) : console.log(...texts.map((text) => plain(String(text))))
    })
  )

/** Does what the words ask for. `again` runs the command that the wizard has put together. */
export const run = <E>(
  commands: ReadonlyArray<Command>,
  words: ReadonlyArray<string>,
  again: (words: ReadonlyArray<string>) => Effect.Effect<void, E>
): Effect.Effect<void, E | BadInput> => {
  const [first, ...others] = commands.map((command) => commandOf(command, again))
  const synod = Cli.make("synod").pipe(Cli.withSubcommands([first!, ...others]))
  return quietly(Cli.run(synod, { name: "synod", version })(["node", "synod", ...words])).pipe(
    Effect.catchIf(
      ValidationError.isValidationError,
      ({ error }) => new BadInput({ message: plain(HelpDoc.toAnsiText(error)).trim() })
    ),
    Effect.provide(NodeContext.layer)
  )
}
