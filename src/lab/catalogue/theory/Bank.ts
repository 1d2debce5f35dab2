/**
 * The bank of `lab/catalogue/checked/Snapshot`, with a wrong way to count its money: reading one node after the other,
 * instead of taking a consistent cut.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Types } from "../../../core/Protocol.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import type { Bank } from "../checked/Snapshot.js"
import { conserving, nodes, opening } from "../checked/Snapshot.js"

type Reading = Types<{
  state: { readonly money: Bank["state"]; readonly answers: ReadonlyMap<NodeId, number> }
  message: { readonly _tag: "Pay" | "Tell"; readonly sum: number } | { readonly _tag: "Ask" }
  timer: "pay" | "read"
  event: number
}>

/** The first node asks all others for their balance, and adds them up. */
const reading = (isFrozen: boolean): Protocol<Reading> => ({
  name: "bank with reads",
  start: (self, _, out) => {
    if (!isFrozen) out.setTimer("pay", 1)
    if (self.id === nodes[0]) out.setTimer("read", 1)
    return { money: { self, money: opening }, answers: new Map() }
  },
  onTimer: (state, timer, out) => {
    const { money: { money, self } } = state
    const others = self.nodes.filter((node) => node !== self.id)
    if (timer === "read") {
      for (const to of others) out.send(to, { _tag: "Ask" })
      return { ...state, answers: new Map([[self.id, money]]) }
    }
    out.send(others[out.choose(others.length, "payee")]!, { _tag: "Pay", sum: 1 })
    return { ...state, money: { self, money: money - 1 } }
  },
  onMessage: (state, from, message, out) => {
    const { answers, money } = state
    if (message._tag === "Ask") {
      out.send(from, { _tag: "Tell", sum: money.money })
      return state
    }
    if (message._tag === "Pay") return { ...state, money: { ...money, money: money.money + message.sum } }
    const heard = new Map(answers).set(from, message.sum)
    if (heard.size === nodes.length) out.emit([...heard.values()].reduce((a, b) => a + b, 0))
    return { ...state, answers: heard }
  }
})

/**
 * Reads all nodes, starting at any moment. With `isFrozen`, no node pays meanwhile.
 *
 * @since 0.1.0
 * @category constructors
 */
export const reads = (network: NetworkModel, isFrozen: boolean) =>
  conserving(reading(isFrozen), network, (sum: number) => sum, ([sum]) => sum)
