/**
 * Messages in flight as a plain list, for the transitions without interning. They are ordered by encoding. On an
 * ordered network they are ordered by channel, and keep the order of each channel.
 */
import { encode } from "../../../core/Canonical.js"
import type { Envelope, SystemModel } from "../SystemModel.js"

export type Flight<M> = ReadonlyArray<Envelope<M>>

/** Returns the position at which a message is added to its channel on an ordered network. */
const channelEnd = <M>(
  nodes: SystemModel<never, never>["nodes"],
  flight: Flight<M>,
  envelope: Envelope<M>
): number => {
  const rank = (of: Envelope<M>): number => nodes.indexOf(of.from) * nodes.length + nodes.indexOf(of.to)
  const at = flight.findIndex((other) => rank(other) > rank(envelope))
  return at < 0 ? flight.length : at
}

export const put = <M>(
  { network, nodes }: Pick<SystemModel<never, never>, "network" | "nodes">,
  flight: Flight<M>,
  envelope: Envelope<M>
): Flight<M> => {
  if (network.kind === "ordered") {
    return nodes.includes(envelope.to)
      ? flight.toSpliced(channelEnd(nodes, flight, envelope), 0, envelope)
      : flight
  }
  const key = encode(envelope)
  if (network.kind === "set" && flight.some((other) => encode(other) === key)) return flight
  // a message that is sent again must arrive
  const others = flight.filter((other) => other.mayBeLost !== true || encode(unmarked(other)) !== key)
  const at = others.findIndex((other) => encode(other) > key)
  return others.toSpliced(at < 0 ? others.length : at, 0, envelope)
}

/** Returns a message as it was sent, without the mark of a crash. */
export const unmarked = <M>(envelope: Envelope<M>): Envelope<M> =>
  envelope.mayBeLost === true ? { from: envelope.from, to: envelope.to, message: envelope.message } : envelope

/**
 * Returns the messages that an event may concern, with their positions: each distinct message once, or the first one of
 * each channel on an ordered network.
 */
export const ready = <M>(
  { network }: Pick<SystemModel<never, never>, "network">,
  flight: Flight<M>
): ReadonlyArray<readonly [at: number, envelope: Envelope<M>]> => {
  const seen = new Set<string>()
  return [...flight.entries()].filter(([, envelope]) => {
    const key = network.kind === "ordered" ? encode([envelope.from, envelope.to]) : encode(envelope)
    if (seen.has(key)) return false
    seen.add(key)
    return true
  })
}
