/** Lists the executions of workflows. The form writes the address, and the results follow that. */
import { useLayoutEffect, useState } from "preact/hooks"
import type { ExecutionStatus } from "../../contract/actors/executions.js"
import { reasonOf } from "../../contract/actors/executionTexts.js"
import { useReading } from "../data/reading.js"
import { go, type Params } from "../data/routes.js"
import { idText } from "../data/text.js"
import { Field, options, submitted, verbatim } from "../parts/forms.js"
import { Card, Empty, Heading } from "../parts/layout.js"
import { Pages, Table } from "../parts/tables.js"
import { Cause, Time } from "../parts/values.js"
import { ExecutionLink, Status, statusTones } from "./values.js"

const texts = [["workflow", "Workflow"], ["version", "Version"]] as const

const Search = ({ params }: { params: Params }) => {
  const [draft, setDraft] = useState(params)
  useLayoutEffect(() => setDraft(params), [params])
  const search = (changed: Params = {}) => go("workflows", { ...draft, ...changed, cursor: undefined })
  return (
    <form role="search" onSubmit={submitted(() => search())}>
      <Field label="Status">
        <select
          value={draft["status"] ?? ""}
          onChange={(event) => search({ status: event.currentTarget.value || undefined })}
        >
          <option value="">any</option>
          {options(Object.keys(statusTones))}
        </select>
      </Field>
      {texts.map(([name, label]) => (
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

export const ExecutionsView = ({ params }: { params: Params }) => {
  const { cursor, status, version, workflow } = params
  const reading = useReading("executions", {
    status: status as ExecutionStatus | undefined, // the node refuses any other
    workflow,
    version: version === undefined ? undefined : Number(version),
    cursor
  })
  return (
    <>
      <Heading title="Workflows" text="The executions that need an operator come first. A search wakes none of them." />
      <Card>
        <Search params={params} />
        <Pages reading={reading} empty={<Empty title="No executions found" />}>
          {(items) => (
            <Table
              rows={items}
              keyOf={({ executionId, status, workflow }) => [status, workflow, executionId]}
              columns={[
                ["Execution", (one) => <ExecutionLink {...one} />],
                ["Version", ({ version }) => version, "number"],
                ["Status", ({ status }) => <Status status={status} />, "tight"],
                ["Started", ({ startedAt }) => startedAt !== null && <Time millis={startedAt} />, "tight"],
                ["Reason", (one) => <Cause text={reasonOf(one, idText) ?? ""} />]
              ]}
            />
          )}
        </Pages>
      </Card>
    </>
  )
}
