/**
 * Trace spans that follow messages from the sender to the handler, and to the messages that this handler sends. Only a
 * system with the option `tracing` uses these classes, so other systems do not pay for them.
 *
 * The span is stored in a WeakMap, not in the message, so that comparisons and reports see the original message. If the
 * same object is sent again while it still waits, the span of the last sending counts.
 */
import * as Effect from "effect/Effect"
import type * as Tracer from "effect/Tracer"
import type { Cell } from "./Cell.js"
import { CellImpl } from "./CellImpl.js"
import { Answered, type Ask, Delivery } from "./Envelope.js"
import { spanHere } from "./fiber.js"
import { type Handler, Table } from "./Handlers.js"
import type { Tagged, Verdict } from "./types.js"

const origins = new WeakMap<object, Tracer.AnySpan>()

/** Messages from other nodes, until their handlers begin. The fiber that delivers them is not their sender. */
const arrivals = new WeakSet<object>()

/** Returns the sampled span in which a message is being sent. */
export const spanOf = (message: object): Tracer.AnySpan | undefined => {
  const span = arrivals.has(message) ? origins.get(message) : spanHere()
  return span?.sampled === true ? span : undefined
}

/** Records the span in which another node has sent a message. */
export const arrived = (message: object, span: Tracer.AnySpan | undefined): void => {
  arrivals.add(message)
  if (span !== undefined) origins.set(message, span)
}

const mark = (message: object): void => {
  const span = spanOf(message)
  if (span !== undefined) origins.set(message, span)
  else origins.delete(message)
}

export class TracedCell extends CellImpl {
  override tell(message: Tagged): Verdict {
    mark(message instanceof Delivery ? message.message : message)
    return super.tell(message)
  }

  override offer(message: Tagged): Effect.Effect<void> | undefined {
    mark(message)
    return super.offer(message)
  }

  override ask(ask: Ask): void {
    mark(ask.message)
    super.ask(ask)
  }
}

/**
 * Returns handlers that run in their own span if their message was sent inside one. Such a handler always returns an
 * Effect.
 */
export const tracedTable = (cell: Cell, handlers: object): Table => {
  const { path } = cell
  return new Table(Object.fromEntries(
    Object.entries(handlers).map(([tag, handler]) => [tag, follow(handler, `synod.actor.${tag}`, path)])
  ))
}

const follow = (handler: Handler, name: string, actor: string): Handler => (state, message) => {
  const parent = origins.get(message as object)
  arrivals.delete(message as object)
  if (parent === undefined) return handler(state, message)
  const handled = Effect.suspend(() => {
    const result = handler(state, message)
    return isEffect(result) ? result : Effect.succeed(result)
  })
  return Effect.withSpan(handled, name, { parent, kind: "consumer", attributes: { actor }, captureStackTrace: false })
}

/** An `Answered` also has the type id of an Effect. */
const isEffect = (result: unknown): result is Effect.Effect<unknown, unknown, unknown> =>
  Effect.isEffect(result) && !(result instanceof Answered)
