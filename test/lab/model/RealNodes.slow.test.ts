/**
 * The law that makes a verdict true of running nodes: each run of a protocol on `ProtocolNode`, with crashes, is also a run of its
 * model. Generated protocols use every call of the outbox, and record each call of a handler.
 */
import { Context, Effect, Layer } from "effect"
import { ActorSystem, Canonical, Choice, NodeId, ProtocolNode } from "synod"
import { NetworkModel, SystemModel, Transitions, Workload } from "synod/lab"
import { plainData } from "synod/lab/benchmark/internal/plainData"
import { Deterministic, Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { seedsTo } from "../../scale.js"

const { encode, fingerprint } = Canonical
const nodes = ["a", "b"].map(NodeId.make)

/** The first two are the same timer. */
const timers = [{ kind: "t", number: 1 }, { number: 1, kind: "t" }, "u"]

/** A state is a digest of all inputs so far, and decides the effects. `onCall` gets each input with the state after it. */
const generated = (seed: number, onCall: (call: string) => void = () => {}) => {
  const react = (state, input, out) => {
    const digest = fingerprint([seed, state.digest, input])
    const choice = Choice.random(parseInt(digest.slice(0, 8), 16))
    const pick = (items) => items[choice.below(items.length, "item")]
    const some = () => pick([out, out, out.now])
    const send = () => some().send(nodes.find((node) => node !== state.id), pick([0, 1]))
    // a set keeps only two equal messages of a node to itself
    const toItself = () => {
      const message = `${digest} ${choice.below(1e9, "message")}`
      for (let copies = pick([1, 2]); copies > 0; copies--) some().send(state.id, message)
    }
    const effects = [
      send,
      send,
      toItself,
      () => out.persist(digest),
      // the nodes of a model start together, so the order of their first events is fixed
      () => input.start !== "" && some().emit(digest),
      () => state.open.length > 0 && some().reply(pick(state.open), digest),
      () => out.setTimer(pick(timers), pick([0, 5, 20])),
      () => out.cancelTimer(pick(timers))
    ]
    for (let count = state.fuel > 0 ? choice.below(4, "effects") : 0; count > 0; count--) pick(effects)()
    onCall(encode([state.id, input, digest]))
    return { ...state, digest, fuel: state.fuel - 1 }
  }
  return {
    name: "generated",
    durable: { empty: "", fold: (disk, record) => fingerprint([disk, record]) },
    start: ({ id }, disk, out) => react({ id, digest: "", fuel: 6, open: [] }, { start: disk }, out),
    onMessage: (state, from, message, out) => react(state, { from, message }, out),
    onTimer: (state, timer, out) => react(state, { timer }, out),
    onDurable: (state, disk, out) => react(state, { disk }, out),
    onRequest: (state, id, client, out) => react({ ...state, open: [...state.open, id] }, { id, client }, out)
  }
}

const Hosted = Context.Service("Hosted")
const clients = [0, 1, 2, 3]

/** Returns the calls of the handlers and the kills in their order, and the events and answers that have left the nodes. */
const realRun = (seed: number) =>
  Effect.gen(function*() {
    const calls: Array<string> = []
    const outputs = { events: [], answers: {} }
    const protocol = generated(seed, (call) => calls.push(call))
    // a process that is killed before it has started its protocol leaves no trace
    const hasStarted = (node) =>
      calls.findLast((call) => call.startsWith(`["${node}"`) || call === `kill ${node}`)?.[0] === "["
    const cluster = yield* Nodes.make({
      onEvent: ({ kind, node }) => kind === "kill" && hasStarted(node) && calls.push(`kill ${node}`)
    })
    const codecs = { message: plainData, record: plainData, durable: plainData }
    const layerOf = (node) =>
      Layer.effect(
        Hosted,
        ProtocolNode.make({
          protocol,
          node,
          nodes,
          cluster: "test",
          codecs,
          onEvent: (event) => outputs.events.push(event)
        })
      ).pipe(Layer.provide(ActorSystem.layerLocal()))
    const running = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)))
    const soon = (effect) => Effect.delay(effect, cluster.choice.below(30, "pause"))
    const some = () => running[cluster.choice.below(2, "node")]
    const asks = clients.map((client) =>
      soon(some().run(Effect.flatMap(Hosted, (node) => node.request(client)))).pipe(
        Effect.map((answer) => outputs.answers[client] = answer),
        Effect.timeout(300),
        Effect.ignore
      )
    )
    const crash = (node) => Effect.andThen(soon(node.kill), soon(node.restart()))
    yield* Effect.all([...asks, Effect.andThen(crash(some()), crash(some())), Effect.sleep(300)], {
      concurrency: "unbounded"
    })
    return { calls: [...calls], outputs }
  })

/** Returns the first call that no run of the model has after the earlier ones, or "outputs" if none has the outputs. */
const firstMissing = (seed: number, network, { calls, outputs }): string | undefined => {
  let made: Array<string> = []
  const model = SystemModel.make({
    name: "generated",
    nodes,
    protocol: generated(seed, (call) => made.push(call)),
    network,
    faults: { crashes: 2, restarts: 2 },
    clients: clients.map((client) => Workload.script(nodes, [client])),
    history: {
      initial: { events: [], answers: {} },
      onDeliver: (seen) => seen,
      onSend: (seen) => seen,
      onEmit: (seen, _, event) => ({ ...seen, events: [...seen.events, event] }),
      onReply: (seen, client, answer) => ({ ...seen, answers: { ...seen.answers, [client]: answer } })
    },
    properties: []
  })
  const isCall = (call: string, { event, after }): boolean => {
    if (call.startsWith("kill")) return event._tag === "Crash" && call === `kill ${event.node}`
    const slot = nodes.indexOf(event.node ?? event.envelope?.to)
    return event._tag !== "Drop" && event._tag !== "Crash" && call.includes(`"${after.nodes[slot]?.state?.digest}"]`)
  }
  /** A real network may lose the first messages of a channel. */
  const afterLosses = (systems) => {
    const all = new Map(systems.map((system) => [encode(system), system]))
    for (const system of network.kind === "ordered" ? all.values() : []) {
      for (const { after, event } of Transitions.successors(model, system)) {
        if (event._tag === "Drop") all.set(encode(after), after)
      }
    }
    return [...all.values()]
  }

  let systems = Transitions.initial(model)
  const starts = made.splice(0)
  const rest = calls.filter((call, at) => !starts.includes(call) || calls.indexOf(call) < at)
  for (const call of rest) {
    systems = afterLosses(systems).flatMap((system) =>
      Transitions.successors(model, system).filter((next) => isCall(call, next)).map(({ after }) => after)
    )
    made = []
    if (systems.length === 0) return call
  }
  // a kill may cut off an answer that is on its way to its caller
  const hasOutputs = ({ history: { answers, events } }) =>
    encode(events) === encode(outputs.events)
    && Object.entries(outputs.answers).every(([client, answer]) => answers[client] === answer)
  return systems.some(hasOutputs) ? undefined : "outputs"
}

const networks = {
  unordered: NetworkModel.unordered(),
  set: NetworkModel.set(),
  ordered: NetworkModel.ordered({ lossy: true })
}

it.each(Object.entries(networks))("each run on nodes is a run of the model with the network %s", async (_, network) => {
  const missing: Array<string> = []
  let count = 0
  for (const seed of seedsTo(60)) {
    const { exit } = await Effect.runPromise(Deterministic.run(realRun(seed), { seed }))
    const run = await Effect.runPromise(exit)
    count += run.calls.length
    const call = firstMissing(seed, network, run)
    if (call !== undefined) missing.push(`seed ${seed}: ${call}`)
  }
  expect(missing).toEqual([])
  expect(count).toBeGreaterThan(1_000)
})
