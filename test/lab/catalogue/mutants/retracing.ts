/** Follows a known trace to a planted bug, which is much faster than the search for it. */
import fs from "node:fs"
import { encode } from "synod/core/Canonical"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { describe } from "synod/lab/model/Event"
import type { Property } from "synod/lab/model/Property"
import * as Transitions from "synod/lab/model/Transitions"
import { keyOf } from "../../model/twin.js"

const file = new URL("traces.json", import.meta.url)

/** The events of each trace, by model and planted bug. */
export const traces: { readonly [name: string]: ReadonlyArray<string> } = JSON.parse(fs.readFileSync(file, "utf8"))

export const nameOf = (entry: Catalog.Entry, mutant: string): string => `${entry.name} ${mutant}`

export const write = (all: typeof traces): void => fs.writeFileSync(file, `${JSON.stringify(all, undefined, 2)}\n`)

/** The states after the events. Events with equal names may lead to several. */
const after = <S>(
  initial: ReadonlyArray<S>,
  events: ReadonlyArray<string>,
  next: (state: S, event: string) => ReadonlyArray<S>,
  key: (state: S) => string
): ReadonlyArray<S> =>
  events.reduce<ReadonlyArray<S>>(
    (states, event) => [
      ...new Map(states.flatMap((state) => next(state, event)).map((state) => [key(state), state])).values()
    ],
    initial
  )

const violated = <S, R>(properties: ReadonlyArray<Property<S, R>>, states: ReadonlyArray<S>): ReadonlyArray<string> =>
  properties.flatMap((one) => one.kind === "always" && states.some((state) => !one.holds(state)) ? [one.name] : [])

/** The claims that are violated after the events. */
export const retrace = (
  entry: Catalog.Entry,
  mutant: string,
  events: ReadonlyArray<string>
): ReadonlyArray<string> =>
  Catalog.build(
    entry,
    { mutant },
    {
      actions: (model) =>
        violated(
          model.properties,
          after(
            model.initial,
            events,
            (state, event) =>
              model.actions.flatMap((action) =>
                action.step(state).flatMap((assignment, i) =>
                  event === (i === 0 ? action.name : `${action.name} #${i + 1}`) ? [{ ...state, ...assignment }] : []
                )
              ),
            encode
          )
        ),
      system: (model) =>
        violated(
          model.properties,
          after(
            Transitions.initial(model),
            events,
            (state, name) =>
              Transitions.successors(model, state).flatMap(({ after, event }) =>
                describe(event) === name ? [after] : []
              ),
            (state) => keyOf(model, state)
          )
        )
    }
  )
