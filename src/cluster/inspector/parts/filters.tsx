/** The filters that the lists of executions and of dead letters share. The address has their times in milliseconds. */
import type { Params } from "../data/routes.js"
import { Field, verbatim } from "./forms.js"

const numberIn = (text: string | undefined) => text === undefined ? undefined : Number(text)

export const failureFilterOf = ({ cause, since, until }: Params) => (
  { cause, since: numberIn(since), until: numberIn(until) }
)

/** An input has the local time, without a zone. */
const localOf = (millis: string | undefined): string => {
  const date = new Date(Number(millis))
  return new Date(date.getTime() - 60_000 * date.getTimezoneOffset()).toJSON()?.slice(0, 16) ?? ""
}

const times = [["since", "Failed since"], ["until", "Failed until"]] as const

export const FailureFields = ({ draft, setDraft }: { draft: Params; setDraft: (draft: Params) => void }) => (
  <>
    <Field label="Cause">
      <input
        {...verbatim}
        value={draft["cause"] ?? ""}
        onInput={(event) => setDraft({ ...draft, cause: event.currentTarget.value || undefined })}
      />
    </Field>
    {times.map(([name, label]) => (
      <Field key={name} label={label}>
        <input
          type="datetime-local"
          value={localOf(draft[name])}
          onChange={({ currentTarget: { value } }) =>
            setDraft({ ...draft, [name]: value === "" ? undefined : String(new Date(value).getTime()) })}
        />
      </Field>
    ))}
  </>
)
