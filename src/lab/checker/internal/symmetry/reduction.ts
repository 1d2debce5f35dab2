/** Creates the spaces of models under their symmetry, and throws for models and options that do not support it. */
import { encode } from "../../../../core/Canonical.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { ActionModel } from "../../../model/ActionModel.js"
import { describe } from "../../../model/Event.js"
import * as Renaming from "../../../model/internal/Renaming.js"
import type { Property } from "../../../model/Property.js"
import { isLiveness } from "../../../model/Property.js"
import type { Permutation } from "../../../model/Symmetry.js"
import { permute, permuteState } from "../../../model/Symmetry.js"
import type { System, SystemModel } from "../../../model/SystemModel.js"
import * as Transitions from "../../../model/Transitions.js"
import { Refusal } from "../Refusal.js"
import type { ActionSpace } from "../space/ActionSpace.js"
import type { SystemSpace } from "../space/SystemSpace.js"
import type { Settings } from "../types.js"
import { claimsOf, sampled } from "./Equivariance.js"
import { SymmetricSpace } from "./SymmetricSpace.js"

/** Creates the reduced space of a model with guarded actions. */
export const reducedActions = <V extends { readonly [name: string]: unknown }>(
  space: ActionSpace<V>,
  model: ActionModel<V>,
  settings: Settings
): SymmetricSpace => {
  const { actions, boundary, name, properties, symmetry = [] } = model
  refuseUnsound(name, properties, symmetry, settings)
  const { claims, stepClaims } = claimsOf(properties)
  const guard = sampled<V>({
    name,
    initial: model.initial,
    successors: (state) =>
      actions.flatMap((action) =>
        action.step(state).map((next) => ({ event: action.name, after: { ...state, ...next } }))
      ),
    rename: (state, permutation) => renaming(name, () => permuteState(state, permutation)),
    textOf: encode,
    claims: boundary === undefined ? claims : [...claims, { name: "the boundary", holds: boundary }],
    stepClaims
  }, symmetry)
  // the space decodes states of its own model
  return new SymmetricSpace(space, space, symmetry, (state) => guard(state as () => V))
}

export const reducedSystem = <P extends Vocabulary, H>(
  space: SystemSpace<P, H>,
  model: SystemModel<P, H>,
  settings: Settings
): SymmetricSpace => {
  const { name, properties, symmetry } = model
  const classes = symmetry?.classes ?? []
  refuseUnsound(name, properties, classes, settings)
  refuseUneven(model, classes)
  const { claims, stepClaims } = claimsOf(properties)
  const guard = sampled<System<P, H>>({
    name,
    initial: Transitions.initial(model),
    successors: (system) =>
      Transitions.successors(model, system).map(({ after, event }) => ({ event: describe(event), after })),
    rename: (system, permutation) => renaming(name, () => Renaming.renamed(model, system, permutation)),
    textOf: (system) => renaming(name, () => Renaming.textOf(model, system)),
    claims: [...claims, { name: "the boundary", holds: (system) => Transitions.isInside(model, system) }],
    stepClaims
  }, classes)
  return new SymmetricSpace(space, space.parts(), classes, (state) => guard(state as () => System<P, H>)) // as above
}

/** Converts errors of a renaming into a `Refusal`, because the model's declaration causes them. */
const renaming = <A>(name: string, rename: () => A): A => {
  try {
    return rename()
  } catch (error) {
    if (!(error instanceof RangeError || error instanceof TypeError)) throw error
    throw new Refusal("invalid", "symmetry", `${name}: ${error.message}`, { cause: error })
  }
}

/** Throws for options and properties that have no valid verdict when only one state of each orbit is visited. */
const refuseUnsound = <S, R>(
  name: string,
  properties: ReadonlyArray<Property<S, R>>,
  classes: ReadonlyArray<unknown>,
  { exact = false }: Settings
): void => {
  if (classes.length === 0) throw new Refusal("invalid", "symmetry", `${name} declares no symmetry`)
  if (exact) {
    throw new Refusal(
      "unsound",
      "exact",
      "exact mode compares whole states, but symmetry compares orbits only by fingerprint"
    )
  }
  for (const property of properties) {
    if (!isLiveness(property)) continue
    throw new Refusal(
      "unsound",
      `property ${property.name}`,
      `property ${property.name} of ${name} is about whole runs, which symmetry does not keep: check it without symmetry`
    )
  }
}

/** Throws if the model declares different faults for nodes of the same class. */
const refuseUneven = <P extends Vocabulary, H>(
  { forgetful, name, nodes, partitions }: SystemModel<P, H>,
  classes: ReadonlyArray<ReadonlyArray<string>>
): void => {
  const refuse = (reason: string): never => {
    throw new Refusal("invalid", "symmetry", `${name}: ${reason}`)
  }
  const cuts = new Set(partitions.cuts.map(encode))
  for (const atoms of classes) {
    for (const [i, atom] of atoms.entries()) {
      if (!nodes.some((node) => node === atom)) {
        refuse(`${atom} is declared interchangeable, but is not a node of the model`)
      }
      const before = atoms[i - 1]
      if (before === undefined) continue
      const exchange: Permutation = new Map([[atom, before], [before, atom]])
      if (!isClosed(new Set(forgetful), exchange)) {
        refuse(`${before} and ${atom} are interchangeable, but only one of them is in forgetful`)
      }
      for (const cut of partitions.cuts) {
        if (cuts.has(encode(permute(cut, exchange)))) continue
        refuse(`${before} and ${atom} are interchangeable, but there is no partition ${encode(permute(cut, exchange))}`)
      }
    }
  }
}

const isClosed = (set: ReadonlySet<string>, exchange: Permutation): boolean =>
  [...set].every((member) => set.has(exchange.get(member) ?? member))
