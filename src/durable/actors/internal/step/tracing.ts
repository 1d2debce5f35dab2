/** How logs and traces show a handler or a job. */
import * as Effect from "effect/Effect"
import * as Spans from "../../../../fibers/Spans.js"

/** The log annotations and the span attributes that name an actor. */
export const labelsOf = (actorType: string, actorId: string) => ({ actorType, actorId })

/**
 * Runs work in a span below that of its sender. Below an unsampled sender it makes no span, but the spans of the work
 * still have that parent, and so follow its decision. `work` gets the trace for what it sends.
 */
export const traced = <A, E, R>(
  trace: Spans.Trace,
  tag: string,
  actor: { readonly key: string; readonly type: string; readonly id: string },
  work: (trace: Spans.Trace) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => {
  const parent = Spans.fromTrace(trace)
  if (!parent.sampled) return Effect.withParentSpan(Effect.suspend(() => work(trace)), parent)
  return Effect.useSpan(
    `synod.durable.${tag}`,
    { parent, kind: "consumer", attributes: { actor: actor.key, ...labelsOf(actor.type, actor.id) } },
    (span) => Effect.withParentSpan(Effect.suspend(() => work(Spans.toTrace(Spans.realSpan(span)!))), span)
  )
}
