/** Lists the executions of workflows. The form writes the address, and the results follow that. */
import { useLayoutEffect, useState } from "preact/hooks"
import type { ExecutionStatus, ExecutionTrouble } from "../../contract/actors/executions.js"
import { reasonOf } from "../../contract/actors/executionTexts.js"
import { useReading } from "../data/reading.js"
import { go, type Params } from "../data/routes.js"
import { idText } from "../data/text.js"
import { ExecutionRepairs } from "../many.js"
import { FailureFields, failureFilterOf } from "../parts/filters.js"
import { Field, options, submitted, verbatim } from "../parts/forms.js"
import { Card, Empty, Heading } from "../parts/layout.js"
import { Pages, Table } from "../parts/tables.js"
import { Cause, Time } from "../parts/values.js"
import { ExecutionLink, Status, statusTones } from "./values.js"

const troubles: ReadonlyArray<ExecutionTrouble> = ["compensation", "defect", "retries"]
const choices = [["status", "Status", Object.keys(statusTones)], ["trouble", "Trouble", troubles]] as const
const texts = [["idempotencyKey", "Idempotency key"], ["workflow", "Workflow"], ["version", "Version"]] as const

const Search = ({ params }: { params: Params }) => {
  const [draft, setDraft] = useState(params)
  useLayoutEffect(() => setDraft(params), [params])
  const search = (changed: Params = {}) => go("workflows", { ...draft, ...changed, cursor: undefined })
  return (
    <form role="search" onSubmit={submitted(() => search())}>
      {texts.map(([name, label]) => (
        <Field key={name} label={label}>
          <input
            {...verbatim}
            value={draft[name] ?? ""}
            onInput={(event) => setDraft({ ...draft, [name]: event.currentTarget.value || undefined })}
          />
        </Field>
      ))}
      {choices.map(([name, label, values]) => (
        <Field key={name} label={label}>
          <select
            value={draft[name] ?? ""}
            onChange={(event) => search({ [name]: event.currentTarget.value || undefined })}
          >
            <option value="">any</option>
            {options(values)}
          </select>
        </Field>
      ))}
      <FailureFields draft={draft} setDraft={setDraft} />
      <button class="primary">Search</button>
    </form>
  )
}

export const ExecutionsView = ({ params }: { params: Params }) => {
  const { cursor, idempotencyKey, status, trouble, version, workflow } = params
  const filters = {
    status: status as ExecutionStatus | undefined, // the node refuses any other
    trouble: trouble as ExecutionTrouble | undefined,
    idempotencyKey,
    ...failureFilterOf(params),
    workflow,
    version: version === undefined ? undefined : Number(version)
  }
  const reading = useReading("executions", { ...filters, order: "newest", cursor })
  return (
    <>
      <Heading title="Workflows" text="The executions that need an operator come first, and then the newest.">
        <ExecutionRepairs filters={filters} shown={reading.value?.items} />
      </Heading>
      <Card>
        <Search params={params} />
        <Pages reading={reading} empty={<Empty title="No executions found" />}>
          {(items) => (
            <Table
              rows={items}
              keyOf={({ executionId, status, workflow }) => [status, workflow, executionId]}
              columns={[
                ["Execution", (one) => <ExecutionLink {...one} />],
                ["Key", ({ idempotencyKey: key }) => key && <bdi class="id">{idText(key)}</bdi>],
                ["Version", ({ version }) => version, "number"],
                ["Status", (one) => <Status of={one} />, "tight"],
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
