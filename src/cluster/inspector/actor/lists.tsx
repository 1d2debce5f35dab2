/** The table of each tab of an actor. */
import type { Input } from "../../contract/actors/api.js"
import type { Description } from "../../contract/actors/data.js"
import { isTransaction } from "../../contract/actors/troubles.js"
import * as changes from "../changes.js"
import { useReading } from "../data/reading.js"
import { counted, duration, idText, visible } from "../data/text.js"
import { ChangeButton } from "../parts/Change.js"
import { Badge, Empty } from "../parts/layout.js"
import { type Column, Pages, Table } from "../parts/tables.js"
import { ActorLink, Cause, Json, Message, Time } from "../parts/values.js"

const tones = { succeeded: "good", failed: "warn", crashed: "bad", refused: "warn" } as const

const message: Column<{ tag: string; json: string | null }> = [
  "Message",
  ({ json, tag }) => <Message tag={tag} json={json} />
]

const origin: ReadonlyArray<Column<{ tag: string; source: string }>> = [
  ["Message", ({ tag }) => <span class="id">{tag}</span>],
  ["Source", ({ source }) => source]
]

export const Steps = ({ activity }: Description) => (
  <Table
    rows={activity?.recentSteps ?? []}
    columns={[
      ["Time", ({ time }) => <Time millis={time} />, "tight"],
      ...origin,
      ["Outcome", ({ outcome }) => <Badge tone={tones[outcome]}>{outcome}</Badge>, "tight"],
      ["Detail", ({ detail }) => detail && <Cause text={detail} />],
      ["Duration", ({ seconds }) => duration(seconds), "number"]
    ]}
  />
)

export const Mailbox = ({ activity }: Description) => {
  const { first = [], length = 0 } = activity?.mailbox ?? {}
  return (
    <>
      <Table rows={first} columns={origin} />
      {length > first.length && <footer class="quiet">and {counted(length - first.length, "further message")}</footer>}
    </>
  )
}

export const Sends = (actor: Description) => (
  <Table
    rows={[
      ...actor.sends.items.map((send) => ({ ...send, direction: "to", receiver: send })),
      ...actor.incoming.items.map((send) => ({ ...send, direction: "from", receiver: actor }))
    ]}
    keyOf={({ direction, key }) => [direction, key]}
    columns={[
      ["Direction", ({ direction }) => <Badge>{direction}</Badge>, "tight"],
      ["Actor", ({ id, type }) => <ActorLink type={type} id={id} />],
      message,
      ["Waits because", ({ key }) => visible(actor.waitingSends.find((one) => one.key === key)?.reason ?? "")],
      [
        "Actions",
        (send) => !isTransaction(send) && <ChangeButton {...changes.discard("send", send.receiver, send)} />,
        "actions"
      ]
    ]}
  />
)

export const Jobs = (actor: Description) => (
  <Table
    rows={actor.jobs.items.map((job) => ({ ...job, run: actor.activity?.jobs.find(({ key }) => key === job.key) }))}
    keyOf={({ key }) => key}
    columns={[
      message,
      ["Status", ({ run }) => run && <Badge tone={run.failures > 0 ? "warn" : "busy"}>{run.status}</Badge>, "tight"],
      ["Failures", ({ run }) => run?.failures, "number"],
      ["Last error", ({ run }) => run?.lastError && <Cause text={run.lastError} />],
      ["Actions", (job) => <JobRepairs actor={actor} job={job} />, "actions"]
    ]}
  />
)

export const JobRepairs = ({ actor, job }: { actor: Description; job: Description["jobs"]["items"][number] }) => (
  <>
    {actor.activity?.jobs.some(({ key, status }) => key === job.key && status === "delayed") && (
      <ChangeButton {...changes.retry(actor, job)} />
    )}
    <ChangeButton {...changes.discard("job", actor, job)} />
  </>
)

export const Reminders = (actor: Description) => (
  <Table
    rows={actor.reminders.items}
    keyOf={({ name }) => name}
    columns={[
      ["Name", ({ name, repeats }) => <>{idText(name)} {repeats && <Badge>repeats</Badge>}</>],
      message,
      ["Due", ({ due }) => <Time millis={due} />, "tight"],
      ["Actions", (reminder) => <ChangeButton {...changes.discard("reminder", actor, reminder)} />, "actions"]
    ]}
  />
)

export const Events = ({ events }: Description) => (
  <Table
    rows={events.items}
    keyOf={({ number }) => number}
    columns={[["Number", ({ number }) => number, "number"], ["Event", ({ json }) => <Json json={json} />]]}
  />
)

export const Collection = (query: Input<"rows">) => (
  <Pages reading={useReading("rows", query)} empty={<Empty title="No rows" />}>
    {(rows) => (
      <Table
        rows={rows}
        keyOf={({ key }) => key}
        columns={[["Key", ({ key }) => <Json json={key} />], ["Value", ({ value }) => <Json json={value} />]]}
      />
    )}
  </Pages>
)
