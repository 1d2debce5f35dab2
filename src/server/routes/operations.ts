/** The routes of an operator. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import * as Api from "../../cluster/contract/api.js"
import * as NodeId from "../../core/NodeId.js"
import type { Command, Store } from "../../protocols/key-value/KeyValue.js"
import type { HasTail } from "../../services/consensus/internal/replica/logTail.js"
import { readTail } from "../../services/consensus/internal/replica/logTail.js"
import * as Changes from "../../services/consensus/internal/replica/members/changes.js"
import type { Removal } from "../../services/consensus/internal/replica/members/removal.js"
import type { OutcomeUnknown, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import { AdministrationRefused } from "../../services/consensus/ReplicatedStateMachine.js"
import type { KeySnapshot } from "../../services/key-value/internal/snapshot.js"
import { snapshotAfter, snapshotOf } from "../../services/key-value/internal/snapshot.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import { turn } from "../../time/EventLoop.js"
import type { Head } from "../backupFormat.js"
import { backupOf } from "../backupFormat.js"
import { failure, notExecuted } from "../http/refusals.js"
import { type Handlers, streaming } from "../http/routing.js"

interface Options {
  readonly cluster?: string | undefined
  readonly algorithm: string
  readonly removal?: Removal | undefined
  readonly store: Pick<KeyValueService, "replica">
}

export const memberRoutes = ({ algorithm, removal, store: { replica } }: Options): Handlers<typeof Api.members> => ({
  add: ({ path: { node }, urlParams: { role, ...options } }) =>
    Effect.gen(function*() {
      if (algorithm === "pbft") return yield* refusal(new AdministrationRefused({ reason: "Unsupported" }))
      const existed = yield* Effect.mapError(
        Changes.add(replica, NodeId.make(node), role !== "learner", options),
        refusal
      )
      return new Api.Added({ node, existed })
    }),
  remove: ({ path: { node }, urlParams }) =>
    Effect.gen(function*() {
      const id = NodeId.make(node)
      const existed = yield* Effect.mapError(Changes.remove(replica, id, urlParams), refusal)
      if (existed && removal !== undefined) yield* removal.announce(id)
      return new Api.Removed({ node, existed })
    }),
  transfer: ({ urlParams: { to, ...options } }) =>
    Effect.gen(function*() {
      const next = to === undefined ? undefined : NodeId.make(to)
      yield* Effect.mapError(replica.transferLeadership({ ...options, to: next }), refusal)
      // the transfer ends when the election begins, and a read waits for its winner
      yield* Effect.ignore(replica.read(() => undefined, options))
      const { leader = null, term } = yield* replica.status
      return new Api.Transferred({ leader, term })
    })
})

const refusal = (error: AdministrationRefused | Unavailable | OutcomeUnknown) =>
  error._tag === "AdministrationRefused"
    ? new Api.AdministrationRefused({ executed: false, reason: error.reason, message: error.message })
    : failure(error)

/** Each backup keeps an old state: in memory, or as one of the 126 readers of LMDB. */
const maxBackups = 16

const tooMany = new Api.NotExecuted({
  executed: false,
  reason: "Overloaded",
  message: `this member is sending ${maxBackups} backups; nothing was executed`
})

interface Taken {
  readonly snapshot: KeySnapshot
  readonly log?: Head["log"]
}

type Take = (store: Store, revision: number) => Result.Result<Taken, string>

const applied: Take = (store, revision) => Result.succeed({ snapshot: snapshotOf(store, revision) })

const tailOf = (replica: KeyValueService["replica"] & HasTail<Command>) =>
  replica[readTail]?.() ??
    Result.fail("this store has no log")

/** Takes all that a member holds. Without a leader it applies nothing, so its state alone may lack acknowledged writes. */
const held = (replica: KeyValueService["replica"]): Take => (store) =>
  Result.map(tailOf(replica), (tail) => ({
    snapshot: snapshotAfter(store, tail),
    log: { term: tail.term, index: tail.index, unconfirmed: tail.unconfirmed }
  }))

const incomplete = (why: string) =>
  new Api.NotExecuted({ executed: false, reason: "NoLeader", message: `${why}; nothing was executed` })

export const backupRoutes = ({ cluster = "synod", store: { replica } }: Options): Handlers<typeof Api.backups> => {
  let backups = 0
  const admitted = Effect.acquireRelease(
    Effect.suspend(() => backups < maxBackups ? Effect.succeed(backups++) : Effect.fail(tooMany)),
    () => Effect.sync(() => backups--)
  )
  return {
    backup: ({ urlParams }) =>
      Effect.gen(function*() {
        yield* admitted
        const { node } = yield* replica.status
        const isLocal = urlParams.level === "stale" || urlParams.level === "sequential"
        const take = isLocal ? held(replica) : applied
        // the wait for the cluster can be interrupted, and the taking of the snapshot cannot
        const refused = replica.read(
          (): Result.Result<unknown, string> => isLocal ? tailOf(replica) : Result.void,
          urlParams
        )
        yield* Effect.flatMap(
          Effect.mapError(refused, notExecuted),
          (tail) => Effect.fromResult(Result.mapError(tail, incomplete))
        )
        const taken = replica.read(take, { level: "stale" }).pipe(
          Effect.mapError(notExecuted),
          Effect.flatMap((found) => Effect.fromResult(Result.mapError(found, incomplete)))
        )
        const { log, snapshot } = yield* Effect.acquireRelease(taken, (open) => Effect.sync(open.snapshot.close))
        const pieces = Stream.fromEffect(snapshot.count).pipe(
          Stream.map((keys) => backupOf(snapshot, { cluster, node, keys, log })),
          Stream.flatMap((backup) => Stream.fromIteratorSucceed(backup, 1)),
          Stream.tap(() => turn)
        )
        return streaming((write) => Stream.runForEach(pieces, write), { "content-type": "application/x-ndjson" })
      })
  }
}
