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

/**
 * A set network has each message once, and repeats it. It does not repeat those of a node to itself, so it keeps up to
 * this many copies of them. Without a limit, a timer that sends one would make the states infinite.
 */
export const ownCopies = 2

/** Returns how many equal messages the network keeps. */
export const mostCopies = (
  { isCondensed, network }: Pick<SystemModel<never, never>, "isCondensed" | "network">,
  isOwn: boolean
): number => network.kind !== "set" ? Infinity : isOwn && isCondensed !== true ? ownCopies : 1

const keys = new WeakMap<object, string>()

/** Returns the encoding of an envelope, which is computed once. */
export const keyOf = <M>(envelope: Envelope<M>): string => {
  let key = keys.get(envelope)
  if (key === undefined) keys.set(envelope, key = encode(envelope))
  return key
}

export const put = <M>(
  model: Pick<SystemModel<never, never>, "isCondensed" | "network" | "nodes">,
  flight: Flight<M>,
  envelope: Envelope<M>
): Flight<M> => {
  const { network, nodes } = model
  if (network.kind === "ordered") {
    return nodes.includes(envelope.to)
      ? flight.toSpliced(channelEnd(nodes, flight, envelope), 0, envelope)
      : flight
  }
  // a message that is sent again must arrive
  const marked = flight.some(({ mayBeLost }) => mayBeLost) && envelope.mayBeLost !== true
    ? keyOf({ ...envelope, mayBeLost: true })
    : undefined
  const others = marked === undefined ? flight : flight.filter((other) => !other.mayBeLost || keyOf(other) !== marked)
  const key = keyOf(envelope)
  const at = endOf(others, key)
  const copy = others[at - mostCopies(model, envelope.from === envelope.to)]
  return copy !== undefined && keyOf(copy) === key ? flight : others.toSpliced(at, 0, envelope)
}

/** Returns the position after the last message whose encoding is not greater than this one. */
export const endOf = <M>(flight: Flight<M>, key: string): number => {
  let [low, high] = [0, flight.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (keyOf(flight[middle]!) > key) high = middle
    else low = middle + 1
  }
  return low
}

/** Returns messages in the order of this module. Those of the checker have another one. */
export const sorted = <M>({ network }: Pick<SystemModel<never, never>, "network">, flight: Flight<M>): Flight<M> =>
  network.kind === "ordered"
    ? flight
    : flight.toSorted((a, b) => keyOf(a) < keyOf(b) ? -1 : Number(keyOf(a) > keyOf(b)))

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
    const key = network.kind === "ordered" ? encode([envelope.from, envelope.to]) : keyOf(envelope)
    if (seen.has(key)) return false
    seen.add(key)
    return true
  })
}
