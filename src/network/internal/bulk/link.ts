/**
 * The two ends of a numbered stream of frames with large arrays: the frames that a sender keeps until they are
 * consumed, and the frames that a receiver accepts.
 */
import type { Elements } from "../../Codec.js"
import type { Packet } from "./codec.js"

type Frame<H> = Extract<Packet<H>, { readonly _tag: "Frame" }>

/**
 * Session numbers grow. The first one must differ from those of the sender before a restart. If the receiver knows a
 * larger one, it answers with that number, and the sender continues from there.
 */
export class Outgoing<H> {
  /** Called at each progress, with false when the sender gave up on the peer. */
  readonly waiting = new Set<(isAlive: boolean) => void>()
  /** Frames that were sent and not consumed, from number `first` on. */
  private held: Array<Frame<H>> = []
  private first = 0
  private bytes = 0
  private heardAt = 0
  private hasProgress = false
  /** After a delay the answers to many probes arrive together. Only the first one repeats the frames. */
  private hasRepeated = false

  constructor(
    private session: number,
    private readonly windowBytes: number,
    private readonly send: (packet: Packet<H>) => void
  ) {}

  get isIdle(): boolean {
    return this.held.length === 0
  }

  hasCapacity(bytes: number): boolean {
    return this.isIdle || this.bytes + bytes <= this.windowBytes
  }

  push(header: H, data: Elements, now: number): void {
    if (this.isIdle) {
      this.heardAt = now
      this.hasProgress = true
    }
    const { session } = this
    const frame: Frame<H> = { _tag: "Frame", session, sequence: this.first + this.held.length, header, data }
    this.held.push(frame)
    this.bytes += data.byteLength
    this.send(frame)
  }

  hear(packet: Exclude<Packet<H>, { readonly _tag: "Frame" | "Probe" }>, now: number): void {
    if (packet.session > this.session) {
      this.session = packet.session
      return this.renumber()
    }
    if (packet.session !== this.session) return
    this.heardAt = now
    if (packet._tag === "Forgot") return this.renumber()
    const done = this.held.splice(0, Math.max(0, packet.consumed - this.first))
    this.first += done.length
    for (const { data } of done) this.bytes -= data.byteLength
    if (packet.missing !== undefined && !this.hasRepeated) {
      this.hasRepeated = true
      for (const frame of this.held.slice(Math.max(0, packet.missing - this.first))) this.send(frame)
    }
    if (done.length === 0) return
    this.hasProgress = true
    this.wake(true)
  }

  /**
   * Asks a peer that makes no progress, and gives up on one that does not answer. Returns true while frames are kept.
   */
  probe(now: number, patience: number): boolean {
    if (this.isIdle) return false
    if (now - this.heardAt >= patience) {
      this.giveUp()
      return false
    }
    if (!this.hasProgress) this.send({ _tag: "Probe", session: this.session })
    this.hasProgress = this.hasRepeated = false
    return true
  }

  giveUp(): void {
    this.held = []
    this.bytes = 0
    this.renumber()
    this.wake(false)
  }

  /** The kept frames start a new session. */
  private renumber(): void {
    const session = ++this.session
    this.first = 0
    this.held = this.held.map((frame, sequence) => ({ ...frame, session, sequence }))
    for (const frame of this.held) this.send(frame)
  }

  private wake(isAlive: boolean): void {
    const waiting = [...this.waiting]
    this.waiting.clear()
    for (const resume of waiting) resume(isAlive)
  }
}

/**
 * `next` is the frame that is accepted next. A session whose start was not seen accepts no frame, even if the start
 * arrives late.
 */
interface Session {
  readonly number: number
  next: number | undefined
  consumed: number
}

export class Incoming {
  private session: Session = { number: 0, next: undefined, consumed: 0 }

  constructor(private readonly answer: (packet: Packet<never>) => void) {}

  /** For an accepted frame, returns the function to call when it is consumed. */
  hear(packet: Frame<unknown> | Extract<Packet<unknown>, { readonly _tag: "Probe" }>): (() => void) | undefined {
    const { session: number } = packet
    if (number < this.session.number) {
      this.answer({ _tag: "Ack", session: this.session.number, consumed: this.session.consumed, missing: undefined })
      return undefined
    }
    if (number > this.session.number) {
      const isBeginning = packet._tag === "Frame" && packet.sequence === 0
      this.session = { number, next: isBeginning ? 0 : undefined, consumed: 0 }
    }
    const { session } = this
    if (session.next === undefined) {
      this.answer({ _tag: "Forgot", session: number })
      return undefined
    }
    if (packet._tag === "Probe") {
      this.answer({ _tag: "Ack", session: number, consumed: session.consumed, missing: session.next })
      return undefined
    }
    if (packet.sequence !== session.next) return undefined
    session.next++
    return () => this.answer({ _tag: "Ack", session: number, consumed: ++session.consumed, missing: undefined })
  }
}
