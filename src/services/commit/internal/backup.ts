/**
 * What atomic commit gives to the backup of a `ClusterNode`. A restored store has its values, and no open transaction.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { encodeSync } from "../../../network/Codec.js"
import { initial, type State } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import { fold, type Operation, type Store } from "../../../protocols/two-phase-commit/Store.js"
import { BackupFailed, type BackupRegistry, type BackupRule, type Capture } from "../../internal/backup.js"
import { ClusterNode, type ClusterNodeService } from "../../internal/types.js"
import type { Participant, SharedParticipant, TxId } from "../AtomicCommit.js"
import { unshared } from "./clusterWide.js"
import { ownStoreOf } from "./ownStore.js"
import { operationsCodec } from "./storeCodec.js"

const resolved = (store: Store, commits: ReadonlySet<TxId>): Store =>
  [...store.held.keys()].reduce(
    (before, transaction) =>
      fold(before, { _tag: "Released", transaction, decision: commits.has(transaction) ? "commit" : "abort" }),
    store
  )

export const ofReplicatedStore: BackupRule<State> = {
  _tag: "Participant",
  data: ({ store }) => store.store,
  prepared: ({ store }) => store.store.held.keys(),
  resolved: ({ revision, store }, commits) => (
    { ...initial, revision, store: { store: resolved(store.store, commits), waiting: [] } }
  )
}

/** Names the participants that keep their data elsewhere. Returns what lets a new transaction wait for a backup. */
export const joinBackups = (
  participants: ReadonlyArray<Participant<never> | SharedParticipant>
): Effect.Effect<BackupRegistry["unlessPaused"], never, Scope.Scope> =>
  Effect.gen(function*() {
    const backups = Option.getOrUndefined(yield* Effect.serviceOption(ClusterNode))?.backups
    if (backups === undefined) return (write) => write
    for (const one of participants) {
      const participant = unshared(one)
      if (ownStoreOf(participant) === undefined) {
        yield* backups.omit(`the participant ${JSON.stringify(participant.id)}`)
      }
    }
    return backups.unlessPaused
  })

/**
 * Includes a store on the disk of a node while that node is the only member. In a cluster each member has other data, and
 * a restore fills only one folder.
 */
export const includeLocalStore = (
  { backups, members }: ClusterNodeService,
  names: { readonly service: string; readonly store: string },
  present: () => Store | undefined
): Effect.Effect<void, never, Scope.Scope> =>
  backups.include({
    name: names.service,
    decidesTransactions: false,
    capture: (level) =>
      Effect.flatMap(members, ({ length }): Effect.Effect<Capture | undefined, BackupFailed> => {
        const store = present()
        if (length > 1 || (store === undefined && level === "stale")) return Effect.succeed(undefined)
        return store === undefined ? new BackupFailed({ detail: `${names.service} does not run` }) : Effect.succeed({
          header: { ...unversioned, name: names.store, kind: "local store" },
          isCurrent: Effect.sync(() => present() === store),
          prepared: [...store.held.keys()],
          commits: [],
          pieces: (commits) => putsOf(resolved(store, commits))
        })
      })
  })

const unversioned = {
  term: 0,
  revision: 0,
  hasFencingRevisions: false,
  version: 1,
  isVersionAssumed: false,
  schemas: "",
  schemaHistory: []
}

/** Each piece becomes one transaction of the restore. */
function* putsOf({ values }: Store): Generator<Uint8Array> {
  const puts: Array<Operation> = []
  let length = 0
  for (const [key, value] of values) {
    length += key.length + value.length
    if (puts.push({ _tag: "Put", key, value }) < 256 && length < 262_144) continue
    length = 0
    yield encodeSync(operationsCodec, puts.splice(0))
  }
  if (puts.length > 0) yield encodeSync(operationsCodec, puts)
}
