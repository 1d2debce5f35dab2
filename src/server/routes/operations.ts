/** The routes of an operator. */
import * as NodeHttpServerRequest from "@effect/platform-node/NodeHttpServerRequest"
import * as HttpApiBuilder from "@effect/platform/HttpApiBuilder"
import * as HttpServerResponse from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Api from "../../contract/api.js"
import * as NodeId from "../../core/NodeId.js"
import { snapshotOf } from "../../services/internal/key-value/snapshot.js"
import type { KeyValueService } from "../../services/KeyValue.js"
import type { OutcomeUnknown, Unavailable } from "../../services/ReplicatedStateMachine.js"
import { AdministrationRefused } from "../../services/ReplicatedStateMachine.js"
import { turn } from "../../time/EventLoop.js"
import { backupOf } from "../backupFormat.js"
import { failure, notExecuted } from "../http/refusals.js"

interface Options {
  readonly cluster?: string | undefined
  readonly algorithm: string
  readonly store: Pick<KeyValueService, "replica">
}

export const memberRoutes = ({ algorithm, store: { replica } }: Options) =>
  HttpApiBuilder.group(Api.api, "members", (handlers) =>
    handlers
      .handle("add", ({ path: { node }, urlParams: { role, ...options } }) =>
        Effect.gen(function*() {
          // `synod node --join` starts a new member of Raft only
          if (algorithm !== "raft") return yield* refusal(new AdministrationRefused({ reason: "Unsupported" }))
          const existed = yield* isMember(replica, node)
          const promote = role !== "learner"
          // a voter would lose its vote until it is promoted again
          const { members } = yield* replica.status
          if (promote && members.some((one) => one.node === node && one.role === "voter")) {
            // this member may not have heard of its removal yet
            yield* Effect.mapError(replica.read(() => undefined, options), notExecuted)
            if (yield* isMember(replica, node)) return new Api.Added({ node, existed })
          }
          const change = { _tag: "AddLearner", id: NodeId.make(node), promote } as const
          yield* Effect.mapError(replica.changeMembership([change], options), refusal)
          return new Api.Added({ node, existed })
        }))
      .handle("remove", ({ path: { node }, urlParams }) =>
        Effect.gen(function*() {
          const existed = yield* isMember(replica, node)
          const change = { _tag: "Remove", id: NodeId.make(node) } as const
          yield* Effect.mapError(replica.changeMembership([change], urlParams), refusal)
          return new Api.Removed({ node, existed })
        }))
      .handle("transfer", ({ urlParams: { to, ...options } }) =>
        Effect.gen(function*() {
          const next = to === undefined ? undefined : NodeId.make(to)
          yield* Effect.mapError(replica.transferLeadership({ ...options, to: next }), refusal)
          const { leader = null, term } = yield* replica.status
          return new Api.Transferred({ leader, term })
        })))

const isMember = (replica: KeyValueService["replica"], node: string): Effect.Effect<boolean> =>
  Effect.map(replica.status, ({ members }) => members.some((member) => member.node === node))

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

export const backupRoutes = ({ cluster = "synod", store: { replica } }: Options) => {
  let backups = 0
  const admitted = Effect.acquireRelease(
    Effect.suspend(() => backups < maxBackups ? Effect.succeed(backups++) : Effect.fail(tooMany)),
    () => Effect.sync(() => backups--)
  )
  return HttpApiBuilder.group(
    Api.api,
    "backups",
    (handlers) =>
      handlers.handleRaw("backup", ({ request, urlParams }) =>
        Effect.gen(function*() {
          yield* admitted
          const { node } = yield* replica.status
          // a refusal needs a status, and the snapshot is taken when the client reads: then the local state has at
          // least this
          yield* Effect.mapError(replica.read(() => undefined, urlParams), notExecuted)
          const taken = Effect.orDie(replica.read(snapshotOf, { level: "stale" }))
          let isWhole = false
          // the server would end a failed stream like a complete one, and `curl` would report success
          const breakOff = () => isWhole || NodeHttpServerRequest.toServerResponse(request).destroy()
          const pieces = Stream.acquireRelease(taken, ({ close }) => Effect.sync(close)).pipe(
            Stream.mapEffect((snapshot) =>
              Effect.map(snapshot.count, (keys) => backupOf(snapshot, { cluster, node, keys }))
            ),
            Stream.flatMap((backup) => Stream.fromIteratorSucceed(backup, 1)),
            Stream.tap(() => turn),
            Stream.onDone(() => Effect.sync(() => isWhole = true)),
            Stream.ensuring(Effect.sync(breakOff))
          )
          return HttpServerResponse.stream(pieces, { contentType: "application/x-ndjson" })
        }))
  )
}
