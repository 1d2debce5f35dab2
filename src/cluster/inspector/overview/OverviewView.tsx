import type { Overview } from "../../contract/actors/data.js"
import { hasDurableActors } from "../../contract/actors/services.js"
import { type Sample, sum } from "../data/samples.js"
import { counted, duration, number } from "../data/text.js"
import { Heading } from "../parts/layout.js"
import { Causes } from "./Causes.js"
import { Chart } from "./Chart.js"
import { Hosts, Partitions } from "./Hosts.js"
import { Attention, Backlogs, Busiest, LastingTransactions, WaitingSends } from "./Notable.js"
import { Replicas } from "./Replicas.js"
import { Services } from "./Services.js"

interface Props {
  readonly overview: Overview
  readonly samples: ReadonlyArray<Sample>
}

const transactionFigures = ["transactions", "committedTransactions", "abortedTransactions"]

export const OverviewView = (props: Props) =>
  hasDurableActors(props.overview) ? <WithActors {...props} /> : <WithoutActors {...props.overview} />

const WithoutActors = (overview: Overview) => (
  <>
    <Heading title="Overview" text={`${counted(overview.services?.length ?? 0, "service")} · no durable actors`} />
    <Services {...overview} />
    <Replicas title="Members" />
  </>
)

const WithActors = ({ overview, samples }: Props) => {
  const { hosts } = overview
  const reports = hosts.flatMap(({ report }) => report ?? [])
  const total = (name: string, noun: string) => counted(sum(reports.map(({ figures }) => figures[name] ?? 0)), noun)
  const facts = [
    counted(hosts.length, "host"),
    `${total("awake", "actor")} awake`,
    `${total("sends", "send")} and ${total("jobs", "job")} unfinished`,
    // the count stays in its place in a cluster that uses transactions, and is absent from any other
    ...reports.some(({ figures }) => transactionFigures.some((name) => (figures[name] ?? 0) > 0))
      ? [total("transactions", "open transaction")]
      : []
  ]
  return (
    <>
      <Heading title="Overview" text={facts.join(" · ")} />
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
          lines={[["callMedian", "call p50", "--c0"], ["callTail", "call p99", "--c2"], [
            "stepTail",
            "step p99",
            "--c1"
          ]]}
        />
        <Chart
          title="Errors"
          unit="per second"
          samples={samples}
          format={number}
          lines={[["crashes", "crashes", "--bad"], ["failedCalls", "failed calls", "--c2"], [
            "jobFailures",
            "failed jobs",
            "--c3"
          ]]}
        />
      </div>
      <div class="thirds wide-first">
        <Attention reports={reports} silent={hosts.filter(({ problem }) => problem !== null).length} />
        <Busiest reports={reports} />
      </div>
      <Backlogs reports={reports} />
      <WaitingSends reports={reports} />
      <LastingTransactions reports={reports} />
      <div class="thirds wide-first">
        <Hosts {...overview} />
        <Partitions {...overview} />
      </div>
      <Services {...overview} />
      <Replicas title="Replicas of the store" />
    </>
  )
}
