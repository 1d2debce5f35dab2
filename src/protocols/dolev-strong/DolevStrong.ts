/**
 * Broadcast with signatures in f + 1 synchronous rounds: all correct nodes deliver the same value, however many nodes
 * lie.
 *
 * Guarantee, for any n > f: all correct nodes deliver the same value. If the sender is correct, it is the sender's
 * value.
 * Model: synchronous rounds, Byzantine nodes, signatures that cannot be forged and can be passed on. Here signatures
 * are symbols, and `Adversary` prevents forgery.
 * Message flow: in round r a value is accepted if r different nodes have signed it, the sender first. A node that
 * accepts a value for the first time signs it and sends it to all.
 * Non-goals: real signatures. Source: Dolev and Strong, Authenticated algorithms for Byzantine agreement (1983).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Protocol, Types } from "../../core/Protocol.js"

/**
 * A value with its signers, in the order of signing.
 *
 * @since 0.1.0
 * @category models
 */
export interface Message {
  readonly value: number
  readonly signers: ReadonlyArray<NodeId>
}

/**
 * `taken` has the accepted values, and `fresh` those of this round with their signers.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly round: number
  readonly taken: ReadonlyArray<number>
  readonly fresh: ReadonlyArray<Message>
}

/**
 * An event is the delivered value.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "round"; event: number }>

/**
 * The value that is delivered if a node accepted no value, or several.
 *
 * @since 0.1.0
 * @category constants
 */
export const nothing = 0

/**
 * Returns the signatures that `liar` needs from others before it can send this message. `Adversary` uses it.
 *
 * @internal
 */
export const signaturesBut = (liar: NodeId) => ({ signers, value }: Message): ReadonlyArray<string> =>
  signers.filter((signer) => signer !== liar).map((signer) => `${signer} signed ${value}`)

/**
 * Creates the protocol with which `sender` broadcasts `value`, although up to `f` nodes are faulty.
 *
 * @since 0.1.0
 * @category constructors
 */
export const dolevStrong = (sender: NodeId, value: number, f: number): Protocol<Words> => ({
  name: "Dolev-Strong",
  start: (self, _, out) => {
    out.setTimer("round", 1)
    return { self, round: 0, taken: [], fresh: [] }
  },
  onMessage: (state, from, message) => {
    const { round, self, taken } = state
    const { signers, value } = message
    const isChain = signers[0] === sender && signers.at(-1) === from && new Set(signers).size === signers.length &&
      signers.every((signer) => self.nodes.includes(signer)) && !signers.includes(self.id)
    if (!isChain || signers.length !== round || taken.includes(value)) return state
    return { ...state, taken: [...taken, value].toSorted(), fresh: [...state.fresh, message] }
  },
  onTimer: (state, timer, out) => {
    const { fresh, round, self, taken } = state
    const others = self.nodes.filter((node) => node !== self.id)
    if (round === f + 1) {
      out.emit(self.id === sender ? value : taken.length === 1 ? taken[0]! : nothing)
      return { ...state, round: round + 1, taken: [], fresh: [] }
    }
    const said: ReadonlyArray<Message> = round === 0 && self.id === sender ? [{ value, signers: [] }] : fresh
    for (const one of said) {
      for (const to of others) out.send(to, { value: one.value, signers: [...one.signers, self.id] })
    }
    out.setTimer(timer, 1)
    return { ...state, round: round + 1, fresh: [] }
  }
})
