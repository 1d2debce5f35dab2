/** The services of the node that has answered. */
import type { Overview, ServiceReport } from "../../contract/actors/data.js"
import { number, visible } from "../data/text.js"
import { Badge, Card, Empty } from "../parts/layout.js"
import { Table } from "../parts/tables.js"

const places: Record<ServiceReport["data"], string> = {
  "none": "–",
  "own disk": "on this node's disk",
  "replicated": "replicated",
  "shared log": "in the shared log",
  "actor store": "in the actor store"
}

const Status = ({ isLive, isReady, problems }: ServiceReport) => (
  <>
    <Badge tone={!isReady ? "bad" : problems.length > 0 ? "warn" : "good"}>
      {!isLive ? "halted" : isReady ? "ready" : "not ready"}
    </Badge>
    {problems.map((problem) => <p class="quiet">{problem}</p>)}
  </>
)

const Leader = ({ replica }: ServiceReport) =>
  replica === null
    ? <>–</>
    : replica.leader === null
    ? <Badge tone="warn">no leader</Badge>
    : <span class="id">{replica.leader}</span>

const Data = ({ data }: ServiceReport) => (
  <>
    {places[data]} {data !== "none" && data !== "actor store" && <Badge>not in backups</Badge>}
  </>
)

export const Services = ({ node, services = [] }: Overview) => {
  const unready = services.filter(({ isReady }) => !isReady).length
  return (
    <Card title="Services" aside={unready > 0 ? <Badge tone="bad">{unready} not ready</Badge> : `on node ${node}`}>
      <Table
        rows={services}
        empty={<Empty title="No services">Plain actors run without an entry here.</Empty>}
        columns={[
          ["Service", ({ name }) => <span class="id">{visible(name)}</span>],
          ["Status", Status],
          ["Leader", Leader],
          ["Data", Data, "tight"],
          ["Term", ({ replica }) => replica === null ? "–" : number(replica.term), "number"],
          ["Entries applied", ({ replica }) => replica === null ? "–" : number(replica.applied), "number"]
        ]}
      />
    </Card>
  )
}
