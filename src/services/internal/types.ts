/** A cluster node as its services see it. `ClusterNode` builds one, and exports the public names of this file. */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../core/NodeId.js"
import type { BackupRegistry } from "./backup.js"

/**
 * The settings of a node are incomplete, contradict each other or its data, or do not suit one of its services.
 *
 * @since 0.4.0
 * @category errors
 */
export class InvalidSettings extends Data.TaggedError("InvalidSettings")<{ readonly problems: ReadonlyArray<string> }> {
  override get message(): string {
    return `the node cannot start:${this.problems.map((problem) => `\n- ${problem}`).join("")}`
  }
}

/**
 * The health of a node at one moment.
 *
 * @since 0.4.0
 * @category models
 */
export interface Health {
  /** Whether the node should get traffic. */
  readonly isReady: boolean
  /** False if the node has ended, and a restart may mend that. A state that no restart mends is only not ready. */
  readonly isLive: boolean
  /** What is wrong, for a person. A node that is ready can have problems too. */
  readonly problems: ReadonlyArray<string>
}

/** What a service that talks to the other members directly, and not through `Consensus`, needs of its node. */
export interface Needs {
  /** The name of the service in health reports, metrics and backups. */
  readonly name: string
  /**
   * How the service depends on the list of members:
   *
   * - `changing`: it follows the members while it runs.
   * - `listed`: it reads the list at its start. Nodes may have different lists.
   * - `fixed`: it gives wrong results among nodes with different lists, and its data record the list. So the members
   *   can never change.
   */
  readonly members: "changing" | "listed" | "fixed"
  /** True if the service keeps promises on the disk of its node, which must therefore outlast the process. */
  readonly needsDisk: boolean
}

/** The options that a node fills in for a service. */
export interface Placement {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly cluster: string
}

/** Calls the present instance of a service. The call begins again if that instance is replaced meanwhile. */
export type Use<S> = <A, E>(call: (service: S) => Effect.Effect<A, E>) => Effect.Effect<A, E>

/**
 * This process as a member of a cluster.
 *
 * @since 0.5.0
 * @category models
 */
export interface ClusterNodeService {
  readonly name: NodeId
  /**
   * False on PostgreSQL, where `Storage` opens no journal and the names of the nodes come and go.
   *
   * @internal
   */
  readonly hasDisk: boolean
  /**
   * When its logs in PostgreSQL were last copied or recovered, in milliseconds. Otherwise 0.
   *
   * @internal
   */
  readonly copiedAt: number
  /** The members of the cluster as this node last saw them, sorted by name. On PostgreSQL, the nodes that run. */
  readonly members: Effect.Effect<ReadonlyArray<NodeId>>
  /** The health of all services of this node together. */
  readonly health: Effect.Effect<Health>
  /**
   * The setting `lostAfter` in milliseconds.
   *
   * @internal
   */
  readonly lostAfter: number
  /**
   * Starts a service with the name and the members of this node, and reports on it until the Scope closes.
   *
   * @internal
   */
  readonly host: <A, E, R>(
    needs: Needs,
    start: (placement: Placement) => Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | InvalidSettings, R | Scope.Scope>
  /**
   * `host` for a service that needs one list of members at all nodes, and can compute all its data again. It is started
   * again after each change of the members.
   *
   * @internal
   */
  readonly hostRebuilding: <S, E, R>(
    name: string,
    start: (placement: Placement) => Effect.Effect<S, E, R>
  ) => Effect.Effect<Use<S>, E | InvalidSettings, R | Scope.Scope>
  /**
   * Runs `onChange` with the present members, and again after each change, until the Scope closes.
   *
   * @internal
   */
  readonly followMembers: (
    onChange: (members: ReadonlyArray<NodeId>) => Effect.Effect<void>
  ) => Effect.Effect<void, never, Scope.Scope>
  /** @internal */
  readonly backups: BackupRegistry
}

/**
 * @since 0.5.0
 * @category tags
 */
export class ClusterNode extends Context.Service<ClusterNode, ClusterNodeService>()("synod/ClusterNode") {}
