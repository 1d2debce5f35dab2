// queue.ts
import { NodeId, Protocol } from "synod"
import { Fairness, NetworkModel, SystemModel, Workload } from "synod/lab"

const broker = NodeId.make("broker")
const printer = NodeId.make("printer")

type Queue = Protocol.Types<{
  state: ReadonlyArray<string>
  message: { readonly _tag: "Print" | "Printed"; readonly job: string }
  timer: "send"
  request: string
  reply: "accepted"
  record: { readonly _tag: "Accepted" | "Printed"; readonly job: string }
  durable: ReadonlyArray<string>
}>

const queue = Protocol.make<Queue>({
  name: "queue",
  durable: {
    empty: [],
    fold: (jobs, { _tag, job }) => _tag === "Accepted" ? [...jobs, job] : jobs.filter((other) => other !== job)
  },
  start: (_, jobs, out) => {
    if (jobs.length > 0) out.setTimer("send", 10)
    return jobs
  },
  onRequest: (jobs, id, job, out) => {
    out.persist({ _tag: "Accepted", job })
    out.reply(id, "accepted")
    out.setTimer("send", 10)
    return [...jobs, job]
  },
  onTimer: (jobs, _, out) => {
    for (const job of jobs) out.send(printer, { _tag: "Print", job })
    if (jobs.length > 0) out.setTimer("send", 10)
    return jobs
  },
  onMessage: (jobs, from, { _tag, job }, out) => {
    if (_tag === "Print") out.send(from, { _tag: "Printed", job })
    else if (jobs.includes(job)) out.persist({ _tag: "Printed", job })
    return jobs.filter((other) => other !== job)
  }
})

interface Seen {
  readonly accepted: boolean
  readonly printed: boolean
}

export default SystemModel.make<Queue, Seen>({
  name: "queue",
  nodes: [broker, printer],
  protocol: queue,
  network: NetworkModel.set(),
  faults: { crashes: 1, restarts: 1 },
  fairness: { ...Fairness.ofSystems, restarts: "weak" },
  clients: [Workload.script<Queue>([broker], ["report"])],
  history: {
    initial: { accepted: false, printed: false },
    onReply: (seen) => ({ ...seen, accepted: true }),
    onDeliver: (seen, { message }) => message._tag === "Print" ? { ...seen, printed: true } : seen,
    onSend: (seen) => seen
  },
  properties: [{
    name: "an accepted job is printed",
    kind: "leadsTo",
    from: ({ history }) => history.accepted,
    to: ({ history }) => history.printed
  }]
})
