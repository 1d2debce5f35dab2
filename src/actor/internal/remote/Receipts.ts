/**
 * Which told messages the other node has received. If it closes while messages are under way, its `Goodbye` names the
 * last frame that it has received, and this node reports the later ones as dead letters. So neither node waits for the
 * other. `Receipt` frames only limit what this node has to keep.
 */
import { Ring } from "../Ring.js"
import type { Frame } from "./frames.js"
import { unreachable } from "./Obstacle.js"
import type { Parcel } from "./wire.js"

/** A receipt is due after this weight. A message weighs 1, and 1 more for each KiB. */
const receiptWeight = 1_024
/** Maximum number of frames that are kept while no receipt arrives. */
const maxKept = 65_536

/** Returns 0 for a frame without told messages. */
const weightOf = (frame: Frame): number => {
  switch (frame._tag) {
    case "Tells":
      return frame.count + (frame.messages.bytes.length >>> 10)
    case "Meant":
    case "Traced":
      return frame.frame._tag === "Tell" ? 1 + (frame.frame.message.bytes.length >>> 10) : 0
    default:
      return 0
  }
}

export class Receipts {
  private readonly kept = new Ring<{ readonly sequence: number; readonly parcel: Parcel }>()
  /** The weight that has arrived after the last receipt. */
  private owed = 0

  constructor(private readonly sendReceipt: () => void) {}

  onSent(sequence: number, parcel: Parcel): void {
    if (weightOf(parcel.frame) === 0) return
    this.kept.push({ sequence, parcel })
    if (this.kept.length > maxKept) this.kept.shift()
  }

  onReceived(frame: Frame): void {
    this.owed += weightOf(frame)
    if (this.owed >= receiptWeight) this.repeat()
  }

  /** Sends a receipt if one is owed. */
  repeat(): void {
    if (this.owed === 0) return
    this.owed = 0
    this.sendReceipt()
  }

  /** The other node has received the frame with this number. */
  confirm(sequence: number): void {
    while ((this.kept.peek()?.sequence ?? Infinity) <= sequence) this.kept.shift()
  }

  /** The other node receives nothing after the frame with this number. */
  onGoodbye(sequence: number): void {
    this.confirm(sequence)
    for (let left = this.kept.shift(); left !== undefined; left = this.kept.shift()) {
      if (left.parcel.isDropped !== true) left.parcel.onDrop?.(unreachable)
    }
  }

  /** Called when the session ends. Without a `Goodbye`, nothing is known about the remaining frames. */
  lose(): void {
    this.confirm(Number.MAX_SAFE_INTEGER)
    this.owed = 0
  }
}
