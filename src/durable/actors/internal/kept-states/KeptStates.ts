/**
 * Saved copies of states and rows. A step may be unable to preserve a field that another release has stored, as when its
 * handler builds an object anew. The stored value is then kept aside before it is replaced, so that a deploy loses nothing.
 */
import { Buffer } from "node:buffer"
import type { Feature } from "../Feature.js"
import { removal, type Row } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import * as records from "../rows/records.js"
import { hashed, keptKey } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Refused } from "../step/Result.js"
import type { Subject } from "../step/Subject.js"
import { Census } from "./Census.js"

class Copies implements StepPart {
  /** The fields that each copy of this step has saved. */
  private readonly saved: Array<ReadonlyArray<string>> = []
  private deleted = 0
  private hasDiscarded = false

  constructor(private readonly draft: Draft, private readonly census: Census) {}

  /** Stores a copy of a state or a row that is about to lose these fields. Returns the name of the copy. */
  keep(state: records.Value, fields: ReadonlyArray<string>): string {
    const { epoch, id, key, type } = this.draft.actor
    const name = hashed(state.format + state.tag + Buffer.from(state.bytes).toString("latin1"))
    const value = records.keptRow.encode({ type: type.name, id, state, fields, time: epoch.env.time.now() })
    // the copy may be as large as the new state, and both would not fit into one step
    this.draft.precede([{ table: "actors", key: keptKey(key, name), value }])
    this.saved.push(fields)
    return name
  }

  /** Deletes a copy for an operator. */
  discard(key: string): void {
    const { draft } = this
    const { kept = [], keptBy, ...rest } = draft.row
    const left = kept.filter((name) => keptKey(draft.actor.key, name) !== key)
    draft.rows.push(removal("actors", key))
    this.hasDiscarded = true
    if (left.length === kept.length) return
    draft.row = left.length === 0
      ? rest
      : { ...rest, kept: left, keptBy: left.at(-1) === kept.at(-1) ? keptBy : undefined }
  }

  removals(): ReadonlyArray<Row> {
    const { actor: { key }, isDeleted, row: { kept = [] } } = this.draft
    return isDeleted ? kept.map((name) => removal("actors", keptKey(key, name))) : []
  }

  write(): Refused | undefined {
    const { change, isDeleted } = this.draft
    const lost = change.stored?.carried?.lost ?? []
    if (isDeleted) this.deleteActor()
    else if (lost.length > 0) this.keepState(lost)
    // a purge deletes its copies again
    return this.saved.length > 0 && !this.draft.isErased && this.census.isFull ? this.refusal() : undefined
  }

  /** Without its copy the step would lose data, so it must wait until an operator has made room. */
  private refusal(): Refused {
    const { epoch: { env: { settings, tasks } }, id, type } = this.draft.actor
    const detail = `${nameOf(type.name, id)} would lose ${this.saved[0]!.join(", ")}, and its partition has ` +
      `${settings.maxKeptStates} kept states. Discard some that DurableActors.keptStates lists, deploy a release with that ` +
      "field, or raise maxKeptStates"
    tasks.warn(`kept states ${type.name}`, `steps are refused, because ${detail}`)
    return { _tag: "Refused", reason: "Full", detail }
  }

  /** Copies the stored state, unless this release has done so before. That copy has all fields that the state still carries. */
  private keepState(fields: ReadonlyArray<string>): void {
    const { draft, draft: { actor: { type } } } = this
    const { kept = [], keptBy, state } = draft.row
    if (keptBy === type.format) return
    const name = this.keep(state!, fields)
    draft.row = { ...draft.row, kept: [...new Set([...kept, name])], keptBy: type.format }
  }

  /** The copies go with their actor, unless they have fields of a release that may return. The handler has not seen those. */
  private deleteActor(): void {
    const { draft, draft: { actor: { epoch, key, type }, before, state: { carried } } } = this
    const { kept = [], keptBy, ...rest } = draft.row
    const isForeign = carried !== undefined && epoch.env.formats.of(type, before.state!)?.hasBranches === true
    const fields = isForeign ? carried.paths : []
    if (fields.length > 0) this.keepState(fields)
    else if (keptBy !== type.format) {
      for (const name of kept) draft.rows.push(removal("actors", keptKey(key, name)))
      this.deleted = kept.length
    }
    if (draft.row.kept !== undefined) draft.row = rest
  }

  apply(): void {
    if (this.hasDiscarded) this.census.invalidate()
    this.census.add(this.saved.length - this.deleted)
    for (const fields of this.saved) warnOfCopy(this.draft.actor, fields)
  }
}

const warnOfCopy = ({ epoch, id, type: { name } }: Subject, fields: ReadonlyArray<string>): void => {
  const names = fields.join(", ")
  epoch.env.tasks.warn(
    `kept ${name} ${names}`,
    `a step of ${nameOf(name, id)} cannot carry ${names}, which another release has stored. Its earlier state is ` +
      "kept, and DurableActors.keptStates lists it and those of other actors"
  )
}

export class KeptStates implements Feature {
  readonly censuses = new PerEpoch((epoch) => new Census(epoch))

  newPart(draft: Draft): Copies {
    return new Copies(draft, this.censuses.of(draft.actor.epoch))
  }

  restore({ actor, rows }: Restored): RestoredPart | undefined {
    const prefix = keptKey(actor.key, "")
    const own = rows.filter(({ key, table }) => table === "actors" && key.startsWith(prefix))
    const apply = (): void => {
      const saved = own.flatMap(({ value }) => value === undefined ? [] : [records.keptRow.decode(value)])
      this.censuses.of(actor.epoch).add(saved.length - (own.length - saved.length))
      for (const { fields } of saved) warnOfCopy(actor, fields)
    }
    return own.length === 0 ? undefined : { apply }
  }

  afterHandler(draft: Draft): void {
    if (draft.isDeleted || draft.state.carried !== undefined) draft.part(this)
  }
}
