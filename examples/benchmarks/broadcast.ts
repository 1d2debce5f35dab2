/**
 * Floods a value among 25 nodes. Each passes it on to its neighbours, except for its sender. Compare the messages and
 * the latency of three topologies with `synod bench ./broadcast.ts --on simulator`.
 */
import { type NodeId, Protocol } from "synod"
import { Benchmark } from "synod/lab"

type Flood = Protocol.Types<{
  state: { readonly neighbours: ReadonlyArray<NodeId.NodeId>; readonly known: ReadonlySet<number> }
  message: number
  request: number
  event: number
}>

const learn = (state: Flood["state"], value: number, out: Protocol.Outbox<Flood>, sender?: NodeId.NodeId) => {
  if (state.known.has(value)) return state
  for (const neighbour of state.neighbours) if (neighbour !== sender) out.send(neighbour, value)
  out.emit(value)
  return { ...state, known: new Set(state.known).add(value) }
}

const flood = (areLinked: (i: number, j: number) => boolean) =>
  Protocol.make<Flood>({
    name: "flood",
    start: ({ id, nodes }) => ({
      neighbours: nodes.filter((other, j) => other !== id && areLinked(nodes.indexOf(id), j)),
      known: new Set()
    }),
    onMessage: (state, sender, value, out) => learn(state, value, out, sender),
    onRequest: (state, _id, value, out) => learn(state, value, out)
  })

const line = flood((i, j) => Math.abs(i - j) === 1)
const grid = flood((i, j) => Math.abs(i % 5 - j % 5) + Math.abs(Math.floor(i / 5) - Math.floor(j / 5)) === 1)

export default Benchmark.make({
  name: "broadcast",
  nodes: 25,
  protocol: line,
  variants: { line: {}, grid: { protocol: grid }, all: { protocol: flood(() => true) } },
  request: (n) => n,
  operationOf: (value) => value,
  check: (heard) => heard.length === 25,
  load: { rate: 25 }
})
