/**
 * Two generals: on a link that loses messages, no finite protocol can make both sides certain.
 *
 * Each message acknowledges the last one. A side attacks when it has received the last message for it. With any number
 * of messages, the last one matters only to its receiver: if it is lost, one side attacks and the other one does not.
 *
 * Source: Akkoyunlu, Ekanadham, Huber (1975); Gray (1978).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types } from "../../../core/Protocol.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { Local, SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"

/** `heard` is the number of the last received message, from 1. */
type ProtocolTypes = Types<
  { state: { readonly heard: number; readonly isBegun: boolean }; message: number; timer: "begin" }
>

const sides = ["a", "b"].map((name) => NodeIds.make(name)) as [NodeId, NodeId]

/**
 * Creates a protocol with this number of messages. The claim `both or none` is that when no message is in flight, both
 * sides attack or neither does.
 *
 * @since 0.1.0
 * @category constructors
 */
export const generals = (messages: number, isLossy: boolean): SystemModel<ProtocolTypes, undefined> => {
  /** Returns the last message for this side. Odd ones are for the second side. */
  const last = (place: number): number => messages % 2 === place ? messages : messages - 1
  const attacks = (nodes: ReadonlyArray<Local<ProtocolTypes>>): ReadonlyArray<boolean> =>
    nodes.map(({ state }, place) => state !== undefined && (place === 1 || state.isBegun) && state.heard >= last(place))
  return makeSystem<ProtocolTypes, undefined>({
    name: `two generals, ${messages} messages`,
    nodes: sides,
    protocol: (id): Protocol<ProtocolTypes> => ({
      name: "general",
      start: (_, __, out) => {
        if (id === sides[0]) out.setTimer("begin", 1)
        return { heard: 0, isBegun: false }
      },
      onTimer: (state, _, out) => {
        out.send(sides[1], 1)
        return { ...state, isBegun: true }
      },
      onMessage: (state, from, number, out) => {
        if (number < messages) out.send(from, number + 1)
        return { ...state, heard: number }
      }
    }),
    network: NetworkModel.unordered({ lossy: isLossy }),
    history: noHistory,
    properties: [
      {
        name: "both or none",
        kind: "always",
        holds: ({ network, nodes }) => {
          const [one, other] = attacks(nodes)
          return network.length > 0 || nodes[0]!.timers.length > 0 || one === other
        }
      },
      { name: "both attack", kind: "sometimes", holds: ({ nodes }) => attacks(nodes).every((isSure) => isSure) }
    ]
  })
}
