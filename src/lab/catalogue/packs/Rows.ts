/**
 * Creates the rows of a verification.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { ActionModel } from "../../model/ActionModel.js"
import type { Claims, Row } from "../../model/Pack.js"
import type { System, SystemModel } from "../../model/SystemModel.js"

/**
 * Returns a system of nodes with the faults of its model, and with the claims of a pack instead of its own.
 *
 * @example
 * ```ts
 * import { ExchangeModel, Packs } from "synod/catalogue"
 * import { Verifier } from "synod/lab"
 *
 * // two nodes that decide the smaller of their values, without faults
 * const model = ExchangeModel.exchange({ proposals: [0, 1], enough: 2 })
 * const row = Packs.Rows.system(
 *   model,
 *   Packs.Consensus.claims({
 *     nodes: model.nodes,
 *     isUp: Packs.Observer.isUp(model.nodes),
 *     proposed: () => [0, 1],
 *     decided: ({ history }, node) => Packs.Observer.by(history, node)
 *   })
 * )
 * const subject = {
 *   name: "exchange",
 *   summary: "consensus of nodes that exchange their values",
 *   pack: Packs.Consensus.pack,
 *   mutants: {},
 *   rows: () => [row]
 * }
 * Verifier.isAsDocumented(Verifier.verify(subject)) // true
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const system = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  claims: Claims<System<P, H>>,
  of: Omit<Row, "build"> = {}
): Row => ({ ...of, build: (reader) => reader.system({ ...model, properties: claims }) })

/**
 * Returns a model of guarded actions with the claims of a pack instead of its own. Its only faults are those among its
 * actions.
 *
 * @since 0.1.0
 * @category constructors
 */
export const actions = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  claims: Claims<V>,
  of: Omit<Row, "build"> = {}
): Row => ({ ...of, build: (reader) => reader.actions({ ...model, properties: claims }) })
