/**
 * How the command line selects a model, by its name in the catalogue or by a file of the user, with its parameters and
 * a planted bug.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Portable } from "../../../lab/applications/internal/portable.js"
import type { Entry, Parameter } from "../../../lab/model/Entry.js"
import { BadInput } from "../../Errors.js"
import type { Chooser } from "../arguments/help.js"
import * as Options from "../arguments/inputs.js"
import { suggestion } from "../arguments/nearest.js"
import { chosen } from "./userModels.js"
import { moduleIn, nameAndPart, read, run } from "./userModule.js"

/** The models that a command can run. */
export interface Models {
  readonly entries: ReadonlyArray<Entry>
  /** The module that has the only entry, for other threads. Undefined for the catalogue. */
  readonly own: { readonly word: string; readonly code: string } | undefined
  /** The check of actors that the module has instead of a model. */
  readonly check?: Portable
}

/** Returns the models for the words of a command: that of a file, if a word names one, or those of the catalogue. */
export const modelsFor = (
  words: ReadonlyArray<string>,
  tags: ReadonlyArray<"Model" | "Check">
): Effect.Effect<Models, BadInput> =>
  Effect.gen(function*() {
    const word = moduleIn(words)
    if (word === undefined) return { entries: yield* published(words[0]), own: undefined }
    const module = yield* read(word)
    const offer = yield* chosen(module, tags)
    const own = { word, code: module.code }
    return offer._tag === "Check" ? { entries: [], own, check: offer.check } : { entries: [offer.entry], own }
  })

/** Returns the models for another thread, from the code of the module if there is one. */
export const modelsAgain = (word: string, code: string | undefined): Effect.Effect<Models, BadInput> =>
  Effect.gen(function*() {
    if (code === undefined) return { entries: yield* published(word), own: undefined }
    const { entry } = yield* chosen({ ...nameAndPart(word), code, exports: yield* Effect.promise(() => run(code)) }, [
      "Model"
    ])
    return { entries: [entry], own: { word, code } }
  })

/** Returns every model of the catalogue. */
export const catalogue: Effect.Effect<ReadonlyArray<Entry>> = Effect.promise(() =>
  import("../../../lab/catalogue/Catalog.js").then(({ entries }) => entries)
)

/**
 * Returns the published model of this name alone, or the whole catalogue. Most of the catalogue are the protocols of
 * this package, which take longer to load than a small model to check.
 */
const published = (name: string | undefined): Effect.Effect<ReadonlyArray<Entry>> =>
  Effect.flatMap(Effect.promise(() => import("../../../lab/catalogue/published/index.js")), ({ models }) => {
    const model = models.find((model) => model.name === name)
    return model === undefined ? catalogue : Effect.succeed([model])
  })

/** The argument that selects the model. */
export const model = Options.argument("MODEL").pipe(
  Options.withDescription("the name of the model, or a file that exports one, such as ./queue.ts")
)

const parameterNames = ({ entries }: Models): ReadonlyArray<string> =>
  [...new Set(entries.flatMap(({ parameters }) => Object.keys(parameters)))].toSorted()

const described = (parameter: Parameter): string => {
  const bounds = parameter._tag === "Word" ? parameter.words.join(", ") : `${parameter.min} to ${parameter.max}`
  return `${parameter.description}: ${bounds}; defaults to ${parameter.default}`
}

const optionOf = (parameter: string): string => `${parameter.length === 1 ? "-" : "--"}${parameter}`

/** Returns the models for the help of a command. */
export const chooser = (models: Models): Chooser => ({
  choices: ["Models", [
    ...models.entries.map(({ name, summary }) => [name, summary] as const),
    ["./FILE.ts", "a model of your own"]
  ]],
  own: parameterNames(models).map(optionOf),
  about: (choice) => {
    const entry = find(models, choice)
    if (entry === undefined) return undefined
    const { elsewhere, mutants, parameters, summary } = entry
    return {
      summary: `${choice}: ${summary}${elsewhere === undefined ? "" : ` (${elsewhere})`}`,
      lists: [
        [
          "Parameters",
          Object.entries(parameters).map(([name, parameter]) => [
            `${optionOf(name)} ${parameter._tag === "Word" ? "WORD" : "N"}`,
            described(parameter)
          ])
        ],
        ["Planted bugs (--mutant NAME)", Object.entries(mutants)]
      ]
    }
  }
})

/** Returns one option for each parameter of any model. `Entry.valuesOf` decides which of them a model accepts. */
export const parameters = (models: Models): Options.Input<{ readonly [name: string]: string | undefined }> => {
  const names = parameterNames(models)
  return Options.all(
    Object.fromEntries(names.map((name) => [
      name,
      Options.text(name).pipe(
        Options.optional,
        Options.map(Option.getOrUndefined)
      )
    ]))
  )
}

const find = ({ entries, own }: Models, word: string): Entry | undefined =>
  own === undefined ? entries.find(({ name }) => name === word) : own.word === word ? entries[0] : undefined

/** Returns the entry that this word selects. */
export const entryOf = (models: Models, word: string): Effect.Effect<Entry, BadInput> => {
  const entry = find(models, word)
  if (entry !== undefined) return Effect.succeed(entry)
  const known = models.entries.map(({ name }) => name)
  return new BadInput({
    message:
      `no model ${JSON.stringify(word)}${suggestion(word, known)}; the models: ${known.join(", ")}; or a file, ` +
      "such as ./queue.ts"
  })
}
