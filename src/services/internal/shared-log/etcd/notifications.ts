/**
 * Tells other clients of the batches that this client has written. They watch its key in `keys.news`.
 *
 * The key is written in the transaction of a batch. It took 0.15 of 3.3 ms in one trial, and each change makes all
 * other clients read the log. So a writer that is busy and alone leaves it out of most transactions, and reports its
 * last batch by a request of its own.
 *
 * @internal
 */
import { type Operation, put } from "./requests.js"

/** The least time between two reports of such a writer, and the silence after which it reports its last batch. */
const restMillis = 20

export class Notifications {
  private toldAt = -Infinity
  /** The last batch, if it was written without news. */
  private untold: string | undefined
  private timer: NodeJS.Timeout | undefined

  /** `send` writes the operation in a transaction of its own, and may fail silently. */
  constructor(
    private readonly key: string,
    private readonly now: () => number,
    private readonly send: (operation: Operation) => void
  ) {}

  /** Returns the operation that tells of a batch, unless its transaction should have none. */
  with(batch: string, isContended: boolean): Operation | undefined {
    const now = this.now()
    if (!isContended && now - this.toldAt < restMillis) return undefined
    this.toldAt = now
    return put(this.key, batch)
  }

  /** A batch was written, with or without its news. */
  written(batch: string, isTold: boolean): void {
    this.untold = isTold ? undefined : batch
    if (!isTold) this.timer = this.timer?.refresh() ?? setTimeout(() => this.tell(), restMillis)
  }

  /** Ends the news. Readers find an untold batch when they poll the log. */
  close(): void {
    clearTimeout(this.timer)
  }

  private tell(): void {
    if (this.untold !== undefined) this.send(put(this.key, this.untold))
    this.untold = undefined
  }
}
