/** The form of a search. It writes the address, and the results follow that. */
import { useLayoutEffect, useRef, useState } from "preact/hooks"
import type { Overview } from "../../contract/actors/data.js"
import { go, type Params } from "../data/routes.js"
import { Field, options, submitted, verbatim } from "../parts/forms.js"

const byId = [["prefix", "Id begins with"]] as const
const byIndex = [["equals", "Equals"], ["prefix", "Begins with"], ["from", "From"], ["to", "To"]] as const

export const Search = ({ params, type, types }: { types: Overview["types"]; type: string; params: Params }) => {
  const { index } = params
  const form = useRef<HTMLFormElement>(null)
  const [draft, setDraft] = useState(params)
  useLayoutEffect(() => setDraft(params), [params])
  useLayoutEffect(() => form.current?.querySelector("input")?.focus(), [])
  return (
    <form role="search" ref={form} onSubmit={submitted(() => go("actors", { type, ...draft, cursor: undefined }))}>
      <Field label="Type">
        <select value={type} onChange={(event) => go("actors", { type: event.currentTarget.value })}>
          {options(types.map(({ name }) => name))}
        </select>
      </Field>
      <Field label="Find by">
        <select
          value={index ?? ""}
          onChange={(event) => go("actors", { type, index: event.currentTarget.value || undefined })}
        >
          <option value="">id</option>
          {options(types.find(({ name }) => name === type)?.indexes ?? [])}
        </select>
      </Field>
      {(index === undefined ? byId : byIndex).map(([name, label]) => (
        <Field key={name} label={label}>
          <input
            {...verbatim}
            value={draft[name] ?? ""}
            onInput={(event) => setDraft({ ...draft, [name]: event.currentTarget.value || undefined })}
          />
        </Field>
      ))}
      <button class="primary">Search</button>
    </form>
  )
}
