/**
 * The messages to a node's actor. They are plain classes, because one is created for every message from the network.
 *
 * @internal
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Life } from "./Incarnation.js"

/** A message from the network. */
export class Deliver<P extends Vocabulary> {
  readonly _tag = "Deliver"
  constructor(readonly from: NodeId, readonly message: P["message"]) {}
}

/** A request of a local client. It survives a crash while it waits. */
export class Question<P extends Vocabulary> {
  readonly _tag = "Question"
  constructor(
    /** Unique among the requests of the node. */
    readonly number: number,
    readonly request: P["request"],
    readonly onReply: (reply: P["reply"] | undefined) => void
  ) {}
}

/** The disk has reported something to this lifetime of the node. */
export class Durable<P extends Vocabulary> {
  readonly _tag = "Durable"
  constructor(readonly life: Life<P>) {}
}

/** A timer is due, the node has own work, or its journal has grown. */
export class Tick<P extends Vocabulary> {
  readonly _tag = "Tick"
  constructor(readonly life: Life<P>, readonly duty: "timer" | "checkpoint") {}
}

/** Crashes the node with this defect. */
export class Crash {
  readonly _tag = "Crash"
  constructor(readonly defect: unknown) {}
}

/** @internal */
export type Letter<P extends Vocabulary> = Deliver<P> | Question<P> | Durable<P> | Tick<P> | Crash
