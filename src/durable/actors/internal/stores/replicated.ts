/** The store at a node with a replica of its machine, in memory or on disk. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { Network, type NetworkService } from "../../../../network/Network.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { contentLimitOf } from "../../../../services/consensus/internal/replica/limits.js"
import type { Listing } from "../../../../services/consensus/internal/replica/members/machines.js"
import * as Removal from "../../../../services/consensus/internal/replica/members/removal.js"
import { RemovalNotice } from "../../../../services/consensus/internal/replica/status/removalNotice.js"
import { Consensus, type Replica, type StartError } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { checkPartitions, checkRecorded, defaultPartitions } from "./arguments.js"
import type { Command, Result } from "./commands.js"
import { machineName, partitionsOf, type ReadonlyRows } from "./machine.js"
import { channel, codec, type Message } from "./messages.js"
import { withRenewals } from "./Renewals.js"
import { type Reopening, reopening } from "./reopening.js"
import type { Replicas, ReplicatedStore } from "./replicas.js"
import { serve } from "./server.js"
import { failure, local, serviceOf } from "./service.js"
import { ActorStoreError, type ActorStoreService, type Usage } from "./types.js"
import { type Gauge, withUsage } from "./usage.js"

type StoreReplica<S extends ReadonlyRows = ReadonlyRows> = Reopening<S, Command, Result>

/**
 * How long a node that does not know the number of partitions waits for a leader. It then starts with the number of
 * another replica, or else with its own, and compares that before its first call. Otherwise nobody could start the nodes
 * of a cluster one after the other.
 */
const startMillis = 2_000
const askMillis = 250

/** A store that `maxStateBytes` limits has `tablesOf`. */
export const makeReplicated = <S extends ReadonlyRows, R>(
  start: Effect.Effect<Replica<S, Command, Result>, StartError, R>,
  wished: number | undefined,
  tablesOf?: (rows: S, partitions: number) => Usage["tables"]
): Effect.Effect<ReplicatedStore, ActorStoreError | StartError, Consensus | Network | R | Scope.Scope> =>
  Effect.gen(function*() {
    yield* checkPartitions(wished) ?? Effect.void
    const network = yield* Network
    const { algorithm, machines, nodes = [], obstacle }: Listing = yield* Consensus
    let removal: Removal.Removal | undefined
    const replica = yield* reopening(Effect.provideService(start, RemovalNotice, () => removal?.()))
    if (machines !== undefined) removal = yield* Removal.follow(replica, network, `${machineName}/removal`)
    const { commandBytes, node } = yield* identify(replica)
    const record = recordedIn(replica, wished ?? defaultPartitions)
    let heard: number | undefined
    const recorded = yield* Effect.scoped(Effect.gen(function*() {
      if (wished === undefined) yield* askOthers(network, node, nodes, (found) => heard = found)
      return Option.getOrUndefined(yield* Effect.option(Effect.timeout(record, startMillis)))
    }))
    if (recorded !== undefined) yield* checkRecorded(wished, recorded) ?? Effect.void
    const partitions = recorded ?? wished ?? heard ?? defaultPartitions
    const maxCommitBytes = Math.min(commandBytes, contentLimitOf(network).bytes) - overheadBytes
    const takesForeignWrites = () => algorithm !== "pbft" // PBFT keeps version 1 of a machine in force
    const logged = serviceOf(replica, { node, network, partitions, maxCommitBytes, takesForeignWrites })
    const calls = unlessRemoved(yield* withRenewals(logged, replica), removal)
    const unchecked = tablesOf === undefined ? calls : withUsage(calls, {
      size: sizeOf(replica),
      tables: Effect.mapError(replica.read((rows) => tablesOf(rows, partitions), local), failure),
      now: yield* Durations.makeStopwatch
    })
    let isKnown = recorded !== undefined
    let mismatch: ActorStoreError | undefined
    const check = Effect.flatMap(record, (found) => {
      mismatch = wished === undefined && found !== partitions ? tooLate(found) : checkRecorded(partitions, found)
      isKnown = mismatch === undefined
      return mismatch ?? Effect.void
    })
    const store: ActorStoreService = recorded !== undefined ? unchecked : after(check, () => isKnown, unchecked)
    yield* serve(store, () => isKnown)
    const replicas: Replicas = {
      status: replica.status,
      mismatch: () => mismatch?.detail,
      machines: () => [[machineName, replica], ...[...machines ?? []].filter(([name]) => name !== machineName)],
      removal,
      obstacle
    }
    return { ...store, replicas }
  })

/** Asks the other replicas for the number of partitions, until the Scope closes. The data may need minutes to come. */
const askOthers = (
  network: NetworkService,
  node: NodeId,
  nodes: ReadonlyArray<NodeId>,
  onAnswer: (partitions: number) => void
) =>
  Effect.gen(function*() {
    const endpoint = yield* network.join<Message>({
      node,
      channel,
      codec,
      receive: (_, message) => {
        if (message._tag === "Reply" && message.answer._tag === "Describe") onAnswer(message.answer.partitions)
      }
    })
    const ask = Effect.sync(() => {
      for (const other of nodes.filter((one) => one !== node && endpoint.reachable(one))) {
        endpoint.send(other, { _tag: "Request", id: 0, call: { _tag: "Describe", isFromReplica: true } })
      }
    })
    yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(Effect.delay(ask, askMillis))))
  })

const tooLate = (partitions: number) =>
  new ActorStoreError({
    detail: `the store has ${partitions} partitions, which no replica could tell this node at its start; start it again`
  })

/** A removed node gets no further rows. Its heartbeats end at once, so that the others take over its actors sooner. */
const unlessRemoved = (store: ActorStoreService, removal: Removal.Removal | undefined): ActorStoreService => ({
  ...store,
  coordinate: (writes, claims) =>
    Effect.suspend(() => {
      const detail = removal?.()
      return detail === undefined ? store.coordinate(writes, claims) : Effect.fail(new ActorStoreError({ detail }))
    })
})

/** A follower may get the answer to a commit before it applies that commit. The read waits until it has. */
const sizeOf = (replica: StoreReplica): Gauge["size"] =>
  Effect.match(Effect.andThen(replica.read(() => undefined, local), replica.status), {
    onFailure: () => undefined,
    onSuccess: ({ sizes }) => sizes && { bytes: sizes.state.bytes, maxBytes: sizes.state.limit }
  })

/** A status has no sizes while the replica restarts. */
const identify = (replica: StoreReplica) =>
  Effect.gen(function*() {
    for (;; yield* Effect.sleep(20)) {
      const { node, problem = "the replica has stopped", role, sizes } = yield* replica.status
      if (sizes !== undefined) return { node, commandBytes: sizes.command.limit }
      if (role === "stopped") return yield* new ActorStoreError({ detail: problem })
    }
  })

/** A node that starts beside a rival must still learn its number, or it would need a restart after the decision. */
const ofPartitions = { ...local, despiteRival: true }

/** Returns the number of partitions of the store. A new store gets the given one. */
const recordedIn = (replica: StoreReplica, partitions: number): Effect.Effect<number, ActorStoreError> =>
  Effect.gen(function*() {
    const known = yield* replica.read(partitionsOf, ofPartitions)
    if (known !== undefined) return known
    yield* replica.propose({ _tag: "Create", partitions })
    // a blank disk in a used store also comes here, and its command changes nothing
    return yield* replica.read((rows) => partitionsOf(rows)!, local)
  }).pipe(Effect.mapError(failure))

/** Runs a check before each call, until it has succeeded once. */
const after = (check: Effect.Effect<void, ActorStoreError>, hasPassed: () => boolean, store: ActorStoreService) => {
  const checked = <A>(call: Effect.Effect<A, ActorStoreError>) => hasPassed() ? call : Effect.flatMap(check, () => call)
  return {
    ...store,
    coordinate: (writes, claims) => checked(store.coordinate(writes, claims)),
    commit: (batches, identity) => checked(store.commit(batches, identity)),
    get: (keys) => checked(store.get(keys)),
    scan: (ranges) => checked(store.scan(ranges))
  } satisfies ActorStoreService
}
