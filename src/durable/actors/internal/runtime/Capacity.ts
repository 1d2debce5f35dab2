/**
 * The room that is left in the store. The node warns while the store fills. After the store has refused a batch, the node
 * refuses the steps that do not fit by itself, so that they do not end the epoch for the others.
 */
import type { ActorStoreService, Usage } from "../stores/types.js"
import type { Tasks } from "./Tasks.js"

const pollMillis = 10_000
const assumedRoom = 4 * 2 ** 20
const warnAbove = 0.8
const repeatMillis = 600_000

export const fullDetail = "the store has reached its maximum size; delete actors, or raise maxStateBytes"

const advice: Readonly<Record<string, string>> = {
  keys: "; a shorter keyLifetime frees them",
  expiry: "; a shorter keyLifetime frees them",
  events: "; a lower keptEvents frees them",
  dead_letters: "; resend or discard them"
}

const sizeOf = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.round(bytes / 1_024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`

const contentOf = ({ tables }: Usage): string => {
  const largest = Object.entries(tables).filter(([, bytes]) => bytes > 0).sort(([, a], [, b]) => b - a).slice(0, 3)
  if (largest.length === 0) return ""
  const list = largest.map(([table, bytes]) => `${table} ${sizeOf(bytes)}`).join(", ")
  return `. Its largest tables: ${list}${advice[largest[0]![0]] ?? ""}`
}

export class Capacity {
  /** The size of the store divided by its maximum. */
  fill = 0
  /** The bytes that steps may still add. Infinite until the store refuses a batch. */
  private room = Infinity
  /** What the store had left when it was last asked. */
  private free = 0
  private isMeasured = false
  /** The size of the largest batch that the store has refused, until it has room for twice that. Otherwise 0. */
  private lacking = 0
  private refusal = { at: -Infinity, bytes: 0 }
  private readonly refusedSends = new Map<string, number>()
  private polled = { at: -Infinity, commits: -1 }
  private isPolling = false
  private warned = { at: -Infinity, fill: 0 }

  /** After a refusal the node adds less than the refused batch for `holdMillis`, whatever the store reports. */
  constructor(
    private readonly store: ActorStoreService,
    private readonly tasks: Tasks,
    private readonly holdMillis: number
  ) {}

  get isTight(): boolean {
    return this.room < Infinity
  }

  get isScarce(): boolean {
    return this.isTight || this.fill >= 0.9
  }

  /** Whether the store has room to spare for a write that can wait. */
  canSpare(bytes: number): boolean {
    return !this.isScarce && 2 * bytes <= this.free
  }

  /** Like `canSpare`, for a write that should not wait for the first measurement of the store. */
  canHold(bytes: number): boolean {
    return this.isMeasured
      ? this.canSpare(bytes)
      : !this.isTight && (this.store.usage === undefined || bytes <= assumedRoom)
  }

  /**
   * True if the store may refuse a batch of this size that makes it grow. Other steps find that out by trying, whenever the node
   * reopens. A part of a transaction must not, because it would only run again, and keep the other actors locked.
   */
  mayRefuse(bytes: number): boolean {
    return this.lacking > 0 && 2 * bytes > this.free
  }

  /** Takes room for a step, or gives it back if `bytes` is negative. Returns false if there is not enough. */
  take(bytes: number): boolean {
    if (bytes > this.room) return false
    this.room -= bytes
    return true
  }

  /** Undoes `take`. */
  giveBack(bytes: number): void {
    this.room += bytes
  }

  /** Leaves the next decision to the store. */
  reopen(): void {
    this.room = Infinity
    this.refusedSends.clear()
  }

  /**
   * The store has refused a batch of this size. It needs room for all of a batch, whereas a step takes only what it adds, so a
   * step may pass here and be refused there again and again. Each such refusal halves the room, until this node refuses the step.
   */
  onRefusal(bytes: number): void {
    this.refusal = { at: this.tasks.now(), bytes: this.isTight ? Math.min(bytes, this.refusal.bytes / 2) : bytes }
    this.room = 0
    this.lacking = Math.max(this.lacking, bytes)
    this.tasks.warn("full", "the store is full, and refuses steps that make it grow")
    if (this.store.usage !== undefined) this.poll(this.polled.commits)
  }

  /** Remembers what a send needs, so that its handler does not run for each repetition. */
  noteSend(id: string, bytes: number): void {
    if (this.refusedSends.size < 100_000) this.refusedSends.set(id, bytes)
  }

  hasRoomForSend(id: () => string): boolean {
    return this.refusedSends.size === 0 || (this.refusedSends.get(id()) ?? 0) <= this.room
  }

  /** Asks the store for its size, more often while this node writes. `commits` counts those of this node. */
  poll(commits: number): void {
    const { polled, store, tasks } = this
    const at = tasks.now()
    const isDue = this.isTight || this.lacking > 0 ||
      at - polled.at >= (commits === polled.commits ? 6 : 1) * pollMillis
    if (this.isPolling || !isDue) return
    if (store.usage === undefined) return this.observe(undefined)
    this.isPolling = true
    this.polled = { at, commits }
    tasks.run(store.usage, (exit) => {
      this.isPolling = false
      if (exit._tag === "Success") this.observe(exit.value)
    })
  }

  private observe(usage: Usage | undefined): void {
    const now = this.tasks.now()
    const fill = this.fill = usage === undefined ? 0 : usage.bytes / usage.maxBytes
    this.isMeasured = true
    this.free = usage === undefined ? Infinity : usage.maxBytes - usage.bytes
    const age = now - this.refusal.at
    // a store may measure its size again only when it refuses a batch
    if (age >= (usage === undefined ? 1 : 4) * this.holdMillis) this.reopen()
    else if (usage !== undefined && this.isTight) {
      const room = Math.max(0, usage.maxBytes - usage.bytes)
      this.room = age < this.holdMillis || usage.isFull ? Math.min(room, this.refusal.bytes / 2) : room
    }
    if (2 * this.lacking <= this.free) this.lacking = 0
    const { warned } = this
    if (usage === undefined || fill < warnAbove || (now - warned.at < repeatMillis && fill < warned.fill + 0.05)) return
    this.warned = { at: now, fill }
    this.tasks.log(
      `the store has ${Math.round(100 * fill)} % of its maximum of ${sizeOf(usage.maxBytes)}${contentOf(usage)}`
    )
  }
}
