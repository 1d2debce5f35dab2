/**
 * The asks between this node and another, in both directions.
 * ```
 * asker -> Ask         the other node asks the actor locally
 *       <- Answer
 *       -> Withdraw    the asker no longer waits
 * ```
 * None of these frames is sent again if the network loses it. An answer that finds no room on this node waits for it.
 */
import * as Exit from "effect/Exit"
import { TransientMap } from "../../../core/internal/TransientMap.js"
import * as Causes from "../../../fibers/Causes.js"
import { AskTimeout } from "../../ActorError.js"
import { onLeave } from "../actorFiber.js"
import { Ask } from "../Envelope.js"
import { RemoteAsker } from "../fiber.js"
import { endAsk } from "../MailboxSlowPath.js"
import { spanOf } from "../Tracing.js"
import { locationOf, reading } from "./addressCodec.js"
import { type Arrivals, type Origin, Refusal } from "./Arrivals.js"
import type { Of, Outcome } from "./frames.js"
import type { Link } from "./Link.js"
import { schemaOf, type SenderSchema, write, type Written } from "./messageCodec.js"
import { type Addressee, type Obstacle, overflow, unencodable, unreachable } from "./Obstacle.js"
import { readOutcome, writeEnd, writeOutcome } from "./outcomes.js"

export class Asks {
  /** The asks of this node that wait for their answers. */
  private readonly sent = new TransientMap<number, Ask>()
  /** The asks of the other node that are not answered. */
  private readonly received = new TransientMap<number, RemoteAsker>()
  /** The answers that could not be sent, each with the function that tries again. */
  private readonly unsent = new Map<number, () => void>()
  /** The id of the last ask. An answer arrives only in the session of its ask, so small numbers suffice. */
  private lastId = 0

  constructor(private readonly link: Link, private readonly arrivals: Arrivals) {}

  ask(to: Addressee, ask: Ask): void {
    const { link } = this
    const { system } = link.host
    if (!link.isLinked) return unreachable.dropAsk(system, to, ask)
    let message: Written
    try {
      message = write(ask.message)
    } catch (error) {
      return unencodable(error).dropAsk(system, to, ask)
    }
    if (ask.deadline < Number.POSITIVE_INFINITY) ask.deadlines.add(ask)
    const id = ++this.lastId
    this.sent.set(id, ask)
    const { mayHaveRun } = ask
    ask.mayHaveRun = true
    onLeave(ask, () => {
      if (!this.sent.delete(id)) return
      ask.deadlines.remove(ask)
      link.send({ _tag: "Withdraw", id })
    })
    const { incarnation, path } = locationOf(to.address, link.node)
    const frame = { _tag: "Ask", id, path, incarnation, millis: ask.deadlines.millis, message } as const
    link.sendPayload(ask.message, frame, system.isTraced ? spanOf(ask.message) : undefined, (obstacle) => {
      this.sent.delete(id)
      ask.mayHaveRun = mayHaveRun
      obstacle.dropAsk(system, to, ask)
    })
  }

  onAnswer({ id, outcome }: Of<"Answer">, senderSchema: SenderSchema | undefined): void {
    const ask = this.sent.get(id)
    if (ask === undefined) return // the answer is too late
    this.sent.delete(id)
    ask.end(reading(this.link.host.system, () => readOutcome(ask.message, ask.target.address, outcome, senderSchema)))
  }

  onAsk(frame: Of<"Ask">, origin: Origin): void {
    const { id, incarnation, millis } = frame
    const { arrivals, link } = this
    const opened = arrivals.open(frame, origin)[0]! // of a broadcast, the first routee answers
    if (opened instanceof Refusal) {
      return link.send({ _tag: "Answer", id, outcome: writeEnd(opened.reason, false) })
    }
    const { cell, message } = opened
    const asker = new RemoteAsker()
    this.received.set(id, asker)
    const { deadlines, now } = link.host.system.deadlinesOf(millis)
    const resume = (exit: Exit.Exit<unknown, unknown>): void => {
      if (this.received.get(id) !== asker) return // the asker no longer waits
      this.received.delete(id)
      // the asker measures the same time itself
      if (!hasExpired(ask, exit)) this.answer(id, ask, writeOutcome(message, exit, incarnation), origin)
    }
    const ask = new Ask(cell, message, resume, asker, deadlines, now + millis)
    arrivals.deliver(cell, ask)
  }

  onWithdraw(id: number): void {
    const asker = this.received.get(id)
    this.received.delete(id)
    this.unsent.delete(id)
    asker?.leave()
  }

  /** Sends the answers that have waited, as far as the link has room. */
  retry(): void {
    for (const [id, retry] of this.unsent) {
      if (!this.link.isLinked || this.link.isBusy) return
      this.unsent.delete(id)
      retry()
      if (this.unsent.has(id)) return
    }
  }

  /** Called when the session ends. */
  lose(): void {
    const asks = [...this.sent.values()]
    const askers = [...this.received.values()]
    for (const all of [this.sent, this.received, this.unsent]) all.clear()
    for (const asker of askers) asker.leave()
    for (const ask of asks) endAsk(ask, unreachable.reason)
  }

  private answer(id: number, ask: Ask, outcome: Outcome, origin: Origin): void {
    const { transit } = this.link
    if (!transit.isHolding) return this.sendAnswer(id, ask, outcome, origin)
    // what an actor on a thread has told before it answered may still wait here
    transit.inTurn((isLost) => isLost || this.sendAnswer(id, ask, outcome, origin))
  }

  private sendAnswer(id: number, ask: Ask, outcome: Outcome, origin: Origin): void {
    const { link } = this
    const onDrop = (obstacle: Obstacle): void => {
      if (obstacle === overflow || obstacle === unreachable) {
        return void this.unsent.set(id, () => this.answer(id, ask, outcome, origin))
      }
      obstacle.dropTell(link.host.system, ask.target, ask.message)
      link.send({ _tag: "Answer", id, outcome: writeEnd(obstacle.reason, ask.mayHaveRun) })
    }
    const frame = { _tag: "Answer", id, outcome } as const
    const isShared = origin.senderSchema.as === schemaOf(ask.message).of
    if (isShared) link.request({ _tag: "Send", data: { frame, onDrop } })
    else link.sendPayload(ask.message, frame, undefined, onDrop)
  }
}

/** Whether an ask has ended with its own timeout, and not with that of an ask that its handler made. */
const hasExpired = ({ target }: Ask, exit: Exit.Exit<unknown, unknown>): boolean => {
  const error = Exit.isFailure(exit) ? Causes.onlyError(exit.cause) : undefined
  if (!(error instanceof AskTimeout)) return false
  const { incarnation, node } = error.address
  return incarnation === target.address.incarnation && node === target.address.node
}
