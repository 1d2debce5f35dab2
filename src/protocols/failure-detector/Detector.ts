/**
 * What all failure detectors have in common: their events, the opinions that they answer with, and their classes.
 *
 * Source: Chandra and Toueg, "Unreliable failure detectors for reliable distributed systems", JACM 43(2), 1996.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../core/Protocol.js"

/**
 * The class of a detector. All classes are complete: eventually every correct node suspects every crashed node forever.
 * They differ in accuracy:
 * - `Completeness`: none.
 * - `EventuallyS`: eventually one correct node is no longer suspected. This suffices for consensus with f < n/2.
 * - `EventuallyP`: eventually no correct node is suspected.
 * - `S`: one correct node is never suspected. `P`: no node is suspected before it crashes.
 *
 * `Omega` provides the eventual leader, on a detector of the class `EventuallyP`.
 *
 * @since 0.1.0
 * @category models
 */
export type Class = "Completeness" | "EventuallyS" | "EventuallyP" | "S" | "P"

/**
 * The classes that each class implies.
 *
 * @since 0.1.0
 * @category models
 */
export interface Implies {
  readonly Completeness: "Completeness"
  readonly EventuallyS: "EventuallyS" | "Completeness"
  readonly EventuallyP: "EventuallyP" | "EventuallyS" | "Completeness"
  readonly S: "S" | "EventuallyS" | "Completeness"
  readonly P: Class
}

/**
 * The implied classes as a record. It makes a detector of a stronger class assignable to a weaker one, and not the
 * other way round.
 *
 * @since 0.1.0
 * @category models
 */
export type Promises<C extends Class> = { readonly [K in Implies[C]]: true }

/**
 * A changed opinion. For each node, Suspect and Trust alternate, beginning with Suspect.
 *
 * @since 0.1.0
 * @category models
 */
export interface Event {
  readonly _tag: "Suspect" | "Trust"
  readonly node: NodeId
}

/**
 * The opinion on a node. `unknown` means that the detector does not watch it.
 *
 * @since 0.1.0
 * @category models
 */
export type Opinion = "trusted" | "suspected" | "unknown"

/**
 * Changes which nodes are watched. A forgotten node is `unknown` and causes no events. Its timeout starts again when it
 * is watched again.
 *
 * @since 0.1.0
 * @category models
 */
export interface Request {
  readonly _tag: "Watch" | "Forget"
  readonly node: NodeId
}

/**
 * The vocabularies that a detector may have.
 *
 * @since 0.1.0
 * @category models
 */
export type DetectorWords = Vocabulary & { readonly event: Event; readonly request: Request; readonly reply: "done" }

/**
 * A protocol that detects failures, with its class.
 *
 * @since 0.1.0
 * @category models
 */
export interface Detector<C extends Class, P extends DetectorWords> {
  readonly promises: Promises<C>
  readonly protocol: Protocol<P>
  readonly opinion: (state: P["state"], node: NodeId) => Opinion
}

const promises: { readonly [C in Class]: Promises<C> } = {
  Completeness: { Completeness: true },
  EventuallyS: { EventuallyS: true, Completeness: true },
  EventuallyP: { EventuallyP: true, EventuallyS: true, Completeness: true },
  S: { S: true, EventuallyS: true, Completeness: true },
  P: { P: true, S: true, EventuallyP: true, EventuallyS: true, Completeness: true }
}

/**
 * Assigns a class to a detector.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <C extends Class, P extends DetectorWords>(
  of: C,
  detector: Omit<Detector<C, P>, "promises">
): Detector<C, P> => ({ ...detector, promises: promises[of] })
