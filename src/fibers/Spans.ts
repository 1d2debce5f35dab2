/**
 * The span of a sender, as a message carries it to another node or into a store.
 *
 * Released versions read a trace as two texts, and refuse further bytes. So an unsampled span has the span id that W3C
 * Trace Context reserves for "no span". Its own id is not needed, because no backend has a record of it.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Tracer from "effect/Tracer"

export interface Trace {
  readonly traceId: string
  readonly spanId: string
}

const unsampled = "0000000000000000"

/** A sampler ignores the decision of a parent whose id is not valid. */
const standIn = "0000000000000001"

/** Where tracing is disabled, Effect makes placeholders. They are no decision of a sampler, and no parent of a span. */
export const realSpan = (span: Tracer.AnySpan | undefined): Tracer.AnySpan | undefined =>
  span?._tag === "Span" && span.spanId === "noop" ? realSpan(Option.getOrUndefined(span.parent)) : span

export const toTrace = ({ sampled, spanId, traceId }: Tracer.AnySpan): Trace => ({
  traceId,
  spanId: sampled ? spanId : unsampled
})

export const fromTrace = ({ spanId, traceId }: Trace): Tracer.ExternalSpan =>
  Tracer.externalSpan(
    spanId === unsampled ? { traceId, spanId: standIn, sampled: false } : { traceId, spanId, sampled: true }
  )
