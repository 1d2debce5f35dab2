/**
 * A model with parameters and planted bugs, as `synod check` shows them. The catalogue consists of such entries, and a
 * file of your own can export one.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../core/Protocol.js"
import type { ActionModel } from "./ActionModel.js"
import type { SystemModel } from "./SystemModel.js"

/** A parameter: a whole number in a range, or one of several words. */
export type Parameter = WholeNumber | Word<string>

export interface WholeNumber {
  readonly _tag: "WholeNumber"
  readonly description: string
  readonly min: number
  readonly max: number
  readonly default: number
}

export interface Word<W extends string> {
  readonly _tag: "Word"
  readonly description: string
  readonly words: ReadonlyArray<W>
  readonly default: W
}

/**
 * Creates a parameter that is a whole number from `min` to `max`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const whole = (description: string, byDefault: number, min: number, max: number): WholeNumber => ({
  _tag: "WholeNumber",
  description,
  min,
  max,
  default: byDefault
})

/**
 * Creates a parameter that is one of several words. The first one is the default.
 *
 * @since 0.1.0
 * @category constructors
 */
export const word = <const W extends string>(
  description: string,
  words: readonly [W, ...ReadonlyArray<W>]
): Word<W> => ({
  _tag: "Word",
  description,
  words,
  default: words[0]
})

/** The value of each parameter by name. */
export type Values = { readonly [parameter: string]: number | string }

/** What to do with a built model. There is one function for each of the two kinds of models. */
export interface Reader<A> {
  readonly actions: <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>) => A
  readonly system: <P extends Vocabulary, H>(model: SystemModel<P, H>) => A
}

export interface Entry {
  readonly name: string
  readonly summary: string
  /** Where the model was published, if it was. */
  readonly elsewhere?: string | undefined
  /** The parameters by name. The command line option is `--` and the name. */
  readonly parameters: { readonly [name: string]: Parameter }
  /**
   * The description of each planted bug by name. A check with the default parameters finds it. `R10` is short for a
   * name that starts with `R10-`.
   */
  readonly mutants: { readonly [name: string]: string }
  /**
   * For some mutants, other defaults of the parameters, because the usual ones give too many states or do not show the
   * bug.
   */
  readonly bounds?: { readonly [mutant: string]: Values } | undefined
  /**
   * Builds the model, with the planted bug if one is given, and passes it to the reader. Values and mutant must belong
   * to this entry.
   */
  readonly build: <A>(values: Values, mutant: string | undefined, reader: Reader<A>) => A
}

/** The type of the values for these parameters. */
export type ValuesOf<P> = { readonly [K in keyof P]: P[K] extends Word<infer W> ? W : number }

interface Description<P extends Entry["parameters"], M extends string> extends Omit<Entry, "build"> {
  readonly parameters: P
  readonly mutants: { readonly [name in M]: string }
}

/**
 * Creates the entry of a model of guarded actions.
 *
 * @example
 * ```ts
 * import { ActionModel, ModelEntry } from "synod/lab"
 *
 * // the file counter.ts, for `synod check ./counter.ts --limit 20`
 * export default ModelEntry.actionEntry({
 *   name: "counter",
 *   summary: "counts to a limit",
 *   parameters: { limit: ModelEntry.whole("the last number", 9, 1, 1_000) },
 *   mutants: { "one-more": "counts one too far" }
 * }, ({ limit }, mutant) =>
 *   ActionModel.make<{ readonly n: number }>({
 *     name: "counter",
 *     initial: [{ n: 0 }],
 *     actions: [{
 *       name: "add",
 *       reads: ["n"],
 *       step: ({ n }) => n < limit || (n === limit && mutant === "one-more") ? [{ n: n + 1 }] : []
 *     }],
 *     properties: [{ name: "at most the limit", kind: "always", holds: ({ n }) => n <= limit }]
 *   }))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const actionEntry = <
  const P extends Entry["parameters"],
  M extends string,
  V extends { readonly [name: string]: unknown }
>(
  description: Description<P, M>,
  model: (values: ValuesOf<P>, mutant: M | undefined) => ActionModel<V>
): Entry => ({
  ...description,
  // the catalogue has checked both
  build: (values, mutant, reader) => reader.actions(model(values as ValuesOf<P>, mutant as M | undefined))
})

/**
 * Creates the entry of a system of nodes.
 *
 * @example
 * ```ts
 * import { RegisterModel } from "synod/catalogue"
 * import { ModelEntry, NetworkModel } from "synod/lab"
 *
 * // the file register.ts, for `synod check ./register.ts --clients 3`
 * export default ModelEntry.systemEntry({
 *   name: "register",
 *   summary: "a server that keeps a register",
 *   parameters: { clients: ModelEntry.whole("number of clients", 2, 1, 4) },
 *   mutants: {}
 * }, ({ clients }) => RegisterModel.singleCopyRegister({ servers: 1, clients, network: NetworkModel.unordered() }))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const systemEntry = <const P extends Entry["parameters"], M extends string, T extends Vocabulary, H>(
  description: Description<P, M>,
  model: (values: ValuesOf<P>, mutant: M | undefined) => SystemModel<T, H>
): Entry => ({
  ...description,
  // the catalogue has checked both
  build: (values, mutant, reader) => reader.system(model(values as ValuesOf<P>, mutant as M | undefined))
})

/**
 * The requested variant of a model: parameters as text or as numbers, by name, and a planted bug.
 *
 * @since 0.1.0
 * @category models
 */
export interface Request {
  readonly parameters?: { readonly [name: string]: number | string | undefined } | undefined
  readonly mutant?: string | undefined
}

/**
 * Returns the values of all parameters: the given ones, and the defaults of the others. A planted bug may have its own
 * defaults. Throws a `RangeError` that names the option if the model does not have it, or if the value is invalid.
 *
 * @since 0.1.0
 * @category catalogue
 */
export const valuesOf = (entry: Entry, given: Request["parameters"] = {}, mutant?: string): Values => {
  const bounds = mutant === undefined ? undefined : entry.bounds?.[mutant]
  for (const [name, value] of Object.entries(given)) {
    if (value !== undefined && !Object.hasOwn(entry.parameters, name)) {
      const known = Object.keys(entry.parameters).map((parameter) => `--${parameter}`)
      throw new RangeError(`--${name}: ${entry.name} has no such option; its options: ${listed(known)}`)
    }
  }
  return Object.fromEntries(
    Object.entries(entry.parameters).map(([name, parameter]) => {
      const value = given[name]
      return [name, value === undefined ? bounds?.[name] ?? parameter.default : valueOf(name, parameter, value)]
    })
  )
}

/**
 * Returns the full name of a planted bug. The part before its first hyphen is sufficient if no other bug starts with
 * it. Throws a `RangeError` that lists the planted bugs if none has this name.
 *
 * @since 0.1.0
 * @category catalogue
 */
export const mutantOf = (entry: Entry, name: string): string => {
  if (Object.hasOwn(entry.mutants, name)) return name
  const names = Object.keys(entry.mutants)
  const [first, second] = names.filter((full) => full.startsWith(`${name}-`) && !name.includes("-"))
  if (first !== undefined && second === undefined) return first
  throw new RangeError(`--mutant: ${entry.name} has no mutant ${JSON.stringify(name)}; its mutants: ${listed(names)}`)
}

/**
 * Builds a model and passes it to the reader. Throws the `RangeError`s of `valuesOf` and `mutantOf`.
 *
 * @example
 * ```ts
 * import { Catalog } from "synod/catalogue"
 * import { Checker, ModelEntry } from "synod/lab"
 *
 * const entry = Catalog.find("two-phase-commit")!
 * const states = ModelEntry.build(entry, { parameters: { "resource-managers": 4 } }, {
 *   actions: (model) => Checker.check(model).distinctStates,
 *   system: (model) => Checker.checkSystem(model).distinctStates
 * })
 * states // 1568
 * ```
 *
 * @since 0.1.0
 * @category catalogue
 */
export const build = <A>(entry: Entry, request: Request, reader: Reader<A>): A => {
  const mutant = request.mutant === undefined ? undefined : mutantOf(entry, request.mutant)
  return entry.build(valuesOf(entry, request.parameters, mutant), mutant, reader)
}

const listed = (names: ReadonlyArray<string>): string => names.length === 0 ? "none" : names.join(", ")

const valueOf = (name: string, parameter: Parameter, value: number | string): number | string => {
  const text = String(value)
  const refuse = (expected: string): never => {
    throw new RangeError(`--${name}: expected ${expected}, got ${JSON.stringify(text)}`)
  }
  if (parameter._tag === "Word") {
    return parameter.words.includes(text) ? text : refuse(`one of ${listed(parameter.words)}`)
  }
  const { max, min } = parameter
  const isInside = /^-?\d{1,9}$/.test(text) && Number(text) >= min && Number(text) <= max
  return isInside ? Number(text) : refuse(`a whole number from ${min} to ${max}`)
}
