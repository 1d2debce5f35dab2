/** The actors that the hosts name in their reports. */
import type { HostReport } from "../../contract/actors/data.js"
import { counted, duration, number } from "../data/text.js"
import { Badge, Card, Empty } from "../parts/layout.js"
import { Table } from "../parts/tables.js"
import { ActorLink, Cause } from "../parts/values.js"

const busiestShown = 5

export const Attention = ({ reports, silent }: { reports: ReadonlyArray<HostReport>; silent: number }) => {
  const stuck = reports.flatMap((report) => report.stuck).sort((a, b) => b.seconds - a.seconds)
  const paused = reports.flatMap((report) => report.paused)
  const rows = [...stuck.map((one) => ({ ...one, trouble: one })), ...paused.map((one) => ({ ...one, trouble: null }))]
  return (
    <Card
      title="Needs attention"
      aside={silent > 0 && <Badge tone="bad">No report from {counted(silent, "host")}</Badge>}
    >
      <Table
        rows={rows}
        keyOf={({ id, trouble, type }) => [type, id, trouble === null]}
        empty={<Empty title="No host reports a stuck or paused actor" />}
        columns={[
          ["Actor", ({ id, type }) => <ActorLink type={type} id={id} />],
          [
            "Status",
            ({ trouble }) => <Badge tone={trouble ? "bad" : "warn"}>{trouble ? "stuck" : "paused"}</Badge>,
            "tight"
          ],
          ["Reason", ({ trouble }) => <Cause text={trouble?.reason ?? "an operator has paused it"} />],
          ["Mailbox", ({ trouble }) => trouble && number(trouble.mailbox), "number"],
          ["For", ({ trouble }) => trouble !== null && trouble.seconds > 0 && duration(trouble.seconds), "number"]
        ]}
      />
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
