/** Calls and watchers of durable actors, through a gateway. */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Role, Started, Suite } from "../../harness/Suite.js"
import { hint, isInstalled, peerVersion } from "../durable/peers.js"
import { tokenGroups } from "./tokens/index.js"
import type * as Workloads from "./workloads.js"

const one = (
  name: string,
  role: Role,
  start: (workloads: typeof Workloads) => Started | Promise<Started>,
  version = versionOf("effect")
): Implementation => ({ name, role, version, start: () => import("./workloads.js").then(start) })

const shape = { ids: 1_000, inFlight: 64 }

const restate = peerVersion("@restatedev/restate-server")

const keyedAsks: Group = {
  name: "keyed asks over HTTP",
  unit: "requests per second",
  basis: "wall",
  operations: 6_000,
  quickOperations: 500,
  expected: String,
  settings: { ids: shape.ids, "in flight": shape.inFlight },
  implementations: [
    one("ActorGateway", "ours", ({ asks }) => asks("gateway", shape)),
    one("ActorGateway in Effect's server", "ours", ({ asks }) => asks("app", shape)),
    one("the same node behind node:http", "floor", ({ asks }) => asks("direct", shape)),
    {
      ...one("Restate, one node", "peer", ({ asks }) => asks("restate", shape), restate),
      peer: "restate",
      share: 0.25,
      requires: { installed: () => isInstalled("@restatedev/restate-server"), hint }
    }
  ]
}

const sockets = 2_000

const oneEvent: Group = {
  name: "one event to 2,000 sockets",
  unit: "deliveries per second",
  basis: "wall",
  operations: 15 * sockets,
  quickOperations: 2 * sockets,
  expected: String,
  settings: { sockets },
  implementations: [
    one("ActorGateway", "ours", ({ broadcast }) => broadcast("gateway", sockets, true)),
    one("ws", "floor", ({ broadcast }) => broadcast("ws", sockets, false), versionOf("ws")),
    one("ws with acknowledgements", "floor", ({ broadcast }) => broadcast("ws", sockets, true), versionOf("ws"))
  ]
}

const idleWatchers: Group = {
  name: "10,000 idle watchers of 1,000 actors",
  unit: "MB of the process",
  basis: "value",
  operations: 10_000,
  quickOperations: 100,
  atMost: { warmups: 0, rounds: 1 },
  expected: String,
  settings: { "watchers of an actor": 10 },
  implementations: [
    one("a socket each", "ours", ({ idle }) => idle(1)),
    one("ten on a socket", "ours", ({ idle }) => idle(10))
  ]
}

export const gateway: Suite = {
  name: "gateway",
  about: "calls and watchers of durable actors through a gateway",
  usesDisk: true,
  groups: [keyedAsks, oneEvent, idleWatchers, ...tokenGroups]
}
