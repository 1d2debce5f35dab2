/**
 * The queue in front of a node: fibers of one process, of which the node knows only the first.
 *
 * ```
 * Idle -> Entering (the node waits for the others) -> Inside (the first of the queue) -> Leaving -> Idle
 *                                                 -> Leaving, if no fiber waits any more
 * ```
 * A request to a node that crashed is repeated after the restart, and the node answers with the present state.
 *
 * @internal
 */
import type { ProtocolNode } from "../../../../node/ProtocolNode.js"
import type { Answer, Request, Seat } from "../../../../protocols/mutual-exclusion/Door.js"
import type { Hosted } from "./codec.js"

/** A waiting fiber. Called once, with the token, or with `undefined` if the node has ended. */
export type Waiter = (token: number | undefined) => void

export class Turnstile<S extends Seat, M> {
  private readonly queue = new Set<Waiter>()
  private at: "Idle" | "Entering" | "Inside" | "Leaving" | "Stopped" = "Leaving"

  /**
   * An earlier process may have ended while its client was inside or waited. Both are completed before any fiber is let
   * in.
   */
  constructor(private readonly node: Pick<ProtocolNode<Hosted<S, M>>, "unsafeRequest" | "unsafeState">) {
    this.ask("Leave", () => {
      // the answer waits for the disk, and the grant may have arrived meanwhile
      if (node.unsafeState()?.inner.door._tag !== "Outside") this.enter()
      else this.rest()
    })
  }

  /** The number of waiting fibers. */
  get size(): number {
    return this.queue.size
  }

  wait(waiter: Waiter): void {
    if (this.at === "Stopped") return waiter(undefined)
    this.queue.add(waiter)
    if (this.at === "Idle") this.enter()
  }

  /**
   * Removes a waiting fiber. Returns whether it was still waiting. The node's request remains for the next fiber.
   * Without one, the grant is returned as soon as it arrives.
   */
  cancel(waiter: Waiter): boolean {
    return this.queue.delete(waiter)
  }

  leave(): void {
    if (this.at !== "Inside") return
    this.at = "Leaving"
    this.ask("Leave", () => this.rest())
  }

  stop(): void {
    this.at = "Stopped"
    const waiting = [...this.queue]
    this.queue.clear()
    for (const waiter of waiting) waiter(undefined)
  }

  private rest(): void {
    this.at = "Idle"
    if (this.queue.size > 0) this.enter()
  }

  private enter(): void {
    this.at = "Entering"
    this.ask("Enter", (answer) => {
      this.at = "Inside"
      const [first] = this.queue
      if (first === undefined || answer._tag !== "Granted") return this.leave()
      this.queue.delete(first)
      first(answer.token)
    })
  }

  private ask(tag: Request["_tag"], onAnswer: (answer: Answer) => void): void {
    const verdict = this.node.unsafeRequest({ _tag: tag }, (answer) => {
      if (this.at === "Stopped") return
      if (answer === undefined) this.ask(tag, onAnswer)
      else onAnswer(answer)
    })
    if (verdict !== "accepted") this.stop()
  }
}
