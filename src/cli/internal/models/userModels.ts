/**
 * What a module of the user offers to a command: checks of actors, models, scenarios, or protocols with a property pack.
 *
 * A value is recognised by its fields. So it can come from another copy of the package, or from plain JavaScript.
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../core/Protocol.js"
import { type Portable, runner } from "../../../lab/applications/internal/portable.js"
import type { ActionModel } from "../../../lab/model/ActionModel.js"
import type { Entry } from "../../../lab/model/Entry.js"
import type { Subject } from "../../../lab/model/Pack.js"
import * as SystemModel from "../../../lab/model/SystemModel.js"
import type { Scenario } from "../../../lab/simulation/Scenario.js"
import { BadInput } from "../../Errors.js"
import type { Exports, OwnModule } from "./userModule.js"

/** Something that a command can run. */
export type Offer =
  | { readonly _tag: "Check"; readonly check: Portable }
  | { readonly _tag: "Model"; readonly name: string; readonly entry: Entry }
  | { readonly _tag: "Scenario"; readonly name: string; readonly scenario: Scenario<Vocabulary> }
  | { readonly _tag: "Subject"; readonly name: string; readonly subject: Subject }

const isObject = (value: unknown): value is { readonly [field: string]: unknown } =>
  typeof value === "object" && value !== null

const plain = (name: string, build: Entry["build"]): Offer => ({
  _tag: "Model",
  name,
  entry: { name, summary: "a model of your own", parameters: {}, mutants: {}, build }
})

/** Returns what a value is, or undefined if no command can run it. Throws the error of a model that is inconsistent. */
const offerOf = (value: unknown): Offer | undefined => {
  if (isObject(value) && runner in value) return { _tag: "Check", check: value as unknown as Portable } // only `make` sets it
  if (!isObject(value) || typeof value["name"] !== "string") return undefined
  const name = value["name"]
  // The fields that tell the kinds apart are checked, and TypeScript checks the others where the module is written.
  if (typeof value["build"] === "function" && isObject(value["mutants"]) && isObject(value["parameters"])) {
    return { _tag: "Model", name, entry: value as unknown as Entry }
  }
  if (typeof value["rows"] === "function" && isObject(value["pack"])) {
    return { _tag: "Subject", name, subject: value as unknown as Subject }
  }
  if (typeof value["session"] === "function" && Array.isArray(value["nodes"])) {
    return { _tag: "Scenario", name, scenario: value as unknown as Scenario<Vocabulary> }
  }
  if (!Array.isArray(value["properties"])) return undefined
  if (Array.isArray(value["actions"]) && Array.isArray(value["initial"])) {
    const model = value as unknown as ActionModel<{ readonly [variable: string]: unknown }>
    return plain(name, (_values, _mutant, reader) => reader.actions(model))
  }
  if (Array.isArray(value["nodes"]) && "protocol" in value && isObject(value["network"])) {
    const model = SystemModel.make(value as unknown as SystemModel.SystemModel<Vocabulary, unknown>)
    return plain(name, (_values, _mutant, reader) => reader.system(model))
  }
  return undefined
}

const kinds = "a SystemModel, an ActionModel, an Entry, a Scenario, a Subject or ActorCheck.make({ ... })"

const listed = (names: ReadonlyArray<string>): string => names.join(", ")

/** Returns the export that a command runs: the named one, the default one, or the only one that it can run. */
export const chosen = <Tag extends Offer["_tag"]>(
  { exports, file, part }: OwnModule,
  tags: ReadonlyArray<Tag>
): Effect.Effect<Extract<Offer, { readonly _tag: Tag }>, BadInput> => {
  type Wanted = Extract<Offer, { readonly _tag: Tag }>
  const refuse = (reason: string) => new BadInput({ message: `${file}: ${reason}` })
  const isWanted = (offer: Offer | undefined): offer is Wanted => tags.some((tag) => tag === offer?._tag)
  return Effect.suspend((): Effect.Effect<Wanted, BadInput> => {
    const names = Object.keys(exports)
    if (part !== undefined && !Object.hasOwn(exports, part)) {
      return refuse(`has no export ${part}; its exports: ${names.length === 0 ? "none" : listed(names)}`)
    }
    const looked = part === undefined ? exports : { [part]: exports[part] }
    const offers = offersOf(looked)
    const found = [...offers].filter((pair): pair is [string, Wanted] => isWanted(pair[1]))
    const [first, ...others] = found
    const byDefault = found.find(([name]) => name === "default")
    if (first === undefined) return refuse(nothing(looked, offers, tags))
    if (byDefault === undefined && others.length > 0) {
      const both = found.map(([name]) => name)
      return refuse(`exports ${listed(both)}; name one, such as ${file}#${both[0]}`)
    }
    return Effect.succeed((byDefault ?? first)[1])
  }).pipe(
    Effect.catchDefect((error) => refuse(error instanceof Error ? error.message : String(error)))
  )
}

/** Returns the offers by name, each once, and `default` first if a value has two names. */
const offersOf = (exports: Exports): ReadonlyMap<string, Offer> => {
  const offers = new Map<string, Offer>()
  const seen = new Set<unknown>()
  for (const name of Object.keys(exports).toSorted((a, b) => Number(b === "default") - Number(a === "default"))) {
    const value = exports[name]
    const offer = seen.has(value) ? undefined : offerOf(value)
    seen.add(value)
    if (offer !== undefined) offers.set(name, offer)
  }
  return offers
}

const commands: { readonly [tag in Offer["_tag"]]: string } = {
  Check: "`synod check`",
  Model: "`synod check`, `explore`, `simulate` or `verify`",
  Scenario: "`synod simulate`",
  Subject: "`synod verify`"
}

/** Says why a module has nothing to run, and what to do. */
const nothing = (exports: Exports, offers: ReadonlyMap<string, Offer>, tags: ReadonlyArray<Offer["_tag"]>): string => {
  const [other] = offers
  if (other !== undefined) {
    const [name, { _tag }] = other
    return `${name} is a ${_tag}, which is for ${commands[_tag]}; this command needs a ${tags.join(" or a ")}`
  }
  const names = Object.keys(exports)
  const made = names.find((name) => typeof exports[name] === "function")
  if (names.length === 0) return `exports nothing; export ${kinds}, such as: export default SystemModel.make({ ... })`
  if (made !== undefined) return `${made} is a function; export the model that it returns: export default ${made}(...)`
  return `exports ${listed(names)}, but no model; export ${kinds}`
}
