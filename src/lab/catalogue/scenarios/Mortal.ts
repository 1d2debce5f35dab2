/**
 * A protocol whose node can be stopped forever by a request. The simulator's own crashes end with the faults, but tests
 * of failure detectors need a crash that does not.
 *
 * @since 0.1.0
 */
import type { Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"

/**
 * The vocabulary of such a protocol. The stop is stored on disk, so the node remains stopped after a restart.
 *
 * @since 0.1.0
 * @category models
 */
export interface Mortal<P extends Vocabulary> {
  /** The state, or `undefined` if the node was stopped. */
  readonly state: { readonly inner: P["state"] | undefined }
  readonly message: P["message"]
  readonly timer: P["timer"]
  readonly request: "stop"
  readonly reply: "stopped"
  readonly event: P["event"]
  readonly record: { readonly inner: P["record"] } | "stop"
  readonly durable: { readonly inner: P["durable"]; readonly isStopped: boolean }
}

/**
 * Returns the protocol with a request `stop`, which stops a node forever. A stopped node does nothing, also after a
 * restart.
 *
 * @since 0.1.0
 * @category transformers
 */
export const mortal = <P extends Vocabulary>(protocol: Protocol<P>): Protocol<Mortal<P>> => {
  const { durable, onTimer } = protocol
  const stopped: Mortal<P>["state"] = { inner: undefined }
  const inside = (out: Outbox<Mortal<P>>): Outbox<P> => ({
    now: {
      send: (to, message) => out.now.send(to, message),
      emit: (event) => out.now.emit(event),
      reply: () => {}
    },
    send: (to, message) => out.send(to, message),
    persist: (record) => out.persist({ inner: record }),
    setTimer: (timer, min, max) => out.setTimer(timer, min, max),
    cancelTimer: (timer) => out.cancelTimer(timer),
    emit: (event) => out.emit(event),
    choose: (n, label) => out.choose(n, label),
    reply: () => {} // it receives no requests
  })
  return {
    name: protocol.name,
    durable: {
      empty: { inner: durable?.empty, isStopped: false },
      fold: (before, record) =>
        record === "stop"
          ? { ...before, isStopped: true }
          : { ...before, inner: durable?.fold(before.inner, record.inner) }
    },
    start: (self, before, out) =>
      before.isStopped ? stopped : { inner: protocol.start(self, before.inner, inside(out)) },
    onMessage: (state, from, message, out) => {
      if (state.inner === undefined) return state
      const inner = protocol.onMessage(state.inner, from, message, inside(out))
      return inner === state.inner ? state : { inner }
    },
    onTimer: (state, timer, out) =>
      state.inner === undefined || onTimer === undefined ? state : { inner: onTimer(state.inner, timer, inside(out)) },
    onRequest: (state, id, _, out) => {
      if (state.inner !== undefined) out.persist("stop")
      out.reply(id, "stopped")
      return stopped
    }
  }
}
