import type { Output } from "../../contract/actors/api.js"
import type { Overview } from "../../contract/actors/data.js"
import type { Problem } from "../../contract/actors/problems.js"
import { hasDurableActors } from "../../contract/actors/services.js"
import { reportGapOf } from "../../contract/actors/troubles.js"
import type { Reading } from "../data/reading.js"
import { type Sample, sum } from "../data/samples.js"
import { counted, duration, number } from "../data/text.js"
import { Heading } from "../parts/layout.js"
import { Causes } from "./Causes.js"
import { Chart } from "./Chart.js"
import { Hosts, Partitions, VirtualActors } from "./Hosts.js"
import { Attention, Backlogs, Busiest, LastingTransactions, ProblemNotice, WaitingSends } from "./Notable.js"
import { Replicas } from "./Replicas.js"
import { Services } from "./Services.js"

/** What the page knows of the whole cluster. */
export interface Cluster {
  readonly overview: Overview
  readonly members: Reading<Output<"members">>
  readonly problems: ReadonlyArray<Problem>
  readonly samples: ReadonlyArray<Sample>
}

const transactionFigures = ["transactions", "committedTransactions", "abortedTransactions"]

export const OverviewView = (props: Cluster) =>
  hasDurableActors(props.overview) ? <WithActors {...props} /> : <WithoutActors {...props} />

const WithoutActors = ({ members, overview, problems }: Cluster) => (
  <>
    <Heading title="Overview" text={`${counted(overview.services?.length ?? 0, "service")} · no durable actors`} />
    <ProblemNotice problems={problems} />
    <Services {...overview} />
    <Replicas members={members} title="Members" />
  </>
)

const WithActors = ({ members, overview, problems, samples }: Cluster) => {
  const { hosts } = overview
  const reports = hosts.flatMap(({ report }) => report ?? [])
  const gap = reportGapOf(overview)
  const total = (name: string, noun: string) => counted(sum(reports.map(({ figures }) => figures[name] ?? 0)), noun)
  const facts = [
    counted(hosts.length, "host"),
    `${total("awake", "actor")} awake`,
    `${total("sends", "send")} and ${total("jobs", "job")} unfinished`,
    // the count stays in its place in a cluster that uses transactions, and is absent from any other
    ...reports.some(({ figures }) => transactionFigures.some((name) => (figures[name] ?? 0) > 0))
      ? [total("transactions", "open transaction")]
      : [],
    ...gap === null ? [] : ["these counts are incomplete"]
  ]
  return (
    <>
      <Heading title="Overview" text={facts.join(" · ")} />
      <div class="thirds wide-first">
        <Attention reports={reports} problems={problems} gap={gap} />
        <Busiest reports={reports} />
      </div>
      <Causes {...overview} />
      <div class="thirds">
        <Chart
          title="Rate"
          unit="per second"
          samples={samples}
          format={number}
          lines={[["steps", "steps", "--c0"], ["commits", "commits", "--c1"]]}
        />
        <Chart
          title="Latency"
          samples={samples}
          format={duration}
          isLogarithmic
          lines={[
            ["callMedian", "call p50", "--c0"],
            ["callTail", "call p99", "--c2"],
            ["stepTail", "step p99", "--c1"]
          ]}
        />
        <Chart
          title="Errors"
          unit="per second"
          samples={samples}
          format={number}
          lines={[
            ["crashes", "crashes", "--bad"],
            ["failedCalls", "failed calls", "--c2"],
            ["jobFailures", "failed jobs", "--c3"]
          ]}
        />
      </div>
      <Backlogs reports={reports} gap={gap} />
      <WaitingSends reports={reports} />
      <LastingTransactions reports={reports} />
      <div class="thirds wide-first">
        <Hosts {...overview} />
        <Partitions {...overview} />
      </div>
      <VirtualActors {...overview} />
      <Services {...overview} />
      <Replicas members={members} title="Replicas of the store" />
    </>
  )
}
