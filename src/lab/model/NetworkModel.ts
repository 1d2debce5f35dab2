/**
 * The guarantees of a network.
 *
 * @since 0.1.0
 */

/**
 * - `unordered`: messages in flight are a multiset. Each is delivered at most once, in any order.
 * - `set`: messages in flight are a set and remain in it, so each may be delivered any number of times.
 * - `ordered`: a queue for each pair of sender and receiver.
 *
 * `lossy`: any message in flight may be lost. `faults.drops` of the model limits the number of losses.
 *
 * @since 0.1.0
 * @category models
 */
export interface NetworkModel {
  readonly kind: "unordered" | "set" | "ordered"
  readonly lossy: boolean
  /** Whether the last delivered message of a `set` is part of the state. Stateright counts states this way. */
  readonly remembersLast: boolean
}

/** Throws a `RangeError` for an unknown option, which would leave the network better than its author believes. */
const network = (kind: NetworkModel["kind"], options: Partial<Omit<NetworkModel, "kind">>): NetworkModel => {
  const { lossy = false, remembersLast = false, ...others } = options
  const [unknown] = typeof options === "object" ? Object.keys(others).filter((name) => name !== "kind") : [options]
  if (unknown !== undefined) {
    throw new RangeError(`a network has no option ${unknown}: it has \`lossy\`, and the model has \`faults\``)
  }
  return { kind, lossy, remembersLast: kind === "set" && remembersLast }
}

/**
 * Messages arrive at most once, in any order. `lossy` defaults to false.
 *
 * @example
 * ```ts
 * import { NetworkModel } from "synod/lab"
 *
 * // for the `network` of a system model
 * NetworkModel.unordered({ lossy: true })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const unordered = (options: { readonly lossy?: boolean } = {}): NetworkModel => network("unordered", options)

/**
 * Each message may arrive any number of times, in any order. Both options default to false.
 *
 * @example
 * ```ts
 * import { NetworkModel } from "synod/lab"
 *
 * // for the `network` of a system model: covers retransmissions without a limit on their number
 * NetworkModel.set()
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const set = (
  options: { readonly lossy?: boolean; readonly remembersLast?: boolean } = {}
): NetworkModel => network("set", options)

/**
 * Messages from one node to another arrive at most once, in the order in which they were sent. `lossy` defaults to
 * false.
 *
 * @example
 * ```ts
 * import { NetworkModel } from "synod/lab"
 *
 * // for the `network` of a system model: like TCP connections that do not break
 * NetworkModel.ordered()
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const ordered = (options: { readonly lossy?: boolean } = {}): NetworkModel => network("ordered", options)
