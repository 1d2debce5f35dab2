/**
 * The places in which the jobs of a node run. Each class has a few places that no other class takes. A free place goes to
 * the class that has the fewest, and there to its actors in turns. The last eighth of the places is for actors that have
 * none.
 */
import { Ring } from "../../../../actor/internal/Ring.js"
import { tagOf } from "../../../../network/codec/tree/Schemas.js"
import type { Environment } from "../partition/Environment.js"
import { addCount } from "../runtime/counts.js"
import { isTaskType } from "../schemas/taskNames.js"

export interface Placed {
  /** The jobs of one line wait in their order. It is the key of their actor, and the retries of a shard have a second one. */
  readonly line: string
  /** The name of its class, from `classOf`. */
  readonly className: string
}

interface JobClass<A extends Placed> {
  readonly name: string
  readonly concurrency: number
  /** The number of places that other classes leave free for it. */
  readonly reserved: number
  running: number
  readonly runningByLine: Map<string, number>
  /** The lines in the order of their turns. */
  readonly waiting: Map<string, Ring<A>>
}

export const classOf = (type: string, tag: string): string => `${tag} of ${type}`

export class Places<A extends Placed> {
  private readonly classes = new Map<string, JobClass<A>>()
  private running = 0

  constructor(private readonly env: Environment) {
    const declared = [...env.types.values()].filter(({ pool }) => pool === undefined).flatMap((
      { type: { declared: { jobOptions, jobs = [] }, name } }
    ) =>
      // each task has a class for its `onGiveUp`, which seldom runs
      jobs.map((Class) => String(tagOf(Class))).filter((tag) => tag !== `${name}.GiveUp`).map((tag) =>
        [classOf(name, tag), jobOptions?.[tag]?.concurrency ?? Infinity] as const
      )
    )
    const share = Math.max(1, Math.floor(env.settings.maxRunningJobs / 4 / declared.length))
    for (const [name, concurrency] of declared) this.classOf(name, concurrency, Math.min(share, concurrency))
  }

  /** Warns of each `concurrency` that the places of this host cannot give. */
  checkOptions(): void {
    const { settings: { maxRunningJobs }, tasks } = this.env
    const reserves = [...this.classes.values()].reduce((sum, { reserved }) => sum + reserved, 0)
    for (const { concurrency, name, reserved } of this.classes.values()) {
      const most = maxRunningJobs - Math.min(reserves - reserved, Math.floor(maxRunningJobs / 2))
      if (concurrency === Infinity || concurrency <= most) continue
      const others = most < maxRunningJobs ? `, with ${maxRunningJobs - most} reserved for other classes of jobs` : ""
      const task = [...this.env.types.keys()].find((type) => name === classOf(type, `${type}.Run`))
      const isTask = task !== undefined && isTaskType(this.env, task)
      const subject = isTask ? `the tasks ${JSON.stringify(task)}` : `the jobs ${name}`
      tasks.log(
        `${subject} have a concurrency of ${concurrency}, but a host runs at most ${most} of them at once. ` +
          `Raise maxRunningJobs, which is ${maxRunningJobs}${others}`
      )
    }
  }

  private classOf(name: string, concurrency = Infinity, reserved = 0): JobClass<A> {
    const found = this.classes.get(name) ??
      { name, concurrency, reserved, running: 0, runningByLine: new Map(), waiting: new Map() }
    this.classes.set(name, found)
    return found
  }

  offer(job: A): void {
    const jobClass = this.classOf(job.className)
    // the end of a delay is no step, so a node that rests would not see the backlog
    if (jobClass.waiting.size === 0) this.env.ticker.rouse()
    jobClass.waiting.getOrInsertComputed(job.line, () => new Ring<A>()).push(job)
  }

  /** Removes the waiting jobs of a line that are not wanted. */
  retain({ line, className }: Placed, isWanted: (job: A) => boolean): void {
    const jobClass = this.classOf(className)
    const ring = jobClass.waiting.get(line)
    ring?.retain(isWanted)
    if (ring?.length === 0) jobClass.waiting.delete(line)
  }

  private next(): readonly [JobClass<A>, line: string] | undefined {
    const { maxRunningJobs } = this.env.settings
    const free = maxRunningJobs - this.running
    if (free < 1) return undefined
    const unused = ({ reserved, running }: JobClass<A>) => running < reserved ? reserved - running : 0
    const all = [...this.classes.values()]
    for (const jobClass of all.filter(({ waiting }) => waiting.size > 0).sort((a, b) => a.running - b.running)) {
      const reserved = all.reduce((sum, other) => other === jobClass ? sum : sum + unused(other), 0)
      const open = free === Infinity ? free : free - Math.min(reserved, Math.floor(maxRunningJobs / 2))
      if (jobClass.running + 1 > jobClass.concurrency || (open < 1 && unused(jobClass) === 0)) continue
      const isScarce = open < Infinity && open <= Math.floor(maxRunningJobs / 8) && unused(jobClass) === 0
      for (const line of jobClass.waiting.keys()) {
        if (!isScarce || !jobClass.runningByLine.has(line)) return [jobClass, line]
      }
    }
    return undefined
  }

  /** True if the `concurrency` of a class holds its jobs back. Otherwise they wait for the places of all classes. */
  isAtLimit(className: string): boolean {
    const { concurrency, running } = this.classOf(className)
    return running + 1 > concurrency
  }

  get hasBacklog(): boolean {
    return this.classes.values().some(({ waiting }) => waiting.size > 0)
  }

  get hasNext(): boolean {
    return this.next() !== undefined
  }

  /** Gives a place to the next job. It requires `hasNext`. */
  take(): A {
    const [jobClass, line] = this.next()!
    const ring = jobClass.waiting.get(line)!
    const job = ring.shift()!
    jobClass.waiting.delete(line)
    if (ring.length > 0) jobClass.waiting.set(line, ring)
    this.count(job, 1)
    return job
  }

  release(job: A): void {
    this.count(job, -1)
  }

  private count({ line, className }: A, change: 1 | -1): void {
    const jobClass = this.classOf(className)
    this.running += change
    jobClass.running += change
    addCount(jobClass.runningByLine, line, change)
  }
}
