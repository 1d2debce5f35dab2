import { Effect, Layer } from "effect"
import { ActorNode, ClusterNode, DistributedLock, FailureDetector, LeaderElection, TwoPhaseCommit } from "synod"
import { Books, openBooks } from "./billing.ts"
import { Customer } from "./customer.ts"
import { dispatch } from "./dispatch.ts"
import { Queue } from "./queue.ts"

const commit = Effect.map(Books, (books) => TwoPhaseCommit.layerReplicated({ participants: Object.values(books) }))
const services = Layer.mergeAll(
  Queue.layer,
  DistributedLock.layer(),
  Layer.provide(LeaderElection.layerOmega, FailureDetector.layerAdaptive()),
  Layer.provideMerge(Layer.unwrap(commit), Layer.effect(Books, openBooks)),
  ActorNode.layer([Customer])
)
const app = Layer.provideMerge(Layer.effectDiscard(Effect.forkScoped(dispatch)), services)
export const main = Layer.provideMerge(app, ClusterNode.layer())
