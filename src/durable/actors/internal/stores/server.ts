/** Serves a store to the nodes that have no replica. It keeps only their snapshots. `remote` has the protocol. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Causes from "../../../../fibers/Causes.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Endpoint, NetworkJoinError } from "../../../../network/Network.js"
import { type Batch, hasWrites, overheadBytes, type Verdict } from "../../../../protocols/durable-actors/Rows.js"
import { contentLimitOf } from "../../../../services/consensus/internal/replica/limits.js"
import { viewToWire } from "./Beats.js"
import { LentSnapshots } from "./LentSnapshots.js"
import { identityIn, identityKey, numberOf } from "./lineage.js"
import { type Answer, type Call, channel, codec, type Message } from "./messages.js"
import { fitting } from "./portions.js"
import { snapshotEnded } from "./snapshots.js"
import type { ActorStoreError, ActorStoreService, Page } from "./types.js"

interface Server {
  readonly store: ActorStoreService
  readonly lifetime: number
  readonly snapshots: LentSnapshots
  /** The identity under which the store has last accepted a batch. */
  identity?: number
}

/**
 * Serves a store on its own network and under its own node name, until the Scope closes. `knowsPartitions` is true once
 * the node has read the number of partitions from the store, and false while that number is a guess.
 */
export const serve = (
  store: ActorStoreService,
  knowsPartitions: () => boolean = () => false
): Effect.Effect<void, NetworkJoinError, Scope.Scope> =>
  Effect.gen(function*() {
    const lifetime = yield* Random.nextIntBetween(0, 2 ** 48, { halfOpen: true })
    const fork = yield* FiberSet.makeRuntime()
    const server: Server = { store, lifetime, snapshots: new LentSnapshots(store, fork) }
    const joined = yield* Effect.sync(() => new Microtask.Latch())
    const reply = (to: NodeId, id: number, answer: Answer) => endpoint.send(to, { _tag: "Reply", id, lifetime, answer })
    const endpoint: Endpoint<Message> = yield* store.network.join<Message>({
      node: store.node,
      channel,
      codec,
      receive: (from, message) => {
        if (message._tag !== "Request") return
        const isKnown = message.call._tag === "Describe" && message.call.isFromReplica && knowsPartitions()
        const answer = () => isKnown ? Effect.succeed(descriptionOf(store)) : answerOf(server, message.call)
        fork(Effect.matchCause(Effect.flatMap(joined.await, answer), {
          onSuccess: (answer) => reply(from, message.id, answer),
          onFailure: (cause) => reply(from, message.id, { _tag: "Failure", detail: detailOf(cause) })
        }))
      },
      onDrop: (to, message, reason) => {
        if (reason !== "oversized" || message._tag !== "Reply" || message.answer._tag === "Failure") return
        reply(to, message.id, { _tag: "Failure", detail: "the answer exceeds maxFrameBytes of the network; raise it" })
      }
    })
    yield* joined.open
  })

const detailOf = (cause: Cause.Cause<ActorStoreError>): string =>
  Causes.onlyError(cause)?.detail ??
    (Cause.hasInterruptsOnly(cause) ? "the node has stopped" : String(Cause.squash(cause)))

const descriptionOf = ({ maxCommitBytes, partitions, takesForeignWrites }: ActorStoreService): Answer => (
  { _tag: "Describe", partitions, maxCommitBytes, takesForeignWrites: takesForeignWrites?.() === true }
)

const answerOf = (server: Server, call: Call): Effect.Effect<Answer, ActorStoreError> => {
  const { lifetime, snapshots, store } = server
  const room = (maxBytes: number) => Math.min(maxBytes, contentLimitOf(store.network).bytes)
  const catchUp = (upToDate: number | undefined): Effect.Effect<void, ActorStoreError> =>
    upToDate === lifetime ? Effect.void : Effect.asVoid(store.coordinate([], []))
  switch (call._tag) {
    case "Describe": // only a node that reaches its store knows the number of partitions
      return Effect.as(store.commit([]), descriptionOf(store))
    case "Coordinate":
      return Effect.map(
        store.coordinate(call.writes, call.claims),
        (view) => ({ _tag: "Coordinate", ...viewToWire(view) })
      )
    case "Commit":
      return Effect.map(commit(server, call.identity, call.batches), (verdicts) => ({ _tag: "Commit", verdicts }))
    case "Get":
      return Effect.map(
        Effect.flatMap(catchUp(call.upToDate), () => store.get(call.keys)),
        (values) => ({ _tag: "Get", values: fitting(values, room(call.maxBytes), (value) => value?.length ?? 0) })
      )
    case "Scan":
      return Effect.map(
        Effect.flatMap(catchUp(call.upToDate), () => store.scan(call.ranges)),
        (pages) => ({ _tag: "Scan", pages: fittingPages(pages, room(call.maxBytes)) })
      )
    case "Usage":
      return Effect.map(store.usage ?? Effect.succeed(undefined), (usage) => ({ _tag: "Usage", usage }))
    case "OpenSnapshot":
      return Effect.map(snapshots.open(call.name, call.level), ({ view }) => ({ _tag: "OpenSnapshot", lifetime, view }))
    case "ScanSnapshot":
      if (call.lifetime !== lifetime) return Effect.fail(snapshotEnded)
      return Effect.map(
        Effect.flatMap(snapshots.get(call.name), ({ scan }) => scan(call.ranges)),
        (pages) => ({ _tag: "ScanSnapshot", pages: fittingPages(pages, room(call.maxBytes)) })
      )
    case "CloseSnapshot":
      return Effect.as(Effect.sync(() => snapshots.close(call.name)), { _tag: "CloseSnapshot" })
  }
}

/** A host of the store that this one has replaced may have the right epoch by chance. */
const commit = (server: Server, identity: number, batches: ReadonlyArray<Batch<Uint8Array>>) => {
  const { store } = server
  return identity === server.identity ? store.commit(batches) : Effect.gen(function*() {
    const [local] = yield* store.get([{ table: "members", partition: 0, key: identityKey }])
    if (numberOf(local) !== identity && identityIn(yield* store.coordinate([], [])) !== identity) {
      return batches.map((): Verdict => "Fenced")
    }
    const verdicts = yield* store.commit(batches)
    // a store with rows takes no import
    if (batches.some((batch, i) => hasWrites(batch) && verdicts[i] === "Committed")) server.identity = identity
    return verdicts
  })
}

const rowBytes = ([key, value]: Page["rows"][number]): number => key.length + value.length

const fittingPages = (pages: ReadonlyArray<Page>, room: number): ReadonlyArray<Page> =>
  fitting(pages, room, ({ rows }) => rows.reduce((sum, row) => sum + overheadBytes + rowBytes(row), 0)).map((page) => {
    const rows = fitting(page.rows, room - overheadBytes, rowBytes) // only a page that is alone can be too large
    return { rows, hasMore: page.hasMore || rows.length < page.rows.length }
  })
