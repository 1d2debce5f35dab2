/** Reaches the actor of an execution. The methods of Effect's engine cannot fail, so what is not answered in time is a defect. */
import * as Effect from "effect/Effect"
import type { AnyRequest, Success, Tagged } from "../../../actor/Actor.js"
import { call, type Target, targetOf } from "../../actors/internal/calls/calls.js"
import { briefMillis, deliverWaiting, holdsConnection } from "../../actors/internal/calls/deliverWaiting.js"
import { hasHadEffect3 } from "../../actors/internal/deploys/workflowEditions.js"
import { EventsLost, Refused } from "../../actors/internal/errors.js"
import { nextEvents } from "../../actors/internal/events/subscriptions.js"
import type { Node } from "../../actors/internal/node.js"
import { eachAttempt } from "../../actors/internal/runtime/callOptions.js"
import type { Event } from "./execution/data.js"
import { Execution, Look, Start, type Summary } from "./execution/declaration.js"
import { listenHere } from "./neighbours.js"
import { type Patience, persistently } from "./retries.js"

const isUnstarted = (status: unknown): boolean => status === "absent" || status === "early"

/** For each request that may overtake a start in the SQL inbox: whether its answer could be another one after that start. */
const mayHaveOvertaken: Partial<Record<string, (answer: unknown) => boolean>> = {
  Look: (summary) => isUnstarted((summary as Summary).status), // its Schema has decoded it
  Interrupt: isUnstarted,
  Resume: isUnstarted,
  // a signal that is accepted waits for the start
  Signal: (refusal) => refusal !== null
}

/** Polls an actor until an event that `counts` has followed the one with the number `after`, or may have. Returns a later number. */
export const pollEvent = (target: Target, after: number, counts: (event: unknown) => boolean) => {
  const from = (number: number): Effect.Effect<number, EventsLost | Refused> =>
    Effect.flatMap(nextEvents(target, number, true), ([numbered, last]) => {
      const found = numbered.find(({ event }) => counts(event))
      return found === undefined ? from(last) : Effect.succeed(found.number)
    })
  const first = Effect.catch(
    from(after),
    (error) => error instanceof EventsLost ? Effect.succeed(error.last) : Effect.fail(error)
  )
  return persistently(first, { isOver: () => target.node.caller.problem !== undefined })
}

export class Client {
  readonly target: Target

  constructor(readonly node: Node, actorId: string) {
    this.target = targetOf(node, Execution, actorId)
  }

  /** A node that has stopped, or whose release was refused, will never get an answer. */
  readonly hasStopped = (): boolean => this.node.caller.problem !== undefined

  /** Without a `patience` it repeats the call for as long as the node runs. */
  ask<Q extends Tagged & AnyRequest>(request: Q, patience: Patience = {}): Effect.Effect<Success<Q>> {
    const repeating = { ...patience, isOver: () => this.hasStopped() || patience.isOver?.() === true }
    if (request instanceof Start || request instanceof Look) {
      return this.locate(request, repeating) as Effect.Effect<Success<Q>> // both answer with a summary
    }
    const isInDoubt = mayHaveOvertaken[request._tag]
    if (isInDoubt === undefined) return this.askActor(request, repeating)
    return Effect.flatMap(this.askActor(request, repeating), (answer) => {
      // only after the answer is the node sure to have looked at its store
      if (!isInDoubt(answer) || !hasHadEffect3(this.node.env)) return Effect.succeed(answer)
      return Effect.flatMap(this.locate(new Look(), repeating), ({ movedTo }) => {
        if (movedTo !== undefined) return new Client(this.node, movedTo).ask(request, patience)
        return answer === false ? this.ask(request, patience) : this.askActor(request, repeating)
      })
    })
  }

  /** Follows an execution to the other id of its key. `movedTo` of the result is the actor that has answered, if not this one. */
  private locate(request: Look | Start, patience: Patience): Effect.Effect<Summary> {
    const known = Effect.flatMap(this.askActor(request, patience), (summary) =>
      summary.obstacle === undefined
        ? Effect.succeed(summary)
        : Effect.fail(new Refused({ reason: "Unreachable", detail: summary.obstacle })))
    return Effect.flatMap(Effect.orDie(persistently(known, patience)), (summary) => {
      const { movedTo } = summary
      if (movedTo === undefined) return Effect.succeed(summary)
      const next = request instanceof Start ? new Start({ ...request, via: this.target.id }) : request
      return Effect.map(new Client(this.node, movedTo).locate(next, patience), (last) => ({ movedTo, ...last }))
    })
  }

  private askActor<Q extends Tagged & AnyRequest>(request: Q, repeating: Patience): Effect.Effect<Success<Q>> {
    const once = call(this.target, request, "ask", eachAttempt) as Effect.Effect<Success<Q>, unknown> // its Schema has decoded it
    const answered = Effect.orDie(persistently(once, repeating))
    const { id, node, type } = this.target
    if (request._tag === "Start") {
      // a committed start comes first, but a direct one also works while the application's database does not
      const delivery = deliverWaiting(node, Execution.name, id, { timeout: briefMillis })
      return Effect.andThen(Effect.catch(delivery, () => Effect.void), answered)
    }
    const isInDoubt = mayHaveOvertaken[request._tag]
    if (isInDoubt === undefined) return answered
    return Effect.flatMap(answered, (answer) => {
      if (!isInDoubt(answer)) return Effect.succeed(answer)
      // a start that arrived alone would begin its first activity
      const followUp = request._tag === "Interrupt"
        ? node.env.releases.forAll(type, type.write("message", request._tag, request))
        : undefined
      const delivery = deliverWaiting(node, Execution.name, id, { followUp })
      return Effect.flatMap(
        Effect.orDie(persistently(delivery, { ...repeating, isTransient: (error) => !holdsConnection(error) })),
        (hadInbox) => hadInbox ? answered : Effect.succeed(answer)
      )
    })
  }

  /** Waits until one of these events may have followed the one with the number `after`. Returns a later number. */
  awaitEvent(after: number, kinds: ReadonlyArray<Event>): Effect.Effect<number> {
    return Effect.suspend(() => {
      const here = listenHere(this.target)
      const counts = (event: unknown) => kinds.some((kind) => kind === event)
      if (here === undefined) return Effect.orDie(pollEvent(this.target, after, counts))
      const next = Effect.flatMap(
        this.ask(new Look()),
        ({ event }) => event > after ? Effect.succeed(event) : Effect.as(here.change, undefined)
      )
      return Effect.flatMap(
        Effect.ensuring(next, Effect.sync(here.stop)),
        (event) => event === undefined ? this.awaitEvent(after, kinds) : Effect.succeed(event)
      )
    })
  }
}
