/** Runs in the process of a node: builds the layer of a variant, and does what the generator orders. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { inspect } from "node:util"
import { HarnessedNode } from "../../../cluster/internal/harnessed.js"
import type { Services } from "../../../cluster/internal/Services.js"
import * as NodeId from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { interrupt } from "../../../fibers/resumption.js"
import * as Codec from "../../../network/Codec.js"
import * as FaultInjection from "../../../network/FaultInjection.js"
import * as Network from "../../../network/Network.js"
import * as Storage from "../../../storage/Storage.js"
import { keepDatasetsIn } from "./datasets.js"
import type { Variant } from "./definition.js"
import { type Answer, batched, isSetting, type Links, type Order, type Placement } from "./orders.js"
import { pack } from "./results.js"
import { failed, type Local } from "./Target.js"

/** The parts of the node that its layer has started. */
interface Parts {
  network?: Network.NetworkService
  faults?: FaultInjection.FaultControl
  services?: Services
}

export const serve = (variants: ReadonlyArray<Variant>, placement: Placement): void => {
  // the user's file may have loaded a file of variables
  for (const name of Object.keys(process.env).filter(isSetting)) delete process.env[name]
  const variant = variants.find(({ name }) => name === placement.variant)
  if (variant === undefined) throw new Error(`the default export of the file has no variant ${placement.variant}`)
  const datasets = join(placement.folder, "datasets")
  mkdirSync(datasets, { recursive: true })
  keepDatasetsIn(datasets)

  const parts: Parts = {}
  const harness = harnessOf(variant, placement, parts)
  const layer = Layer.provide(variant.layerOf(placement.node), foundationOf(variant, placement, harness))
  const main = Effect.gen(function*() {
    const obey = obeying(variant, parts, yield* Effect.context<unknown>())
    process.on("message", (orders: ReadonlyArray<Order>) => {
      const receivedAt = performance.now()
      for (const order of orders) obey(order, receivedAt)
    })
    yield* untilReady(variant, placement, parts)
    answer({ _tag: "Ready" })
    return yield* Effect.never
  })
  process.on("uncaughtException", (error) => answer({ _tag: "Crashed", text: inspect(error) }))
  Effect.runFork(
    Effect.scoped(Effect.provide(main, layer)).pipe(
      Effect.provideService(HarnessedNode, harness),
      Effect.catchCause((cause) => Effect.sync(() => answer({ _tag: "Crashed", text: Cause.pretty(cause) })))
    )
  )
}

const harnessOf = (variant: Variant, placement: Placement, parts: Parts): typeof HarnessedNode.Service => {
  const { folder, node, ports, secret } = placement
  const keys = { pbftKeyFile: join(folder, "keys", `${node}.key`), pbftPublicKeys: join(folder, "keys") }
  return {
    place: (options) => ({
      ...options,
      ...options.algorithm === "pbft" && { ...keys, cluster: "benchmark" },
      id: node,
      peers: Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`])),
      data: dataOf(placement),
      create: true,
      secret,
      listen: undefined,
      http: undefined
    }),
    wrap: (tcp) =>
      Effect.gen(function*() {
        parts.network = tcp
        if (!variant.faults.some((fault) => "cut" in fault || "delay" in fault)) return tcp
        const { control, decorated } = yield* FaultInjection.make(tcp)
        parts.faults = control
        return decorated
      }),
    onStart: (services) => {
      parts.services = services
    }
  }
}

const dataOf = ({ folder, node }: Placement): string => join(folder, `node-${node}`)

/** The network and the disk of a protocol. Any other layer opens its own. */
const foundationOf = (
  variant: Variant,
  placement: Placement,
  harness: typeof HarnessedNode.Service
): Layer.Layer<Network.Network | Storage.Storage, unknown> => {
  if (variant.kind === "layer") return Layer.empty as Layer.Layer<Network.Network | Storage.Storage>
  const { node, ports, secret } = placement
  const peers = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, { host: "127.0.0.1", port }]))
  const tcp = Network.layerTcp({ cluster: "synod", secret, node, listen: peers[node]!, peers })
  return Layer.merge(
    Layer.provide(Layer.effect(Network.Network, Effect.flatMap(Network.Network, harness.wrap)), tcp),
    Storage.layerFile({ directory: dataOf(placement) })
  )
}

/** How long a node waits for its peers. One that restarts may find some of them killed. */
const meetingPolls = 250

const untilReady = (variant: Variant, placement: Placement, { network, services }: Parts) =>
  Effect.gen(function*() {
    if (network !== undefined) {
      const node = NodeId.make(placement.node)
      const codec = Codec.fromSchema(Schema.Boolean)
      const { reachable } = yield* Effect.orDie(
        network.join({ node, channel: "synod/benchmark", codec, receive: () => {} })
      )
      const hasMet = () => variant.nodes.every((other) => other === node || reachable(NodeId.make(other)))
      for (let poll = 0; poll < meetingPolls && !hasMet(); poll++) yield* Effect.sleep(20)
    }
    if (services === undefined) return
    while (services.all.length > 0 && !services.health().isReady) yield* Effect.sleep(20)
  })

/** A caller waits for the generator after this many operations, which bounds the outcomes on their way. */
const maxRepeats = 2_000
/** Operations that never wait may keep the event loop for this time. Then the other callers and the answers get their turn. */
const sliceMillis = 1

/** The present turn of the event loop, once an operation has begun in it. */
let turn: { readonly since: number } | undefined

const joinTurn = () => {
  if (turn === undefined) setImmediate(() => turn = undefined)
  return turn ??= { since: performance.now() }
}

const nextTurn = Microtask.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))

const obeying = (variant: Variant, parts: Parts, runtime: Context.Context<unknown>) => {
  const fork = Effect.runForkWith(runtime)
  const running = new Map<number, () => void>()
  const run = (
    id: number,
    work: () => Effect.Effect<unknown, unknown, unknown>,
    onResult = (result: unknown) => answer(done(id, result))
  ) => {
    const fiber = fork(Effect.suspend(work))
    running.set(id, () => interrupt(fiber))
    fiber.addObserver((exit) => {
      running.delete(id)
      if (exit._tag === "Success") onResult(exit.value)
      else answer({ _tag: "Ended", id, outcome: failed(exit.cause) })
    })
  }

  /** The lowest number that no operation has had. It is ahead of the orders once the node has repeated. */
  let unused = 0
  /**
   * Runs the operations of one order in one fiber, as a loop of the user would. Returns the answer for the last. A latency includes
   * the wait for other callers.
   */
  const operate = (order: Extract<Order, { readonly n: number }>, receivedAt: number) =>
    Effect.gen(function*() {
      const until = receivedAt + order.repeatMillis
      let since = receivedAt
      for (let repeats = 0;; repeats++) {
        const n = Math.max(order.n, unused)
        unused = n + 1
        const began = order.repeatMillis > 0 ? joinTurn() : undefined
        const result = yield* Effect.suspend(() => variant.operation(n))
        const now = performance.now()
        const hasRepeated = now < until && repeats < maxRepeats
        const ended = done(order.id, result, {
          n,
          millis: order.repeatMillis > 0 ? now - since : undefined,
          hasRepeated
        })
        if (!hasRepeated) return ended
        answers.later(ended)
        since = performance.now()
        if (turn !== undefined && turn === began && since - turn.since > sliceMillis) yield* nextTurn
      }
    })

  return (order: Order, receivedAt: number): void => {
    switch (order._tag) {
      case "operation":
        return run(order.id, () => operate(order, receivedAt), (last) => answer(last as Answer))
      case "event":
        return run(order.id, () => variant.event!(order.n))
      case "term":
        return run(order.id, () => termOf(parts))
      case "usage":
        return run(order.id, () => Effect.sync(() => answer(usage())))
      case "interrupt":
        return running.get(order.id)?.()
      case "links":
        if (parts.faults !== undefined) Effect.runSync(setLinks(parts.faults, order.links))
    }
  }
}

/** Of several replicated services, the first by name counts. */
const termOf = ({ services }: Parts): Effect.Effect<number> => {
  const status = services?.all.find((service) => service.status !== undefined)?.status
  return status === undefined
    ? Effect.succeed(-1)
    : Effect.map(status, ({ role, term }) => role === "leader" ? term : -1)
}

const setLinks = (faults: FaultInjection.FaultControl, { cut, delayMillis }: Links) =>
  Effect.gen(function*() {
    yield* faults.heal
    for (const node of cut) yield* faults.isolate(NodeId.make(node))
    yield* faults.setFaults(delayMillis === 0 ? {} : { delay: { _tag: "Constant", millis: delayMillis } })
  })

const done = (id: number, result: unknown, local?: Local): Answer => {
  try {
    return { _tag: "Ended", id, outcome: { _tag: "Done", result: pack(result), local } }
  } catch (error) {
    // a result with a cycle overflows the stack
    const text = error instanceof RangeError ? "a result must be plain data, without cycles" : (error as Error).message
    return { _tag: "Crashed", text }
  }
}

/** Linux lets a process inherit `maxRSS` from the one that has started it, but not `VmHWM`. */
const ownPeakKibibytes = (): number => Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1])

const usage = (): Answer => {
  const { maxRSS, systemCPUTime, userCPUTime } = process.resourceUsage()
  const peak = (process.platform === "linux" && ownPeakKibibytes()) || maxRSS
  return { _tag: "Usage", cpuMillis: (userCPUTime + systemCPUTime) / 1_000, peakBytes: 1_024 * peak }
}

/** A killed node cannot be asked for its usage, so a node that answers also tells it this often. */
const usageMillis = 100
let usageDueAt = 0

const answers = batched<Answer>((batch) => {
  const now = performance.now()
  const isDue = now >= usageDueAt
  if (isDue) usageDueAt = now + usageMillis
  process.send?.(isDue ? [...batch, usage()] : batch)
})
const answer = answers.soon
