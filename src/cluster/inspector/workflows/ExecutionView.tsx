/** One execution: why it is where it is, and the timeline of its activities and waits. */
import type { ExecutionDescription, Span } from "../../contract/actors/executions.js"
import { barsOf, queueOf, reasonOf } from "../../contract/actors/executionTexts.js"
import { useReading } from "../data/reading.js"
import { linkTo, type Params } from "../data/routes.js"
import { dateTime, duration, idText, number, visible } from "../data/text.js"
import { ChangeButton, DialogButton } from "../parts/Change.js"
import { Badge, Card, Empty, Heading, Loaded, Notice } from "../parts/layout.js"
import { Pages, Table } from "../parts/tables.js"
import { Cause, Json, Time } from "../parts/values.js"
import * as changes from "./changes.js"
import { Restart, Retry, SendSignal } from "./repairs.js"
import { actorIdOf, ExecutionLink, executionType, Name, Status, statusTones } from "./values.js"

/** The entries of the history that one page reads. */
const limit = 300

const tones = {
  succeeded: "good",
  failed: "bad",
  interrupted: "warn",
  open: "busy",
  abandoned: "neutral",
  continued: "neutral",
  detached: "neutral"
} as const

export const ExecutionView = ({ params: { cursor, executionId = "", workflow = "" } }: { params: Params }) => (
  <Loaded reading={useReading("execution", { workflow, executionId, cursor, limit }, 2_000)}>
    {(found) => (
      <>
        <Summary found={found} />
        <Relatives title="Parents that wait for it" {...found.parents} />
        <Card title="Timeline" aside={`${number(found.entries)} entries, ${number(found.bytes)} bytes`}>
          <Pages reading={{ value: found.timeline }} empty={<Empty title="Nothing has happened yet" />}>
            {(spans) => <Timeline spans={spans} />}
          </Pages>
        </Card>
        <Relatives title="Children that have not reported their end" {...found.children} />
      </>
    )}
  </Loaded>
)

const Summary = ({ found }: { found: ExecutionDescription }) => {
  const { endedAt, executionId, isInterrupted, isPaused, status, version, waitsFor, workflow } = found
  const { idempotencyKey: key, needsAttention, revision, traceId } = found
  const name = { workflow, executionId }
  const activities = found.timeline.items.filter(({ isSetAside, kind }) => kind === "activity" && !isSetAside)
  const reason = reasonOf(found, idText)
  const isOpen = endedAt === null && status !== "early"
  const isResumable = status === "blocked" || status === "suspended" || waitsFor.some(({ kind }) => kind === "any")
  const text = (
    <>
      <Status of={found} />
      {key && (
        <span>
          Key <bdi class="id">{idText(key)}</bdi> ·{" "}
        </span>
      )}
      {version !== null && `Version ${version} · `}
      {found.failedIn && `Release ${visible(found.failedIn)} · `}
      {traceId && `Trace ${visible(traceId)} · `}
      <a href={linkTo("actor", { type: executionType, id: actorIdOf(name) })}>Its actor</a>
    </>
  )
  return (
    <>
      <Heading title={<Name {...name} />} text={text}>
        {needsAttention && (
          <DialogButton verb="Retry">
            <Retry execution={name} revision={revision} />
          </DialogButton>
        )}
        {needsAttention && <ChangeButton {...changes.dismiss(name, revision)} />}
        {status === "failed" && !needsAttention && (
          <DialogButton verb="Restart">
            <Restart activities={[...new Set(activities.map((one) => one.name))]} execution={name} />
          </DialogButton>
        )}
        {isOpen && (
          <DialogButton verb="Send a signal">
            <SendSignal
              execution={name}
              awaited={waitsFor.find((one) => one.kind === "signal" && queueOf(one.name) === undefined)?.name}
            />
          </DialogButton>
        )}
        {isResumable && <ChangeButton {...changes.resume(name, status === "blocked")} />}
        {isOpen && !isInterrupted && <ChangeButton {...changes.interrupt(name, status === "blocked")} />}
        {isOpen && <ChangeButton {...changes.terminate(name)} />}
      </Heading>
      {needsAttention && (
        <Notice tone="warn" title="A compensation has failed">
          Remove its cause and retry it, or do its work by hand and dismiss it. The execution is kept until then.
        </Notice>
      )}
      {isPaused && (
        <Notice tone="warn" title="Its actor is paused">
          It takes no step until you resume the actor.
        </Notice>
      )}
      {reason !== null && (
        <Notice tone={statusTones[status]} title="Reason">{reason.split("\n").map(visible).join("\n")}</Notice>
      )}
    </>
  )
}

const Relatives = ({ isComplete, items, title }: ExecutionDescription["parents"] & { title: string }) =>
  items.length === 0 ? null : (
    <Card title={title} aside={!isComplete && "The list is cut"}>
      <Table rows={items} columns={[["Execution", (one) => <ExecutionLink {...one} />]]} />
    </Card>
  )

const Bar = ({ from, span: { endedAt, kind, outcome, startedAt }, to }: { span: Span; from: number; to: number }) => (
  <div class="track" aria-hidden="true">
    <i
      class={`${tones[outcome ?? "detached"]} ${kind === "activity" || startedAt === endedAt ? "work" : "wait"}`}
      style={{ left: `${100 * from}%`, width: `${100 * (to - from)}%` }}
    />
  </div>
)

const Timeline = ({ spans }: { spans: ReadonlyArray<Span> }) => {
  const barOf = barsOf(spans)
  return (
    <Table
      rows={spans}
      keyOf={({ kind, name, position }) => [position, kind, name]}
      columns={[
        ["Time", ({ startedAt }) => startedAt !== null && <Time millis={startedAt} />, "tight"],
        ["Step", ({ attempt, child, isSetAside, kind, name, repair }) => (
          <>
            <span class="quiet">{repair ?? kind}</span>{" "}
            {child ? <ExecutionLink {...child} /> : name && <bdi class="id">{idText(name)}</bdi>}{" "}
            {attempt !== null && attempt > 1 && <Badge>attempt {attempt}</Badge>}
            {isSetAside && <Badge>superseded by a restart or retry</Badge>}
          </>
        )],
        ["Course", (span) => <Bar span={span} {...barOf(span)} />, "tight"],
        [
          "Duration",
          ({ endedAt, startedAt }) =>
            startedAt !== null && endedAt !== null && endedAt > startedAt && duration((endedAt - startedAt) / 1_000),
          "number"
        ],
        ["Outcome", ({ outcome }) => outcome && <Badge tone={tones[outcome]}>{outcome}</Badge>, "tight"],
        ["Detail", ({ detail, dueAt, endedAt, json }) => (
          <>
            {endedAt === null && dueAt !== null && <p>until {dateTime(dueAt)}</p>}
            {detail !== null && <Cause text={detail} />}
            {json !== null && <Json json={json} />}
          </>
        )]
      ]}
    />
  )
}
