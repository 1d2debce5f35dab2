/**
 * Keeps a node from ending the prepared transactions of another one. A participant of PostgreSQL finds its branches by the
 * name of its owner, and a starting node rolls back those that it has not promised. So the start is refused
 *
 * - if the owner is not the node, because the node of that name may use it too;
 * - if a branch is from a later lifetime than the journal has, which is then an older copy;
 * - if branches come and go meanwhile, because the original of a copy still runs.
 *
 * A node on another disk needs no refusal. It takes such branches for orphans, and leaves them alone.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { RecoveryFailed } from "../../../node/NodeError.js"
import { isSameDisk } from "../../../protocols/two-phase-commit/internal/epochs.js"
import { partsOf, type TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Storage } from "../../../storage/Storage.js"
import * as Durations from "../../../time/Durations.js"
import type { StartError } from "../../consensus/ReplicatedStateMachine.js"
import type { Participant } from "../AtomicCommit.js"
import { type Journal, type Place, recordsIn, refuseFormerPromises } from "./formerLayer.js"
import { ownerKey } from "./participantKeys.js"
import type { Participants } from "./participants.js"

export interface Owner {
  readonly name: string
  /** The transactions that are prepared under this name now, or are being prepared. */
  readonly prepared: Effect.Effect<ReadonlyArray<TxId>, unknown>
}

/** How long a start watches the branches that it is about to roll back. A running node ends its own much sooner. */
const watchMillis = 1_000

const byHand = "If that node is gone for good, look at the other participants, and end each of these transactions " +
  "with COMMIT PREPARED or ROLLBACK PREPARED"

/** Call it after the participants have listed their branches, and before the node decides any. */
export const checkBranches = (
  journal: Journal,
  place: Place,
  participants: Participants
): Effect.Effect<void, StartError, Storage> =>
  Effect.andThen(
    refuseFormerPromises(journal, place, participants.undecided()),
    checkOwners(journal, place, participants)
  )

const checkOwners = (
  journal: Journal,
  place: Place,
  participants: Participants
): Effect.Effect<void, StartError, Storage> =>
  Effect.forEach(participants.all, (participant: Participant<never> & { readonly [ownerKey]?: Owner | undefined }) => {
    const { id, [ownerKey]: owner } = participant
    if (owner === undefined) return Effect.void
    const held = participants.undecided().filter((tx) => participants.of(tx).includes(id))
    return Effect.flatMap(
      problemOf(journal, place, owner, held, participants.undecided()),
      (problem) =>
        problem === undefined
          ? Effect.void
          : new RecoveryFailed({ node: place.node, detail: `its participant ${id} ${problem}`, isHalted: true })
    )
  }, { discard: true })

/** `held` are the branches of one participant, and `all` those of the node. */
const problemOf = (journal: Journal, place: Place, owner: Owner, held: ReadonlyArray<TxId>, all: ReadonlyArray<TxId>) =>
  Effect.gen(function*() {
    const { node } = place
    const { epoch, known } = yield* recordsIn(journal, place, all)
    const unknown = held.filter((tx) => !known.includes(tx))

    // a node that has promised branches under a wrong name must finish them before it can change that name
    if (owner.name !== node && (known.length === 0 || unknown.length > 0)) {
      const cause =
        `has the owner ${owner.name}, so it would roll back the prepared transactions of a node of that name`
      return known.length === 0
        ? `${cause}. Set owner to ${JSON.stringify(node)}`
        : `${cause}: ${unknown.join(", ")}. Let that node end them, and start this one again. ${byHand}`
    }

    const later = unknown.filter((tx) => {
      const parts = partsOf(tx)
      return parts.coordinator === node && epoch > 0 && isSameDisk(parts.epoch, epoch) && parts.epoch > epoch
    })
    if (later.length > 0) {
      return `has prepared transactions that are newer than the data of this node: ${
        later.join(", ")
      }. These data are ` +
        `a copy. Start the node with its newest data, or give the copy a database of its own. ${byHand}`
    }
    if (unknown.length === 0) return undefined

    yield* Durations.sleep(watchMillis)
    const now = yield* Effect.orElseSucceed(owner.prepared, () => held)
    const isInUse = unknown.some((tx) => !now.includes(tx)) || now.some((tx) => !held.includes(tx))
    return !isInUse ? undefined : `is in use: another process with the owner ${owner.name} prepares and ends ` +
      "transactions in its database. Stop that process, or give this one a database of its own"
  })
