/** The actors that the hosts name in their reports. */
import type { HostReport } from "../../contract/actors/data.js"
import type { Address } from "../data/api.js"
import { useReading } from "../data/reading.js"
import { linkTo } from "../data/routes.js"
import { counted, duration, number } from "../data/text.js"
import { Badge, Card, Empty } from "../parts/layout.js"
import { Table } from "../parts/tables.js"
import { ActorLink, Cause } from "../parts/values.js"

const busiestShown = 5
const lettersShown = 3

type Trouble = Address & { status: string; reason: string; mailbox?: number; seconds?: number }

export const Attention = ({ reports, silent }: { reports: ReadonlyArray<HostReport>; silent: number }) => {
  const letters = useReading("deadLetters", { limit: lettersShown }, 10_000).value?.items ?? []
  const stuck = reports.flatMap((report) => report.stuck).sort((a, b) => b.seconds - a.seconds)
  const paused = reports.flatMap((report) => report.paused)
  const rows: ReadonlyArray<Trouble> = [
    ...stuck.map((actor) => ({ ...actor, status: "stuck" })),
    ...paused.map((actor) => ({ ...actor, status: "paused", reason: "an operator has paused it" })),
    ...letters.map((letter) => ({ ...letter, status: "dead letter", reason: `${letter.tag}: ${letter.cause}` }))
  ]
  const aside = silent > 0 && <Badge tone="bad">No report from {counted(silent, "host")}</Badge>
  return (
    <Card title="Needs attention" aside={aside}>
      <Table
        rows={rows}
        empty={<Empty title="No host reports a stuck or paused actor" />}
        columns={[
          ["Actor", ({ id, type }) => <ActorLink type={type} id={id} />],
          ["Status", ({ status }) => <Badge tone={status === "stuck" ? "bad" : "warn"}>{status}</Badge>, "tight"],
          ["Reason", ({ reason }) => <Cause text={reason} />],
          ["Mailbox", ({ mailbox }) => mailbox && number(mailbox), "number"],
          ["For", ({ seconds }) => seconds ? duration(seconds) : null, "number"]
        ]}
      />
      {letters.length > 0 && (
        <footer>
          <a href={linkTo("dead-letters")}>All dead letters</a>
        </footer>
      )}
    </Card>
  )
}

export const Busiest = ({ reports }: { reports: ReadonlyArray<HostReport> }) => {
  const rows = reports.flatMap(({ busiest }) => busiest).sort((a, b) => b.stepsPerSecond - a.stepsPerSecond)
  return (
    <Card title="Busiest actors">
      <Table
        rows={rows.slice(0, busiestShown)}
        keyOf={({ id, type }) => [type, id]}
        empty={<Empty title="No recent steps" />}
        columns={[
          ["Actor", ({ id, type }) => <ActorLink type={type} id={id} />],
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
