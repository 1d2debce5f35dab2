/** Creates a cluster, and the interface of each of its machines. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Formatter from "effect/Formatter"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { Choice } from "../../../../core/Choice.js"
import * as NodeId from "../../../../core/NodeId.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { buildFresh } from "../../../../fibers/Instances.js"
import { makeMemory } from "../../../../network/internal/memory/memory.js"
import { Network } from "../../../../network/Network.js"
import { byChance, drawSpeeds } from "../mixed/speeds.js"
import type { Simulation } from "../Simulator.js"
import { isFaultKind } from "../Tally.js"
import { Buffers } from "./Buffers.js"
import { Defects } from "./Defects.js"
import { Disk, type DiskOptions } from "./Disk.js"
import { Machine, type Program, type Surroundings } from "./Machine.js"
import { type Disturb, nemesis } from "./nemesis.js"
import type { Routes } from "./Routes.js"
import type { Cluster, Direction, Event, Group, LinkFaults, Node, TwinOptions } from "./types.js"
import { isPendingEffect, valid } from "./validation.js"
import { type Disturbance, Wires } from "./Wires.js"

/** The interfaces declare the services of a layer, and the node provides the rest. So a machine needs no types. */
const programOf = (layer: unknown): Effect.Effect<Program> =>
  Effect.map(
    Effect.context<never>(),
    (runtime: Context.Context<never>) => ({ layer: layer as Program["layer"], runtime })
  )

const machinesOfNodes = new WeakMap<Node<never>, Machine>()

/** Returns the machine behind a node. Throws if no cluster has created the node. */
export const machineOf = (node: Node<never>): Machine => {
  const machine = machinesOfNodes.get(node)
  if (machine === undefined) {
    throw new RangeError(`expected a node that \`start\` has returned, got ${Formatter.formatJson(node)}`)
  }
  return machine
}

/** What the machines of a cluster cannot do by themselves. */
interface Owner {
  readonly simulation: Simulation
  readonly startTwin: (original: Machine, options: TwinOptions) => Machine
}

const nodeOf = <A>(machine: Machine, owner: Owner): Node<A> => {
  const node: Node<unknown> = {
    name: machine.id,
    status: Effect.sync(() => {
      if (machine.status === "failed") machine.defects.seeFailure()
      return machine.status
    }),
    run: <B, E>(effect: Effect.Effect<B, E, unknown>) => machine.run(effect as Effect.Effect<B, E>), // see `programOf`
    kill: Effect.sync(() => machine.kill()),
    stop: Effect.suspend(() => machine.stop()),
    pause: Effect.sync(() => machine.pause()),
    resume: Effect.sync(() => machine.resume()),
    restart: (options = {}) =>
      Effect.map(programOf(options.layer), (program) => {
        const { disk, layer } = valid("restart", options)
        machine.restart(disk, layer && program)
        return node
      }),
    skew: (skew) => Effect.sync(() => machine.skew(machine.byHand.skew = valid("skew", skew))),
    setDiskFaults: (faults) =>
      Effect.sync(() => machine.setDiskFaults(machine.byHand.disk = valid("setDiskFaults", faults))),
    lie: (lie) =>
      owner.simulation.search === undefined
        ? Effect.sync(() => void machine.lie(valid("lie", lie)))
        : Effect.die(new Error("a lie needs a seed: use it with it.sim or Deterministic")),
    twin: (options = {}) => Effect.sync(() => nodeOf(owner.startTwin(machine, valid("twin", options)), owner))
  }
  machinesOfNodes.set(node, machine)
  return node
}

const latency: LinkFaults = { delay: { _tag: "Uniform", min: 1, max: 5 } }

/** Returns the machines of a group. Throws if one of them is not in `cluster`. */
const membersOf = (cluster: ReadonlyMap<string, Machine>, group: Group): ReadonlyArray<Machine> =>
  [group].flat().map(machineOf).map((machine) => {
    if (cluster.get(machine.name) !== machine) throw new RangeError(`node ${machine.name} belongs to another cluster`)
    return machine
  })

const disturber = ({ report, wires }: Surroundings): Disturb => (from, to, faults, isOneWay) => {
  const forward = from.flatMap((sender) => to.map((receiver) => [sender, receiver] as const))
  const end = wires.disturb({
    faults,
    pairs: isOneWay ? forward : [...forward, ...forward.map(([a, b]) => [b, a] as const)]
  })
  const links = `the links ${from.join(",")} ${isOneWay ? "->" : "<->"} ${to.join(",")}`
  const tell = (text: string) => from[0] === undefined ? undefined : report({ node: from[0], kind: "link", text })
  tell(faults === "cut" ? `${links} are cut` : `${links} have the faults ${JSON.stringify(faults)}`)
  return () => {
    end()
    tell(`this fault of ${links} ends`)
  }
}

/** `add` adds a machine to `machines`. */
const twinStarter =
  (
    machines: ReadonlyMap<string, Machine>,
    routes: Routes,
    choice: Choice,
    add: (name: NodeId.NodeId, program: Program) => Machine
  ): Owner["startTwin"] =>
  (original, { talksTo }) => {
    let address = original.id
    while (machines.has(address)) address = NodeId.make(`${address}'`)
    const side = talksTo === undefined
      ? routes.drawSide(original.id, Array.from(machines.values(), ({ name }) => name), choice.fork(address))
      : membersOf(machines, talksTo).map(({ name }) => name)
    routes.addTwin(address, original.id, side)

    const twin = add(address, original.program)
    twin.becomeTwin(original, side)
    twin.restart()
    return twin
  }

const runIfEffect = (result: unknown): void => void (isPendingEffect(result) && Effect.runFork(result))

export const make = (simulation: Simulation, options: DiskOptions): Effect.Effect<Cluster, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { states: _private, ...given } = options
    const { onEvent } = valid("Nodes.make", given)
    const links = { ...simulation.search === undefined && latency, ...given.links }
    const choice = simulation.addCluster()
    const buffers = new Buffers(given.network, simulation.warn)
    const memory = makeMemory({ serialise: true, schedule: (deliver) => deliver() }, buffers.refusal)
    const hub = Context.get(yield* buildFresh(Layer.effect(Network, memory)), Network)
    const speedOf = simulation.steering === undefined ? byChance : drawSpeeds(choice.fork("speeds"))
    const wires = new Wires(simulation, hub, buffers, choice, links, speedOf)
    const report = (event: Event): void => {
      if (!surroundings.isOpen) return
      simulation.note(event.node, event.kind, () => event.text)
      if (isFaultKind(event.kind)) simulation.faults.add(event.kind)
      try {
        if (onEvent !== undefined) simulation.within(undefined, () => runIfEffect(onEvent(event)))
      } catch (defect) { // the caller may be a fiber that nobody joins
        simulation.fail(defect)
      }
    }
    const surroundings: Surroundings = { simulation, wires, report, isOpen: true }
    const disturb = disturber(surroundings)
    const machines = new Map<string, Machine>()
    const setLinks = (from: Group, to: Group, faults: () => Disturbance["faults"], direction: Direction = {}) =>
      Effect.sync(() => {
        const namesOf = (group: Group) => membersOf(machines, group).map(({ name }) => name)
        const [senders, receivers] = [namesOf(from), namesOf(to)]
        if (senders.length === 0 || receivers.length === 0 || new Set([...senders, ...receivers]).size === 1) {
          throw new RangeError(`there is no link between [${senders.join(", ")}] and [${receivers.join(", ")}]`)
        }
        disturb(senders, receivers, faults(), valid("direction", direction).oneWay === true)
      })
    const add = (name: NodeId.NodeId, program: Program): Machine => {
      const disk = new Disk(simulation, options, choice.fork("disks").fork(name), speedOf(name))
      const machine = new Machine(name, surroundings, disk, new Defects(name, simulation, options), program)
      machines.set(name, machine)
      return machine
    }
    const owner: Owner = { simulation, startTwin: twinStarter(machines, wires.routes, choice.fork("twins"), add) }
    let nemeses = 0

    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        surroundings.isOpen = false
        for (const machine of machines.values()) machine.close()
      })
    )
    return {
      start: <A>(name: string, layer: Layer.Layer<A, unknown, unknown>) =>
        Effect.map(programOf(layer), (program) => {
          valid("start", layer)
          if (machines.has(name)) throw new RangeError(`the cluster already has a node ${name}: use its \`restart\``)
          const machine = add(NodeId.make(name), program)
          machine.restart()
          return nodeOf<A>(machine, owner)
        }),
      cut: (from, to, direction) => setLinks(from, to, () => "cut", direction),
      slow: (from, to, delay, direction) =>
        setLinks(
          from,
          to,
          () => ({ delay: { _tag: "Constant", millis: clampedMillis(valid("slow", delay)) } }),
          direction
        ),
      setLinks: (from, to, faults, direction) => setLinks(from, to, () => valid("setLinks", faults), direction),
      heal: Effect.sync(() => {
        const healed = wires.heal()
        if (healed !== undefined) report({ node: healed, kind: "link", text: "all links are healed" })
        for (const machine of machines.values()) {
          machine.byHand = { skew: {}, disk: {} }
          machine.endLies()
          machine.skew({})
          machine.setDiskFaults({})
          if (machine.status === "paused") machine.resume()
        }
      }),
      nemesis: (options) =>
        Effect.suspend(() => {
          Fiber.getCurrent()?.addObserver((exit) => {
            if (exit._tag === "Failure") simulation.forbidSuccess(exit.cause)
          })
          if (simulation.search !== undefined) {
            return Effect.die(new Error("a nemesis needs a seed: use it with it.sim or Deterministic"))
          }
          const { nodes } = valid("nemesis", options)
          const targets = () =>
            nodes === undefined
              ? [...machines.values()]
              : membersOf(machines, typeof nodes === "function" ? nodes() : nodes)
          return nemesis(options, targets, choice.fork("nemesis").fork(`${nemeses++}`), disturb, simulation)
        }),
      choice: choice.fork("test")
    }
  })
