/**
 * The strategy of one random run. No single one finds most bugs, and faults mask each other, so each run draws its own.
 * Nothing here may depend on a known protocol.
 *
 * Source: swarm testing (Groce and others, ISSTA 2012).
 */
import type { Choice } from "../../../../core/Choice.js"
import { pick } from "./Walk.js"

/** The weights of the kinds of steps. That of a delivery is 1. */
interface Pace {
  /** Whether each message and each idle client has its own weight, instead of all together. */
  readonly isUniform: boolean
  readonly request: number
  readonly disk: number
  readonly crash: number
  readonly restart: number
  /** The run gives one of these to each kind of timer. */
  readonly timers: ReadonlyArray<number>
  /** The probability that the oldest message is next. */
  readonly inOrder: number
}

type One = <A>(...values: ReadonlyArray<A>) => A

/** Every possible step is about equally likely, so operations overlap at each of their steps. */
const uniform = (one: One): Pace => ({
  isUniform: true,
  request: 1,
  disk: one(1, 1, 30, 0.1),
  crash: one(0.05, 0.2, 0.5),
  restart: one(1, 30),
  timers: [one(0.01, 0.1, 0.3)],
  inOrder: 0
})

/** Most messages arrive soon, so the protocol gets far between its timers and requests. */
const brisk = (one: One): Pace => ({
  isUniform: false,
  request: one(0.03, 0.1, 0.3),
  disk: one(0.3, 3, 30, 30),
  crash: one(0, 0.01, 0.03, 0.1),
  restart: one(0.1, 1, 30),
  timers: [0.003, 0.01, 0.03, 0.1],
  inOrder: one(0, 0.5, 0.9)
})

/** What the network does to messages. */
const reliable = {
  /** The probability that a message is lost. */
  loss: 0,
  /** The weight of a change of the held links, and the share of the kinds of messages that are held. */
  holds: 0,
  heldKinds: 0,
  /** The weight of a message on a held link. Above 0, such a link is only slow. */
  held: 0,
  /** The probabilities that one receiver misses a broadcast, and that the whole broadcast waits while other steps go on. */
  skips: 0,
  stalls: 0
}

const lossy = (one: One) => ({ ...reliable, loss: one(0, 0.05, 0.2) })

/** Some nodes fall behind for a while. */
const partitioned = (one: One) => ({
  ...reliable,
  loss: one(0, 0.05, 0.2, 0.4),
  holds: one(0.03, 0.06, 0.12),
  heldKinds: one(0, 0.15, 0.3),
  held: one(0, 0, 0.05)
})

/** Nodes learn different things, and yet no operation needs a timer. */
const partial = (one: One) => ({
  ...reliable,
  skips: one(0.5, 1, 1),
  stalls: one(0, 0.3, 0.5),
  ...one({}, { timers: [0.001] }, { timers: [0.001] })
})

/** A long run in which all clients keep asking and timers keep firing, so that leaders and attempts replace each other. */
const churn = (one: One) => ({
  ...uniform(one),
  timers: [one(0.1, 0.1, 0.3)],
  crash: one(0.02, 0.05),
  clients: Infinity,
  requests: Infinity,
  stretch: 4
})

/** A run in which nodes fall behind for long. Most runs of a model with scripts are such, because it has few requests. */
const lagging = (one: One) => ({
  ...brisk(one),
  ...partitioned(one),
  held: 0,
  clients: Infinity,
  crashAfter: undefined
})

export type Strategy = ReturnType<typeof drawStrategy>

export const drawStrategy = (choice: Choice, isWorkload: boolean) => {
  const one: One = (...values) => pick(choice, values)!
  return {
    ...one(uniform, brisk)(one),
    ...one(lossy, partitioned, partitioned, partial, partial, partial)(one),
    /** The number of requests that are open at once. Further ones are rare. */
    clients: one(1, 1, 2, 2, 3, Infinity),
    /** The number of requests after which the faults of a workload end. */
    requests: one(2, 3, 4, 6, Infinity, Infinity),
    /** A new run is this many times as long as others. */
    stretch: 1,
    /** The probability that a request goes to the node of the last one. */
    sameNode: one(0, 0, 0.8),
    /** The weight of a partition or a tick of the model. */
    world: one(0.01, 0.05),
    /** Whether the messages of a held link are given up, instead of arriving afterwards. */
    losesHeld: one(true, false),
    /** The probability that a message soon arrives again, and the weight of a repetition of any earlier one. */
    duplicate: one(0, 0, 0.05, 0.3),
    late: one(0, 0.05, 0.5),
    /** Whether one node has a disk that hardly finishes a write. */
    hasSlowDisk: one(false, false, false, true),
    /** The probabilities of a crash right after an answer to a client, or to a node. Such a run has no other crashes. */
    crashAfter: one(undefined, undefined, { reply: one(0.3, 1), message: 0 }, { reply: 0, message: one(0.1, 0.3) }),
    /** Whether the run begins with a crash. It mostly goes on from a rare situation, which a node may then forget. */
    crashesFirst: one(false, false, true),
    ...isWorkload ? choice.below(6, "walk") === 0 && churn(one) : choice.below(3, "walk") > 0 && lagging(one)
  }
}

/** Returns which links are held, by the positions of the sender and the receiver. */
export const drawHolds = (choice: Choice, nodes: number): (from: number, to: number) => boolean => {
  const one = choice.below(nodes, "walk")
  const other = choice.below(nodes, "walk")
  const sides = Array.from({ length: nodes }, () => choice.below(2, "walk"))
  const links = new Map<number, boolean>()
  return pick<(from: number, to: number) => boolean>(choice, [
    () => false,
    (from, to) => from === one || to === one,
    (from, to) => sides[from] !== sides[to],
    (from, to) => from === one || to === one,
    (from) => from === one,
    (_, to) => to === one,
    (from, to) => (from === one && to === other) || (from === other && to === one),
    (from, to) => links.getOrInsertComputed(from * nodes + to, () => choice.below(3, "walk") === 0)
  ])!
}
