/** The troubled executions and the dead letters, by their causes. */
import type { CauseGroup, Overview } from "../../contract/actors/data.js"
import { isDeclared } from "../../contract/actors/groups.js"
import { causesOf, filterOf, titleOf } from "../../contract/actors/troubles.js"
import { linkTo } from "../data/routes.js"
import { idText, number, visible } from "../data/text.js"
import { Badge, Card } from "../parts/layout.js"
import { Table } from "../parts/tables.js"
import { Time } from "../parts/values.js"

const declaredShown = 3

const CauseLink = ({ group }: { group: CauseGroup }) =>
  group.id === null
    ? <p>{group.cause}</p>
    : (
      <a href={linkTo(group.trouble === "dead letter" ? "dead-letters" : "workflows", filterOf(group))}>
        {visible(group.cause) || "no message"}
      </a>
    )

export const Causes = (overview: Overview) => {
  const { gap, groups, hasAllDeclared, isCounting } = causesOf(overview)
  const declared = groups.filter(isDeclared)
  const rows = [...groups.filter((one) => !isDeclared(one)), ...declared.slice(0, declaredShown)]
  if (rows.length === 0 && (gap === null || isCounting)) return null
  return (
    <Card
      title="Failures by cause"
      aside={gap !== null && (
        <Badge tone="warn" title={`There may be more failures than shown: ${visible(gap)}`}>incomplete</Badge>
      )}
    >
      <Table
        rows={rows}
        keyOf={({ id, status, trouble }) => [id, status, trouble]}
        columns={[
          ["Count", (one) => <Badge tone={isDeclared(one) ? "neutral" : "bad"}>{number(one.count)}</Badge>, "number"],
          ["Cause", (one) => (
            <>
              <CauseLink group={one} />
              <p class="quiet">{visible(titleOf(one))}</p>
            </>
          )],
          [
            "Example",
            ({ example, task }) => (task === undefined || example !== "") && <bdi class="id">{idText(example)}</bdi>
          ],
          ["Release", ({ releases }) => <code>{releases.map(visible).join(", ")}</code>],
          ["First", ({ first }) => <Time millis={first} />, "tight"],
          ["Last", ({ last }) => <Time millis={last} />, "tight"]
        ]}
      />
      {(declared.length > declaredShown || !hasAllDeclared) && (
        <footer>
          <a href={linkTo("workflows", { status: "failed" })}>More executions have failed with declared errors</a>
        </footer>
      )}
      {gap !== null && <footer>The counts are incomplete: {visible(gap)}</footer>}
    </Card>
  )
}
