/**
 * Trace spans that follow messages from the sender to the handler, and to the messages that this handler sends. Only a
 * system with the option `tracing` uses these classes, so other systems do not pay for them.
 *
 * The span is stored in a WeakMap, not in the message, so that comparisons and reports see the original message. Each
 * ask has its own. If the same object is told again while it still waits, the span of the last sending counts.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Tracer from "effect/Tracer"
import * as Spans from "../../fibers/Spans.js"
import type { Cell } from "./Cell.js"
import { CellImpl } from "./CellImpl.js"
import { Answered, type Ask, Delivery } from "./Envelope.js"
import { spanHere } from "./fiber.js"
import { runnable } from "./generators.js"
import { type Handler, Table } from "./Handlers.js"
import type { Tagged, Verdict } from "./types.js"

const origins = new WeakMap<object, Tracer.AnySpan>()

const askers = new WeakMap<object, Tracer.AnySpan | undefined>()

/** Messages from other nodes, until their handlers begin. The fiber that delivers them is not their sender. */
const arrivals = new WeakSet<object>()

/** Returns the span in which a message is being sent, whether it is sampled or not. */
export const spanOf = (message: object): Tracer.AnySpan | undefined =>
  arrivals.has(message) ? origins.get(message) : Spans.realSpan(spanHere())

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
    askers.set(ask, spanOf(ask.message))
    super.ask(ask)
  }
}

/**
 * Returns handlers that run in their own span if their message was sent inside a sampled one. An unsampled span becomes
 * the parent of the handler's spans, so that they follow its decision. Both kinds of handlers always return an Effect.
 */
export const tracedTable = (cell: Cell, handlers: object): Table => {
  const { path } = cell
  return new Table(Object.fromEntries(
    Object.entries(handlers).map(([tag, handler]) => [tag, follow(cell, runnable(handler), `synod.actor.${tag}`, path)])
  ))
}

const follow = (cell: Cell, handler: Handler, name: string, actor: string): Handler => (state, message) => {
  const { current } = cell
  const sender = current !== undefined && askers.has(current) ? askers.get(current) : origins.get(message as object)
  arrivals.delete(message as object)
  if (sender === undefined) return handler(state, message)
  const parent = bounded(sender)
  const handled = Effect.suspend(() => {
    const result = handler(state, message)
    return isEffect(result) ? result : Effect.succeed(result)
  })
  if (!parent.sampled) return Effect.withParentSpan(handled, parent)
  return Effect.withSpan(handled, name, { parent, kind: "consumer", attributes: { actor }, captureStackTrace: false })
}

/** A span refers to all its ancestors, so an endless exchange of messages would keep every span in memory. */
const maxAncestors = 32

/** Returns the span, or only its ids if it has too many ancestors. A backend gets the same trace in both cases. */
const bounded = (span: Tracer.AnySpan): Tracer.AnySpan => {
  let ancestor: Tracer.AnySpan | undefined = span
  for (let count = 0; count < maxAncestors; count++) {
    if (ancestor?._tag !== "Span") return span
    ancestor = Option.getOrUndefined(ancestor.parent)
  }
  return Tracer.externalSpan({ traceId: span.traceId, spanId: span.spanId, sampled: span.sampled })
}

/** An `Answered` also has the type id of an Effect. */
const isEffect = (result: unknown): result is Effect.Effect<unknown, unknown, unknown> =>
  Effect.isEffect(result) && !(result instanceof Answered)
