/** Collections: sorted maps that belong to the state of an actor, and whose rows are read and written one by one. */
import * as Semaphore from "effect/Semaphore"
import type { Actor } from "../activation/types.js"
import type { Feature, Host, Partition, Self } from "../Feature.js"
import type { KeptStates } from "../kept-states/KeptStates.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import type { ActorRow } from "../rows/records.js"
import { isKeyOfRow } from "../rows/rowKeys.js"
import type { Draft } from "../step/Draft.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { ActorCollections } from "./ActorCollections.js"
import { collectionOf } from "./collection.js"
import { CollectionsPart } from "./CollectionsPart.js"
import { Collector, markedBy } from "./Collector.js"
import { RowCache } from "./RowCache.js"
import { undeclaredIn } from "./undeclared.js"

export class Collections implements Feature {
  private readonly cache: RowCache
  private readonly collectors: PerEpoch<Collector>
  /** Only the activations that have used a collection are here. */
  private readonly actors = new Map<Subject, ActorCollections>()

  constructor(private readonly host: Host, private readonly keptStates: KeptStates) {
    const turns = Semaphore.makeUnsafe(2)
    this.cache = new RowCache(Math.min(host.env.settings.maxAwakeBytes / 2, 2 ** 30), host.onResize)
    this.collectors = new PerEpoch((epoch) => new Collector(epoch, turns))
  }

  of(actor: Subject): ActorCollections {
    return this.actors.getOrInsertComputed(actor, () => new ActorCollections(actor, this.cache, this.host.onResize))
  }

  /** The collector continues the deletions that earlier owners have begun. */
  open({ epoch }: Partition): void {
    this.collectors.of(epoch)
  }

  /** The Schemas of the release that has written a collection say whether this release has removed it or never known it. */
  prepare({ epoch: { env: { formats } }, type }: Actor, { collections }: ActorRow) {
    const head = collections && undeclaredIn(type, collections).find((one) => !formats.has(type, one))
    return head && formats.fetch(type, head)
  }

  start(actor: Actor): void {
    const { memory: { row }, type } = actor
    if (row.collections !== undefined || type.chain.length > 1) this.of(actor).start(row)
  }

  stop(actor: Actor): void {
    this.actors.get(actor)?.stop()
    this.actors.delete(actor)
  }

  self({ type }: Subject, current: () => Draft): Partial<Self> {
    const names = Object.keys(type.declared.collections ?? {})
    return { collections: Object.fromEntries(names.map((name) => [name, this.collection(name, current)])) }
  }

  /** Returns a collection as a handler gets it. */
  collection(name: string, current: () => Draft) {
    return collectionOf(name, () => current().part(this).changes, () => current().recording)
  }

  afterHandler(draft: Draft): void {
    const { actor, before, isDeleted } = draft
    const hasMoves = actor.type.chain.length > 1 && this.actors.get(actor)?.hasMoves === true
    if (hasMoves || (isDeleted && before.collections !== undefined)) draft.part(this)
  }

  restore({ actor, rows, step }: Restored): RestoredPart | undefined {
    const writes = rows.filter(({ key, table }) => table === "actors" && isKeyOfRow(key))
    const [discarded, hasMoves] = [markedBy(rows), step.replacesState && this.actors.get(actor)?.hasMoves === true]
    if (writes.length + discarded.length === 0 && !hasMoves) return undefined
    let onCommitted: ReadonlyArray<() => void>
    const apply = (): void => {
      const [collections, collector] = [this.of(actor), this.collectors.of(actor.epoch)]
      onCommitted = [
        ...hasMoves ? collections.endMoves() : [],
        collections.rows.add(writes),
        ...discarded.map((head) => collector.add(actor.key, head))
      ]
    }
    return { apply, committed: () => onCommitted.forEach((f) => f()) }
  }

  newPart(draft: Draft): CollectionsPart {
    const { actor } = draft
    return new CollectionsPart(draft, this.of(actor), this.collectors.of(actor.epoch), this.keptStates, this)
  }
}
