/**
 * Consistent broadcast with Byzantine nodes: one node sends a value, and no two honest nodes deliver different ones.
 * Any node can be Byzantine, including the sender.
 *
 * Quorums have n - f nodes. Agreement holds from n = 3f + 1 nodes on. With n = 3f, two quorums can have only a
 * Byzantine node in common, and the simulator finds a run that shows it.
 *
 * @since 0.1.0
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Words } from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import { consistentBroadcast } from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import type { Parameters, Scenario, Session } from "../../simulation/Scenario.js"

/**
 * `faulty` is the number of nodes that may be Byzantine. It defaults to the maximum that n nodes tolerate; with fewer
 * than four nodes it defaults to 1, which is one too many.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  readonly faulty?: number
}

const value = 7

/**
 * Returns the scenario `consistent-broadcast`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = ({ faulty, nodes: count }: Shape): Scenario<Words> => {
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const most = faulty ?? Math.max(1, Math.floor((count - 1) / 3))
  const sender = nodes[0]!
  const protocol = consistentBroadcast({ sender, value, quorum: count - most })
  return {
    name: "consistent-broadcast",
    parameters: { nodes: count, ...(faulty === undefined ? {} : { faulty }) },
    nodes,
    liars: { most },
    protocol: () => protocol,
    session: () => session(sender),
    digest: (message) => message.value * 2 + (message._tag === "Say" ? 1 : 0)
  }
}

const session = (sender: NodeIds.NodeId): Session<Words> => {
  const delivered = new Map<NodeIds.NodeId, number>()
  const disagreement = () => {
    const [first, ...others] = delivered
    const other = others.find(([, said]) => said !== first?.[1])
    return first === undefined || other === undefined
      ? undefined
      : { property: "Agreement", detail: `${first[0]} delivered ${first[1]}, ${other[0]} delivered ${other[1]}` }
  }
  return {
    clients: [],
    onEvent: (node, event) => delivered.set(node, event),
    always: disagreement,
    eventually: [
      {
        property: "Validity",
        within: 3_000,
        missing: (members) => {
          if (members.some(({ id, isLiar }) => id === sender && isLiar === true)) return undefined
          const missing = members.find(({ id, isLiar }) => isLiar !== true && delivered.get(id) !== value)
          return missing === undefined
            ? undefined
            : `${sender} is honest, and ${missing.id} has not delivered what it said`
        }
      }
    ],
    atEnd: () => {
      const found = disagreement()
      return found === undefined ? [] : [found]
    },
    operations: () => delivered.size
  }
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Words> | string => {
  const { faulty, nodes, ...rest } = given
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return `${unknown}: is not a parameter of consistent-broadcast`
  if (!isCount(nodes, 2, 100)) return `nodes: must be an integer from 2 to 100, got ${JSON.stringify(nodes)}`
  if (faulty === undefined) return make({ nodes })
  if (!isCount(faulty, 1, nodes - 1)) {
    return `faulty: must be an integer from 1 to ${nodes - 1}, got ${JSON.stringify(faulty)}`
  }
  return make({ nodes, faulty })
}

const isCount = (value: unknown, least: number, most: number): value is number =>
  // `Number.isInteger` checked that it is a number
  Number.isInteger(value) && (value as number) >= least && (value as number) <= most
