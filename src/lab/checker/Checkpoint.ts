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
import { checkOf, complete, insideOf } from "./internal/search/exploration.js"
import { differenceOf, outlineOf } from "./internal/search/outline.js"
import type { Saved } from "./internal/search/SavedSearch.js"
import * as Fields from "./internal/search/SavedSearch.js"
import type { SavedCalls } from "./internal/space/Audit.js"
import { Audit } from "./internal/space/Audit.js"
import { fromPlain, refuseSaving, toPlain } from "./internal/space/plainValue.js"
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
  readonly outline?: ReadonlyMap<string, string> | undefined
  /** @since 0.3.0 */
  readonly occurrences?: ReadonlyMap<string, boolean> | undefined
  /** @since 0.3.0 */
  readonly audit?: {
    readonly orderSeenBy: string | undefined
    readonly classes: ReadonlyArray<string>
    readonly variants: ReadonlyArray<ReadonlyArray<unknown>>
    readonly calls: SavedCalls
    readonly isSampled: boolean
    readonly callsRandom: boolean
  } | undefined
}

/** The model and its properties, which are code, room for one state, and what only saves time. */
const notSaved = new Set(["space", "judge", "vector", "batch"])

/**
 * Returns the state of a search between two calls of `run`. Change nothing in it: the search still uses it. Throws a
 * `Refusal` if a function of the model threw, or if a state has an object that hides its content.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { serialize } from "node:v8"
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker, Checkpoint } from "synod/lab"
 *
 * const exploration = Checker.startSystem(PaxosModel.paxos({ nodes: 3, proposers: 2 }))
 * exploration.run({ maxStates: 1_000 })
 * writeFileSync("search.bin", serialize(Checkpoint.save(exploration)))
 * ```
 *
 * @since 0.2.0
 * @category checkpoints
 */
export const save = <S>(exploration: Exploration<S>): Checkpoint => {
  const { claims, search, space, states: { audit } } = insideOf(exploration)
  if (search.failure !== undefined || claims.findings.some((finding) => finding?.thrown !== undefined)) {
    throw new Refusal("unsupported", "checkpoint", "a function of the model threw, so there is nothing to continue")
  }
  const { callsRandom, encoder, isSampled, orderSeenBy } = audit
  if (encoder.hidden !== undefined) refuseSaving(`the content of a ${encoder.hidden}`)
  search.gather()
  const calls = audit.save() // before the stores, to which it may add values
  const classes = new Set<string>()
  const plain = (value: unknown) => toPlain(value, encoder, (name) => classes.add(name))
  const stores = (space.stores?.() ?? []).map(({ values }) => values.map(plain))
  const variants = audit.stores.map((store) => [...store.variants.values()].flat().map(({ value }) => plain(value)))
  return {
    stores,
    outline: outlineOf(checkOf(exploration).model, insideOf(exploration).settings),
    audit: { orderSeenBy, classes: [...classes], variants, calls, isSampled, callsRandom },
    search: Fields.save(search, notSaved),
    claims: claims.save(),
    occurrences: insideOf(exploration).occurrences(),
    covered: space instanceof SymmetricSpace ? space.covered : 0
  }
}

/**
 * Gives a new exploration of the same model, with the same settings, the state of an earlier one. Throws a `Refusal`
 * if the data of the model differ, or if a call that the checkpoint has kept returns another result.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { deserialize } from "node:v8"
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker, Checkpoint } from "synod/lab"
 *
 * const exploration = Checker.startSystem(PaxosModel.paxos({ nodes: 3, proposers: 2 }))
 * Checkpoint.load(exploration, deserialize(readFileSync("search.bin")))
 * const report = exploration.run() // continues the search of the other process
 * ```
 *
 * @since 0.2.0
 * @category checkpoints
 */
export const load = <S>(exploration: Exploration<S>, checkpoint: Checkpoint): void => {
  const { claims, covered, occurrences = new Map(), search, stores } = checkpoint
  const saved = checkpoint.audit
  const outline = outlineOf(checkOf(exploration).model, insideOf(exploration).settings)
  const field = differenceOf(checkpoint.outline ?? outline, outline)
  if (field !== undefined) refuseChange(`\`${field}\` differs`)
  if (saved?.orderSeenBy !== undefined) checkOf(exploration).keepOrder(saved.orderSeenBy)
  const inside = insideOf(exploration)
  const { audit } = inside.states
  const prototypes = prototypesOf(exploration, saved?.classes ?? [])
  audit.encoder.adopt(prototypes)
  for (const [at, store] of (inside.space.stores?.() ?? []).entries()) {
    for (const value of stores[at] ?? []) store.intern(fromPlain(value, prototypes))
  }
  for (const [at, variants] of saved?.variants.entries() ?? []) {
    for (const value of variants) audit.stores[at]!.intern(fromPlain(value, prototypes))
  }
  const place = audit.load(saved?.calls ?? [])
  if (place !== undefined) refuseChange(`${place} returns another result`)
  audit.isSampled = saved?.isSampled ?? true
  audit.callsRandom = saved?.callsRandom ?? false
  Fields.load(inside.search, search)
  inside.claims.load(claims)
  inside.include(occurrences)
  if (inside.space instanceof SymmetricSpace) inside.space.resume(inside.search, covered)
}

const refuseChange = (change: string): never => {
  const advice = "restore its inputs, such as environment variables and files, or start without this checkpoint"
  throw new Refusal("invalid", "checkpoint", `the model has changed since the checkpoint: ${change}; ${advice}`)
}

/** Only the model has its classes. So a second search runs until it has met all of them, which is mostly at once. */
const prototypesOf = <S>(
  exploration: Exploration<S>,
  classes: ReadonlyArray<string>
): ReadonlyMap<string, object | null> => {
  const { inside, make } = checkOf(exploration)
  if (classes.length === 0) return new Map()
  const { search, states: { audit } } = make(new Audit(inside.states.audit.orderSeenBy))
  const { encoder } = audit
  for (let maxStates = 1;; maxStates *= 2) {
    const end = search.run(complete({ maxStates }, () => 0))
    for (const { values } of audit.stores) toPlain(values, encoder, () => {})
    const missing = classes.find((name) => !encoder.prototypes.has(name))
    if (missing === undefined) return encoder.prototypes
    if (end !== "states") {
      throw new Refusal("invalid", "checkpoint", `the checkpoint has a ${missing}, and the model has none`)
    }
  }
}
