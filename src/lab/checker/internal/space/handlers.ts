/** Detects the slips in a protocol that would let a search go on: a missing handler, and a missing `return`. */
import type { NodeContext, Protocol, Vocabulary } from "../../../../core/Protocol.js"
import { Refusal } from "../Refusal.js"
import type { Audit } from "./Audit.js"
import { knownOnly } from "./DeclaredReads.js"
import { refuseResult } from "./ModelError.js"

/** Returns the same protocol with checks. `mayBeEmpty` tells whether the node can start with the state `undefined`. */
export const checked = <P extends Vocabulary>(
  protocol: Protocol<P>,
  audit: Audit,
  mayBeEmpty: () => boolean
): Protocol<P> => {
  const { durable, name } = protocol
  const next = (handler: string, before: P["state"], after: P["state"]): P["state"] =>
    after !== undefined || before === undefined || mayBeEmpty()
      ? after
      : refuseResult(`${handler} of ${name}`, "the next state", after)
  // as in production, `undefined` from an optional handler keeps the state
  const optional = (handler: string, before: P["state"], after: P["state"]): P["state"] => {
    if (after === undefined && before !== undefined) {
      audit.assumed.add(`${handler} of ${name} returns undefined to keep its state`)
    }
    return next(handler, before, after)
  }
  const without = <A>(missing: string, reason: string, unchanged: A): A => {
    audit.assumed.add(`${name} needs no ${missing}, although ${reason}`)
    return unchanged
  }
  return {
    name,
    ...(durable !== undefined && {
      durable: {
        ...durable,
        fold: (before, record) => {
          const after = durable.fold(before, record)
          return after !== undefined || durable.empty === undefined
            ? after
            : refuseResult(`durable.fold of ${name}`, "the next value", after)
        }
      }
    }),
    start: (self, disk, out) => protocol.start(self, disk, out),
    onMessage: (state, from, message, out) => {
      if (typeof protocol.onMessage === "function") {
        return next("onMessage", state, protocol.onMessage(state, from, message, out))
      }
      throw new Refusal("invalid", name, `${name} gets a message from ${from}, but has no onMessage`)
    },
    onTimer: (state, timer, out) =>
      protocol.onTimer === undefined
        ? without("onTimer", "it sets a timer", state)
        : optional("onTimer", state, protocol.onTimer(state, timer, out)),
    onRequest: (state, id, request, out) =>
      protocol.onRequest === undefined
        ? without("onRequest", "it gets a request", state)
        : optional("onRequest", state, protocol.onRequest(state, id, request, out)),
    ...(protocol.onDurable !== undefined && {
      onDurable: (state, disk, out) => optional("onDurable", state, protocol.onDurable!(state, disk, out))
    })
  }
}

/** Returns the same protocol, whose `start` is refused if it reads a field that its context does not have. */
export const withGuardedContext = <P extends Vocabulary>(protocol: Protocol<P>, audit: Audit): Protocol<P> => {
  const guard = knownOnly<NodeContext>("its context", ["id", "nodes"], `start of ${protocol.name}`, audit)
  return { ...protocol, start: (self, disk, out) => protocol.start(guard(self), disk, out) }
}
