/** Indexes, and the JSON for SQL. Each step keeps those of its own actor current, and a `Build` brings in all other actors. */
import * as Semaphore from "effect/Semaphore"
import type { Collections } from "../collections/Collections.js"
import type { Feature, Host, Partition } from "../Feature.js"
import { keepsJson } from "../partition/json.js"
import { entryRow } from "../rows/records.js"
import { entryKey } from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import { Build } from "./Build.js"
import { type Derived, derivedOf, isSameDerived } from "./derived.js"

/** Returns what follows from the state after a step, or undefined if the step leaves that as it is. */
const derivedAfter = (draft: Draft): Derived | undefined => {
  const { actor: { epoch, type }, before, change: { next, stored }, input, state } = draft
  if (draft.isDeleted) return {}
  // the JSON of a state names the generations of its collections, so it must follow when they change
  const isRenewed = input.source === "runtime"
    ? input.rewrites !== undefined
    : draft.row !== before && draft.writesState
  if (stored === undefined && !(isRenewed && before.state !== undefined)) return undefined
  const earlier = () => type.read("state", state.own, undefined)
  return derivedOf(epoch.env, type, draft.row, next === undefined ? state.value : next[1], earlier)
}

const writeEntries = (draft: Draft): void => {
  const derived = derivedAfter(draft)
  if (derived === undefined || isSameDerived(draft.row, derived)) return
  const [{ id }, before, after] = [draft.actor, draft.row.entries ?? [], derived.entries ?? []]
  for (const entry of before) if (!after.includes(entry)) draft.replace(entryKey(entry, id), undefined, entryRow.length)
  for (const entry of after) if (!before.includes(entry)) draft.replace(entryKey(entry, id), entryRow, 0)
  draft.row = { ...draft.row, entries: derived.entries, json: derived.json }
}

export class Indexes implements Feature {
  /** For each type, two partitions of a node build at a time. */
  private readonly turns = new Map<string, Semaphore.Semaphore>()

  constructor(private readonly host: Host, private readonly collections: Collections) {}

  open({ epoch }: Partition): void {
    for (const [name, { type }] of epoch.env.types) {
      const turns = this.turns.getOrInsertComputed(name, () => Semaphore.makeUnsafe(2))
      new Build({ host: this.host, collections: this.collections, epoch, turns }, type).start()
    }
  }

  /** A row may also have entries of an index that this release no longer declares. */
  afterHandler(draft: Draft): void {
    const { actor: { epoch, type }, before: { entries, json } } = draft
    if (type.indexes.length > 0 || (entries ?? json) !== undefined || keepsJson(epoch.env, type)) draft.part(this)
  }

  newPart(draft: Draft): StepPart {
    return { write: () => writeEntries(draft) }
  }
}
