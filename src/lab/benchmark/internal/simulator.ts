/**
 * The simulated place. Each round is a simulation with fresh nodes, so its figures depend on no other round, and the
 * real event loop gets a turn in between.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { type Controls, SimulatedNode } from "../../../cluster/internal/simulated.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { interrupt } from "../../../fibers/resumption.js"
import * as Deterministic from "../../testing/Deterministic.js"
import * as Globals from "../../testing/internal/Globals.js"
import { machineOf } from "../../testing/internal/nodes/cluster.js"
import type { Simulation } from "../../testing/internal/Simulator.js"
import * as Nodes from "../../testing/Nodes.js"
import type { Fault, Variant } from "./definition.js"
import { asRunError } from "./errors.js"
import { measure, warmUp } from "./round.js"
import type { Runner } from "./rounds.js"
import { type Call, failed, inTurns, type Target } from "./Target.js"

/** The number of turns after which virtual time advances. The usual 1,000 would add to the latency of a busy cluster. */
const patience = 1_000_000
/** Messages count as drained after this many hops, because heartbeats may never pause. */
const maxHops = 32
/** The time that a node may need for its disk between two hops. */
const diskMillis = 10
/** More messages in flight count as a storm, which would use up the memory. */
const maxMessages = 100_000
const idleMillis = 1_000

export const inSimulator = (seed: number, delayMillis: number): Runner => (variant) =>
  Effect.succeed((task, round) => {
    const program = Effect.gen(function*() {
      const system = { variant, target: yield* open(variant, delayMillis), next: 0 }
      yield* warmUp(system, task)
      const idlePerSecond = yield* measureIdle(system.target)
      return { ...yield* measure(system, task), idlePerSecond }
    })
    const options = { seed: seed + round, strategy: "random", preemption: 0, maxTurns: 2 ** 31 - 1 } as const
    return Effect.flatMap(
      Deterministic.run(program, options),
      ({ exit }) =>
        Exit.isSuccess(exit)
          ? Effect.succeed(exit.value)
          : Effect.fail(asRunError(variant.name)(Cause.squash(exit.cause)))
    )
  })

const measureIdle = ({ usage }: Target) =>
  Effect.gen(function*() {
    yield* Effect.sleep(idleMillis) // the work that the warm-up has left is no background work
    const before = yield* usage
    const since = performance.now()
    yield* Effect.sleep(idleMillis)
    const after = yield* usage
    const seconds = (performance.now() - since) / 1_000
    const perSecond = (key: "messages" | "syncs") => (after[key]! - before[key]!) / seconds
    return { messages: perSecond("messages"), syncs: perSecond("syncs") }
  })

const open = (variant: Variant, delayMillis: number): Effect.Effect<Target, Error, Scope.Scope> =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make({ links: { delay: { _tag: "Constant", millis: delayMillis } } })
    const simulation = Globals.current() as Simulation // `Nodes.make` has checked it
    simulation.patience = patience

    const controls = new Map<string, Controls>()
    const settings = Layer.effectContext(Effect.map(SimulatedNode, (node) =>
      Context.make(SimulatedNode, {
        ...node,
        peers: variant.nodes,
        onStart: (own) => {
          controls.set(node.name, own)
        }
      })))
    const nodes = new Map<string, Nodes.Node<unknown>>()
    for (const name of variant.nodes) {
      // the simulator provides `SimulatedNode`
      const layer = Layer.provide(variant.layerOf(name), settings) as Layer.Layer<unknown, unknown>
      nodes.set(name, yield* cluster.start(name, layer))
    }
    const all = [...nodes.values()]
    machineOf(all[0]!).limitMessages(maxMessages)
    yield* Effect.timeoutOrElse(Effect.forEach(all, (node) => node.run(Effect.void), { concurrency: "unbounded" }), {
      duration: "1 minute",
      orElse: () => Effect.fail(new Error("the layers of the nodes were not built within a minute of virtual time"))
    })

    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const call: Call = (name, part, n, onEnd) => {
      const effect = nodes.get(name)!.run(Effect.suspend(() => variant[part]!(n)))
      const fiber = fork(Effect.andThen(
        Microtask.yieldNow,
        Effect.matchCause(effect, { onFailure: failed, onSuccess: (result) => ({ _tag: "Done", result }) as const })
      ))
      fiber.addObserver((exit) => {
        if (Exit.isSuccess(exit)) onEnd(exit.value)
      })
      return () => interrupt(fiber)
    }

    const faults = new Faults(cluster, nodes, controls, delayMillis)
    const machines = all.map(machineOf)
    const { traffic } = machines[0]!
    const usage = Effect.gen(function*() {
      for (let hop = 0, sent = -1; hop < maxHops && sent < traffic.messages; hop++) {
        sent = traffic.messages
        yield* Effect.sleep(delayMillis + diskMillis)
      }
      return { ...traffic, syncs: machines.reduce((sum, { disk }) => sum + disk.syncs, 0) }
    })
    return { begin: inTurns(variant, () => faults.healthy(), call), inject: (fault) => faults.inject(fault), usage }
  })

/** A fault that has not ended. */
interface Present {
  readonly name?: string
  /** What it adds to the delay of each message. */
  readonly millis?: number
  /** Begins it, and brings it back after `heal`. */
  readonly apply: Effect.Effect<void>
}

class Faults {
  private readonly present = new Set<Present>()

  constructor(
    private readonly cluster: Nodes.Cluster,
    private readonly nodes: ReadonlyMap<string, Nodes.Node<unknown>>,
    private readonly controls: ReadonlyMap<string, Controls>,
    private readonly delayMillis: number
  ) {}

  /** The nodes without a fault. */
  healthy(): ReadonlyArray<string> {
    const faulty = Array.from(this.present, ({ name }) => name)
    return [...this.nodes.keys()].filter((name) => !faulty.includes(name))
  }

  inject(fault: Fault): ReturnType<Target["inject"]> {
    const { cluster } = this
    const all = [...this.nodes.values()]
    if ("delay" in fault) {
      const millis = clampedMillis(fault.delay)
      const apply = Effect.suspend(() => {
        const total = [...this.present].reduce((sum, one) => sum + (one.millis ?? 0), this.delayMillis)
        return cluster.slow(all, all, total, { oneWay: true })
      })
      return this.begin(`delay ${millis} ms`, { millis, apply }, Effect.void)
    }

    const given = "kill" in fault ? fault.kill : "pause" in fault ? fault.pause : fault.cut
    return Effect.flatMap(given === "leader" ? this.leader() : Effect.succeed(given), (name) => {
      const node = this.nodes.get(name)!
      const who = given === "leader" ? `${name}, the leader` : name
      if ("kill" in fault) return this.begin(`kill ${who}`, { name, apply: node.kill }, Effect.asVoid(node.restart()))
      const apply = "pause" in fault ? node.pause : cluster.cut(node, all.filter((other) => other !== node))
      return this.begin(`${"pause" in fault ? "pause" : "cut"} ${who}`, { name, apply }, Effect.void)
    })
  }

  private begin(text: string, fault: Present, undo: Effect.Effect<void>) {
    const { cluster, present } = this
    const end = Effect.suspend(() => {
      present.delete(fault)
      return Effect.all([undo, cluster.heal, ...Array.from(present, ({ apply }) => apply)], { discard: true })
    })
    return Effect.suspend(() => {
      present.add(fault)
      return Effect.as(fault.apply, { text, end })
    })
  }

  /** The leader of the first replicated service, as a node without a fault knows it. */
  private leader(): Effect.Effect<string, Error> {
    const statuses = this.healthy().flatMap((name) =>
      this.controls.get(name)?.services.all.find(({ status }) => status !== undefined)?.status ?? []
    )
    return Effect.flatMap(Effect.all(statuses), (all) => {
      const leader = all.find((status) => status.leader === status.node)?.node
      if (leader !== undefined) return Effect.succeed(leader)
      const why = all.length === 0
        ? "the layer has no replicated service on a ClusterNode"
        : "no node leads at that time"
      return Effect.fail(new Error(`a fault names the leader, but ${why}: name a node instead`))
    })
  }
}
