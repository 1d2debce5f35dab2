/** A simulated connection between a page and a gateway. It keeps the order of its frames, as TCP does. */
import * as Effect from "effect/Effect"
import * as Socket from "effect/socket/Socket"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Stage } from "../Setting.js"
import type { Uplink } from "./Uplink.js"

export const faults = ["cut socket", "half-open socket", "lost answers", "stalled socket"] as const

/** What Effect uses of a WebSocket. */
class End extends EventTarget {
  /** Whether all that is sent to it is lost. */
  isDeaf = false
  /** When the last frame that is on its way arrives. */
  dueAt = 0
  readonly arriving: Array<Event> = []

  constructor(public readyState: number, readonly send: (data: string) => void, readonly close: () => void) {
    super()
  }

  receive(event: Event): void {
    if (this.readyState === 3) return
    this.readyState = event.type === "close" ? 3 : 1
    this.dispatchEvent(event)
  }

  socket(onOpen?: () => void): Effect.Effect<Socket.Socket> {
    const open = Effect.sync(() => (onOpen?.(), this as unknown as WebSocket))
    return Socket.fromWebSocket(Effect.acquireRelease(open, () => Effect.sync(this.close)))
  }
}

export class Wire {
  private readonly page: End = this.endOf(0, () => this.gateway)
  private readonly gateway: End = this.endOf(1, () => this.page)
  readonly ofPage = this.page.socket()
  readonly ofGateway = this.gateway.socket(() => this.carry(this.page, "open"))

  constructor(
    private readonly stage: Stage,
    private readonly name: string,
    private readonly process: Process | undefined,
    private readonly uplink: Uplink,
    /** The probability that a frame meets a fault. */
    private readonly risk: number,
    /** Gets each frame that the gateway sends. */
    private readonly onFrame: ((data: string) => void) | undefined
  ) {}

  /** The gateway has left. A machine that dies may say nothing. */
  end(): void {
    const { draws, isHealed } = this.stage
    if (isHealed() || draws.chance(0.8)) this.gateway.close()
  }

  private endOf(readyState: number, peer: () => End): End {
    return new End(readyState, (data) => this.send(peer(), data), () => this.carry(peer(), "close", { code: 1006 }))
  }

  private send(to: End, data: string): void {
    const { risk, stage: { count, draws, isHealed, now, tell }, uplink } = this
    tell(`${this.name} ${to === this.page ? "<" : ">"} ${data}`)
    if (to === this.page) this.onFrame?.(data)
    if (uplink.isOffline) return this.cut()
    if (data.includes(".fence")) count("a call asks for a fence")
    if (!isHealed() && !to.isDeaf && data.includes(`order":`) && draws.chance(2 * risk)) return this.holdBack(data)
    if (!isHealed() && draws.chance(/Answer|^\d+$/.test(data) ? 4 * risk : risk)) this.strike(to)
    to.dueAt = Math.max(to.dueAt, now()) + uplink.millisOf(data)
    this.carry(to, "message", { data })
  }

  cut(): void {
    for (const end of [this.page, this.gateway]) end.close()
  }

  /** A proxy delivers a call when its page may have left. Keys and fences protect only for `keyLifetime`. */
  private holdBack(data: string): void {
    const { gateway, page, stage: { after, count, draws, now, setting: { options, tempo }, tell } } = this
    const millis = Math.min(draws.between(tempo, 16 * tempo), options.keyLifetime >> 1)
    count("a call is held back")
    tell(`${this.name}: the call is held back for ${millis} ms`)
    gateway.dueAt = Math.max(gateway.dueAt, now() + millis)
    this.carry(gateway, "message", { data })
    gateway.isDeaf = true
    after(millis + tempo, () => {
      gateway.isDeaf = false
      page.close()
    })
  }

  private strike(to: End): void {
    const { gateway, page, stage: { after, count, draws, now, setting: { tempo }, tell } } = this
    const fault = draws.pick([...faults, "cut socket", "cut socket"])
    count(fault)
    tell(`${this.name}: ${fault}`)
    if (fault === "stalled socket") return void (to.dueAt = Math.max(to.dueAt, now() + draws.size(tempo, 8 * tempo)))
    if (fault === "cut socket") return this.cut()
    page.isDeaf = true
    if (fault === "lost answers") return
    gateway.isDeaf = true
    // a proxy gives up, and only the gateway learns of it
    after(draws.size(tempo, 60 * tempo), () => {
      gateway.isDeaf = false
      page.close()
    })
  }

  private carry(to: End, type: string, fields?: object): void {
    const { after, draws, now } = this.stage
    if (to.isDeaf || to.readyState === 3) return
    const receive = () => to.receive(to.arriving.shift()!)
    to.arriving.push(Object.assign(new Event(type), fields))
    to.dueAt = Math.max(to.dueAt, now() + draws.size(1, 40))
    after(to.dueAt - now(), () => to === this.page ? receive() : this.process?.enter(receive))
  }
}

/** Judges the frames of one connection, because a client would drop an early event. Its page has only one view. */
export const onlyLaterEvents = ({ count, violation }: Stage, connection: string): (frame: string) => void => {
  let position = Infinity
  return (frame) => {
    for (const [, view, after] of frame.matchAll(/"View","number":(\d+)|"Events","after":(\d+)/g)) {
      if (view !== undefined) position = Number(view)
      else if (Number(after) >= position) count("a view follows events that are not exposed")
      else violation("a watcher gets no event from before its view", `${connection} carries ${frame}`)
    }
  }
}
