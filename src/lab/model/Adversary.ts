/**
 * Byzantine nodes: what a faulty node may send, and when.
 *
 * An adversary is a protocol that replaces that of a node. It may send every message of a finite alphabet to any node
 * at any moment, up to a limit, or stay silent. Channels are authenticated, so it sends only in its own name. It can
 * repeat what another node has signed if it has received it, but it cannot forge signatures.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, Protocol, Vocabulary } from "../../core/Protocol.js"
import type { Stepping } from "./internal/Steps.js"
import * as Steps from "./internal/Steps.js"
import type { Local } from "./SystemModel.js"

/**
 * The powers of a faulty node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Powers<M> {
  /** The messages that it may send, including forged ones. */
  readonly alphabet: ReadonlyArray<M>
  /** Maximum number of messages that it sends. */
  readonly sends: number
  /** The nodes to which it sends. */
  readonly targets: ReadonlyArray<NodeId>
  /**
   * Whether it sends at most one message to each target in each round, under synchronous time. That saves states.
   * Otherwise it may send any of its messages in any round. Defaults to false.
   */
  readonly inRounds?: boolean
  /** Returns the signatures of other nodes in a message, each as a text. Defaults to none. */
  readonly signatures?: (message: M) => ReadonlyArray<string>
}

/** What an adversary knows. */
interface Known {
  readonly sent: number
  /** The signatures that it has seen, in order. */
  readonly seen: ReadonlyArray<string>
}

/**
 * Its only timer. It has a delay of 0 ms, so it does not count against a timer budget. With `inRounds` it is set for the
 * next round. It can always fire without effect, so no fairness forces a lie.
 */
const act = "act"

/**
 * Creates an adversary with these powers as a protocol.
 *
 * @example
 * ```ts
 * import { NodeId, Protocol } from "synod"
 * import { Adversary } from "synod/lab"
 *
 * type ProtocolTypes = Protocol.Types<{ state: number; message: "yes" | "no" }>
 * const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
 * const honest = Protocol.make<ProtocolTypes>({
 *   name: "count votes",
 *   start: () => 0,
 *   onMessage: (votes, _, vote) => vote === "yes" ? votes + 1 : votes
 * })
 * const faulty = Adversary.protocol<ProtocolTypes>({ alphabet: ["yes", "no"], sends: 2, targets: [a, b] })
 * // for the `protocol` of a system model: c may send different votes to a and b
 * const protocol = (node: NodeId.NodeId) => node === c ? faulty : honest
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <P extends Vocabulary>(powers: Powers<P["message"]>): Protocol<P> => {
  type ProtocolTypes = Vocabulary & {
    readonly state: Known
    readonly message: P["message"]
    readonly timer: typeof act
  }
  const { alphabet, inRounds = false, sends, targets } = powers
  if (sends > 0 && (alphabet.length === 0 || targets.length === 0)) {
    throw new RangeError("an adversary needs an `alphabet` and `targets`: without them it can only stay silent")
  }
  const signatures = powers.signatures ?? (() => [])
  const wait = inRounds ? 1 : 0
  /** Sends one message, or one to each target, or nothing. */
  const lie = (known: Known, out: Outbox<ProtocolTypes>): Known => {
    const sayable = alphabet.filter((message) => signatures(message).every((one) => known.seen.includes(one)))
    let { sent } = known
    if (inRounds) {
      for (const target of targets) {
        const said = sent < sends ? out.choose(sayable.length + 1, "message") : 0
        if (said === 0) continue
        out.send(target, sayable[said - 1]!)
        sent++
      }
    } else if (sayable.length > 0) {
      // the last choice is silence
      const target = targets[out.choose(targets.length + 1, "target")]
      if (target !== undefined) {
        out.send(target, sayable[out.choose(sayable.length, "message")]!)
        sent++
      }
    }
    // the timer fires again for the next message
    if (sent < sends) out.setTimer(act, wait)
    return sent === known.sent ? known : { ...known, sent }
  }
  const adversary: Protocol<ProtocolTypes> = {
    name: "adversary",
    start: (_, __, out) => {
      const known = { sent: 0, seen: [] }
      if (sends <= 0) return known
      if (inRounds) return lie(known, out)
      out.setTimer(act, wait)
      return known
    },
    onMessage: (known, _, message) => {
      const fresh = signatures(message).filter((signature) => !known.seen.includes(signature))
      return fresh.length === 0 ? known : { ...known, seen: [...known.seen, ...fresh].toSorted() }
    },
    onTimer: (known, _, out) => lie(known, out)
  }
  // the model needs only encodings of a node's states and timers, and the messages have the type of P
  return adversary as unknown as Protocol<P>
}

/**
 * Returns every message that correct code can send: the closure of all nodes under their start, their timers, and every
 * such message from any node. Requests are not included, so name the messages to which they lead. Throws a `RangeError`
 * if the closure has more than `limit` states or messages. `limit` defaults to 20,000.
 *
 * @example
 * ```ts
 * import { NodeId, Protocol } from "synod"
 * import { Adversary } from "synod/lab"
 *
 * type ProtocolTypes = Protocol.Types<{ state: boolean; message: "ping" | "pong" }>
 * const [a, b] = [NodeId.make("a"), NodeId.make("b")]
 * const honest = Protocol.make<ProtocolTypes>({
 *   name: "ping",
 *   start: ({ id }, _, out) => {
 *     if (id === a) out.send(b, "ping")
 *     return false
 *   },
 *   onMessage: (_, from, message, out) => {
 *     if (message === "ping") out.send(from, "pong")
 *     return true
 *   }
 * })
 * Adversary.alphabet([a, b], () => honest) // ["ping", "pong"], for the powers of an adversary
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const alphabet = <P extends Vocabulary>(
  nodes: ReadonlyArray<NodeId>,
  protocolOf: (node: NodeId) => Protocol<P>,
  limit = 20_000
): ReadonlyArray<P["message"]> => {
  const messages = new Map<string, P["message"]>()
  const parties = nodes.map((id) => ({
    stepping: steppingOf(nodes, id, protocolOf(id)),
    locals: new Map<string, Local<P>>()
  }))
  const take = (locals: Map<string, Local<P>>, outcomes: ReadonlyArray<Steps.Outcome<P>>): void => {
    for (const { leaves, local } of outcomes) {
      locals.set(encode(local), local)
      for (const leaving of leaves) if (leaving._tag === "Send") messages.set(encode(leaving.message), leaving.message)
    }
    if (locals.size > limit || messages.size > limit) throw new RangeError(`an alphabet of more than ${limit}`)
  }
  for (const { locals, stepping } of parties) take(locals, Steps.starts(stepping, Steps.unborn(stepping)))
  for (let size = 0; size !== sizeOf(parties, messages);) {
    size = sizeOf(parties, messages)
    for (const { locals, stepping } of parties) {
      for (const local of locals.values()) {
        for (const timer of [...local.timers, ...local.endOfBatch ?? []]) {
          take(locals, Steps.firings(stepping, local, timer))
        }
        for (const message of messages.values()) {
          for (const from of nodes) take(locals, Steps.deliveries(stepping, local, from, message))
        }
      }
    }
  }
  return [...messages].toSorted(([a], [b]) => a < b ? -1 : 1).map(([, message]) => message)
}

const sizeOf = (
  parties: ReadonlyArray<{ readonly locals: ReadonlyMap<string, unknown> }>,
  messages: ReadonlyMap<string, unknown>
): number => parties.reduce((sum, { locals }) => sum + locals.size, messages.size)

const steppingOf = <P extends Vocabulary>(
  nodes: ReadonlyArray<NodeId>,
  id: NodeId,
  protocol: Protocol<P>
): Stepping<P> => ({
  protocol,
  context: { id, nodes },
  isDelayed: false,
  isForgetful: false,
  isSet: false,
  tick: undefined
})
