/** The Effect metrics of a gateway. Each has the tag `node`. */
import * as Metric from "effect/Metric"
import * as Metrics from "../../../../fibers/Metrics.js"

const gauge = (name: string, description: string) => Metric.gauge(`synod_gateway_${name}`, { description })
const counter = (name: string, description: string) =>
  Metric.counter(`synod_gateway_${name}_total`, { description, incremental: true })

const gauges = {
  Calls: gauge("calls", "Calls of clients that wait for their answers."),
  Subscriptions: gauge("subscriptions", "Open streams of clients."),
  Sockets: gauge("sockets", "WebSockets that have a user.")
}

const counters = {
  requests: counter("requests", "Calls, streams and sockets that users have requested."),
  limited: counter("limited", "Requests that exceeded a limit of their user or of the gateway."),
  denied: counter("denied", "Requests and streams that authenticate or authorize did not allow."),
  dropped: counter("dropped_sockets", "WebSockets that the gateway has closed.")
}

export type Counts = Record<keyof typeof counters, number>

type Figures = Readonly<Record<string, number>>

/** Returns a function that reports what has changed, so that the gateways of a node add up. */
export const reporter = (node: string, counts: Counts): (held: Figures) => void => {
  const { add, update } = Metrics.recorder({ node })
  let before: Figures = {}
  return (held) => {
    const figures: Figures = { ...counts, ...held }
    const change = (name: string) => (figures[name] ?? 0) - (before[name] ?? 0)
    for (const [name, metric] of Object.entries(gauges)) add(metric, change(name))
    for (const [name, metric] of Object.entries(counters)) update(metric, change(name))
    before = figures
  }
}
