/**
 * The ways to rank ready tasks. The lowest rank runs first. If every choice is 0, all ranks are equal, and tasks run in the
 * order in which they became ready.
 */
import { actorOf } from "../../../../actor/internal/actorFiber.js"
import type { Runnable } from "../../../../actor/internal/DispatchLoop.js"
import type { Choice } from "../../../../core/Choice.js"
import { operations, ranks, stock, type Task, window } from "../Order.js"
import type { Ranking } from "./RankedOrder.js"

/** Returns true once in `n` calls. */
export const onceIn = (choice: Choice, n: number, label: string): boolean => choice.below(n, label) === n - 1

/**
 * The mean distances between two changes of a rank, in tasks. The length of a run is not known in advance, so the seed
 * picks one.
 */
const scales = [64, 16, 4]

/** Returns a function that says whether the next task is a point of change. */
const changePoints = (choice: Choice): () => boolean => {
  const scale = scales[choice.below(scales.length, "scale")]!
  const points = choice.fork("changes")
  return () => onceIn(points, scale, "change")
}

const randomRanks = (choice: Choice): () => number => {
  const stream = choice.fork("ranks")
  return () => stream.below(ranks, "rank")
}

/** Returns the actor whose message or handler a task runs. */
const actorIn = ({ actor, fiber }: Task): object | undefined => actor ?? (fiber && actorOf(fiber))

/** Returns the actor or the fiber of a task. Any other callback is its own owner. */
const ownerOf = (task: Task): object => actorIn(task) ?? task.fiber ?? task.run

/**
 * Each task gets a random rank, so it waits for k others with a probability of about 1 / k. After X. Yuan, J. Yang and
 * R. Gu, "Partial order aware concurrency sampling", 2018.
 */
export const byTask = (choice: Choice): Ranking => {
  const draw = randomRanks(choice)
  return { name: "ranked tasks", rank: (task) => task.rank ??= draw() }
}

/** The most operations that a turn in lockstep has beyond the first. */
const strides = [2, 4, 8]

/**
 * Fibers take very short turns, one after the other. So those that run the same code reach each place together, such as
 * the gap between a check and an update.
 */
export const inLockstep = (choice: Choice): Ranking => {
  const stride = strides[choice.below(strides.length, "stride")]!
  const cuts = choice.fork("cuts")
  return { name: "lockstep", quota: () => operations(cuts.below(1 + stride, "preempt")), rank: () => 0 }
}

/** Each fiber and each actor keeps a random rank until a point of change, as in `Order.pct`. */
export const byOwner = (choice: Choice): Ranking => {
  const draw = randomRanks(choice)
  const isChange = changePoints(choice)
  const kept = new WeakMap<object, number>()
  const rankOf = (owner: object): number => {
    const rank = (isChange() ? undefined : kept.get(owner)) ?? draw()
    kept.set(owner, rank)
    return rank
  }
  return { name: "ranked fibers and actors", rank: (task) => task.rank ??= rankOf(ownerOf(task)) }
}

/** One in this number of actors, fibers or nodes is slow. */
export const slowShare = 3

/** Some actors, fibers or nodes run only when no other task is ready. All other tasks are ranked as in `byTask`. */
export const withSlowOwners = (choice: Choice): Ranking => {
  const draw = randomRanks(choice)
  const slowness = choice.fork("slow")
  const kinds = [actorIn, ownerOf, (task: Task) => task.process ?? actorIn(task)]
  const candidateOf = kinds[choice.below(kinds.length, "kind")]!
  const known = new WeakMap<object, boolean>()
  const isSlow = (candidate: object | undefined): boolean => {
    if (candidate === undefined) return false
    if (!known.has(candidate)) known.set(candidate, onceIn(slowness, slowShare, "slow"))
    return known.get(candidate)!
  }
  return {
    name: "slow fibers and actors",
    rank: (task) => task.rank ??= draw() + (isSlow(candidateOf(task)) ? ranks : 0)
  }
}

/** A fiber that yields when it starts, as those of `Microtask` do, reaches its own code in its second turn. */
const turnsOfStart = 2

/**
 * Each request has a random rank, and hands it on to all that it causes, until a point of change. So one request passes
 * through many actors while another one stands still. After B. K. Ozkan and others, "Randomized testing of distributed
 * systems with probabilistic guarantees", 2018.
 *
 * A request begins with a new fiber, a timer, or a message that no actor has sent. A new fiber has its first turn at once,
 * so that requests overlap. A mailbox keeps its order, so an actor has the lowest rank among its messages.
 */
class ByRequest implements Ranking {
  readonly name = "ranked requests"
  readonly quota = () => stock
  private readonly draw: () => number
  private readonly isChange: () => boolean
  /** Whether a request gets the last rank when its message was handled only to let a more urgent one through. */
  private readonly demotes: boolean
  /** The number of turns that each fiber has had. */
  private readonly turns = new WeakMap<object, number>()
  /** The ranks of the first messages in each mailbox. */
  private readonly mailboxes = new WeakMap<Runnable, Array<number>>()
  /** The task of the last turn. It has caused each task and message that has no rank yet. */
  private cause: Task | undefined = undefined
  private lastRank = ranks

  constructor(choice: Choice) {
    this.draw = randomRanks(choice)
    this.isChange = changePoints(choice)
    this.demotes = choice.below(3, "demotion") > 0
  }

  rank(task: Task): number {
    if (task.actor !== undefined) return Math.min(...this.ranksIn(task.actor))
    return task.rank ??= this.isStarting(task) ? this.draw() - ranks : this.inherit()
  }

  onTurn(task: Task | undefined): void {
    this.cause = task
    if (task?.actor !== undefined) task.rank = this.takeRank(task.actor)
    if (task?.fiber !== undefined) this.turns.set(task.fiber, (this.turns.get(task.fiber) ?? 0) + 1)
  }

  /** Whether the fiber of a task is new, and has not yet waited for anything. */
  private isStarting({ fiber }: Task): boolean {
    if (fiber === undefined) return false
    const turns = this.turns.get(fiber) ?? 0
    return turns === 0 || (turns < turnsOfStart && fiber === this.cause?.fiber)
  }

  private inherit(): number {
    const rank = this.cause?.rank
    return rank === undefined || rank < 0 || this.isChange() ? this.draw() : rank
  }

  /** Also ranks the messages that the last turn has added. An actor without a message is ready to start or to stop. */
  private ranksIn(actor: Runnable): ReadonlyArray<number> {
    const known = this.mailboxes.get(actor) ?? []
    this.mailboxes.set(actor, known)
    const count = Math.max(1, Math.min(window, actor.waiting()))
    const isFromActor = this.cause !== undefined && actorIn(this.cause) !== undefined
    while (known.length < count) known.push(isFromActor ? this.inherit() : this.draw())
    known.length = count
    return known
  }

  private takeRank(actor: Runnable): number {
    const known = this.mailboxes.get(actor) ?? []
    const own = known.shift() ?? 0
    return this.demotes && known.some((rank) => rank < own) ? this.lastRank++ : own
  }
}

export const byRequest = (choice: Choice): Ranking => new ByRequest(choice)
