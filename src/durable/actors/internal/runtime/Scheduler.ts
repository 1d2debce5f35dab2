/**
 * Runs the user's code in slices, so that heartbeats, commits and answers get the event loop in between. The types of
 * actors share the time equally, and so do the actors of a type. One whose turn was long sits out until the others have
 * had as much.
 *
 * Source: M. Shreedhar and G. Varghese, "Efficient Fair Queuing Using Deficit Round Robin", 1996.
 */
import { Ring } from "../../../../actor/internal/Ring.js"
import type { Tasks } from "./Tasks.js"

export const sliceMillis = 5
const quantumMillis = 1
/** What a turn costs at least. It ends a slice also on a clock that stands still. */
const minTurnMillis = 0.004
/** Limits the number of rounds that one long turn costs. */
const maxDebtMillis = 100

export interface Runnable {
  /** The name of those that share their time with it. */
  readonly group: string
  readonly isReady: boolean
  /** Handles one message, one load or one start of a job. */
  turn(): void
  /** Called after a defect in a turn. */
  abort?(): void
}

interface Share<A> {
  readonly member: A
  credit: number
  hadLongTurn: boolean
}

interface Group {
  readonly name: string
  readonly members: Ring<Share<Runnable>>
}

/** Turns a queue that is not empty until its first share has credit. */
const nextOf = <A>(shares: Ring<Share<A>>): Share<A> => {
  for (;;) {
    const first = shares.peek()!
    if (first.credit > 0) return first
    first.credit += quantumMillis
    shares.push(shares.shift()!)
  }
}

/** The first long turn costs one round, because it may have been a pause of the process. */
const charge = (share: Share<unknown>, millis: number): void => {
  const isExcused = millis > 2 * quantumMillis && !share.hadLongTurn
  share.hadLongTurn ||= isExcused
  share.credit = isExcused ? 0 : Math.max(share.credit - millis, -maxDebtMillis)
}

export class Scheduler {
  private readonly shares = new Ring<Share<Group>>()
  private readonly groups = new Map<string, Group>()
  private readonly queued = new Set<Runnable>()
  private isScheduled = false
  private isPaused = false
  private isStopped = false
  private isInSlice = false
  /** When the first fiber has continued outside of a slice, in this turn of the event loop. */
  private busySince: number | undefined = undefined

  /** `afterSlice` can commit the steps of a slice without a further turn of the event loop. */
  constructor(private readonly tasks: Tasks, private readonly afterSlice: (hasBacklog: boolean) => void) {}

  /** Gives turns to a runnable for as long as it is ready. */
  add(runnable: Runnable): void {
    if (!runnable.isReady || this.queued.has(runnable)) return
    this.queued.add(runnable)
    let group = this.groups.get(runnable.group)
    if (group === undefined) {
      this.groups.set(runnable.group, group = { name: runnable.group, members: new Ring() })
      this.shares.push({ member: group, credit: quantumMillis, hadLongTurn: false })
    }
    group.members.push({ member: runnable, credit: quantumMillis, hadLongTurn: false })
    this.schedule()
  }

  /** Whether a fiber may continue outside of a slice. */
  hasTime(): boolean {
    if (this.isInSlice || this.isStopped) return true
    const now = this.tasks.now()
    if (this.busySince === undefined) {
      this.busySince = now
      this.tasks.soon(() => this.busySince = undefined)
    }
    return now - this.busySince < sliceMillis
  }

  /** Gives the last turns. Call it when all epochs have closed, so that only fibers are left. */
  stop(): void {
    this.isStopped = true
    while (this.shares.length > 0) this.slice()
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused
    this.schedule()
  }

  private schedule(): void {
    if (this.isScheduled || this.isPaused || this.shares.length === 0) return
    this.isScheduled = true
    this.tasks.soon(() => {
      if (!this.isPaused) this.slice()
      this.isScheduled = false
      this.schedule()
      this.afterSlice(this.isScheduled)
    })
  }

  private slice(): void {
    const { shares, tasks } = this
    this.isInSlice = true
    for (let spent = 0, before = tasks.now(); spent < sliceMillis && shares.length > 0;) {
      const outer = nextOf(shares)
      const { members, name } = outer.member
      const inner = nextOf(members)
      const runnable = inner.member
      if (runnable.isReady) tasks.guard(() => runnable.turn(), runnable)
      const now = tasks.now()
      const millis = Math.max(now - before, minTurnMillis)
      before = now
      spent += millis
      charge(outer, millis)
      charge(inner, millis)
      if (runnable.isReady) continue
      members.shift()
      this.queued.delete(runnable)
      if (members.length > 0) continue
      shares.shift()
      this.groups.delete(name)
    }
    this.isInSlice = false
  }
}
