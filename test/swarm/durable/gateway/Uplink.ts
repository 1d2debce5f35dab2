/** The network of one page: the proxy before it, its speed, and the times in which it is offline. */
import type { Stage } from "../Setting.js"

const obstacles = ["no WebSocket", "refused upgrades", "unanswered upgrades", "buffered responses"] as const

export class Uplink {
  /** Why the page must use the HTTP routes, if it must. */
  readonly obstacle: (typeof obstacles)[number] | undefined
  private readonly millisPerKilobyte: number = 0
  /** The page is offline for the last third of each period. */
  private readonly period: number = Infinity

  constructor(private readonly stage: Stage) {
    const { allows, draws, setting: { tempo }, used } = stage
    const has = (feature: string) => allows(feature) && draws.chance(0.7) && (used(feature), true)
    this.obstacle = has("HTTP routes") ? draws.pick(obstacles) : undefined
    if (has("slow pages")) this.millisPerKilobyte = draws.size(100, tempo)
    if (has("offline pages")) this.period = draws.size(6 * tempo, 24 * tempo)
  }

  get isOffline(): boolean {
    return !this.stage.isHealed() && this.stage.now() % this.period > this.period * 2 / 3
  }

  /** It ends with the faults, because each poll of a view wakes its actor. */
  get isBuffered(): boolean {
    return this.obstacle === "buffered responses" && !this.stage.isHealed()
  }

  /** Returns the time for which a frame occupies its connection. */
  millisOf(frame: string): number {
    return this.stage.isHealed() ? 0 : Math.round(this.millisPerKilobyte * frame.length / 1_000)
  }
}
