/**
 * A register that each node keeps locally and sends to the others: always available, and sometimes stale.
 *
 * Guarantee: availability. A live node answers immediately, whatever the network does. When writes have ended and
 * messages arrive, all nodes have the value of the latest version. The register is not linearizable.
 * Model: asynchronous, crash-stop. Links may lose messages if nodes gossip.
 * Message flow: Write -> Version to all nodes. Each keeps the latest. Non-goals: recovery from a crash; keeping both of
 * two concurrent writes.
 * Source: Gilbert and Lynch, Brewer's conjecture (2002), 4.3, in the form of a last-writer-wins register.
 *
 * @since 0.1.0
 */
import type { NodeContext, Protocol, Types } from "../../core/Protocol.js"
import type { Reply, Request, Version } from "./Register.js"
import { isNewer, unwritten } from "./Register.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly version: Version
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: Version; timer: "gossip"; request: Request; reply: Reply }>

/**
 * Creates the protocol. With `gossip`, a node sends its version to the others at this interval in milliseconds, which
 * repairs lost messages. Defaults to never.
 *
 * @since 0.1.0
 * @category constructors
 */
export const localRegister = (options: { readonly gossip?: number } = {}): Protocol<Words> => {
  const { gossip } = options
  return {
    name: "local register",
    start: (self, _, out) => {
      if (gossip !== undefined) out.setTimer("gossip", gossip)
      return { self, version: unwritten(self.id) }
    },
    onTimer: (state, timer, out) => {
      if (gossip !== undefined) out.setTimer(timer, gossip)
      for (const peer of state.self.nodes) if (peer !== state.self.id) out.send(peer, state.version)
      return state
    },
    onRequest: (state, id, request, out) => {
      if (request._tag === "Read") {
        out.reply(id, { _tag: "Value", value: state.version.value })
        return state
      }
      const { self } = state
      const version = { clock: state.version.clock + 1, node: self.id, value: request.value }
      for (const peer of self.nodes) if (peer !== self.id) out.send(peer, version)
      out.reply(id, { _tag: "Written" })
      return { self, version }
    },
    onMessage: (state, _, version) => isNewer(version, state.version) ? { self: state.self, version } : state
  }
}
