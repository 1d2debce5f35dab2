// A broker stores jobs, and sends them to two printers. Its bug is that a restart sets no timer.
import { NodeId, Protocol } from "synod"
import { NetworkModel, SystemModel, Workload } from "synod/lab"

const broker = NodeId.make("broker")
const printers = [NodeId.make("left"), NodeId.make("right")]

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
  start: (_, jobs) => jobs,
  onRequest: (jobs, id, job, out) => {
    out.persist({ _tag: "Accepted", job })
    out.reply(id, "accepted")
    out.setTimer("send", 100)
    return [...jobs, job]
  },
  onTimer: (jobs, _, out) => {
    for (const printer of printers) for (const job of jobs.slice(0, 1)) out.send(printer, { _tag: "Print", job })
    if (jobs.length > 0) out.setTimer("send", 100)
    return jobs
  },
  onMessage: (jobs, from, { _tag, job }, out) => {
    if (_tag === "Print") out.send(from, { _tag: "Printed", job })
    else out.persist({ _tag: "Printed", job })
    return jobs.filter((other) => other !== job)
  }
})

export default SystemModel.make<Queue, null>({
  name: "queue",
  nodes: [broker, ...printers],
  protocol: queue,
  network: NetworkModel.set(),
  faults: { crashes: 1, restarts: 1 },
  clients: [Workload.script<Queue>([broker], Array.from({ length: 40 }, (_, i) => `job ${i}`))],
  history: { initial: null, onReply: () => null, onDeliver: () => null, onSend: () => null },
  properties: [{
    name: "each job is printed",
    kind: "eventuallyAlways",
    holds: ({ nodes }) => nodes.every(({ state }) => state?.length === 0)
  }]
})
