/** Compares three algorithms of consensus. An operation writes a new key through the log, unless the key exists. */
import { Layer } from "effect"
import { ClusterNode, KeyValue } from "synod"
import { Benchmark } from "synod/lab"

const on = (algorithm: "raft" | "multi-paxos" | "pbft") =>
  Layer.provide(KeyValue.layer, ClusterNode.layer({ algorithm }))

export default Benchmark.make({
  name: "consensus",
  layer: on("raft"),
  variants: {
    "Raft": {},
    "Multi-Paxos": { layer: on("multi-paxos") },
    "PBFT": { layer: on("pbft"), nodes: 4 } // it needs four nodes to tolerate one fault
  },
  operation: (n) => KeyValue.compareAndSet(`key ${n}`, null, "value"),
  check: ({ written }) => written // false if the command was applied twice
})
