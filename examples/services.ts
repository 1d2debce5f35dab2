// One call each of several services that share a node. Run it with `npm run example -- services`.
// A real member keeps running, and keeps its commit layer open, because the other members need its answers.
import { Console, Effect, Layer, Option, References, Schema, Stream } from "effect"
import {
  Actor,
  ActorRef,
  ActorSystem,
  ClusterNode,
  Datasets,
  DistributedGraph,
  DistributedSort,
  FailureDetector,
  GraphProtocol,
  KeyValue,
  MutualExclusion,
  Receptionist,
  Storage,
  TransactionalStore,
  TwoPhaseCommit
} from "synod"

const services = Layer.mergeAll(
  KeyValue.layer,
  FailureDetector.layerAdaptive(),
  MutualExclusion.layerRicartAgrawala(),
  DistributedSort.layer({ datasets: Datasets.files }),
  DistributedGraph.layer({ graph: GraphProtocol.Generators.path(4) }) // each node gives the same graph
)

class Greet extends Actor.Request("Greet", { success: Schema.String }) {}
const Greeter = Actor.make("Greeter", { messages: [Greet], initial: () => ClusterNode.name }).on({
  Greet: (name) => Actor.reply(`hello from ${name}`, name)
})
const greeters = Receptionist.key("greeters", Greeter)

const program = Effect.gen(function*() {
  // Remote actors need no layer. A registration reaches the other nodes a moment later.
  yield* Receptionist.register(greeters, yield* ActorSystem.spawn(Greeter))
  for (const ref of yield* Receptionist.find(greeters)) yield* Console.log(yield* ActorRef.ask(ref, new Greet()))

  yield* KeyValue.put("colour", "blue")
  yield* Console.log(Option.getOrNull(yield* KeyValue.get("colour"))) // blue

  yield* Console.log([...yield* FailureDetector.suspected]) // the names of the nodes that seem to be down

  yield* MutualExclusion.withLock(() => Console.log("alone"))

  const bytes = new Uint8Array(Float64Array.of(3, 1, 2).buffer)
  const sorted = yield* Stream.runCollect(DistributedSort.stream("float64", Stream.make(bytes)))
  yield* Console.log([...sorted].flatMap((part) => [...new Float64Array(Uint8Array.from(part).buffer)])) // [ 1, 2, 3 ]

  const { distances } = yield* DistributedGraph.breadthFirstSearch(0)
  yield* Console.log([...distances]) // [ 0, 1, 2, 3 ]

  // Each node has a store on its own disk, and one transaction changes all of them.
  const store = yield* TransactionalStore.make({ name: "visits" })
  const { payload } = TransactionalStore
  const self = yield* ClusterNode.name
  const parts = (yield* ClusterNode.members).map((node) =>
    TwoPhaseCommit.enlist(node === self ? store : { node, id: "visits", payload }, [
      { _tag: "Add", key: self, amount: 1 }
    ])
  )
  const commit = TwoPhaseCommit.layer({ participants: [TwoPhaseCommit.shared(store, payload)] })
  yield* Console.log((yield* Effect.provide(TwoPhaseCommit.run(parts), commit))._tag) // Committed
})

const main = Layer.provideMerge(services, ClusterNode.layer({ storage: Storage.layerMemory }))
await Effect.runPromise(
  Effect.provideService(Effect.provide(Effect.scoped(program), main), References.MinimumLogLevel, "Warn")
)
/* prints
hello from a
blue
[]
alone
[ 1, 2, 3 ]
[ 0, 1, 2, 3 ]
Committed
*/
