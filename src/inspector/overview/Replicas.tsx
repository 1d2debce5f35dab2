/** The members of a replicated store. Another store has none, and no card. */
import { useReading } from "../data/reading.js"
import { number } from "../data/text.js"
import { Badge, Card } from "../parts/layout.js"
import { Table } from "../parts/tables.js"

export const Replicas = () => {
  const { error, value } = useReading("members", {})
  return value === undefined || value.members.length === 0 ?
    null :
    (
      <Card title="Replicas of the store" aside={error && `Not current: ${error}`}>
        <Table
          rows={value.members}
          columns={[
            ["Node", ({ node }) => <span class="id">{node}</span>],
            ["Role", ({ differsIn, isLeader, role }) => (
              <>
                {role} {isLeader && <Badge tone="busy">leader</Badge>}
                {differsIn.length > 0 && <p class="quiet">differs in {differsIn.join(", ")}</p>}
              </>
            )],
            ["Connection", ({ isConnected }) =>
              isConnected === null
                ? "–"
                : <Badge tone={isConnected ? "good" : "bad"}>{isConnected ? "connected" : "lost"}</Badge>],
            ["Entries behind", ({ lag }) => lag === null ? "–" : number(lag), "number"]
          ]}
        />
      </Card>
    )
}
