/** What a node knows of the journals in its folder, also of those whose services this release does not run. */
import * as Effect from "effect/Effect"
import * as NodeId from "../../core/NodeId.js"
import { keptJournalOf } from "../../services/consensus/internal/replica/upgrade/KeptStates.js"
import type { StorageService } from "../../storage/Storage.js"
import type { OpenError } from "../../storage/StorageError.js"
import { listedIn } from "./consensus.js"
import { refusal } from "./foundation.js"
import { explainRefusal } from "./refusals.js"
import type { Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"
import { ownJournals } from "./storeFolder.js"

export interface Journals {
  /** The storage of the node. It notes which journals are open. */
  readonly storage: StorageService
  /** Whether the folder had the journal of a service when the node started. */
  readonly hadData: boolean
  /** Whether a `ClusterNode` with peers had used the folder before this start. */
  readonly isMarked: boolean
  /** False if the folder had no `pastDataJournal` when the node started. */
  readonly mayHavePastData: boolean
  /** The journals in the folder that no service has open. */
  readonly idle: Effect.Effect<ReadonlyArray<string>, OpenError>
}

/**
 * An empty journal that marks a folder as that of a cluster. Each machine remembers its members too, but a new machine
 * has none, and in a start without peers it would begin alone.
 */
const marker = ownJournals.marker

/** The journal in which a node lists the machines that have had data. */
export const pastDataJournal = ownJournals.pastData

/** The journal in which a node lists the peers that have other data under the name of its cluster. */
export const rivalsJournal = ownJournals.rivals

/** Tells it without creating the journal. A storage that cannot list its journals may have any. */
export const mayHaveJournal = (plan: Plan, storage: StorageService, name: string): Effect.Effect<boolean, OpenError> =>
  Effect.gen(function*() {
    if (storage.journals === undefined) return true
    const node = NodeId.make(plan.id)
    return (yield* storage.journals(node, [name])).length < (yield* storage.journals(node, [])).length
  })

export const track = (plan: Plan, storage: StorageService): Effect.Effect<Journals, OpenError> =>
  Effect.gen(function*() {
    const without = (names: ReadonlyArray<string>) =>
      storage.journals?.(NodeId.make(plan.id), names) ?? Effect.succeed([])
    const open = new Set<string>()
    // a machine opens the journal of its kept states only for a moment
    const idle = Effect.suspend(() =>
      without([marker, pastDataJournal, rivalsJournal, ...open, ...[...open].map(keptJournalOf)])
    )
    const noted = (name: string) =>
      Effect.acquireRelease(Effect.sync(() => open.add(name)), () => Effect.sync(() => open.delete(name)))
    return {
      storage: { ...storage, open: (options) => Effect.tap(storage.open(options), () => noted(options.journal ?? "")) },
      hadData: (yield* Effect.mapError(idle, explainRefusal(plan))).length > 0,
      isMarked: storage.journals !== undefined && (yield* mayHaveJournal(plan, storage, marker)),
      mayHavePastData: yield* mayHaveJournal(plan, storage, pastDataJournal),
      idle
    }
  })

/** Marks the folder of a node with peers, and refuses a start without peers in a marked folder. */
export const mark = (
  plan: Plan,
  { hadData, isMarked, storage }: Journals
): Effect.Effect<void, InvalidSettings | OpenError> => {
  if (isMarked && hadData && plan.store._tag === "Single") {
    return refusal(
      `the folder ${plan.store.data} belongs to a cluster: name its members in SYNOD_PEERS. If this node is the ` +
        "last member, name it alone"
    )
  }
  return isMarked || storage.journals === undefined || listedIn(plan).length <= 1
    ? Effect.void
    : Effect.asVoid(Effect.scoped(storage.open({ node: NodeId.make(plan.id), cluster: plan.cluster, journal: marker })))
}
