/**
 * An order in which the ready task with the lowest rank runs. A `Ranking` gives the ranks.
 *
 * Ranks delay a task, but never starve it, and never let time pass. They decide only the first turns after the program
 * was idle. The simulator does not count these turns towards the limit at which time advances although tasks are ready.
 * All later turns are those of `random`.
 */
import type * as Fiber from "effect/Fiber"
import type { Ring } from "../../../../actor/internal/Ring.js"
import { type Order, type random as randomOrder, type Steering, stock, type Task, window } from "../Order.js"

export interface Ranking {
  /** What it does, for the summary of a search. */
  readonly name: string
  /** Returns the most operations of a turn while other tasks are ready. Defaults to the quota of `random`. */
  readonly quota?: () => number
  /** Returns the rank of a task. It is called before each turn, from the one after the task became ready. */
  readonly rank: (task: Task) => number
  /** Called with the task that runs next, or without one before timers fire. */
  readonly onTurn?: (task: Task | undefined) => void
}

/** The number of turns that ranks decide after the program was idle. */
const steeredTurns = 2_000

/** After this number of extra turns, ranks end for good. Otherwise `maxTurns` would hardly bound a run that hangs. */
const maxExtraTurns = 100_000

/** The most turns for which ranks hold a task back. In production an actor may wait for a batch of 512 messages. */
const longestWait = 500

export class RankedOrder implements Order, Steering {
  readonly steering: Steering = this
  extraTurns = 0
  /** The other turns since the program was idle: those of a fiber while no other task was ready. */
  private loneTurns = 0
  private turns = 0
  private turnsLeft = steeredTurns
  private running: Task | undefined = undefined
  private hasRivals = false

  constructor(
    private readonly random: ReturnType<typeof randomOrder>,
    private ranking: Ranking,
    private readonly withActors: Ranking = ranking
  ) {}

  get name(): string {
    return this.ranking.name
  }

  get isActive(): boolean {
    return this.turnsLeft > 0
  }

  onActorSystem(): void {
    this.ranking = this.withActors
  }

  onIdle(): void {
    this.turnsLeft = this.extraTurns < maxExtraTurns ? steeredTurns : 0
    this.loneTurns = 0
    this.running = undefined
    this.ranking.onTurn?.(undefined)
  }

  next(ready: Ring<Task>): Task | undefined {
    if (!this.isActive) return this.random.next(ready)
    this.turnsLeft--
    this.turns++
    // a look at each task of a crowd would take quadratic time
    this.running = ready.length > window && !this.isOverdue(ready.peek()!)
      ? this.random.next(ready)
      : this.takeBest(ready)
    this.hasRivals = ready.length > 0
    this.countTurn()
    this.ranking.onTurn?.(this.running)
    return this.running
  }

  quota(): number {
    const { quota } = this.ranking
    if (!this.isActive || quota === undefined) return this.random.quota()
    return this.hasRivals ? quota() : stock
  }

  /** A fiber that is started or resumed gets a rank too. Only a handler begins in the turn of its message. */
  nestedQuota(fiber: Fiber.Fiber<unknown, unknown>): number {
    if (!this.isActive) return this.random.nestedQuota(fiber)
    return fiber === this.running?.actor?.fiber ? this.quota() : 0
  }

  private countTurn(): void {
    if (this.hasRivals || this.running?.actor !== undefined) this.extraTurns++
    else this.loneTurns++
    // a fiber that spins until a timer fires has come no closer to it
    if (!this.isActive) this.extraTurns += this.loneTurns
  }

  private isOverdue({ readySince = this.turns }: Task): boolean {
    return this.turns - readySince >= longestWait
  }

  /** Of two tasks with the same rank, it takes the one that has waited longer. */
  private takeBest(ready: Ring<Task>): Task | undefined {
    let best: Task | undefined
    let lowest = Number.POSITIVE_INFINITY
    for (const task of ready.toArray()) {
      task.readySince ??= this.turns
      const rank = this.ranking.rank(task)
      if (best !== undefined && (rank >= lowest || this.isOverdue(best))) continue
      best = task
      lowest = rank
    }
    return ready.take((task) => task === best)
  }
}
