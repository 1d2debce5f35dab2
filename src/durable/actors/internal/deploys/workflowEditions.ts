/**
 * The editions of Effect derive different ids of executions from one idempotency key. After a change of edition, a repeated start
 * would not find its execution, and would do the work again. So a store has the workflows of one edition at a time.
 *
 * The type of the executions has a class whose tag names its edition. Thus each release and each stored state show their edition
 * by their format. This module imports nothing of the engine, which an application without workflows does not load.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Environment } from "../partition/Environment.js"
import type { Manifest } from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { hasClass } from "../schemas/roles.js"
import { contentsOf } from "../stores/listings.js"
import { type Failure, refuse } from "./refusals.js"

/** Returns undefined for any type but that of the engine of workflows. */
export const engineEditionOf = (manifest: Manifest | undefined): number | undefined =>
  manifest?.type === "WorkflowExecution" ? [3, 4].find((one) => hasClass(manifest, `OnEffect${one}`)) : undefined

/** Returns why two releases of the engine must not share executions. It is empty if they may. */
export const editionConflict = (other: Manifest | undefined, own: Manifest | undefined): ReadonlyArray<string> => {
  const [theirs, ours] = [engineEditionOf(other), engineEditionOf(own)]
  return theirs === undefined || ours === undefined || theirs === ours ? [] : [
    `The workflows have run on Effect ${theirs}, and this release runs on Effect ${ours}. The two derive different ` +
    "execution ids from one idempotency key, so a repeated start would execute twice.",
    `Stay on Effect ${theirs}, start no further executions, and wait until all have ended and their retention is over. ` +
    "Then deploy a release without the engine, change the edition, and add the engine again."
  ]
}

/** The nodes whose store has served the engine of the other edition, by their types. */
const afterChange = new WeakSet<Environment["types"]>()

/** True if the store may have marks of executions under the ids of the other edition. */
export const hasHadOtherEdition = ({ types }: Environment): boolean => afterChange.has(types)

/** No host writes a state while one of the other edition is stored, so all states have the same edition. */
const sampledStates = 64

/** Fails if the store retains an execution of the other edition. Call it when the hosts of that edition are known to be gone. */
export const admitEdition = ({ formats, store, types }: Environment, type: ActorType): Effect.Effect<void, Failure> =>
  engineEditionOf(type.manifest) === undefined ? Effect.void : Effect.gen(function*() {
    const conflicts = new Map<string, ReadonlyArray<string>>()
    for (const format of (yield* formats.ranks(type.name)).keys()) {
      const conflict = editionConflict(yield* formats.manifestOf(format), type.manifest)
      if (conflict.length > 0) conflicts.set(format, conflict)
    }
    if (conflicts.size === 0) return
    afterChange.add(types)
    yield* Stream.runForEach(Stream.take(contentsOf(store, type.name, ""), sampledStates), ({ id, state }) => {
      const conflict = conflicts.get(state.format)
      return conflict === undefined
        ? Effect.void
        : refuse(type, [`The store retains the execution ${id}.`, ...conflict])
    })
  })
