/**
 * What an application imports: `import { ClusterNode, DurableActor } from "synod"`. Its tests import `synod/testing`.
 * No module here needs an optional package. HTTP servers and drivers are loaded when a node first uses them.
 *
 * @since 0.1.0
 */

/** @since 0.1.0 */
export * as Actor from "./actor/Actor.js"
/** @since 0.1.0 */
export * as ActorError from "./actor/ActorError.js"
/** @since 0.1.0 */
export * as ActorMetrics from "./actor/ActorMetrics.js"
/** @since 0.1.0 */
export * as ActorRef from "./actor/ActorRef.js"
/** @since 0.1.0 */
export * as ActorSystem from "./actor/ActorSystem.js"
/** @since 0.3.0 */
export * as ActorThread from "./actor/ActorThread.js"
/** @since 0.1.0 */
export * as DeadLetters from "./actor/DeadLetters.js"
/** @since 0.1.0 */
export * as DeathWatch from "./actor/DeathWatch.js"
/** @since 0.1.0 */
export * as Dispatcher from "./actor/Dispatcher.js"
/** @since 0.1.0 */
export * as Mailbox from "./actor/Mailbox.js"
/** @since 0.1.0 */
export * as Receptionist from "./actor/Receptionist.js"
/** @since 0.1.0 */
export * as Router from "./actor/Router.js"
/** @since 0.1.0 */
export * as Self from "./actor/Self.js"
/** @since 0.1.0 */
export * as Supervision from "./actor/Supervision.js"
/** @since 0.3.0 */
export * as Topic from "./actor/Topic.js"
/** @since 0.10.0 */
export * as VirtualActor from "./virtual/VirtualActor.js"
/** @since 0.6.0 */
export * as ClusterNode from "./cluster/ClusterNode.js"
/** @since 0.1.0 */
export * as Canonical from "./core/Canonical.js"
/** @since 0.1.0 */
export * as Choice from "./core/Choice.js"
/** @since 0.1.0 */
export * as Exhaustive from "./core/Exhaustive.js"
/** @since 0.1.0 */
export * as Gate from "./core/Gate.js"
/** @since 0.1.0 */
export * as Log from "./core/Log.js"
/** @since 0.1.0 */
export * as NodeId from "./network/NodeId.js"
/** @since 0.1.0 */
export * as Numbers from "./core/Numbers.js"
/** @since 0.6.0 */
export { PersistentMap } from "./core/PersistentMap.js"
/** @since 0.1.0 */
export * as Prng from "./core/Prng.js"
/** @since 0.1.0 */
export * as Protocol from "./core/Protocol.js"
/** @since 0.1.0 */
export * as Quorum from "./core/Quorum.js"
/** @since 0.9.0 */
export * as Recorder from "./core/Recorder.js"
/** @since 0.1.0 */
export * as Tape from "./core/Tape.js"
/** @since 0.1.0 */
export * as BulkFrames from "./network/BulkFrames.js"
/** @since 0.1.0 */
export * as Codec from "./network/Codec.js"
/** @since 0.1.0 */
export * as FaultInjection from "./network/FaultInjection.js"
/** @since 0.1.0 */
export * as Grudge from "./network/Grudge.js"
/** @since 0.1.0 */
export * as Network from "./network/Network.js"
/** @since 0.2.0 */
export * as SchemaChange from "./network/SchemaChange.js"
/** @since 0.1.0 */
export * as ProtocolNode from "./node/ProtocolNode.js"
/** @since 0.1.0 */
export * as BroadcastProtocol from "./protocols/broadcast/index.js"
/** @since 0.1.0 */
export * as LogicalClock from "./protocols/clock/index.js"
/** @since 0.1.0 */
export * as ConsistentBroadcast from "./protocols/consistent-broadcast/ConsistentBroadcast.js"
/** @since 0.1.0 */
export * as Crdt from "./protocols/crdt/index.js"
/** @since 0.1.0 */
export * as DolevStrong from "./protocols/dolev-strong/DolevStrong.js"
/** @since 0.1.0 */
export * as EchoProtocol from "./protocols/echo/Echo.js"
/** @since 0.1.0 */
export * as ElectionProtocol from "./protocols/election/index.js"
/** @since 0.1.0 */
export * as FailureDetectorProtocol from "./protocols/failure-detector/index.js"
/** @since 0.1.0 */
export * as FloodSet from "./protocols/flood-set/FloodSet.js"
/** @since 0.1.0 */
export * as GraphProtocol from "./protocols/graph/index.js"
/** @since 0.1.0 */
export * as GossipProtocol from "./protocols/gossip/AntiEntropy.js"
/** @since 0.1.0 */
export * as LockProtocol from "./protocols/lock/index.js"
/** @since 0.1.0 */
export * as MultiPaxosProtocol from "./protocols/multi-paxos/index.js"
/** @since 0.1.0 */
export * as MutualExclusionProtocol from "./protocols/mutual-exclusion/index.js"
/** @since 0.1.0 */
export * as OralMessages from "./protocols/oral-messages/OralMessages.js"
/** @since 0.1.0 */
export * as PaxosProtocol from "./protocols/paxos/index.js"
/** @since 0.1.0 */
export * as PbftProtocol from "./protocols/pbft/index.js"
/** @since 0.1.0 */
export * as RaftProtocol from "./protocols/raft/index.js"
/** @since 0.1.0 */
export * as LocalRegister from "./protocols/register/LocalRegister.js"
/** @since 0.1.0 */
export * as QuorumRegister from "./protocols/register/QuorumRegister.js"
/** @since 0.1.0 */
export * as ReliableLinkProtocol from "./protocols/reliable-link/index.js"
/** @since 0.1.0 */
export * as Replication from "./protocols/replication/index.js"
/** @since 0.2.0 */
export * as SharedLogProtocol from "./protocols/shared-log/index.js"
/** @since 0.1.0 */
export * as SnapshotProtocol from "./protocols/snapshot/Snapshot.js"
/** @since 0.1.0 */
export * as TerminationProtocol from "./protocols/termination/index.js"
/** @since 0.1.0 */
export * as TwoPhaseCommitProtocol from "./protocols/two-phase-commit/index.js"
/** @since 0.3.0 */
export * as ActorArchive from "./durable/actors/ActorArchive.js"
/** @since 0.4.0 */
export * as ActorChange from "./durable/actors/ActorChange.js"
/** @since 0.3.0 */
export * as ActorStore from "./durable/actors/ActorStore.js"
/** @since 0.6.0 */
export * as ActorAdmin from "./durable/actors/ActorAdmin.js"
/** @since 0.6.0 */
export * as ActorNode from "./durable/actors/ActorNode.js"
/** @since 0.6.0 */
export * as DiskActorStore from "./durable/actors/DiskActorStore.js"
/** @since 0.6.0 */
export * as ActorGateway from "./durable/gateway/internal/onDemand.js"
/** @since 0.1.0 */
export * as Datasets from "./services/algorithms/Datasets.js"
/** @since 0.6.0 */
export * as DiskKeyValue from "./services/key-value/DiskKeyValue.js"
/** @since 0.6.0 */
export * as DiskMap from "./services/consensus/DiskMap.js"
/** @since 0.6.0 */
export * as DiskState from "./services/consensus/DiskState.js"
/** @since 0.1.0 */
export * as DistributedGraph from "./services/algorithms/DistributedGraph.js"
/** @since 0.1.0 */
export * as DistributedLock from "./services/lock/DistributedLock.js"
/** @since 0.1.0 */
export * as DistributedSort from "./services/algorithms/DistributedSort.js"
/** @since 0.3.0 */
export * as DurableActor from "./durable/actors/DurableActor.js"
/** @since 0.3.0 */
export * as DurableActors from "./durable/actors/DurableActors.js"
/** @since 0.8.0 */
export * as Task from "./durable/tasks/Task.js"
/** @since 0.1.0 */
export * as FailureDetector from "./services/detector/FailureDetector.js"
/** @since 0.1.0 */
export * as FencedResource from "./services/lock/FencedResource.js"
/** @since 0.1.0 */
export * as KeyValue from "./services/key-value/KeyValue.js"
/** @since 0.1.0 */
export * as LeaderElection from "./services/detector/LeaderElection.js"
/** @since 0.1.0 */
export * as LockError from "./services/lock/LockError.js"
/** @since 0.2.0 */
export * as LogConsensus from "./services/consensus/LogConsensus.js"
/** @since 0.2.0 */
export * as MachineChange from "./services/consensus/MachineChange.js"
/** @since 0.2.0 */
export * as MemoryLog from "./services/consensus/MemoryLog.js"
/** @since 0.1.0 */
export * as MultiPaxos from "./services/consensus/MultiPaxos.js"
/** @since 0.1.0 */
export * as MutualExclusion from "./services/lock/MutualExclusion.js"
/** @since 0.1.0 */
export * as Pbft from "./services/consensus/Pbft.js"
/** @since 0.1.0 */
export * as Raft from "./services/consensus/Raft.js"
/** @since 0.2.0 */
export * as ReplicaMetrics from "./services/consensus/ReplicaMetrics.js"
/** @since 0.1.0 */
export * as ReplicatedStateMachine from "./services/consensus/ReplicatedStateMachine.js"
/** @since 0.2.0 */
export * as SharedLog from "./services/consensus/SharedLog.js"
/** @since 0.2.0 */
export * as SharedLogError from "./services/consensus/SharedLogError.js"
/** @since 0.1.0 */
export * as TransactionalStore from "./services/commit/TransactionalStore.js"
/** @since 0.1.0 */
export * as TwoPhaseCommit from "./services/commit/TwoPhaseCommit.js"
/** @since 0.1.0 */
export * as DiskFaults from "./storage/DiskFaults.js"
/** @since 0.1.0 */
export * as MemoryDisk from "./storage/MemoryDisk.js"
/** @since 0.1.0 */
export * as Storage from "./storage/Storage.js"
/** @since 0.1.0 */
export * as StorageError from "./storage/StorageError.js"
