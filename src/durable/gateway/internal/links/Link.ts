/**
 * The way to one client: a WebSocket, or a response with server-sent events. A link writes its frames in order, a piece
 * at a time, and only while the connection has room. So what a slow client has not read waits here, where it is counted.
 */
import { type Holder, type Holdings, maxUnreadBytes, tooMuch } from "./Holdings.js"

/** The connection beneath a link. */
export interface Outlet {
  /** Writes a piece of a frame. Returns false if the link must now wait for `onDrain`. */
  write(piece: string, isLast: boolean): boolean
  /** The code is that of a WebSocket. */
  close(code: number, reason: string): void
}

/** A text that is encoded once for many links. */
export interface Shared {
  readonly text: string
}

/** The parts of a frame. Large shared parts are never joined, because that would copy them for each link. */
export type Frame = ReadonlyArray<string | Shared>

/** A stream that writes to a link. */
export interface Writer {
  /** The link has room again. */
  wake(): void
  /** The link has ended. */
  stop(): void
}

interface Segment {
  text: string
  readonly shared: Shared | undefined
  written: number
  isLast: boolean
}

/** Small enough that a client on a link of 1 kB a second sees progress. */
export const pieceLength = 4_096

const maxSegments = 4_096
/** What a segment takes beside its text. */
const segmentBytes = 128

/** Readers that keep up get the same update, and so can share its text. */
export const encodedOnce = <A extends object>(encode: (value: A) => string): (value: A) => Shared => {
  const texts = new WeakMap<A, Shared>()
  const share = (value: A): Shared => ({ text: encode(value) })
  return (value) => texts.getOrInsertComputed(value, share)
}

const textOf = (part: string | Shared): string => typeof part === "string" ? part : part.text

export const lengthOf = (frame: Frame): number => frame.reduce((sum, part) => sum + textOf(part).length, 0)

export class Link implements Holder {
  user: string | undefined = undefined
  isClosed = false
  /** True while the connection takes nothing more. */
  isBehind = false
  queuedBytes = 0
  readonly writers = new Set<Writer>()
  /** Writers that have dropped an update for lack of room. One at a time reads again, so that few reads are wasted. */
  readonly starved: Array<Writer> = []
  private readonly queue: Array<Segment> = []
  private heldBytes = 0
  private isWriting = false
  private isFinishing = false

  constructor(private readonly outlet: Outlet, private readonly holdings: Holdings) {}

  send(frame: Frame): void {
    if (this.isClosed || this.isFinishing) return
    if (this.isBehind || this.isWriting || lengthOf(frame) > pieceLength) {
      for (const segment of segmentsOf(frame)) this.enqueue(segment)
      return this.flush()
    }
    let text = ""
    for (const part of frame) text += textOf(part)
    if (this.outlet.write(text, true)) return
    this.isBehind = true
    this.enqueue({ text, shared: undefined, written: text.length, isLast: true })
  }

  /** Counts bytes that have come from the client, and are not handled yet. A negative number gives them back. */
  hold(bytes: number): void {
    if (this.isClosed) return
    this.heldBytes += bytes
    if (bytes > 0) this.holdings.take(this, bytes)
    else this.holdings.release(this, -bytes)
  }

  onDrain(): void {
    if (!this.isBehind) return
    this.isBehind = false
    this.flush()
    if (this.isBehind) return
    for (const writer of this.writers) writer.wake()
    this.wakeStarved()
  }

  wakeStarved(): void {
    if (!this.isBehind) this.starved.shift()?.wake()
  }

  /** Ends the streams now, and the connection when all frames are written. */
  finish(): void {
    this.isFinishing = true
    for (const writer of this.writers) writer.stop()
    this.flush()
  }

  evict(): void {
    this.close(1013, tooMuch)
  }

  refuseUnread(): void {
    this.close(1008, "the client does not read its answers")
  }

  close(code: number, reason: string): void {
    if (this.isClosed) return
    this.hold(-this.heldBytes)
    this.isClosed = true
    while (this.queue.length > 0) this.dequeue()
    for (const writer of this.writers) writer.stop()
    this.outlet.close(code, reason)
  }

  private enqueue(segment: Segment): void {
    if (this.isClosed) return
    const bytes = segment.text.length + segmentBytes
    this.queue.push(segment)
    this.queuedBytes += bytes
    this.holdings.take(this, bytes, segment.shared)
    if (this.isBehind && (this.queuedBytes > maxUnreadBytes || this.queue.length > maxSegments)) this.refuseUnread()
  }

  private dequeue(): void {
    const { shared, text } = this.queue.shift()!
    this.queuedBytes -= text.length + segmentBytes
    this.holdings.release(this, text.length + segmentBytes, shared)
  }

  /** A segment counts until the connection has taken its last piece, which keeps the whole text in memory. */
  private flush(): void {
    if (this.isWriting) return
    this.isWriting = true
    while (!this.isBehind && this.queue.length > 0) {
      const segment = this.queue[0]!
      const { isLast, text, written } = segment
      if (written === text.length) this.dequeue()
      else {
        segment.written = endOfPiece(text, written)
        this.isBehind = !this.outlet.write(
          text.slice(written, segment.written),
          isLast && segment.written === text.length
        )
      }
    }
    this.isWriting = false
    if (this.isFinishing && this.queue.length === 0) this.close(1000, "")
  }
}

const segmentsOf = (frame: Frame): ReadonlyArray<Segment> => {
  const segments: Array<Segment> = []
  for (const part of frame) {
    const [text, last] = [textOf(part), segments.at(-1)]
    const shared = typeof part !== "string" && text.length > pieceLength ? part : undefined
    if (last !== undefined && (shared ?? last.shared) === undefined) last.text += text
    else if (text !== "") segments.push({ text, shared, written: 0, isLast: false })
  }
  segments.at(-1)!.isLast = true
  return segments
}

/** Each piece is encoded on its own, so it must not end within a surrogate pair. */
const endOfPiece = (text: string, start: number): number => {
  const end = start + pieceLength
  return end >= text.length ? text.length : (text.charCodeAt(end) & 0xfc00) === 0xdc00 ? end - 1 : end
}
