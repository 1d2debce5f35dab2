/**
 * The time of day that a node believes. It follows the clock of the machine, except through a jump: then it continues on
 * the monotonic clock. It moves to another time when most hosts show that time in their heartbeats. A node that has no
 * other host to ask believes a jump that has lasted for a minute.
 *
 * Each clock is kept as its offset from the monotonic clock of this node.
 */
import type { Tasks } from "./Tasks.js"
import { secondsOf } from "./Waits.js"

/** A larger change of the clock is a jump. */
const maxStepMillis = 2_000
const confirmMillis = 60_000

/** The time of day in the latest heartbeat of another host. */
export interface Heartbeat {
  readonly node: string
  readonly time: number
}

interface Peer {
  readonly time: number
  /** Undefined while the age of all heartbeats so far is unknown. */
  readonly offset: number | undefined
  /** Whether its heartbeat has changed before. One change may only be the last heartbeat of a dead host, from another replica. */
  readonly hasChanged: boolean
}

export class TimeOfDay {
  /** False at the start, while other hosts seem to disagree and have not been heard yet. */
  isSettled = false
  /** Called when the time has moved back. */
  onSetBack: () => void = () => {}
  private offset: number
  private peers = new Map<string, Peer>()
  private jump: { readonly offset: number; readonly since: number } | undefined = undefined
  private firstViewAt: number | undefined = undefined
  /** Clocks that differ by less agree. It covers the time that a heartbeat takes to be seen. */
  private readonly tolerance: number

  constructor(
    private readonly tasks: Tasks,
    private readonly node: string,
    private readonly lostAfter: number,
    private readonly controls?: { timeOfDay(): number }
  ) {
    this.offset = tasks.wallClock() - tasks.now()
    this.tolerance = 5_000 + 2 * lostAfter
  }

  now(): number {
    const chosen = this.controls?.timeOfDay()
    if (chosen !== undefined) return chosen
    const [wall, monotonic] = [this.tasks.wallClock(), this.tasks.now()]
    if (Math.abs(wall - monotonic - this.offset) > maxStepMillis) return Math.floor(monotonic + this.offset)
    this.offset = wall - monotonic
    return wall
  }

  /** Whether the clock of the machine shows another time. */
  get isInDoubt(): boolean {
    return this.jump !== undefined || !this.isSettled
  }

  /** Takes the heartbeats of a view. Those that have changed were written after the monotonic time `since`. */
  observe(heartbeats: ReadonlyArray<Heartbeat>, since: number): void {
    const now = this.tasks.now()
    const own = this.tasks.wallClock() - now
    this.peers = new Map(heartbeats.map(({ node, time }) => {
      const known = this.peers.get(node)
      const isChanged = known !== undefined && known.time !== time
      const isFresh = isChanged && known.hasChanged && now - since <= this.lostAfter
      const offset = isFresh || this.agree(time - now, own) ? time - now : known?.offset
      return [node, { time, offset, hasChanged: isChanged || known?.hasChanged === true }]
    }))
    const waited = (now - (this.firstViewAt ??= now)) / this.lostAfter
    this.isSettled ||= [...this.peers.values()].every(({ hasChanged, offset }) =>
      offset !== undefined || waited >= (hasChanged ? 1 : 0.6)
    )
    this.decide()
  }

  private agree(a: number, b: number): boolean {
    return Math.abs(a - b) <= this.tolerance
  }

  /** Compares the clocks, and moves the time if there is a reason. */
  decide(): void {
    const now = this.tasks.now()
    const own = this.tasks.wallClock() - now
    const others = [...this.peers].flatMap(([node, { offset }]) => offset === undefined ? [] : [{ node, offset }])
    const all = [{ node: this.node, offset: own }, ...others]
    const median = all.map(({ offset }) => offset).sort((a, b) => a - b)[all.length >> 1]!
    const hasMajority = others.length > 0 &&
      2 * all.filter(({ offset }) => this.agree(offset, median)).length > all.length
    if (Math.abs(own - this.offset) <= maxStepMillis) [this.offset, this.jump] = [own, undefined]
    else if (this.jump === undefined || Math.abs(own - this.jump.offset) > maxStepMillis) {
      this.jump = { offset: own, since: now }
    }
    const hasLasted = this.jump !== undefined && now - this.jump.since >= confirmMillis
    if (hasMajority && !this.agree(this.offset, median)) this.moveTo(this.agree(own, median) ? own : median)
    else if (hasLasted && (others.length === 0 || (hasMajority && this.agree(own, median)))) this.moveTo(own)
    for (const { node, offset } of all) {
      if (this.agree(offset, this.offset)) continue
      const distance = `${secondsOf(Math.abs(offset - this.offset))} ${offset > this.offset ? "ahead of" : "behind"}`
      const reference = hasMajority ? "most hosts" : `the time that ${this.node} keeps`
      this.tasks.warn(`clock ${node}`, `the clock of ${node} is ${distance} ${reference}; check its time service`)
    }
  }

  private moveTo(offset: number): void {
    const isBack = offset < this.offset
    this.offset = offset
    this.jump = undefined
    if (isBack) this.onSetBack()
  }
}
