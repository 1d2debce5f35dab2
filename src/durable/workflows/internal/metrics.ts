/** The metrics of the workflows of one node. Each has the tags `node` and `workflow`. */
import * as Metric from "effect/Metric"
import * as Metrics from "../../../fibers/Metrics.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"

const counter = (name: string, description: string) =>
  Metric.counter(`synod_workflow_${name}_total`, { description, incremental: true })

/** The buckets begin at 10 ms. The tenth is at 44 minutes, and the fifteenth at 31 days. */
const histogram = (name: string, count: number, description: string) =>
  Metric.histogram(`synod_workflow_${name}_seconds`, {
    boundaries: Metric.exponentialBoundaries({ start: 0.01, factor: 4, count }),
    description: description
  })

const starts = counter("starts", "Executions that started.")
const executions = counter("executions", "Executions that ended or were suspended, by outcome.")
const executionTimes = histogram("execution", 16, "From the start of an execution to its end.")
const activities = counter("activities", "Attempts of activities that ended, by outcome.")
const activityTimes = histogram("activity", 11, "From the start of an attempt of an activity to its end.")
const retries = counter("retries", "Failures that Effect.retry repeated inside an activity.")

const outcomes = [
  "success",
  "failure",
  "defect",
  "interrupted",
  "terminated",
  "suspended",
  "compensation_failed"
] as const
export type ExecutionOutcome = typeof outcomes[number]
export type ActivityOutcome = "success" | "failure" | "defect" | "interrupted"

/** Maximum number of workflows at a node, and of activities of a workflow. All further ones share a label. */
const maxLabels = 100

/** A workflow remembers the labels of at most this many names of activities. */
const maxNames = 256

const bounded = <A>(all: Map<string, A>, name: string, make: (label: string) => A): A => {
  const label = all.has(name) || all.size < maxLabels ? name : "(other)"
  return all.getOrInsertComputed(label, () => make(label))
}

/** Replaces the numbers and ids in a name. A word with one digit, such as `s3`, stays. */
export const patternOf = (name: string): string =>
  name.replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi, "#")
    .replace(/[a-z\d]+/gi, (word) => /^[a-z]+(\d[a-z]*)?$/i.test(word) ? word : "#").slice(0, 100)

class Series {
  readonly all: Metrics.Recorder
  private readonly byOutcome = new Map<string, Metrics.Recorder>()

  constructor(readonly labels: Readonly<Record<string, string>>) {
    this.all = Metrics.recorder(labels)
  }

  with(outcome: string): Metrics.Recorder {
    return this.byOutcome.getOrInsertComputed(outcome, () => Metrics.recorder({ ...this.labels, outcome }))
  }
}

export class WorkflowMetrics {
  private readonly own: Series
  private readonly byActivity = new Map<string, Series>()
  private readonly byName = new Map<string, Series>()

  constructor(node: string, workflow: string) {
    this.own = new Series({ node, workflow })
    // an alert on an increase would miss the first defect of a series that begins at 1
    for (const outcome of outcomes) this.own.with(outcome).update(executions, 0)
  }

  onStart(): void {
    this.own.all.update(starts, 1)
  }

  onExecution(outcome: ExecutionOutcome, millis: number | undefined): void {
    this.own.with(outcome).update(executions, 1)
    if (millis !== undefined) this.own.all.update(executionTimes, Math.max(0, millis) / 1_000)
  }

  private seriesOf(name: string): Series {
    const known = this.byName.get(name)
    if (known !== undefined) return known
    const series = bounded(this.byActivity, patternOf(name), (activity) => new Series({ ...this.own.labels, activity }))
    if (this.byName.size >= maxNames) this.byName.clear()
    this.byName.set(name, series)
    return series
  }

  labelOf(name: string): string {
    return this.seriesOf(name).labels["activity"]!
  }

  onActivity(name: string, outcome: ActivityOutcome, millis: number): void {
    const series = this.seriesOf(name)
    series.with(outcome).update(activities, 1)
    series.all.update(activityTimes, millis / 1_000)
  }

  onRetry(name: string): void {
    this.seriesOf(name).all.update(retries, 1)
  }
}

const nodes = new WeakMap<Environment, Map<string, WorkflowMetrics>>()

export const metricsOf = (env: Environment, workflow: string): WorkflowMetrics => {
  const byWorkflow = nodes.getOrInsertComputed(env, () => new Map())
  return bounded(byWorkflow, workflow, (label) => new WorkflowMetrics(env.store.node, label))
}
