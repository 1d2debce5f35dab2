/**
 * The parts of a run of the swarm. A run has one foundation and one or more workloads, all on the same nodes.
 *
 * ```
 * draw -> start the nodes -> clients, faults and the operator -> heal -> settle -> stop the nodes -> judge
 * ```
 */
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type * as ClusterNode from "../../src/cluster/ClusterNode.js"
import type { Event } from "../../src/lab/testing/Nodes.js"
import type { Network } from "../../src/network/Network.js"
import type { ReplicaOptions } from "../../src/services/consensus/ReplicaOptions.js"
import type { Consensus } from "../../src/services/consensus/ReplicatedStateMachine.js"
import type { Storage } from "../../src/storage/Storage.js"
import type { Draws } from "./Draws.js"

/** What a seed has drawn for all parts. */
export interface Configuration {
  readonly foundation: "raft" | "multi-paxos" | "pbft" | "shared-log"
  readonly state: "whole" | "pages" | "packed" | "disk"
  /** The first members. */
  readonly nodes: ReadonlyArray<string>
  /** About the time in which a foundation replaces its leader, in milliseconds. The faults last for 15 to 30 of these. */
  readonly tempo: number
  /** The thresholds of all replicas. */
  readonly options: Omit<ReplicaOptions, "node" | "nodes">
  /** Whether the nodes are built on `ClusterNode.layer`, instead of on the layer of their algorithm. */
  readonly isOnNode?: boolean
}

/** The options of `ClusterNode.layer` that a workload may set. */
export type NodeOptions = Pick<ClusterNode.Options<never, ClusterNode.NodeError>, "network" | "tracing">

/** What the parts of a run share. */
export interface Run {
  readonly configuration: Configuration
  /** The stream of this part. */
  readonly draws: Draws
  /** Whether the seed has left a feature or a fault on. The answer for a name stays the same during the run. */
  readonly allows: (feature: string) => boolean
  /** Notes that a feature took effect. Two features meet if both take effect in one run. */
  readonly used: (feature: string) => void
  /** Counts one of the `rareEvents` of this part. */
  readonly count: (event: string) => void
  /** Adds a line to the story that a replay prints. */
  readonly tell: (text: string) => void
  /** Fails the run. `property` is the short name of the law. */
  readonly violation: (property: string, detail: string) => void
  /** Virtual milliseconds since the start, without the skew of any node. */
  readonly now: () => number
  /** The nodes that are members now. Some may be down. */
  readonly members: () => ReadonlyArray<string>
  /** Adds a listener for the events of all nodes, which is called synchronously. */
  readonly onEvent: (listener: (event: Event) => void) => void
  /** Pauses a node, or cuts it off from the others, for this time or until the healing. Returns at once. */
  readonly strike: (node: string, fault: "pause" | "isolation", millis: number) => void
  /** Stops a node in order, and starts it again. */
  readonly restart: (node: string) => Effect.Effect<void>
  /** Whether the faults have ended. Clients begin no operation afterwards. */
  readonly isHealed: () => boolean
  /** Repeats a check until it returns `undefined`. After the bound of liveness, its last text is a violation. */
  readonly eventually: (property: string, obstacle: Effect.Effect<string | undefined>) => Effect.Effect<void>
}

/** A node at one of its starts. */
export interface Start {
  readonly node: string
  /** The members that its options name. They include the node unless it `joins`. */
  readonly nodes: ReadonlyArray<string>
  readonly joins: boolean | "by itself"
  /** The name of the cluster. A restore begins a new one, with new nodes. */
  readonly cluster: string
  /** The version of the application: 1 at first, and more after each rolling upgrade. */
  readonly release: number
  /** Whether its options name the other kind of store. */
  readonly hasWrongStore?: boolean
  /** Whether it runs the release that adds the machine of the workload `newMachine`. */
  readonly hasNewMachine?: boolean
}

/**
 * Runs an effect at a node, with the services of the workload. It pauses and ends with the node. Returns `None` if the
 * node is not running, or ends first. A defect is a violation.
 */
export type At<S> = <A>(node: string, effect: Effect.Effect<A, never, S>) => Effect.Effect<Option.Option<A>>

/** A workload in one run. `S` are its services at each node. */
export interface Plan<S> {
  /**
   * The production layers of a node. The operator changes the members of each machine that they replicate.
   * `consensus` is for a workload that builds its consensus itself, on a network of its own.
   */
  readonly layer: (
    start: Start,
    consensus: ReturnType<Ground["layer"]>
  ) => Layer.Layer<S, unknown, Consensus | Network | Storage>
  /** Replaces `layer` in a run on `ClusterNode.layer`. Its services take their name and their members from the node. */
  readonly layerOnNode?:
    | ((start: Start) => Layer.Layer<Exclude<S, ClusterNode.Services>, unknown, ClusterNode.Services>)
    | undefined
  readonly nodeOptions?: NodeOptions
  /** Further nodes, which run no replica. They suffer faults and get upgrades like the members. */
  readonly guests?: {
    readonly names: ReadonlyArray<string>
    readonly layer: (start: Start) => Layer.Layer<S, unknown, Network | Storage>
  }
  /** Runs the clients until `isHealed`. It must then end within the bound of liveness. */
  readonly clients: (at: At<S>) => Effect.Effect<void, never, Scope.Scope>
  /** Requires liveness, after the clients have ended. All members are running, and there are no faults. */
  readonly settle: (at: At<S>) => Effect.Effect<void, never, Scope.Scope>
  /** Judges what was recorded, after all nodes have stopped. */
  readonly judge: () => void
  /** Whether its members compare their kinds of store. */
  readonly hasIdentity?: boolean
  /** Takes a backup at a node. Absent if the workload has no backups. */
  readonly backUp?: Effect.Effect<Option.Option<Backup>, never, S>
}

export interface Backup {
  readonly revision: number
  /** Called when the old cluster has ended, and before the new one starts. */
  readonly onRestore: () => void
  /** Writes the first data of a member of the new cluster. */
  readonly restore: (start: Start) => Effect.Effect<void, unknown, Storage>
}

export interface Workload {
  readonly name: string
  /** The events that it counts. The report also lists those that never happened. */
  readonly rareEvents: ReadonlyArray<string>
  /** Features and faults that must be off when it runs, such as "members" or "blank disk". */
  readonly excludes?: ReadonlyArray<string>
  /** What its lasting data add to the quota of each machine. */
  readonly quotaBytes?: number
  /** Whether its layers depend on `Start.release`. The operator upgrades only such workloads. */
  readonly hasReleases?: boolean
  /** Whether its nodes do nothing without a client. Only then can the operator try a node alone. */
  readonly isPassive?: boolean
  /** Whether it shares no run with another workload. */
  readonly isAlone?: boolean
  /** Whether it runs a program of Synod that assembles its own node, and so cannot run on `ClusterNode.layer`. */
  readonly isOwnProgram?: boolean
  /** Workloads with the same service, such as "store", never share a run. */
  readonly service?: string
  readonly fits: (configuration: Configuration) => boolean
  /** Draws the options, and gives the plan to `use`. All state of a run is created here. */
  readonly draw: <A>(run: Run, use: <S>(plan: Plan<S>) => A) => Effect.Effect<A, never, Scope.Scope>
}

/** A foundation in one run. */
export interface Ground {
  readonly layer: (start: Start) => Layer.Layer<Consensus, unknown, Network | Storage>
  /** Injects faults of its own. It is interrupted at the healing, and must then undo them. */
  readonly faults?: Effect.Effect<void>
  /** Whether a node that stops now may leave requests to an engine behind, because it does not wait for them. */
  readonly isStalled?: () => boolean
  /** Returns what a member has still to do for the foundation after the healing. */
  readonly obstacle?: () => string | undefined
  /** The number of members that may lose their disks at the same time. */
  readonly losses: (members: number) => number
}

export interface Foundation {
  readonly name: Configuration["foundation"]
  readonly rareEvents: ReadonlyArray<string>
  readonly states: ReadonlyArray<Configuration["state"]>
  /** Features and faults that must be off, such as "members", "leadership transfer", "restore" or "migration". */
  readonly excludes: ReadonlyArray<string>
  readonly draw: (run: Run) => Effect.Effect<Ground, never, Scope.Scope>
}
