/** A random run of a model of actions. Each run gives each kind of action its own weight. */
import { encode } from "../../../../core/Canonical.js"
import type { ActionModel } from "../../../model/ActionModel.js"
import { pick, type Point, weighted } from "./Walk.js"

/** An action by its position, and the position of one of its results. */
export type Taken = readonly [action: number, instance: number]

type Variables = { readonly [name: string]: unknown }

const weights = [0.02, 0.2, 1, 1, 5]

export const nameOf = <V extends Variables>({ actions }: ActionModel<V>, [action, instance]: Taken): string =>
  instance === 0 ? actions[action]!.name : `${actions[action]!.name} #${instance + 1}`

/** Returns the point after these events. */
export const actionPoint = <V extends Variables>(
  model: ActionModel<V>,
  start: V,
  earlier: ReadonlyArray<Taken> = []
): Point<V, Taken> => ({
  state: start,
  resume: (choice, onStep) => {
    const states = [start]
    const events = [...earlier]
    const resultsOf = (action: number) => model.actions[action]!.step(states.at(-1)!)
    // a state outside the boundary is judged, and has no successors
    const isOutside = () => model.boundary?.(states.at(-1)!) === false
    const take = (event: Taken, change: Partial<V> | undefined): void => {
      if (change === undefined) return
      states.push({ ...states.at(-1)!, ...change })
      events.push(event)
      onStep(event, states.at(-1)!)
    }
    return {
      events,
      save: () => actionPoint(model, states.at(-1)!, [...events]),
      wander: (steps) => {
        const kinds = new Map<string, number>()
        const all = model.actions.map(({ name }) =>
          kinds.getOrInsertComputed(/^[^\s(]*/.exec(name)![0], () => pick(choice, weights)!)
        )
        for (let left = all; states.length <= steps && !isOutside();) {
          const action = weighted(choice, left)
          if (action < 0) return
          const results = resultsOf(action)
          const instance = choice.below(results.length, "walk")
          take([action, instance], results[instance])
          left = results.length === 0 ? left.with(action, 0) : all
        }
      },
      repeat: (event) => {
        if (!isOutside()) take(event, resultsOf(event[0])[event[1]])
      },
      settle: (owes) => {
        if (!owes()) return { _tag: "Done" }
        const last = encode(states.at(-1))
        const isRepeated = states.slice(0, -1).some((state) => encode(state) === last)
        const mayGoOn = model.actions.some((_, action) => resultsOf(action).length > 0)
        return { _tag: isRepeated || !mayGoOn ? "Stuck" : "Undecided" }
      }
    }
  }
})
