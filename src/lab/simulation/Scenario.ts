/**
 * Scenarios: the nodes, protocols, clients and properties of a simulation.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import type { History } from "../consistency/History.js"
import type { Result } from "../consistency/Linearizability.js"
import type { SystemModel } from "../model/SystemModel.js"
import type { Alter } from "./Byzantine.js"
import type { Strategy } from "./Faults.js"

/**
 * A node as properties see it. `durable` is the state that results from the records on its simulated disk.
 *
 * @since 0.1.0
 * @category models
 */
export interface Member<P extends Vocabulary> {
  readonly id: NodeId
  /** `undefined` while the node is down. */
  readonly state: P["state"] | undefined
  readonly durable: P["durable"]
  /** Whether the node is Byzantine. Properties do not apply to its state, so `state` is always `undefined`. */
  readonly isLiar?: boolean
}

/**
 * The operations of a simulated client. It does one thing at a time: `onReply` follows each `ask`, and `onWake` follows
 * each `sleep`.
 *
 * @since 0.1.0
 * @category models
 */
export interface ClientApi<P extends Vocabulary> {
  /** The nodes that are not Byzantine. Protocols guarantee nothing to clients of Byzantine nodes. */
  readonly nodes: ReadonlyArray<NodeId>
  /**
   * Sends a request to a node. The client receives `undefined` if no reply arrives within `timeout` milliseconds, for
   * example because the node is down.
   */
  ask(node: NodeId, request: P["request"], timeout: number): void
  /**
   * Returns whether the client may choose this node. It may not if the node is down and the run keeps the assumption
   * `patience`.
   *
   * @since 0.8.0
   */
  mayAsk?(node: NodeId): boolean
  sleep(millis: number): void
  choose(n: number, label: string): number
  /** Returns whether the run is about to end. The client should then finish its operation and start no new one. */
  isClosing(): boolean
}

/**
 * A simulated client.
 *
 * @since 0.1.0
 * @category models
 */
export interface Client<P extends Vocabulary> {
  onWake(): void
  /**
   * Receives the reply to the last request. `state` is the state of the node when it answered, so that a client can
   * read from it if the reply permits this.
   */
  onReply(reply: P["reply"] | undefined, state: P["state"] | undefined): void
}

/**
 * A liveness property. It must hold at least once within the given number of virtual milliseconds after the faults have
 * ended; otherwise it is violated at that time. It is not checked if this time is longer than the first half of the
 * calm phase, in which clients still start operations.
 *
 * @since 0.1.0
 * @category models
 */
export interface Obligation<P extends Vocabulary> {
  readonly property: string
  readonly within: number
  /**
   * Returns a description of what is missing, or `undefined` if the property holds. Called every 20 virtual
   * milliseconds until it holds.
   */
  readonly missing: (members: ReadonlyArray<Member<P>>) => string | undefined
}

/**
 * The clients and checks of one run. Each run has a new session, which can therefore store its observations.
 *
 * @since 0.1.0
 * @category models
 */
export interface Session<P extends Vocabulary> {
  readonly clients: ReadonlyArray<(api: ClientApi<P>) => Client<P>>
  /**
   * Called after every step that changed a node. Returns a description of the violated properties. `members` are all
   * nodes, and `before` is the node at index `changed` before the step. The simulator reuses the array in the next
   * step, but its members are immutable.
   */
  readonly always: (
    members: ReadonlyArray<Member<P>>,
    changed: number,
    before: Member<P>
  ) => { readonly property: string; readonly detail: string } | undefined
  /**
   * Called after every step or crash, when its effects have left the node. Returns a violated property, as `always`
   * does. The first call comes when all nodes have started. `isWriting` tells whether some node waits for its disk.
   *
   * @since 0.3.0
   */
  readonly afterStep?: (
    members: ReadonlyArray<Member<P>>,
    isWriting: boolean
  ) => { readonly property: string; readonly detail: string } | undefined
  /**
   * Called before the nodes start, with the assumptions that the run keeps, and its strategy. `isFaultless` returns
   * whether the run has had no crash, partition, lost message or duplicate so far.
   *
   * @since 0.8.0
   */
  readonly onStart?: (keeps: ReadonlyArray<Assumption>, strategy: Strategy, isFaultless: () => boolean) => void
  /**
   * Returns the properties that the run could not always judge, because they read what a simulation does not see.
   *
   * @since 0.8.0
   */
  readonly unjudged?: () => ReadonlyArray<string>
  /**
   * The claims about progress, which only `atEnd` checks.
   *
   * @since 0.9.0
   */
  readonly progress?: ReadonlyArray<string>
  /** Called when a node receives a request of a client. `client` is its index in `clients`. */
  readonly onRequest?: (node: NodeId, id: RequestId, request: P["request"], client: number) => void
  /** Called when a node answers a request that it has received and that has no answer yet. */
  readonly onReply?: (node: NodeId, id: RequestId, reply: P["reply"]) => void
  /** Called when a node sends a message. */
  readonly onSend?: (from: Member<P>, to: NodeId, message: P["message"]) => void
  /**
   * Called instead of `onSend` when a node sends a message to itself.
   *
   * @since 0.3.0
   */
  readonly onSendToSelf?: (from: Member<P>, message: P["message"]) => void
  readonly onEvent?: (node: NodeId, event: P["event"]) => void
  /** Called at the end of the run, some time after the faults were healed. Returns the violated properties. */
  readonly atEnd: (
    members: ReadonlyArray<Member<P>>
  ) => ReadonlyArray<{ readonly property: string; readonly detail: string }>
  /** The properties that must hold eventually after the faults have ended. */
  readonly eventually?: ReadonlyArray<Obligation<P>>
  /** Called when the faults have ended. The times of `eventually` count from here. */
  readonly onHeal?: () => void
  /** The observations of the clients so far, for displaying a run. `atEnd` checks them. */
  readonly seen?: {
    readonly size: () => number
    readonly history: () => History<unknown, unknown>
    readonly judge: () => Result
  }
  /** Returns the number of completed client operations. */
  readonly operations: () => number
}

/**
 * A violated property, and the time of the violation.
 *
 * @since 0.1.0
 * @category models
 */
export interface Violation {
  readonly property: string
  readonly detail: string
  readonly atMillis: number
}

/**
 * The values from which a scenario was created. Together with its name they are sufficient to create it again for a
 * replay.
 *
 * @since 0.1.0
 * @category models
 */
export type Parameters = { readonly [name: string]: number | string }

/**
 * What the model of a scenario declares about its environment.
 *
 * @since 0.8.0
 * @category models
 */
export interface Declared extends
  Pick<
    SystemModel<Vocabulary, unknown>,
    "faults" | "network" | "partitions" | "inFlightAtCrash" | "durability" | "time" | "ending" | "clockDrift"
  >
{
  /** The nodes that run `Adversary.protocol`. */
  readonly adversaries: ReadonlyArray<NodeId>
  /** The nodes that speak first: they send at their start, or can get the first request of a client. */
  readonly initiators: ReadonlyArray<NodeId>
}

/**
 * What a model assumes, and a simulation can keep or break.
 *
 * - `crashes`, `restarts`, `duplicates`, `timers`: the budgets of `faults`.
 * - `drops`: messages are lost only as `network`, `faults` and `partitions` allow. Others wait for their link.
 * - `order`: messages of an ordered network do not overtake each other.
 * - `inFlightAtCrash`, `durability`, `time`: these fields of the model.
 * - `patience`: a client asks only nodes that are up, and waits until its node answers or crashes.
 * - `history`: a message that its receiver ignores violates no claim, because the checker does not deliver it.
 *
 * @since 0.8.0
 * @category constants
 */
export const assumptions = [
  "crashes",
  "restarts",
  "drops",
  "duplicates",
  "order",
  "timers",
  "inFlightAtCrash",
  "durability",
  "time",
  "patience",
  "history"
] as const

/**
 * @since 0.8.0
 * @category models
 */
export type Assumption = (typeof assumptions)[number]

/**
 * @since 0.1.0
 * @category models
 */
export interface Scenario<P extends Vocabulary> {
  readonly name: string
  readonly parameters?: Parameters
  readonly nodes: ReadonlyArray<NodeId>
  readonly protocol: (id: NodeId) => Protocol<P>
  readonly session: () => Session<P>
  /** Returns whether a node with this state claims to be the leader. Faults that target leaders use it. */
  readonly leads?: (state: P["state"]) => boolean
  /**
   * The maximum number of Byzantine nodes under a plan with `byzantine`, and how they change a message. Undefined if
   * the protocol only tolerates crashes. The scenario of a model needs none: it has one, unless it has an adversary.
   */
  readonly liars?: { readonly most: number; readonly alter?: Alter<P["message"]> }
  /**
   * Present in the scenario of a model.
   *
   * @since 0.8.0
   */
  readonly declared?: Declared
  /**
   * Returns a number that distinguishes messages in the trace hash. It is called for every message, so it must be fast.
   */
  readonly digest: (message: P["message"]) => number
}
