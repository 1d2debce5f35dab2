/**
 * The defaults of the catalogue's models. Their counts of states are published and compared with those of other checkers,
 * and their verdicts are published together with their assumptions.
 */
import * as ActionModel from "../../model/ActionModel.js"
import * as SystemModel from "../../model/SystemModel.js"

export const makeSystem: typeof SystemModel.make = (options) =>
  SystemModel.make({ isCondensed: true, strict: false, ...options, durability: options.durability ?? "atomic" })

export const makeActions: typeof ActionModel.make = (model) => ActionModel.make({ strict: false, ...model })
