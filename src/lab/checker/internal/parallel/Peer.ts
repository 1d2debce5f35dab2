/**
 * A worker as the coordinator sees it. Each order gets one answer, in order. One worker runs on the coordinator's own
 * thread. If another worker stops or fails, all its pending and later orders fail.
 */
import { Refusal } from "../Refusal.js"
import type { Answer, Order } from "./Messages.js"

/**
 * One end of a connection between threads: a `Worker` of `node:worker_threads` on one side, and its `parentPort` on the
 * other.
 *
 * @since 0.1.0
 * @category models
 */
export interface Port {
  postMessage(message: unknown): void
  on(event: "message" | "error" | "exit", listener: (value: unknown) => void): unknown
  /** Ends the other thread. Only the port of the thread that started it has this method. */
  terminate?(): unknown
}

/**
 * A worker stopped or failed before the search ended.
 *
 * @since 0.1.0
 * @category errors
 */
export class WorkerDied extends Error {
  readonly _tag = "WorkerDied"

  /** `worker` is the worker's position in the list that was passed to `explore`, from 1. */
  constructor(readonly worker: number, readonly reason: string) {
    super(`worker thread ${worker} of the check has ended: ${reason}`)
  }
}

export interface Peer {
  readonly ask: (order: Order) => Promise<Answer>
}

/** A worker on another thread. */
export class Remote implements Peer {
  private death: WorkerDied | undefined = undefined
  private readonly waiting: Array<
    { readonly resolve: (answer: Answer) => void; readonly reject: (error: Error) => void }
  > = []

  constructor(private readonly port: Port, private readonly place: number) {
    port.on("message", (answer) => {
      // under `node --watch`, a thread also reports its imports
      if (Object.hasOwn(Object(answer), "_tag")) this.take(answer as Answer)
    })
    port.on("error", (error) => this.die(String(error)))
    port.on("exit", (code) => this.die(`exit code ${String(code)}`))
  }

  ask(order: Order): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.death !== undefined) return reject(this.death)
      this.waiting.push({ resolve, reject })
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
      this.port.postMessage(order)
    })
  }

  private take(answer: Answer): void {
    const waiting = this.waiting.shift()
    if (answer._tag === "Refused") waiting?.reject(new Refusal(answer.reason, answer.place, answer.message))
    else if (answer._tag === "Broken") waiting?.reject(new WorkerDied(this.place, answer.message))
    else waiting?.resolve(answer)
  }

  private die(reason: string): void {
    this.death ??= new WorkerDied(this.place, reason)
    for (const { reject } of this.waiting.splice(0)) reject(this.death)
  }
}

/** The worker on this thread. It interrupts long work regularly, so that the event loop can run. */
export class Local implements Peer {
  constructor(
    private readonly worker: { readonly obey: (order: Order) => Answer },
    private readonly turn: () => Promise<void>
  ) {}

  async ask(order: Order): Promise<Answer> {
    for (;;) {
      const answer = this.worker.obey(order)
      if (answer._tag !== "Tally" || answer.end !== "turn") return answer
      await this.turn()
    }
  }
}
