/**
 * The store at a node without a replica. Each call is one request to one server, and one reply.
 *
 * Failures: a call fails if its server reports a failure or stays silent, and later calls go to the next server. A write
 * is never sent twice, because a verdict speaks about one attempt. The caller repeats it.
 *
 * Reads: a server reads its own replica, which may lack what another server, or an earlier lifetime of the same one,
 * has confirmed. So it first catches up, unless the request names its lifetime. A request does so only if that lifetime
 * has caught up for this node, and no other one has answered since that read began.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { isNodeId, type NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { type Endpoint, Network, type NetworkJoinError } from "../../../../network/Network.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { contentLimitOf } from "../../../../services/consensus/internal/replica/limits.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import { checkCommit, checkCoordinate } from "./arguments.js"
import { Beats } from "./Beats.js"
import { type Answer, type Call, channel, codec, type Message } from "./messages.js"
import { readsInPortions, scanInPortions } from "./portions.js"
import { bounded } from "./snapshots.js"
import { ActorStoreError, type ActorStoreService, type SnapshotLevel } from "./types.js"

/** How long a call waits. The time doubles with each silence, so that a slow store still answers. */
const minPatienceMillis = 1_000
const maxPatienceMillis = 8_000

/** How often a round that waits looks whether its server has ended. A lease does not outlast its patience. */
const lookMillis = 200

/** The largest request or reply of a read, unless it has only one row. */
const portionBytes = 1_048_576

/** It outlasts the default deadline of a replica's read. */
const openMillis = 15_000

const startPauseMillis = 100
const warningMillis = 10_000

type AnswerTo<C extends Call> = Extract<Answer, { readonly _tag: C["_tag"] }>

interface Waiter {
  readonly server: NodeId
  readonly resume: (answer: Answer) => void
}

class Caller {
  endpoint: Endpoint<Message> | undefined
  private readonly waiters = new Map<number, Waiter>()
  private readonly patience = new Map<Call["_tag"], number>()
  /** The lifetime in the last reply of each server. */
  private readonly lifetimes = new Map<NodeId, number>()
  /** The server that has answered last. It is a new object whenever another lifetime answers. */
  private latest: { readonly server: NodeId; readonly lifetime: number; isUpToDate: boolean } | undefined

  /** `id` begins at a random number, so that no reply to an earlier lifetime of this node fits. */
  constructor(
    private readonly servers: ReadonlyArray<NodeId>,
    private place: number,
    private id: number,
    private readonly now: () => number
  ) {}

  readonly receive = (server: NodeId, message: Message): void => {
    if (message._tag === "Reply") this.lifetimes.set(server, message.lifetime)
    const waiter = this.waiters.get(message.id)
    if (message._tag !== "Reply" || waiter?.server !== server) return
    const { answer, lifetime } = message
    if (answer._tag !== "Failure" && (this.latest?.server !== server || this.latest.lifetime !== lifetime)) {
      this.latest = { server, lifetime, isUpToDate: false }
    }
    waiter.resume(answer)
  }

  fail(id: number, detail: string): void {
    this.waiters.get(id)?.resume({ _tag: "Failure", detail })
  }

  unique(): string {
    return String(this.id++)
  }

  stop(): void {
    this.endpoint = undefined
    for (const id of this.waiters.keys()) this.fail(id, "this node has stopped")
  }

  call<C extends Call>(
    callOf: (server: NodeId) => C,
    only?: NodeId,
    millis?: number
  ): Effect.Effect<AnswerTo<C>, ActorStoreError> {
    return Effect.suspend(() => {
      const server = only ?? this.choose()
      const call = callOf(server)
      const patience = millis ?? this.patience.get(call._tag) ?? minPatienceMillis
      const begun = this.now()
      const request = this.request(server, call)
      const watched = call._tag === "Coordinate" ? Effect.raceFirst(request, this.endOf(server)) : request
      const answered = Effect.timeoutOrElse(watched, {
        duration: patience,
        orElse: () => Effect.undefined
      })
      return Effect.flatMap(answered, (answer) => {
        const wanted = answer === undefined ? 2 * patience : 3 * (this.now() - begun)
        this.patience.set(call._tag, Math.min(maxPatienceMillis, Math.max(minPatienceMillis, wanted)))
        if (answer?._tag === call._tag) return Effect.succeed(answer as AnswerTo<C>)
        if (this.servers[this.place] === server) this.place = (this.place + 1) % this.servers.length
        const detail = answer?._tag === "Failure" ? answer.detail : `no answer within ${Math.round(patience)} ms`
        return new ActorStoreError({ detail: `the call through the replica ${JSON.stringify(server)}: ${detail}` })
      })
    })
  }

  read<C extends Call>(callOf: (upToDate: number | undefined) => C): Effect.Effect<AnswerTo<C>, ActorStoreError> {
    return Effect.suspend(() => {
      const { latest } = this
      return Effect.map(
        this.call((server) =>
          callOf(latest?.isUpToDate === true && latest.server === server ? latest.lifetime : undefined)
        ),
        (answer) => {
          if (latest !== undefined && latest === this.latest) latest.isUpToDate = true
          return answer
        }
      )
    })
  }

  choose(): NodeId {
    const { endpoint, place, servers } = this
    const skipped = servers.findIndex((_, i) => endpoint?.reachable(servers[(place + i) % servers.length]!) === true)
    this.place = (place + Math.max(0, skipped)) % servers.length
    return servers[this.place]!
  }

  /** Waits until a server that can be reached now no longer can, or has started again. */
  private endOf(server: NodeId): Effect.Effect<Answer> {
    const { endpoint, lifetimes } = this
    const lifetime = lifetimes.get(server)
    if (lifetime === undefined || endpoint?.reachable(server) !== true) return Effect.never
    return Effect.gen({ self: this }, function*() {
      yield* Durations.sleep(lookMillis)
      while (endpoint.reachable(server) && lifetimes.get(server) === lifetime) {
        endpoint.send(server, { _tag: "Request", id: this.id++, call: { _tag: "Describe", isFromReplica: true } })
        yield* Durations.sleep(lookMillis)
      }
      return { _tag: "Failure", detail: "the connection has ended" }
    })
  }

  private request(server: NodeId, call: Call): Effect.Effect<Answer> {
    return Microtask.callback<Answer>((resume) => {
      const id = this.id++
      this.waiters.set(id, {
        server,
        resume: (answer) => {
          this.waiters.delete(id)
          resume(Effect.succeed(answer))
        }
      })
      if (this.endpoint === undefined) this.fail(id, "this node has stopped")
      else this.endpoint.send(server, { _tag: "Request", id, call })
      return Effect.sync(() => this.waiters.delete(id))
    })
  }
}

/** Waits until a server has described the store. */
export const makeRemote = (
  node: string,
  replicas: ReadonlyArray<string>
): Effect.Effect<ActorStoreService, ActorStoreError | NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    if (!isNodeId(node) || !replicas.every(isNodeId) || replicas.length === 0 || replicas.includes(node)) {
      const detail =
        "node must be a valid node name, and replicas must have the names of one or more other nodes; got " +
        JSON.stringify({ node, replicas })
      return yield* new ActorStoreError({ detail })
    }
    const network = yield* Network
    const now = yield* Durations.makeStopwatch
    const place = yield* Random.nextIntBetween(0, replicas.length, { halfOpen: true })
    const caller = new Caller(replicas, place, yield* Random.nextIntBetween(0, 2 ** 48, { halfOpen: true }), now)
    caller.endpoint = yield* network.join<Message>({
      node,
      channel,
      codec,
      receive: caller.receive,
      onDrop: (_, { id }, reason) => caller.fail(id, `the request was not sent (${reason})`)
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => caller.stop()))
    const described = yield* describe(caller, now)
    const room = contentLimitOf(network).bytes - overheadBytes
    const limits = { partitions: described.partitions, maxCommitBytes: Math.min(described.maxCommitBytes, room) }
    const beats = new Beats()
    return {
      node,
      network,
      ...limits,
      takesForeignWrites: () => described.takesForeignWrites,
      coordinate: (writes, claims) =>
        checkCoordinate(limits, writes, claims) ?? Effect.map(
          caller.call(() => ({ _tag: "Coordinate", writes, claims })),
          beats.fromWire
        ),
      commit: (batches, identity = 0) =>
        checkCommit(limits, batches) ??
          Effect.map(
            caller.call(() => ({ _tag: "Commit", identity, batches })),
            ({ verdicts }) => verdicts
          ),
      ...readsOf(caller, Math.min(portionBytes, room), now),
      snapshot: bounded((level) => snapshotOf(caller, level, Math.min(portionBytes, room), now)),
      usage: usageOf(caller)
    }
  })

const readsOf = (caller: Caller, maxBytes: number, now: () => number) =>
  readsInPortions(
    {
      get: (keys, maxBytes) =>
        Effect.map(caller.read((upToDate) => ({ _tag: "Get", upToDate, maxBytes, keys })), ({ values }) => values),
      scan: (ranges, maxBytes) =>
        Effect.map(
          caller.read((upToDate) => ({ _tag: "Scan", upToDate, maxBytes, ranges })),
          ({ pages }) => pages
        )
    },
    { maxBytes, slowMillis: minPatienceMillis, now }
  )

/** One server holds the snapshot, and gets all its calls. If it misses the last one, the snapshot ends when it is idle. */
const snapshotOf = (caller: Caller, level: SnapshotLevel, maxBytes: number, now: () => number) =>
  Effect.gen(function*() {
    const [server, name] = [caller.choose(), caller.unique()]
    const askToClose = caller.call(() => ({ _tag: "CloseSnapshot", name }), server)
    // a timeout needs an interruptible fiber, and this one may have been interrupted
    const close = Effect.interruptible(
      Standstill.duringStop(Effect.ignore(Effect.retry(askToClose, { times: 1 })), Effect.void)
    )
    yield* Effect.addFinalizer(() => Effect.flatMap(Microtask.forkDetach(close), Microtask.awaitFiber))
    // the server may wait for a majority, and keeps a place until it has answered
    const { lifetime, view } = yield* caller.call(() => ({ _tag: "OpenSnapshot", name, level }), server, openMillis)
    const scan = scanInPortions((ranges, maxBytes) => {
      const answer = caller.call(() => ({ _tag: "ScanSnapshot", name, lifetime, maxBytes, ranges }), server)
      return Effect.map(answer, ({ pages }) => pages)
    }, { maxBytes: maxBytes - overheadBytes, slowMillis: minPatienceMillis, now })
    return { view, scan }
  })

/** It is no `read`: the server does not catch up for it. */
const usageOf = (caller: Caller) => Effect.map(caller.call(() => ({ _tag: "Usage" })), ({ usage }) => usage)

const describe = (caller: Caller, now: () => number) =>
  Effect.gen(function*() {
    for (let warnAt = now() + warningMillis;; yield* Effect.sleep(startPauseMillis)) {
      const outcome = yield* Effect.result(caller.call(() => ({ _tag: "Describe", isFromReplica: false })))
      if (Result.isSuccess(outcome)) return outcome.success
      if (now() < warnAt) continue
      warnAt = now() + warningMillis
      yield* ObservedLog.warning(`this node waits for the store of the durable actors: ${outcome.failure.detail}`)
    }
  })
