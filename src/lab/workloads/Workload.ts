/**
 * Clients for a model, and ready workloads: register, key-value, counter, broadcast and log.
 *
 * A ready workload is a `SystemModel` of your protocol or of your plain actors. It has clients that keep asking, last requests after the faults,
 * and claims of safety and progress. The same value serves `synod check`, `simulate`, `explore` and `bench`, and `it.sim`.
 *
 * Source: the workloads of Maelstrom.
 *
 * @since 0.1.0
 */
import * as NodeId from "../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../core/Protocol.js"
import type { SystemModel } from "../model/SystemModel.js"
import { type ActorOptions, type Actors, adapt, network } from "./internal/actors/ofActors.js"
import * as Kinds from "./internal/kinds.js"
import { make, type Options, type Ready } from "./internal/ready.js"

export { type Ask, type Client, client, type ClientLocal, script } from "../model/Workload.js"

/** @since 0.9.0 */
export type { Options, Ready, Seen } from "./internal/ready.js"

/** @since 0.9.0 */
export type {
  BroadcastOperation,
  CounterOperation,
  KeyValueOperation,
  LogOperation,
  RegisterOperation
} from "./internal/kinds.js"

/** @since 0.10.0 */
export type { ActorOptions, Actors, ActorState } from "./internal/actors/ofActors.js"

/** @since 0.10.0 */
export type { Answer } from "./internal/actors/Turn.js"

/** The names of the default nodes. */
type Three = "a" | "b" | "c"

/** The operations with these tags. */
type Only<O, Tag> = Extract<O, { readonly _tag: Tag }>

/**
 * A linearizable register. `Read` returns the last value or null, and `Cas` whether it has written. `operations` defaults to
 * `Read` and `Write`.
 *
 * @since 0.9.0
 * @category workloads
 */
export const register = <
  P extends Vocabulary = Actors,
  const Tag extends Kinds.RegisterOperation["_tag"] = "Read" | "Write",
  const Name extends string = Three
>(
  options: Options<P, Only<Kinds.RegisterOperation, NoInfer<Tag>>, Name> & { readonly operations?: ReadonlyArray<Tag> }
): Ready<P> => make(Kinds.register(options.operations ?? ["Read", "Write"]), options)

/**
 * A linearizable store of texts. `Get` returns the value or null, and `Cas` whether it has written. `operations` defaults to
 * `Get` and `Put`. Add `Append` if you can, because only that shows a request which has taken effect twice.
 *
 * @example
 * ```ts
 * import { Protocol } from "synod"
 * import { Workload } from "synod/lab"
 *
 * type Store = Protocol.Types<{
 *   state: { readonly [key: string]: string }
 *   request: { _tag: "Get"; key: string } | { _tag: "Put"; key: string; value: string }
 *   reply: string | null
 * }>
 * // each node has its own copy, so `synod check` finds a stale read
 * const protocol = Protocol.make<Store>({
 *   name: "copies",
 *   start: () => ({}),
 *   onMessage: (data) => data,
 *   onRequest: (data, id, request, out) => {
 *     out.reply(id, data[request.key] ?? null)
 *     return request._tag === "Get" ? data : { ...data, [request.key]: request.value }
 *   }
 * })
 * export default Workload.keyValue({ protocol })
 * ```
 *
 * @since 0.9.0
 * @category workloads
 */
export const keyValue = <
  P extends Vocabulary = Actors,
  const Tag extends Kinds.KeyValueOperation["_tag"] = "Get" | "Put",
  const Name extends string = Three
>(
  options: Options<P, Only<Kinds.KeyValueOperation, NoInfer<Tag>>, Name> & { readonly operations?: ReadonlyArray<Tag> }
): Ready<P> => make(Kinds.keyValue(options.operations ?? ["Get", "Put"]), options)

/**
 * A linearizable log of numbers. `Read` returns all of them, in order.
 *
 * @since 0.9.0
 * @category workloads
 */
export const log = <P extends Vocabulary = Actors, const Name extends string = Three>(
  options: Options<P, Kinds.LogOperation, Name>
): Ready<P> => make(Kinds.log, options)

/**
 * A counter that only grows, and may be stale. `Read` never returns more than was added. After the faults, all nodes return
 * the same sum, which includes each confirmed addition.
 *
 * @since 0.9.0
 * @category workloads
 */
export const counter = <P extends Vocabulary = Actors, const Name extends string = Three>(
  options: Options<P, Kinds.CounterOperation, Name>
): Ready<P> => make(Kinds.counter, options)

/**
 * Reliable broadcast. `Read` returns the values that its node has delivered, in any order and each once. After the faults, all
 * nodes return the same values, which include each confirmed one.
 *
 * @since 0.9.0
 * @category workloads
 */
export const broadcast = <P extends Vocabulary = Actors, const Name extends string = Three>(
  options: Options<P, Kinds.BroadcastOperation, Name>
): Ready<P> => make(Kinds.broadcast, options)

/**
 * Returns the parts of a `SystemModel` that has a plain actor on each node, for claims of your own. They find the state of an
 * actor in `state.actor` of its node. The network keeps the order of messages and may lose them, as between real nodes.
 *
 * @since 0.10.0
 * @category constructors
 */
export const ofActors = <const Name extends string>(
  options: ActorOptions<NoInfer<Name>> & { readonly nodes: ReadonlyArray<Name> }
): Pick<SystemModel<Actors, unknown>, "name" | "network" | "nodes"> & { readonly protocol: Protocol<Actors> } => {
  const nodes = options.nodes.map(NodeId.make)
  const { protocol } = adapt(nodes, options as unknown as ActorOptions<string>) // it gets only the names in `nodes`
  return { name: protocol.name, nodes, protocol, network }
}
