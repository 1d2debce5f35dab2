// heartbeat.ts
import { NodeId, Protocol } from "synod"
import { NetworkModel, SystemModel, TimeModel } from "synod/lab"

const leader = NodeId.make("leader")
const monitor = NodeId.make("monitor")

type Beats = Protocol.Types<{ state: "trusts" | "suspects"; message: "beat"; timer: "beat" | "timeout" }>

const heartbeat = Protocol.make<Beats>({
  name: "heartbeat",
  start: ({ id }, _, out) => {
    if (id === leader) out.setTimer("beat", 100)
    return "trusts"
  },
  onTimer: (state, timer, out) => {
    if (timer === "timeout") return "suspects"
    out.send(monitor, "beat")
    out.setTimer("beat", 100)
    return state
  },
  onMessage: (_, __, ___, out) => {
    out.setTimer("timeout", 250)
    return "trusts"
  }
})

export default SystemModel.make<Beats, undefined>({
  name: "heartbeat",
  nodes: [leader, monitor],
  protocol: heartbeat,
  network: NetworkModel.unordered(),
  time: TimeModel.partiallySynchronous({ delta: 100, tick: 50 }),
  history: SystemModel.noHistory,
  boundary: ({ isStable, network }) => isStable || network.length <= 3, // until then, beats pile up without limit
  properties: [{
    name: "false suspicions end",
    kind: "eventuallyAlways",
    holds: ({ nodes }) => nodes[1]?.state === "trusts"
  }]
})
