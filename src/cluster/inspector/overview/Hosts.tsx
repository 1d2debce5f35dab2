import type { Overview } from "../../contract/actors/data.js"
import { virtualActorsOf } from "../../contract/actors/groups.js"
import { duration, number, visible } from "../data/text.js"
import { Badge, Card, Empty } from "../parts/layout.js"
import { Table } from "../parts/tables.js"

type Host = Overview["hosts"][number]

const colours = 6

const colourAt = (index: number) => ({ background: `var(--c${index % colours})` })

const statusOf = (overview: Overview, { node, partitions, problem, takesActors }: Host) =>
  problem !== null
    ? (
      <>
        <Badge tone="bad">no report</Badge>
        <p class="quiet">{problem}</p>
      </>
    )
    : overview.problem !== null
    ? node === overview.node ? <Badge tone="bad">no store</Badge> : <Badge tone="warn">unknown</Badge>
    : !takesActors
    ? <Badge tone="warn">takes no actors</Badge>
    : partitions === 0
    ? <Badge>no partitions</Badge>
    : <Badge tone="good">serving</Badge>

const figure = (name: string, format: (value: number) => string) => ({ report }: Host) =>
  report?.figures[name] === undefined ? "–" : format(report.figures[name])

export const Hosts = (overview: Overview) => (
  <Card title="Hosts">
    <Table
      rows={overview.hosts}
      empty={<Empty title="No hosts">Calls wait until a host joins the store.</Empty>}
      columns={[
        ["Host", (host) => (
          <span class="id">
            <i class="swatch" style={colourAt(overview.hosts.indexOf(host))} />
            {host.node}
          </span>
        )],
        ["Status", (host) => statusOf(overview, host)],
        [
          "Release",
          ({ release, report }) => (
            <code class="quiet">{report?.label === undefined ? release : `${visible(report.label)} (${release})`}</code>
          )
        ],
        ["Partitions", ({ partitions }) => partitions, "number"],
        ["Awake", figure("awake", number), "number"],
        ["Oldest send", figure("send", duration), "number"],
        ["Uptime", ({ report }) => report ? duration(report.uptime) : "–", "number"]
      ]}
    />
  </Card>
)

export const VirtualActors = (overview: Overview) => {
  const rows = virtualActorsOf(overview)
  return rows.length === 0 ? null : (
    <Card title="Virtual actors">
      <Table
        rows={rows}
        columns={[
          ["Type", ({ type }) => <span class="id">{visible(type)}</span>],
          ["Host", ({ node }) => node],
          ["Active", ({ active }) => number(active), "number"],
          ["Messages", ({ waiting }) => number(waiting), "number"],
          ["Crashes", ({ crashes }) => number(crashes), "number"]
        ]}
      />
    </Card>
  )
}

export const Partitions = ({ hosts, partitions }: Overview) => {
  const owners = partitions.map(({ owner }) => hosts.findIndex(({ node }) => node === owner))
  const orphans = owners.filter((index) => index < 0).length
  const aside = orphans === 0 ? `all ${owners.length} have a host` : <Badge tone="bad">{orphans} without a host</Badge>
  return (
    <Card title="Partitions" aside={aside}>
      <div class="partitions" role="img" aria-label="The partitions in the colours of their hosts">
        {partitions.map(({ epoch, owner }, i) => (
          <i
            {...owners[i]! < 0 ? { class: "orphan" } : { style: colourAt(owners[i]!) }}
            title={`Partition ${i}: ${owner ?? "no owner"}, epoch ${epoch}`}
          />
        ))}
      </div>
    </Card>
  )
}
