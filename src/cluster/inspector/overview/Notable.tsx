/** The problems of the cluster, and the actors that the hosts name in their reports. */
import type { HostReport } from "../../contract/actors/data.js"
import { joinBusiest, kindOf } from "../../contract/actors/groups.js"
import type { Problem } from "../../contract/actors/problems.js"
import { troublesOf } from "../../contract/actors/troubles.js"
import { useReading } from "../data/reading.js"
import { linkTo } from "../data/routes.js"
import { counted, duration, number, visible } from "../data/text.js"
import { Badge, Card, Empty, Notice } from "../parts/layout.js"
import { Table } from "../parts/tables.js"
import { ActorLink, Cause, type Named } from "../parts/values.js"
import { TransactionTable } from "../TransactionTable.js"

const busiestShown = 5
const lettersShown = 3

type Trouble = Named & { status: string; reason: string; mailbox?: number; seconds?: number }

interface Reported {
  readonly reports: ReadonlyArray<HostReport>
  /** Why the reports leave out some partitions. */
  readonly gap: string | null
}

type Problems = ReadonlyArray<Problem>

export const toneOf = (problems: Problems) => problems.every(({ kind }) => kind === "warning") ? "warn" : "bad"

export const ProblemNotice = ({ problems }: { problems: Problems }) =>
  problems.length === 0
    ? null
    : (
      <Notice tone={toneOf(problems)}>
        {problems.map(({ text }) => <span class="problem">{visible(text)}</span>)}
      </Notice>
    )

const incomplete = (gap: string | null) => gap !== null && <Badge tone="warn">incomplete: {visible(gap)}</Badge>

export const Attention = ({ gap, problems, reports }: Reported & { problems: Problems }) => {
  const letters = useReading("deadLetters", { limit: lettersShown }, 10_000).value?.items ?? []
  const { paused, slow, stuck } = troublesOf(reports)
  const rows: ReadonlyArray<Trouble> = [
    ...stuck.items.map((actor) => ({ ...actor, status: "stuck" })),
    ...slow.items.map((actor) => ({ ...actor, status: "long job" })),
    ...paused.items.map((actor) => ({ ...actor, status: "paused", reason: "an operator has paused it" })),
    ...letters.map((letter) => ({
      ...letter,
      status: "dead letter",
      reason: letter.task === undefined ? `${letter.tag}: ${letter.cause}` : letter.cause
    }))
  ]
  return (
    <Card title="Needs attention" aside={incomplete(gap)}>
      <ProblemNotice problems={problems} />
      <Table
        rows={rows}
        empty={<Empty title="No host reports a stuck or paused actor" />}
        columns={[
          ["Actor", ({ id, task, type }) => <ActorLink type={type} id={id} task={task} />],
          ["Status", ({ status }) => <Badge tone={status === "stuck" ? "bad" : "warn"}>{status}</Badge>, "tight"],
          ["Reason", ({ reason }) => <Cause text={reason} />],
          ["Mailbox", ({ mailbox }) => mailbox && number(mailbox), "number"],
          ["For", ({ seconds }) => seconds ? duration(seconds) : null, "number"]
        ]}
      />
      {![stuck, slow, paused].every(({ isComplete }) => isComplete) && <footer>The list is incomplete.</footer>}
      {letters.length > 0 && (
        <footer>
          <a href={linkTo("dead-letters")}>All dead letters</a>
        </footer>
      )}
    </Card>
  )
}

export const Backlogs = ({ gap, reports }: Reported) => {
  const { backlogs } = troublesOf(reports)
  return backlogs.items.length === 0 && gap === null ?
    null :
    (
      <Card title="Waiting for a slot or a worker" aside={incomplete(gap)}>
        <Table
          rows={backlogs.items}
          empty={<Empty title="Nothing waits at the hosts that have answered" />}
          keyOf={(one) => [kindOf(one), one.name]}
          columns={[
            ["Kind", kindOf, "tight"],
            ["Name", ({ name }) => visible(name)],
            ["Waiting", ({ waiting }) => `${number(waiting)}${gap === null ? "" : " or more"}`, "number"],
            ["Oldest", ({ oldestSeconds }) => duration(oldestSeconds), "number"]
          ]}
        />
        {!backlogs.isComplete && <footer>The list is incomplete.</footer>}
      </Card>
    )
}

export const WaitingSends = ({ reports }: { reports: ReadonlyArray<HostReport> }) => {
  const { sendCount, sends } = troublesOf(reports)
  return sends.items.length === 0 && sends.isComplete ? null : (
    <Card title="Waiting sends">
      <Table
        rows={sends.items}
        keyOf={({ key }) => key}
        columns={[
          ["From", ({ from }) => <ActorLink {...from} />],
          ["To", ({ to }) => <ActorLink {...to} />],
          ["Message", ({ tag }) => tag],
          [
            "Status",
            ({ isPaused }) => <Badge tone={isPaused ? "warn" : "bad"}>{isPaused ? "paused" : "waiting"}</Badge>,
            "tight"
          ],
          ["Reason", ({ reason }) => <Cause text={reason} />],
          ["For", ({ seconds }) => duration(seconds), "number"]
        ]}
      />
      {!sends.isComplete && (
        <footer>The list is incomplete. The hosts count {counted(sendCount, "waiting send")}.</footer>
      )}
    </Card>
  )
}

export const LastingTransactions = ({ reports }: { reports: ReadonlyArray<HostReport> }) => {
  const { lockCount, transactions, waiterCount } = troublesOf(reports)
  const aside = `${counted(lockCount, "locked actor")} · ${counted(waiterCount, "waiting message")}`
  return transactions.items.length === 0 && transactions.isComplete ?
    null :
    (
      <Card title="Lasting transactions" aside={aside}>
        <TransactionTable rows={transactions.items} />
        {!transactions.isComplete && <footer>The list is incomplete.</footer>}
      </Card>
    )
}

export const Busiest = ({ reports }: { reports: ReadonlyArray<HostReport> }) => {
  const rows = joinBusiest(reports.flatMap(({ busiest }) => busiest))
  return (
    <Card title="Busiest actors">
      <Table
        rows={rows.slice(0, busiestShown)}
        keyOf={({ id, type }) => [type, id]}
        empty={<Empty title="No recent steps" />}
        columns={[
          ["Actor", ({ id, task, type }) => <ActorLink type={type} id={id} task={task} />],
          ["Steps per second", ({ stepsPerSecond }) => (
            <>
              {number(stepsPerSecond)}
              <span class="bar">
                <i style={{ width: `${100 * stepsPerSecond / rows[0]!.stepsPerSecond}%` }} />
              </span>
            </>
          ), "number"]
        ]}
      />
    </Card>
  )
}
