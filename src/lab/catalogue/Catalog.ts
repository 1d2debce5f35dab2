/**
 * The models by name: those of published specifications, and those of the protocols of this library. `synod check` runs
 * them. Each model has parameters with bounds, and planted bugs.
 *
 * @since 0.1.0
 */
import type { Entry } from "../model/Entry.js"
import { models as checked } from "./checked/index.js"
import { models as published } from "./published/index.js"

export { build, mutantOf, valuesOf } from "../model/Entry.js"
export type { Entry, Parameter, Reader, Request, Values } from "../model/Entry.js"

/**
 * Every model, in the order in which a list shows them.
 *
 * @since 0.1.0
 * @category catalogue
 */
export const entries: ReadonlyArray<Entry> = [...published, ...checked]

/**
 * Returns the model with this name, or `undefined` for an unknown name.
 *
 * @example
 * ```ts
 * import { Catalog } from "synod/catalogue"
 *
 * const { mutants = {}, parameters = {} } = Catalog.find("two-phase-commit") ?? {}
 * console.log(Object.keys(parameters)) // the options of `synod check two-phase-commit`
 * console.log(Object.keys(mutants)) // the bugs that `--mutant` plants
 * ```
 *
 * @since 0.1.0
 * @category catalogue
 */
export const find = (name: string): Entry | undefined => entries.find((entry) => entry.name === name)
