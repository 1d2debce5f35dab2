/** The members of the cluster. A host without a replica and without a `ClusterNode` lists none, and has no card. */
import type { Output } from "../../contract/actors/api.js"
import type { Reading } from "../data/reading.js"
import { number } from "../data/text.js"
import { Badge, Card } from "../parts/layout.js"
import { Table } from "../parts/tables.js"

export const Replicas = ({ members, title }: { members: Reading<Output<"members">>; title: string }) => {
  const { error, value } = members
  return value === undefined || value.members.length === 0 ?
    null :
    (
      <Card title={value.advice === undefined ? title : "Members"} aside={error && `Not current: ${error}`}>
        <Table
          rows={value.members}
          columns={[
            ["Node", ({ node }) => <span class="id">{node}</span>],
            ["Role", ({ differsIn, isLeader, role }) => (
              <>
                {value.advice === undefined ? role : "member"} {isLeader && <Badge tone="busy">leader</Badge>}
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
