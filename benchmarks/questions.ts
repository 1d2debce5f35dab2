/** The tables of benchmarks/README.md and docs/reference/scaling.md, by the names in their marks. */
import type { Question } from "./harness/page/tables.js"

const latency = ["latency"]
const costs = ["bytes", "syncs", "ms", "idle: messages a second"]
const costsOfAsks = ["bytes", "syncs", "commits", "ms", "idle: messages a second", "idle: bytes a second"]
const scaling: Question = { suite: "scaling", isSimulated: true }

export const questions: { readonly [name: string]: Question } = {
  "plain-handlers": {
    suite: "actor",
    cases: /^(ping-pong|counting|ring|fork-join|big)/,
    without: ["state kept", "raw loop, state kept"]
  },
  "effect-handlers": { suite: "actor", cases: /^effectful/ },
  "remote-actors": { suite: "actor", cases: /^remote/ },
  "actor-costs": { suite: "actor", cases: /^(creation|idle|a million|turns)/, layout: "list" },
  "actor-calls": { suite: "actor", layout: "list" },
  "durable-http": { suite: "durable", cases: /in flight$|^one at a time$/ },
  "rows-http": { suite: "durable", cases: /rows over HTTP$/ },
  "rows-change": { suite: "durable", cases: /^change one/, layout: "figures" },
  "rows-heap": {
    suite: "durable",
    cases: /million rows$/,
    figures: ["MB of live heap at the end", "MB of the process at the end"]
  },
  "rows-find": { suite: "durable", cases: /^find/ },
  "durable-costs": { suite: "durable", layout: "list" },
  "gateway-asks": { suite: "gateway", cases: /asks/, figures: ["CPU µs of the server"] },
  "gateway-events": { suite: "gateway", cases: /sockets$/, figures: ["CPU µs of the server"] },
  "gateway-idle": { suite: "gateway", figures: ["MB before the watchers", "MB of live heap", "reads of the store"] },
  "store-client": { suite: "replicated", cases: /by fibers/ },
  "store-http": { suite: "replicated", cases: /over HTTP/, figures: latency },
  "store-protocol": { suite: "replicated", figures: latency },
  "state": {
    suite: "state",
    layout: "figures",
    without: ["memory for each stored byte", "its peak for each stored byte", "leader changes"]
  },
  "byzantine": { suite: "byzantine" },
  "shared-log": { suite: "shared-log", layout: "list" },
  "lock": { suite: "lock", layout: "list" },
  "shared-lock": { suite: "shared-lock", layout: "list" },
  "commit": { suite: "commit", layout: "list", figures: latency },
  "detector": {
    suite: "detector",
    isSimulated: true,
    layout: "implementations",
    figures: ["detection, s", "messages per node and second"]
  },
  "cluster": { suite: "cluster" },
  "checker": { suite: "checker" },
  "graph": { suite: "graph" },
  "sort": { suite: "sort", layout: "list" },
  "tcp": { suite: "tcp", without: ["hand-shaped codec"] },
  "log": { suite: "log" },
  "runtime": { suite: "runtime" },
  "scaling-puts": { ...scaling, cases: /^puts/, figures: costs },
  "scaling-nodes": { ...scaling, cases: /replicas|hosts/, figures: costsOfAsks },
  "scaling-partitions": { ...scaling, cases: /partitions/, figures: costsOfAsks },
  "scaling-actors": { ...scaling, figures: costsOfAsks }
}
