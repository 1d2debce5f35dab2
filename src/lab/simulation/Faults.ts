/**
 * Fault plans as data: the possible kinds of faults, and the rate of each. A rate is the probability that the choice
 * with this label is not 0.
 *
 * All faults of a run are drawn through `Choice`. Each kind has its own stream, so adding one kind does not change the
 * others.
 *
 * @since 0.1.0
 */
import type { Choice, Weights } from "../../core/Choice.js"

/**
 * The rates of all kinds of faults in a run. Rates at a beat are drawn every 250 to 750 ms, separately for each kind.
 * A burst is a series of 48 steps of the nodes. Bursts begin at the first requests, and after gaps that grow.
 *
 * @since 0.1.0
 * @category models
 */
export interface FaultPlan {
  /** A message is lost. */
  readonly drop: number
  /** A message arrives twice. */
  readonly duplicate: number
  /** Later messages of the same link overtake a message. */
  readonly reorder: number
  /** A message takes up to 1 s longer, and delays all later messages of its link. */
  readonly slowLink: number
  /** At each beat: a new partition begins, or the current one ends. */
  readonly partition: number
  /** At each beat: one node does not receive the messages of one other node for up to 3 s. */
  readonly cutLink: number
  /** At each beat: one link loses every second message in one direction for up to 3 s. */
  readonly lossyLink: number
  /**
   * At each beat: a node crashes and loses everything that is not durable. It restarts after up to 50 ms or up to 3 s.
   */
  readonly crash: number
  /** At each beat: a node that claims to be the leader crashes. */
  readonly killLeader: number
  /** At each flush: the node crashes during the flush. A prefix of the data remains. */
  readonly tornFlush: number
  /**
   * At each flush: the disk reports success, but loses the data in a crash unless a later flush really succeeded. No
   * protocol survives this, so no named plan includes it.
   */
  readonly lostFlush: number
  /**
   * At each crash: the disk is damaged. The node detects this at its start, and stays down until the faults end and the
   * disk is repaired.
   */
  readonly damagedDisk: number
  /**
   * At a crash, at most once per run: the disk is lost, and the node restarts with a blank one. Few protocols survive
   * this, so no named plan includes it.
   */
  readonly lostDisk: number
  /**
   * At each beat: a node pauses for up to 1.5 s. It then continues with its old state and all messages that arrived
   * meanwhile.
   */
  readonly pause: number
  /** At each beat: a node is 10 to 1,000 times slower for up to 3 s. */
  readonly slowNode: number
  /** A batch takes up to 5 ms. Inputs that arrive meanwhile form the next batch. */
  readonly stall: number
  /** A write takes up to 100 ms longer. */
  readonly slowDisk: number
  /** The timers of each node run up to 20 % too slow or too fast. The rate is 0 or 1. */
  readonly skew: number
  /** At each beat: a node's clock jumps ahead by up to 1 s, so that its timers fire early. */
  readonly clockJump: number
  /**
   * Byzantine nodes, up to the number that the scenario tolerates. Each uses some of the behaviours of `Byzantine`, and
   * lies with this rate at each opportunity.
   */
  readonly byzantine: number
  /**
   * The Byzantine nodes agree on their lies, and tell them to only some receivers. In a model they are mostly nodes that
   * speak first. The rate is 0 or 1.
   */
  readonly collusion: number
  /** At each message of a Byzantine node: it sends as many copies as there are nodes. */
  readonly repetition: number
  /** After each step of a burst: the node crashes. Half of the time it restarts at once. */
  readonly burstCrash: number
  /** After each step of a burst that sends several messages: the node crashes and restarts at once. Under `lostInCrash`, at least one of them is lost. */
  readonly burstCrashBroadcast: number
  /** After each step of a burst: the node crashes and restarts at once, unless it serves a request. Mostly it first ends its write. */
  readonly burstRestart: number
  /** At each message of a burst: it waits for up to 64 steps or 2 s, alone or with its whole link. */
  readonly burstHoldLink: number
  /** At each message of a burst between two nodes that both serve a request: their messages wait for 32 steps. */
  readonly burstHoldCompeting: number
  /** After each step of a burst: the messages to the node, from it, or both, wait for up to 64 steps or 2 s. */
  readonly burstHoldNode: number
  /** After each step of a burst that sends several messages: they wait, unless others wait already. */
  readonly burstHoldBroadcast: number
  /** After each step of a burst that sends several messages: those to the node wait, unless others wait already. */
  readonly burstHoldAnswers: number
  /** After each step of a burst: the node's clock jumps ahead by up to 1 s. */
  readonly burstClockJump: number
  /** At each message of a burst: it is lost. */
  readonly burstDrop: number
  /** At each message of a burst: it arrives twice. */
  readonly burstDuplicate: number
  /** For each timer of a node: it fires up to 200 ms late each time. Only models get it, whose time allows this. */
  readonly lateTimer: number
  /**
   * Messages and timers take any time from 1 ms to 1 s, whatever the delays of the timers. Only asynchronous models get it. The
   * rate is 0 or 1.
   */
  readonly anyOrder: number
  /** A message is lost if its sender crashes before it has arrived. */
  readonly lostInCrash: number
  /** The first pauses of clients are much shorter, so that their requests overlap. The rate is 0 or 1. */
  readonly hurry: number
}

/**
 * The plan without faults.
 *
 * @since 0.1.0
 * @category constants
 */
export const none: FaultPlan = {
  drop: 0,
  duplicate: 0,
  reorder: 0,
  slowLink: 0,
  partition: 0,
  cutLink: 0,
  lossyLink: 0,
  crash: 0,
  killLeader: 0,
  tornFlush: 0,
  lostFlush: 0,
  damagedDisk: 0,
  lostDisk: 0,
  pause: 0,
  slowNode: 0,
  stall: 0,
  slowDisk: 0,
  skew: 0,
  clockJump: 0,
  byzantine: 0,
  collusion: 0,
  repetition: 0,
  burstCrash: 0,
  burstCrashBroadcast: 0,
  burstRestart: 0,
  burstHoldLink: 0,
  burstHoldCompeting: 0,
  burstHoldNode: 0,
  burstHoldBroadcast: 0,
  burstHoldAnswers: 0,
  burstClockJump: 0,
  burstDrop: 0,
  burstDuplicate: 0,
  lateTimer: 0,
  anyOrder: 0,
  lostInCrash: 0,
  hurry: 0
}

/**
 * The name of a fault plan, as in `synod simulate --faults`.
 *
 * @since 0.1.0
 * @category models
 */
export type FaultKind = (typeof names)[number]

/**
 * The names of all fault plans. `declared` has the faults of `all`, as far as the model of the scenario allows them.
 *
 * @since 0.1.0
 * @category constants
 */
export const names = ["none", "crash", "network", "gray", "byzantine", "all", "declared"] as const

/**
 * The ways in which a seed chooses its faults. A name stands for one version: its seeds keep their runs.
 *
 * - `wide`: as `mixed`. For a model, a quarter of the seeds deliver messages and fire timers in any order, and each node
 *   numbers its own requests.
 * - `mixed`: most seeds let requests overlap, and add bursts of faults that follow the steps of the nodes. Some of them
 *   stay within the faults that their model declares. The others are those of `random`.
 * - `random`: faults follow the clock.
 *
 * @since 0.8.0
 * @category constants
 */
export const strategies = ["wide", "mixed", "random"] as const

/**
 * @since 0.8.0
 * @category models
 */
export type Strategy = (typeof strategies)[number]

const network: FaultPlan = {
  ...none,
  drop: 0.05,
  duplicate: 0.03,
  reorder: 0.05,
  slowLink: 0.005,
  partition: 0.3,
  cutLink: 0.1
}
const crash: FaultPlan = {
  ...none,
  crash: 0.2,
  killLeader: 0.1,
  tornFlush: 0.001,
  damagedDisk: 0.05,
  pause: 0.1,
  stall: 0.02,
  slowDisk: 0.1
}
/** Gray failures: every node is up, but nodes, disks and links work badly. */
const gray: FaultPlan = {
  ...none,
  slowLink: 0.005,
  cutLink: 0.1,
  lossyLink: 0.1,
  pause: 0.1,
  slowNode: 0.1,
  stall: 0.02,
  slowDisk: 0.1,
  skew: 1,
  clockJump: 0.1
}

/** Byzantine nodes on channels that lose no messages. */
const byzantine: FaultPlan = { ...none, duplicate: 0.03, reorder: 0.05, slowLink: 0.005, byzantine: 0.3 }

/**
 * Returns the plan with this name, before the changes by `redraw`. `all` includes Byzantine nodes only if `hasLiars` is
 * true. It defaults to false.
 *
 * @example
 * ```ts
 * import { Faults } from "synod/lab"
 *
 * // for the `plan` of a run: the faults of the network, and more crashes than usual
 * const plan: Faults.FaultPlan = { ...Faults.ofKind("network"), crash: 0.2 }
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const ofKind = (kind: FaultKind, hasLiars = false): FaultPlan => {
  switch (kind) {
    case "none":
      return none
    case "crash":
      return crash
    case "network":
      return network
    case "gray":
      return gray
    case "byzantine":
      return byzantine
    case "all":
    case "declared":
      return hasLiars ? union(network, crash, gray, byzantine) : union(network, crash, gray)
  }
}

/** Returns a plan with all kinds of faults of the given plans. */
const union = (...plans: ReadonlyArray<FaultPlan>): FaultPlan => {
  const all: { -readonly [K in keyof FaultPlan]: number } = { ...none }
  for (const plan of plans) for (const kind of kinds) all[kind] = Math.max(all[kind], plan[kind])
  return all
}

/**
 * Returns a variation of a plan for one seed (swarm testing). Each kind of fault is left out with probability one
 * third; otherwise its rate is halved, kept or doubled. Leaving out kinds finds bugs that other faults would mask. Each
 * kind draws from its own stream, so its rate does not depend on the other kinds in the plan.
 *
 * @since 0.1.0
 * @category combinators
 */
export const redraw = (plan: FaultPlan, choice: Choice): FaultPlan => {
  const drawn: { -readonly [K in keyof FaultPlan]: number } = { ...none }
  for (const kind of kinds) {
    const own = choice.fork(kind)
    if (plan[kind] === 0 || own.below(3, "omit") === 2) continue
    drawn[kind] = Math.min(1, plan[kind] * [1, 0.5, 2][own.below(3, "rate")]!)
  }
  return drawn
}

/**
 * All kinds of faults.
 *
 * @since 0.1.0
 * @category constants
 */
export const kinds = Object.keys(none) as ReadonlyArray<keyof FaultPlan> // the literal has exactly these keys

/**
 * Returns the plan as the weights of a random choice.
 *
 * @since 0.1.0
 * @category conversions
 */
export const weights = (plan: FaultPlan): Weights => ({ ...plan })
