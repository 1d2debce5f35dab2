/** An application with every service of a node, and one use of each. */
import { expect } from "@effect/vitest"
import { Context, Effect, Layer, Option, Schema, Stream } from "effect"
import {
  Actor,
  ActorNode,
  ActorRef,
  ActorSystem,
  ClusterNode,
  Datasets,
  DistributedGraph,
  DistributedLock,
  DistributedSort,
  FailureDetector,
  GraphProtocol,
  KeyValue,
  LeaderElection,
  MutualExclusion,
  Receptionist,
  ReplicatedStateMachine,
  TransactionalStore,
  TwoPhaseCommit
} from "synod/cluster"
import * as TestCluster from "synod/lab/testing/TestCluster"
import { add, Counter } from "../durable/actors/actor-node/support.js"

export { add }

export class Total extends ReplicatedStateMachine.Tag<Total>()("Total", {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (total, by) => [total + by, total + by]
}) {}

export const count = (by = 1) => Effect.flatMap(Total, (total) => total.propose(by))
export const total = Effect.flatMap(Total, (replica) => replica.read((value) => value))

class Greet extends Actor.Request("Greet", { success: Schema.String }) {}
const Greeter = Actor.make("Greeter", { messages: [Greet], initial: () => ClusterNode.name }).on({
  Greet: (name) => Actor.reply(name, name)
})
const greeters = Receptionist.key("greeters", Greeter)

export const greeter = Layer.effectDiscard(
  Effect.flatMap(ActorSystem.spawn(Greeter), (ref) => Receptionist.register(greeters, ref))
)

/** The names of the nodes whose plain actors this node can ask. */
export const greetings = Effect.flatMap(
  Receptionist.find(greeters),
  (refs) => Effect.map(Effect.forEach(refs, ActorRef.ask(new Greet())), (names) => names.toSorted().join())
)

class Ledger extends Context.Service<Ledger, TransactionalStore.TransactionalStore>()("Ledger") {}

const commit = (layer: typeof TwoPhaseCommit.layer) =>
  Layer.unwrap(Effect.map(TransactionalStore.make({ name: "ledger" }), (store) =>
    Layer.merge(
      Layer.succeed(Ledger, store),
      // on a busy machine a vote may take longer than the default allows
      layer({ participants: [TwoPhaseCommit.shared(store, TransactionalStore.payload)], prepareTimeout: "1 minute" })
    )))

export const actors = ActorNode.layer([Counter], { partitions: 4, timeout: "1 minute" })

const servicesWith = (locks = DistributedLock.layer()) =>
  Layer.mergeAll(
    greeter,
    Total.layer,
    KeyValue.layer,
    locks,
    Layer.provideMerge(LeaderElection.layerOmega, FailureDetector.layerAdaptive({ interval: "200 millis" }))
  )

export const withoutActors = servicesWith()

/** The services that also run on PostgreSQL. */
export const portable = Layer.merge(withoutActors, actors)

/** The same, with locks that a holder on a busy machine does not lose. */
export const portableInRealTime = Layer.merge(servicesWith(DistributedLock.layer({ lease: "1 minute" })), actors)

/** All nodes of a sort must reach the same datasets. */
const datasets = Datasets.memory()

export const everything = (commitLayer = TwoPhaseCommit.layer) =>
  Layer.mergeAll(
    portable,
    commit(commitLayer),
    MutualExclusion.layerRicartAgrawala(),
    DistributedSort.layer({ datasets }),
    DistributedGraph.layer({ graph: GraphProtocol.Generators.path(6) })
  )

/** Uses each portable service once. `round` counts the uses in the whole cluster, and `members` names its nodes. */
export const usePortable = (round: number, members: string) =>
  Effect.gen(function*() {
    expect(yield* DistributedLock.withLock("total")(() => count())).toBe(round)
    yield* KeyValue.put("round", String(round))
    expect(yield* KeyValue.get("round")).toEqual(Option.some(String(round)))
    expect(yield* add("ann", `round ${round}`)).toBe(round)
    yield* soon(Effect.map(greetings, (names) => expect(names).toBe(members)))
    // on PostgreSQL, a node refreshes its list only once a second
    yield* soon(Effect.map(ClusterNode.members, (names) => expect(names.join()).toBe(members)))
    const election = yield* LeaderElection.LeaderElection
    const leaders = Stream.filter(election.changes, ({ leader }) => leader !== undefined)
    expect(members.split(",")).toContain(Option.getOrThrow(yield* Stream.runHead(leaders)).leader)
  })

export const useEverything = (round: number, members: string) =>
  Effect.gen(function*() {
    yield* usePortable(round, members)
    yield* MutualExclusion.withLock(() => Effect.void)
    const ledger = yield* Ledger
    const name = yield* ClusterNode.name
    const parts = (yield* ClusterNode.members).map((node) =>
      TwoPhaseCommit.enlist(node === name ? ledger : { node, id: "ledger", payload: TransactionalStore.payload }, [
        { _tag: "Add", key: "rounds", amount: 1 }
      ])
    )
    expect(yield* TwoPhaseCommit.run(parts, { await: "allAcked" })).toEqual(
      expect.objectContaining({ _tag: "Committed" })
    )
    yield* soon(Effect.map(ledger.get("rounds"), (found) => expect(found).toEqual(Option.some(String(round)))))
    expect([...(yield* DistributedGraph.breadthFirstSearch(0)).distances]).toEqual([0, 1, 2, 3, 4, 5])
  })

export const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  TestCluster.eventually(effect, { within: "90 seconds" })

export const isReady = Effect.map(
  ClusterNode.health,
  (health) => expect(health).toEqual({ isReady: true, isLive: true, problems: [] })
)

export const on = <A, E, R>(app: Layer.Layer<A, E, R>, options: ClusterNode.Options = {}) =>
  Layer.provideMerge(app, ClusterNode.layer(options))
