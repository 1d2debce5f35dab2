/**
 * A transformer that lets a protocol survive crashes for which it was not written. It writes the whole state of the
 * node to disk before any message of the step leaves.
 *
 * Guarantee: to the other nodes, a node that crashes and restarts looks slow, and nothing else. No other node has seen
 * anything that it did not write.
 * Model: crash-recovery, with a disk that keeps what was written. Messages that reach a crashed node are lost,
 * including those to itself. A protocol that sends each message only once therefore needs reliable links, whose numbers
 * are part of the state: `recoverable(reliable(protocol), resume)`.
 * Non-goals: large states, because the state is written at every step; waiting requests, which are forgotten and may be
 * repeated by their clients.
 *
 * @since 0.1.0
 */
import type { Outbox, Protocol, Vocabulary } from "../../core/Protocol.js"
import { perform, Recorder } from "../../core/Recorder.js"
import type { Reliable, State } from "./ReliableLink.js"

/**
 * The vocabulary of a protocol whose states are records.
 *
 * @since 0.1.0
 * @category models
 */
export interface Recovering<P extends Vocabulary> {
  readonly state: P["state"]
  readonly message: P["message"]
  readonly timer: P["timer"]
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: P["event"]
  readonly record: P["state"]
  readonly durable: P["state"] | undefined
}

/**
 * Writes the states of a protocol to disk. `resume` sets the timers that a state needs, because a crash cancels them.
 *
 * @since 0.1.0
 * @category transformers
 */
export const recoverable = <P extends Vocabulary & { readonly record: never; readonly durable: undefined }>(
  protocol: Protocol<P>,
  resume: (state: P["state"], out: Outbox<P>) => void = () => {}
): Protocol<Recovering<P>> => {
  type Out = Outbox<Recovering<P>>
  const { onRequest, onTimer } = protocol

  /** The record goes first, since messages wait only for what was written before them. */
  const step = (before: P["state"], out: Out, run: (inner: Recorder<P>) => P["state"]): P["state"] => {
    const recorder = new Recorder<P>((n, label) => out.choose(n, label))
    const state = run(recorder)
    if (state !== before) out.persist(state)
    for (const effect of recorder.effects) perform("gated" in effect ? { ...effect, gated: true } : effect, out)
    return state
  }

  return {
    name: protocol.name,
    durable: { empty: undefined, fold: (_, state) => state },
    start: (self, durable, out) =>
      durable === undefined
        ? step(undefined, out, (inner) => protocol.start(self, undefined, inner))
        : step(durable, out, (inner) => {
          resume(durable, inner)
          return durable
        }),
    onMessage: (state, from, message, out) =>
      step(state, out, (inner) => protocol.onMessage(state, from, message, inner)),
    ...(onTimer && {
      onTimer: (state, timer, out) => step(state, out, (inner) => onTimer(state, timer, inner))
    } satisfies Partial<Protocol<Recovering<P>>>),
    ...(onRequest && {
      onRequest: (state, id, request, out) => step(state, out, (inner) => onRequest(state, id, request, inner))
    } satisfies Partial<Protocol<Recovering<P>>>)
  }
}

/**
 * Sends everything again that was not acknowledged before a restart. Give it to `recoverable` for a protocol on
 * reliable links.
 *
 * @since 0.1.0
 * @category transformers
 */
export const resume = <P extends Vocabulary>({ outgoing }: State<P>, out: Outbox<Reliable<P>>): void => {
  for (const { waiting } of outgoing.values()) if (waiting.length > 0) return out.setTimer({ _tag: "Resend" }, 0)
}
