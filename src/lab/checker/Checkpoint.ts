/**
 * Checkpoints: the state of a search as plain data, with which another process can continue it.
 *
 * Guarantee: the continued search ends with the counts, verdicts and traces of a search that never stopped.
 *
 * The data contain records, lists, Maps, Sets, numbers, texts and typed arrays. `v8.serialize` of Node.js can write them.
 * The typed arrays have most of the data. Several fields may share one of them, and must still share it afterwards.
 *
 * @since 0.2.0
 */
import type { Exploration } from "./Checker.js"
import { Refusal } from "./internal/Refusal.js"
import { insideOf } from "./internal/search/exploration.js"
import type { Saved } from "./internal/search/SavedSearch.js"
import * as Fields from "./internal/search/SavedSearch.js"
import { fromPlain, toPlain } from "./internal/space/plainValue.js"
import { SymmetricSpace } from "./internal/symmetry/SymmetricSpace.js"

/**
 * The state of a search.
 *
 * @since 0.2.0
 * @category models
 */
export interface Checkpoint {
  readonly stores: ReadonlyArray<ReadonlyArray<unknown>>
  readonly search: Saved
  readonly claims: Saved
  readonly covered: number
  /** @since 0.3.0 */
  readonly occurrences?: ReadonlyMap<string, boolean> | undefined
}

/** The model and its properties, which are code, room for one state, and what only saves time. */
const notSaved = new Set(["space", "judge", "vector", "batch"])

/**
 * Returns the state of a search between two calls of `run`. Change nothing in it: the search still uses it. Throws a
 * `Refusal` if a function of the model threw, or if a state has an object of an unknown class.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { serialize } from "node:v8"
 * import { twoPhaseCommit } from "synod/catalogue/published/TwoPhaseCommit"
 * import { Checker } from "synod/lab"
 * import { save } from "synod/lab/checker/Checkpoint"
 *
 * const exploration = Checker.start(twoPhaseCommit(4))
 * exploration.run({ maxStates: 1_000 })
 * writeFileSync("search.bin", serialize(save(exploration)))
 * ```
 *
 * @since 0.2.0
 * @category checkpoints
 */
export const save = <S>(exploration: Exploration<S>): Checkpoint => {
  const { claims, search, space } = insideOf(exploration)
  if (search.failure !== undefined || claims.findings.some((finding) => finding?.thrown !== undefined)) {
    throw new Refusal("unsupported", "checkpoint", "a function of the model threw, so there is nothing to continue")
  }
  search.gather()
  return {
    stores: (space.stores?.() ?? []).map(({ values }) => values.map(toPlain)),
    search: Fields.save(search, notSaved),
    claims: claims.save(),
    occurrences: insideOf(exploration).occurrences(),
    covered: space instanceof SymmetricSpace ? space.covered : 0
  }
}

/**
 * Gives a new exploration of the same model, with the same settings, the state of an earlier one.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { deserialize } from "node:v8"
 * import { twoPhaseCommit } from "synod/catalogue/published/TwoPhaseCommit"
 * import { Checker } from "synod/lab"
 * import { load } from "synod/lab/checker/Checkpoint"
 *
 * const exploration = Checker.start(twoPhaseCommit(4))
 * load(exploration, deserialize(readFileSync("search.bin")))
 * const report = exploration.run() // continues the search of the other process
 * ```
 *
 * @since 0.2.0
 * @category checkpoints
 */
export const load = <S>(exploration: Exploration<S>, checkpoint: Checkpoint): void => {
  const { claims, covered, occurrences = new Map(), search, stores } = checkpoint
  const inside = insideOf(exploration)
  for (const [at, store] of (inside.space.stores?.() ?? []).entries()) {
    for (const value of stores[at] ?? []) store.intern(fromPlain(value))
  }
  Fields.load(inside.search, search)
  inside.claims.load(claims)
  inside.include(occurrences)
  if (inside.space instanceof SymmetricSpace) inside.space.resume(inside.search, covered)
}
