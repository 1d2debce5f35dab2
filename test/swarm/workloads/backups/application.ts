/** An application that can write a number into each kind of service, and the restore of its backups. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import type * as ClusterNode from "../../../../src/cluster/ClusterNode.js"
import { Decoder } from "../../../../src/cluster/internal/backup/format.js"
import { restoreIntoFolder } from "../../../../src/cluster/internal/backup/intoFolder.js"
import { NodeParts } from "../../../../src/cluster/internal/foundation.js"
import { choosePlan } from "../../../../src/cluster/internal/settings/choosePlan.js"
import * as NodeId from "../../../../src/core/NodeId.js"
import * as ActorNode from "../../../../src/durable/actors/ActorNode.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import { chooseSchema, ownNode, storeOn } from "../../../../src/durable/actors/internal/actor-node/store.js"
import { importInto } from "../../../../src/durable/actors/internal/stores/archive/import.js"
import * as TransactionalStore from "../../../../src/services/commit/TransactionalStore.js"
import * as TwoPhaseCommit from "../../../../src/services/commit/TwoPhaseCommit.js"
import * as Changes from "../../../../src/services/consensus/internal/replica/members/changes.js"
import type { Listing } from "../../../../src/services/consensus/internal/replica/members/machines.js"
import * as ReplicatedStateMachine from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import * as DiskKeyValue from "../../../../src/services/key-value/DiskKeyValue.js"
import * as KeyValue from "../../../../src/services/key-value/KeyValue.js"
import * as DistributedLock from "../../../../src/services/lock/DistributedLock.js"

type Call<A> = Effect.Effect<A, { readonly message: string }>

interface Service {
  readonly write: (id: number) => Call<unknown>
  /** Returns which of these numbers it has. A transaction has one list for each of its stores. */
  readonly read: (ids: ReadonlyArray<number>) => Call<ReadonlyArray<ReadonlyArray<number>>>
}

const Ids = Schema.Array(Schema.Int)

class Numbers extends ReplicatedStateMachine.Tag<Numbers>()("Numbers", {
  command: Schema.Int,
  result: Schema.Void,
  state: Ids,
  initial: [],
  apply: (ids, id) => [[...ids, id], undefined]
}) {}

class Add extends Actor.Request("Add", { payload: { ids: Ids }, success: Ids }) {}

const List = DurableActor.make("List", { messages: [Add], state: Ids, initial: () => [] }).on({
  Add: (before, { ids }) => Actor.reply(before, [...before, ...ids])
})

const keys = <E, R>(layer: Layer.Layer<KeyValue.KeyValue, E, R>) =>
  Effect.map(Layer.build(layer), (context): Service => {
    const has = (id: number) => Effect.map(Effect.provide(KeyValue.get(`${id}`), context), Option.isSome)
    return {
      write: (id) => Effect.provide(KeyValue.put(`${id}`, ""), context),
      read: (ids) => Effect.map(Effect.filter(ids, has), (found) => [found])
    }
  })

const transactions = (layer: typeof TwoPhaseCommit.layerReplicated) =>
  Effect.gen(function*() {
    const stores = yield* Effect.forEach(["left", "right"], (name) => TransactionalStore.makeReplicated({ name }))
    const { run } = Context.get(yield* Layer.build(layer({ participants: stores })), TwoPhaseCommit.TwoPhaseCommit)
    const service: Service = {
      write: (id) =>
        Effect.flatMap(
          run(stores.map((store) => TwoPhaseCommit.enlist(store, [{ _tag: "Put", key: `${id}`, value: "" }]))),
          (outcome) => outcome._tag === "Committed" ? Effect.void : new TwoPhaseCommit.TxAborted({ outcome })
        ),
      read: (ids) =>
        Effect.forEach(
          stores,
          (store) =>
            Effect.map(store.getAll(ids.map(String)), (values) => ids.filter((_, i) => Option.isSome(values[i]!)))
        )
    }
    return service
  })

const services = {
  "machine": Effect.map(Layer.build(Numbers.layer), (context): Service => {
    const { propose, read } = Context.get(context, Numbers)
    return { write: (id) => propose(id), read: () => read((ids) => [ids]) }
  }),
  "keys": keys(KeyValue.layer),
  "keys on disk": keys(DiskKeyValue.layer),
  "replicated commit": transactions(TwoPhaseCommit.layerReplicated),
  "two-phase commit": transactions(TwoPhaseCommit.layer),
  "actors": Effect.map(
    Effect.suspend(() => Layer.build(ActorNode.layer([List], { partitions: 2 }))),
    (context): Service => {
      const add = (...ids: Array<number>) =>
        Effect.provide(Effect.flatMap(DurableActor.ref(List, "all"), DurableActor.ask(new Add({ ids }))), context)
      return { write: add, read: () => Effect.map(add(), (ids) => [ids]) }
    }
  )
}

export type ServiceName = keyof typeof services

export class Application extends Context.Service<Application, {
  readonly services: ReadonlyMap<ServiceName, Service>
  /** Holds a lock for this time, and returns its token. */
  readonly lock: (millis: number) => Call<bigint>
}>()("synod/swarm/BackedUp") {}

export const layer = (names: ReadonlyArray<ServiceName>) =>
  Layer.effect(
    Application,
    Effect.gen(function*() {
      const started = new Map<ServiceName, Service>()
      for (const name of names) started.set(name, yield* services[name])
      const locks = yield* Layer.build(DistributedLock.layer())
      const lock = (millis: number) =>
        Effect.provide(DistributedLock.withLock("one")(({ token }) => Effect.as(Effect.sleep(millis), token)), locks)
      return { services: started, lock }
    })
  )

/** Does what `synod admin restore` does, on the disk of the simulated node that runs it. */
export const restore = (
  backup: ReadonlyArray<Uint8Array>,
  settings: Pick<ClusterNode.Settings, "algorithm" | "cluster">
) =>
  Effect.gen(function*() {
    const [plan, decoder, file] = [
      yield* choosePlan(settings, chooseSchema),
      new Decoder(),
      Stream.fromIterable(backup)
    ]
    for (const frame of backup.flatMap((piece) => decoder.push(piece))) {
      if (frame._tag === "Manifest") yield* restoreIntoFolder(plan, frame.manifest, file)
      if (frame._tag !== "Epochs") continue
      const store = Effect.flatMap(
        ownNode({ ...plan, isRestoring: true }),
        (node) => storeOn(node, frame.epochs.length)
      )
      yield* Effect.scoped(Effect.flatMap(store, (actors) => importInto(actors, file)))
    }
  })

export const addMember = (node: string) =>
  Effect.flatMap(Effect.serviceOption(NodeParts), (parts) => {
    const { machines }: Partial<Listing> = Option.getOrThrow(parts).consensus ?? {}
    return Effect.forEach([...machines ?? []], ([, replica]) => Changes.add(replica, NodeId.make(node), true, {}))
  })
