/**
 * A part of `synod` that loads faster: `ClusterNode` and its services, without the simulator and the checker.
 *
 * @since 0.5.0
 */

/** @since 0.5.0 */
export * as ClusterNode from "./cluster/ClusterNode.js"
/** @since 0.5.0 */
export * as Actor from "./actor/Actor.js"
/** @since 0.5.0 */
export * as ActorRef from "./actor/ActorRef.js"
/** @since 0.5.0 */
export * as ActorSystem from "./actor/ActorSystem.js"
/** @since 0.5.0 */
export * as Mailbox from "./actor/Mailbox.js"
/** @since 0.5.0 */
export * as Receptionist from "./actor/Receptionist.js"
/** @since 0.5.0 */
export * as Router from "./actor/Router.js"
/** @since 0.5.0 */
export * as Self from "./actor/Self.js"
/** @since 0.5.0 */
export * as Supervision from "./actor/Supervision.js"
/** @since 0.5.0 */
export * as Topic from "./actor/Topic.js"
/** @since 0.5.0 */
export * as FaultInjection from "./network/FaultInjection.js"
/** @since 0.5.0 */
export * as Network from "./network/Network.js"
/** @since 0.5.0 */
export * as Storage from "./storage/Storage.js"
/** @since 0.5.0 */
export * as Datasets from "./services/algorithms/Datasets.js"
/** @since 0.5.0 */
export * as DistributedGraph from "./services/algorithms/DistributedGraph.js"
/** @since 0.5.0 */
export * as DistributedLock from "./services/lock/DistributedLock.js"
/** @since 0.5.0 */
export * as DistributedSort from "./services/algorithms/DistributedSort.js"
/** @since 0.5.0 */
export * as FailureDetector from "./services/detector/FailureDetector.js"
/** @since 0.5.0 */
export * as KeyValue from "./services/key-value/KeyValue.js"
/** @since 0.5.0 */
export * as LeaderElection from "./services/detector/LeaderElection.js"
/** @since 0.5.0 */
export * as MutualExclusion from "./services/lock/MutualExclusion.js"
/** @since 0.5.0 */
export * as ReplicatedStateMachine from "./services/consensus/ReplicatedStateMachine.js"
/** @since 0.5.0 */
export * as TransactionalStore from "./services/commit/TransactionalStore.js"
/** @since 0.5.0 */
export * as TwoPhaseCommit from "./services/commit/TwoPhaseCommit.js"
/** @since 0.5.0 */
export * as ActorNode from "./durable/actors/ActorNode.js"
/** @since 0.5.0 */
export * as DurableActor from "./durable/actors/DurableActor.js"
/** @since 0.5.0 */
export * as DurableActors from "./durable/actors/DurableActors.js"
/** @since 0.5.0 */
export * as GraphProtocol from "./protocols/graph/index.js"
