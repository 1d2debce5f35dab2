/** Shows the values that have made a claim false. */
import { show } from "../../story/text.js"
import { atMost } from "../../story/values.js"
import type { Claim } from "./Application.js"
import { keyOf } from "./rules/cells.js"
import type { View } from "./types.js"
import { truthOf } from "./view.js"

const maxReadings = 20

/** Returns a line for each value that a claim reads. Of a struct, it has only the fields that were read. */
export const readingsOf = (claim: Claim, view: View): ReadonlyArray<string> => {
  const lines = new Map<string, string>()
  const read = <A>(place: string, value: A): A => {
    lines.set(place, show(value, 300))
    return value
  }
  const watched = <A>(place: string, state: A): A => {
    read(place, state)
    if (typeof state !== "object" || state === null || state.constructor !== Object) return state
    return new Proxy(state, {
      get: (target, field) => {
        if (typeof field === "symbol" || field in Object.prototype) return Reflect.get(target, field)
        lines.delete(place)
        return read(`${field} of ${place}`, Reflect.get(target, field))
      }
    })
  }
  const nameOf = ({ name }: { readonly name: string }, id: string) => keyOf({ type: name, id })
  truthOf(claim, {
    stateOf: (type, id) => watched(nameOf(type, id), view.stateOf(type, id)),
    idsOf: (type) => read(`the ids of ${type.name}`, view.idsOf(type)),
    rowsOf: (type, id, name) => read(`${name} of ${nameOf(type, id)}`, view.rowsOf(type, id, name)),
    eventsOf: (type, id) => read(`the events of ${nameOf(type, id)}`, view.eventsOf(type, id)),
    executionsOf: (workflow) => {
      const all = view.executionsOf(workflow)
      for (const { executionId, ...rest } of all) read(`the execution ${executionId}`, rest)
      return all.length === 0 ? read("the executions", all) : all
    },
    entriesOf: (table) => {
      const entries = view.entriesOf(table)
      for (const [key, value] of entries) read(`${table.name}[${show(key)}]`, value)
      return entries.length === 0 ? read(table.name, entries) : entries
    }
  })
  return atMost([...lines], maxReadings, "values", ([place, text]) => `${place}: ${text}`)
}
