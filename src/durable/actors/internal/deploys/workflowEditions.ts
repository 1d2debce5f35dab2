/**
 * Up to 0.9.0, the engine of workflows also ran on Effect 3, which derives other ids of executions from one idempotency key. The
 * type of the executions has a class whose tag names its version of Effect, so each release that has served shows that version by
 * its format. This module imports nothing of the engine, which an application without workflows does not load.
 */
import * as Effect from "effect/Effect"
import type { Environment } from "../partition/Environment.js"
import type { Manifest } from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { closedToEffect3, rowOfRank } from "../schemas/Formats.js"
import { hasClass } from "../schemas/roles.js"
import type { ActorStoreError } from "../stores/types.js"

const engineType = "WorkflowExecution"

/** Returns undefined for any type but that of the engine of workflows. */
export const engineEditionOf = (manifest: Manifest | undefined): number | undefined =>
  manifest?.type === engineType ? [3, 4].find((one) => hasClass(manifest, `OnEffect${one}`)) : undefined

/** Returns why two releases of the engine must not run at the same time. It is empty if they may. */
export const editionConflict = (other: Manifest | undefined, own: Manifest | undefined): ReadonlyArray<string> => {
  const [theirs, ours] = [engineEditionOf(other), engineEditionOf(own)]
  return theirs === undefined || ours === undefined || theirs === ours ? [] : [
    `The workflows have run on Effect ${theirs}, and this release runs on Effect ${ours}. The two derive different ` +
    "execution ids from one idempotency key, so they cannot run side by side, and there is no way back to Effect 3."
  ]
}

/** The nodes whose store has served the engine on Effect 3, by their types. */
const afterEffect3 = new WeakSet<Environment["types"]>()

/** True if the store may have executions, marks or messages with the ids of Effect 3. */
export const hasHadEffect3 = ({ types }: Environment): boolean => afterEffect3.has(types)

/** Call it when the hosts on Effect 3 are known to be gone. The earliest releases of the engine have no tag, and count too. */
export const noteEffect3 = ({ formats, types }: Environment, type: ActorType): Effect.Effect<void, ActorStoreError> =>
  engineEditionOf(type.manifest) !== 4 ? Effect.void : Effect.gen(function*() {
    for (const format of (yield* formats.ranks(type.name)).keys()) {
      if (engineEditionOf(yield* formats.manifestOf(format)) !== 4) afterEffect3.add(types)
    }
  })

/**
 * Keeps 0.9.0 from the store, because it knows no aliases and would repeat keys. A host calls it between its admission and its first
 * step, so a check or a refused start leaves the way back open. A row of `schemas` is never deleted, and each backup has it.
 */
export const closeToEffect3 = (env: Environment): Effect.Effect<void, ActorStoreError> =>
  !hasHadEffect3(env) ? Effect.void : Effect.gen(function*() {
    // a rank that is no integer belongs to no release
    const row = rowOfRank(engineType, closedToEffect3, 0.5)
    const [found] = yield* env.store.get([{ table: row.table, partition: 0, key: row.key }])
    if (found === undefined) yield* env.store.coordinate([row], [])
  })
