/**
 * Refinement: a model keeps what a simpler one allows. `view` maps each state of the model to a state of the simpler
 * one. The model refines it if initial states are mapped to initial states, and each step to a step or to no change.
 *
 * Then every safety claim about the simpler model is true of the model, seen through `view`. Claims about whole runs do
 * not carry over.
 *
 * Source: M. Abadi and L. Lamport, "The existence of refinement mappings", 1991.
 *
 * @since 0.2.0
 */
import { encode } from "../../core/Canonical.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { ActionModel } from "./ActionModel.js"
import type { Claim, Property } from "./Property.js"
import type { System, SystemModel } from "./SystemModel.js"
import * as Transitions from "./Transitions.js"

type Values = { readonly [name: string]: unknown }

/**
 * A simpler model, and how a state looks in it. `reads` names the part of the state on which `view` depends, as in a
 * claim.
 *
 * @since 0.2.0
 * @category models
 */
export interface Refinement<S, V extends Values, R> extends Pick<Claim<R>, "reads"> {
  readonly by: ActionModel<V>
  readonly view: (state: S) => NoInfer<V>
}

/**
 * Returns the system with the claim that it refines the simpler model.
 *
 * @example
 * ```ts
 * import { RegisterModel } from "synod/catalogue"
 * import { ActionModel, Checker, NetworkModel, Refinement } from "synod/lab"
 *
 * // a register that never becomes empty again
 * const simple = ActionModel.make<{ readonly isEmpty: boolean }>({
 *   name: "written",
 *   initial: [{ isEmpty: true }],
 *   actions: [{ name: "write", reads: [], step: () => [{ isEmpty: false }] }],
 *   properties: []
 * })
 * const model = RegisterModel.singleCopyRegister({ servers: 1, clients: 2, network: NetworkModel.unordered() })
 * const refined = Refinement.ofSystem(model, {
 *   by: simple,
 *   view: ({ nodes }) => ({ isEmpty: nodes[0]?.state === "" })
 * })
 * Checker.checkSystem(refined).properties.at(-1)?.verdict // "holds"
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const ofSystem = <P extends Vocabulary, H, V extends Values>(
  model: SystemModel<P, H>,
  refinement: Refinement<System<P, H>, V, "history" | "nodes" | "system">
): SystemModel<P, H> => ({
  ...model,
  properties: [...model.properties, ...claims(Transitions.initial(model), refinement)]
})

/**
 * Returns the model of guarded actions with the claim that it refines the simpler one.
 *
 * @example
 * ```ts
 * import { ActionModel, Checker, Refinement } from "synod/lab"
 *
 * const hours = ActionModel.make<{ readonly hour: number }>({
 *   name: "hours",
 *   initial: [{ hour: 0 }],
 *   actions: [{ name: "next", reads: ["hour"], step: ({ hour }) => [{ hour: (hour + 1) % 24 }] }],
 *   properties: []
 * })
 * const minutes = ActionModel.make<{ readonly minute: number }>({
 *   name: "minutes",
 *   initial: [{ minute: 0 }],
 *   actions: [{ name: "next", reads: ["minute"], step: ({ minute }) => [{ minute: (minute + 1) % 1_440 }] }],
 *   properties: []
 * })
 * const refined = Refinement.ofActions(minutes, {
 *   by: hours,
 *   view: ({ minute }) => ({ hour: Math.floor(minute / 60) })
 * })
 * Checker.check(refined).properties[0]?.verdict // "holds"
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const ofActions = <W extends Values, V extends Values>(
  model: ActionModel<W>,
  refinement: Refinement<W, V, ReadonlyArray<keyof W & string>>
): ActionModel<W> => ({
  ...model,
  properties: [...model.properties, ...claims(model.initial, refinement)]
})

const claims = <S, V extends Values, R>(
  initial: ReadonlyArray<S>,
  { by, reads, view }: Refinement<S, V, R>
): ReadonlyArray<Property<S, R>> => {
  const begins = new Set(by.initial.map(encode))
  const strange = new Set(initial.map((state) => encode(view(state))).filter((text) => !begins.has(text)))
  const known = new Map<string, ReadonlySet<string>>()
  const after = (state: V): ReadonlySet<string> => {
    const text = encode(state)
    const found = known.get(text)
    if (found !== undefined) return found
    const next = by.actions.flatMap(({ step }) => step(state).map((values) => encode({ ...state, ...values })))
    const texts = new Set([text, ...next])
    known.set(text, texts)
    return texts
  }
  return [
    // without such a state the claim would be true, and take time for each state
    ...strange.size === 0 ? [] : [
      {
        name: `begins as ${by.name}`,
        kind: "always",
        reads,
        holds: (state: S) => !strange.has(encode(view(state)))
      } as const
    ],
    {
      name: `refines ${by.name}`,
      kind: "alwaysStep",
      reads,
      holds: (step) => after(view(step.before)).has(encode(view(step.after)))
    }
  ]
}
