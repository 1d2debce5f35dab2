import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as ActorStore from "synod/durable/ActorStore"
import * as DurableActor from "synod/durable/DurableActor"
import * as DurableActors from "synod/durable/DurableActors"
import * as Codec from "synod/network/Codec"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import * as Generators from "synod/protocols/graph/Generators"
import * as Datasets from "synod/services/algorithms/Datasets"
import type { Participant } from "synod/services/commit/AtomicCommit"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as DistributedGraph from "synod/services/DistributedGraph"
import * as DistributedLock from "synod/services/DistributedLock"
import * as DistributedSort from "synod/services/DistributedSort"
import * as FailureDetector from "synod/services/FailureDetector"
import * as KeyValue from "synod/services/KeyValue"
import * as LeaderElection from "synod/services/LeaderElection"
import * as MutualExclusion from "synod/services/lock/MutualExclusion"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { inSoak } from "../scale.js"
import { id, quiet } from "../services/support.js"
import { going, settle } from "../virtualTime.js"

const nodes = ["a", "b", "c"]

interface Place {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly engine: MemoryLog.MemoryLog
}

type Ground = Network.Network | Storage.Storage | Scope.Scope

/** Starts a service on a node. The result uses it once, and returns a call that is still under way at the close. */
type Service = (place: Place) => Effect.Effect<
  Effect.Effect<Effect.Effect<unknown, unknown, Scope.Scope>, unknown, Scope.Scope>,
  unknown,
  Ground
>

const service =
  <S>(
    layer: (place: Place) => Layer.Layer<S, unknown, Network.Network | Storage.Storage>,
    use: (node: string) => Effect.Effect<unknown, unknown, NoInfer<S> | Scope.Scope>,
    pending = use
  ): Service =>
  (place) =>
    Effect.map(
      Layer.build(layer(place)),
      (context) => Effect.as(Effect.provide(use(place.node), context), Effect.provide(pending(place.node), context))
    )

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
class Nap extends Actor.Message("Nap", {}) {}
const handlers = {
  Add: (n: number) => Actor.reply(n + 1, n + 1),
  Nap: (n: number) => Effect.as(Effect.sleep("1 hour"), n)
}
const Plain = Actor.make("Plain", { messages: [Add, Nap], initial: () => 0 }).on(handlers)
const Durable = DurableActor.make("Durable", { messages: [Add, Nap], state: Schema.Int, initial: () => 0 }).on(handlers)
const keyOf = (node: string) => Receptionist.key(node, Plain)
const next = (node: string) => nodes[(nodes.indexOf(node) + 1) % nodes.length]!
const remote = (node: string) =>
  Effect.map(
    Stream.runHead(Stream.flattenIterable(Receptionist.changes(keyOf(next(node))))),
    Option.getOrThrow
  )

class Total extends ReplicatedStateMachine.Tag<Total>()("Total", {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (total, by) => [total + by, total + by]
}) {}
const propose = () => Effect.flatMap(Total, (total) => total.propose(1))

const raft = ({ node }: Place) => Raft.layer({ node, nodes })
const keys = new Map(nodes.map((node) => [node, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries([...keys].map(([node, { publicKey }]) => [node, publicKey]))
const pbft = (node: string) =>
  Pbft.layer({
    faults: 0,
    node,
    nodes,
    authentication: { _tag: "Ed25519", privateKey: keys.get(node)!.privateKey, publicKeys }
  })
const locks = (place: Place) => Layer.provide(DistributedLock.layer(), raft(place))

const participant: Participant<boolean> = {
  id: "p",
  prepare: (_, isSilent) => isSilent ? Effect.never : Effect.succeed("Prepared"),
  commit: () => Effect.void,
  abort: () => Effect.void,
  commitOnePhase: () => Effect.never,
  recover: Stream.empty
}
const payload = Codec.fromSchema(Schema.Boolean)
const commitOptions = ({ node }: Place) => ({
  node,
  nodes,
  participants: [TwoPhaseCommit.shared(participant, payload)]
})
const remoteOf = (node: string) => ({ node: id(next(node)), id: "p", payload, isOnePhase: true })
const commit = (isSilent: boolean) => (node: string) =>
  TwoPhaseCommit.run([
    TwoPhaseCommit.enlist(participant, false),
    TwoPhaseCommit.enlist(remoteOf(node), isSilent)
  ]).pipe(Effect.filterOrFail(({ _tag }) => _tag === "Committed"))

const datasets = Datasets.memory([["in", new Uint8Array(new Float64Array([3, 1, 2]).buffer)]])

const services: Record<string, Service> = {
  "plain actors": service(
    ({ node }) => ActorSystem.layerLocal({ node }),
    () => Effect.flatMap(ActorSystem.spawn(Plain), (ref) => ActorRef.tell(ref, new Nap()))
  ),
  "remote actors": service(
    ({ node }) =>
      Layer.provideMerge(
        Layer.effectDiscard(Effect.flatMap(ActorSystem.spawn(Plain), (ref) => Receptionist.register(keyOf(node), ref))),
        ActorSystem.layer({ node, nodes })
      ),
    (node) => Effect.flatMap(remote(node), (ref) => ActorRef.ask(ref, new Add())),
    (node) => Effect.flatMap(remote(node), (ref) => ActorRef.tell(ref, new Nap()))
  ),
  "a machine on Raft": service((place) => Layer.provide(Total.layer, raft(place)), propose),
  "a machine on Multi-Paxos": service(
    ({ node }) => Layer.provide(Total.layer, MultiPaxos.layer({ node, nodes })),
    propose
  ),
  "a machine on PBFT": service(
    ({ node }) => Layer.provide(Total.layer, pbft(node)),
    propose
  ),
  "a machine on a shared log": service(
    ({ engine, node }) =>
      Total.layer.pipe(
        Layer.provide(LogConsensus.layer({ node, cluster: "test" })),
        Layer.provide(Layer.succeed(SharedLog.SharedLog, engine.connect(node)))
      ),
    propose
  ),
  "the key-value store, and an election on it": service(
    (place) =>
      LeaderElection.layerConsensus(Effect.map(KeyValue.KeyValue, ({ replica }) => replica)).pipe(
        Layer.provideMerge(Layer.provide(KeyValue.layer, raft(place)))
      ),
    (node) => KeyValue.put(node, "1"),
    (node) => Effect.zip(KeyValue.put(node, "2"), LeaderElection.whileLeading(() => Effect.never))
  ),
  "locks that are free": service(locks, () => DistributedLock.withLock("one")(() => Effect.void), () => Effect.void),
  "locks that are held and awaited": service(
    locks,
    (node) => DistributedLock.acquire(node),
    (node) => DistributedLock.acquire(next(node))
  ),
  "mutual exclusion": service(
    ({ node }) => MutualExclusion.layerRicartAgrawala({ node, nodes }),
    () => MutualExclusion.withLock(() => Effect.void),
    () => MutualExclusion.acquire
  ),
  "two-phase commit": service((place) => TwoPhaseCommit.layer(commitOptions(place)), commit(false), commit(true)),
  "two-phase commit with replicated decisions": service(
    (place) => Layer.provide(TwoPhaseCommit.layerReplicated(commitOptions(place)), raft(place)),
    commit(false),
    commit(true)
  ),
  "a commit in one phase on another node": service(
    (place) => TwoPhaseCommit.layer(commitOptions(place)),
    commit(false),
    (node) => TwoPhaseCommit.run([TwoPhaseCommit.enlist(remoteOf(node), true)])
  ),
  "Paxos Commit": service(
    (place) => TwoPhaseCommit.layerPaxosCommit(commitOptions(place)),
    commit(false),
    commit(true)
  ),
  "a failure detector, and an election on it": service(
    ({ node }) => Layer.provide(LeaderElection.layerOmega, FailureDetector.layerAdaptive({ node, nodes })),
    () => Effect.void,
    () => LeaderElection.whileLeading(() => Effect.never)
  ),
  "SWIM": service(({ node }) => FailureDetector.layerSwim({ node, nodes }), () => FailureDetector.view),
  "sorting": service(
    ({ node }) => DistributedSort.layer({ node, nodes, datasets }),
    (node) => DistributedSort.run({ kind: "float64", input: "in", output: node })
  ),
  "graphs": service(
    ({ node }) => DistributedGraph.layer({ node, nodes, graph: Generators.path(4) }),
    (node) => node === "a" ? DistributedGraph.breadthFirstSearch(0) : Effect.void
  ),
  "durable actors": service(
    (place) =>
      DurableActors.layer([Durable]).pipe(
        Layer.provide(ActorStore.layerConsensusWith({ partitions: 2 })),
        Layer.provide(raft(place))
      ),
    (node) => Effect.flatMap(DurableActor.ref(Durable, node), DurableActor.ask(new Add())),
    (node) => Effect.flatMap(DurableActor.ref(Durable, node), DurableActor.tell(new Nap()))
  )
}

/** In the first ending, the first node closes with a majority, and the last one without. */
const endings = [
  { name: "one after the other", concurrency: 1, isCut: false },
  ...inSoak(
    { name: "together, without a majority", concurrency: 3, isCut: true },
    { name: "together", concurrency: 3, isCut: false },
    { name: "one after the other, without a majority", concurrency: 1, isCut: true }
  )
]

describe.concurrent.each(endings.map((one) => [one.name, one] as const))(
  "three nodes close %s while the TestClock stands still",
  (_, ending) => {
    for (const [name, start] of Object.entries(services)) {
      it.effect(name, () =>
        quiet(Effect.gen(function*() {
          const ground = yield* Layer.build(
            Layer.merge(Layer.provide(FaultInjection.layer(), Network.layerMemory()), Storage.layerMemory)
          )
          const engine = MemoryLog.make()
          const scopes = yield* Effect.forEach(nodes, () => Scope.make())
          const onEach = <A, B>(all: ReadonlyArray<A>, run: (one: A) => Effect.Effect<B, unknown, Ground>) =>
            Effect.forEach(all, (one, i) => Scope.provide(Effect.provide(run(one), ground), scopes[i]!), {
              concurrency: 3
            })
          const uses = yield* going(onEach(nodes, (node) => start({ node, nodes, engine })), 50)
          const calls = yield* going(onEach(uses, (use) => use), 50)
          if (ending.isCut) {
            const faults = Context.get(ground, FaultInjection.FaultInjection)
            yield* Effect.forEach(nodes, (node) => faults.isolate(id(node)))
            yield* engine.pause
          }
          yield* onEach(calls, (call) => Effect.forkScoped(Effect.ignore(call)))
          yield* settle
          const closing = yield* Effect.forkDetach(Effect.forEach(scopes, (one) => Scope.close(one, Exit.void), ending))
          assert.isTrue(yield* Effect.isSuccess(Fiber.join(closing))) // a Scope that stays open ends in the timeout of the test
        })))
    }
  }
)
