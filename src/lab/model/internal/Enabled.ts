/**
 * The possible events of a plain system, by their source: a message, a client, a timer, a disk, a node or the world.
 * `Transitions` lists all of them. A random run picks one source, and computes only its events.
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import type { Event } from "../Event.js"
import { blocks } from "../Partition.js"
import type { Envelope, Local, System, SystemModel, Used } from "../SystemModel.js"
import type { Ask } from "../Workload.js"
import * as Armed from "./Armed.js"
import * as Flight from "./Flight.js"
import { crash, follow } from "./Follow.js"
import { hooksOf } from "./Hooks.js"
import { lossesOf } from "./Losses.js"
import { roundsOf } from "./Rounds.js"
import type { Outcome } from "./Steps.js"
import * as Steps from "./Steps.js"
import * as TimerBudget from "./TimerBudget.js"

/** An event and its effect on the system. */
export interface Transition<P extends Vocabulary, H> {
  readonly event: Event<P>
  /** The node that takes a step, and what it does. */
  readonly step?: { readonly slot: number; readonly made: Outcome<P> }
  readonly after: (onSend?: (envelope: Envelope<P["message"]>) => void) => System<P, H>
}

export const all = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Transition<P, H>> =>
  model.time.kind === "synchronous"
    ? [
      ...ofClients(model, system),
      ...roundsOf(model, system),
      // a crash between two rounds can lose what the node has sent at its start or for a request
      ...lossesOf(model).byCrash ? model.nodes.flatMap((_, slot) => crashesOf(model, system, slot)) : [],
      ...ofCrashed(model, system)
    ]
    : withIgnored(model, system, [
      ...Flight.ready(model, system.network).flatMap(([at]) => [
        ...ofMessage(model, system, at),
        ...faultsOf(model, system, at)
      ]),
      ...ofClients(model, system),
      ...system.nodes.flatMap(({ endOfBatch = [], timers }, slot) => [
        ...restartsOf(model, system, slot),
        ...[...timers, ...endOfBatch].flatMap((_, at) => ofTimer(model, system, slot, at)),
        ...ofDisk(model, system, slot),
        ...crashesOf(model, system, slot)
      ]),
      ...ofWorld(model, system),
      ...ofCrashed(model, system)
    ])

const spend = (used: Used, fault: Exclude<keyof Used, "timers">): Used => ({ ...used, [fault]: used[fault] + 1 })

/** Returns the step of a node. `before` returns the system with what the event does besides. */
const stepOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  event: Event<P>,
  slot: number,
  made: Outcome<P>,
  before: () => System<P, H>
): Transition<P, H> => ({ event, step: { slot, made }, after: (onSend) => follow(model, before(), slot, made, onSend) })

// ---- messages

/** Returns the deliveries of the message at this position. On an ordered network it must be the first of its channel. */
export const ofMessage = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  at: number
): ReadonlyArray<Transition<P, H>> => {
  const { kind, remembersLast } = model.network
  const envelope = system.network[at]!
  const rest = () => kind === "set" && envelope.from !== envelope.to ? system.network : system.network.toSpliced(at, 1)
  return deliveriesOf(model, system, envelope).flatMap((made, outcome): ReadonlyArray<Transition<P, H>> => {
    if (made.isIgnored) {
      return kind === "ordered"
        ? [{ event: { _tag: "Ignore", envelope }, after: () => ({ ...system, network: rest() }) }]
        : []
    }
    return [stepOf(model, { _tag: "Deliver", envelope, outcome }, model.nodes.indexOf(envelope.to), made, () => ({
      ...system,
      network: rest(),
      last: remembersLast ? envelope : undefined,
      history: model.history.onDeliver(system.history, Flight.unmarked(envelope))
    }))]
  })
}

/** Returns the loss and the duplication of the message at this position, as far as the model allows them. */
export const faultsOf = <P extends Vocabulary, H>(
  { faults, network: { lossy } }: SystemModel<P, H>,
  system: System<P, H>,
  at: number
): ReadonlyArray<Transition<P, H>> => {
  const { network, used } = system
  const envelope = network[at]!
  const found: Array<Transition<P, H>> = []
  if (envelope.from === envelope.to || system.isStable) return found
  if (faults.drops === 0 ? lossy : used.drops < faults.drops) {
    const after = () => ({
      ...system,
      network: network.toSpliced(at, 1),
      used: faults.drops === 0 ? used : spend(used, "drops")
    })
    found.push({ event: { _tag: "Drop", envelope }, after })
  }
  if (used.duplicates < faults.duplicates) {
    const after = () => ({
      ...system,
      network: network.toSpliced(at, 0, envelope), // next to the first one
      used: spend(used, "duplicates")
    })
    found.push({ event: { _tag: "Duplicate", envelope }, after })
  }
  return found
}

/** Returns the losses of messages from and to nodes that are down. */
export const ofCrashed = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Transition<P, H>> => {
  const { byCrash, toDeadNodes } = lossesOf(model)
  if (!byCrash) return []
  const { network, nodes, used } = system
  const isOrdered = model.network.kind === "ordered"
  const isDown = (node: NodeId): boolean => nodes[model.nodes.indexOf(node)]?.up === false
  // a round itself removes the messages to such a node
  const mayMiss = toDeadNodes || (used.restarts < model.faults.restarts && model.time.kind !== "synchronous")
  const found: Array<Transition<P, H>> = []
  const lose = (at: number, crashed: NodeId): void => {
    const after = () => ({ ...system, network: network.toSpliced(at, 1) })
    found.push({ event: { _tag: "Drop", envelope: network[at]!, crashed }, after })
  }
  for (const [first, { from, to }] of Flight.ready(model, network)) {
    const last = isOrdered ? network.findLastIndex((other) => other.from === from && other.to === to) : first
    if (isDown(from)) lose(last, from)
    if (mayMiss && isDown(to)) lose(first, to)
  }
  return found
}

/** Adds the steps that consume ignored messages. */
const withIgnored = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  others: ReadonlyArray<Transition<P, H>>
): ReadonlyArray<Transition<P, H>> => {
  const { byIgnoring } = lossesOf(model)
  if (byIgnoring === "never") return others
  const ignored = Flight.ready(model, system.network).filter(([, envelope]) =>
    (model.network.kind !== "set" || envelope.from === envelope.to) &&
    deliveriesOf(model, system, envelope).some(({ isIgnored }) => isIgnored)
  )
  if (ignored.length === 0) return others
  const soon = [system, ...others.map(({ after }) => after())]
  const mayBeHeeded = (envelope: Envelope<P["message"]>): boolean =>
    byIgnoring === "always" ||
    soon.some((next) =>
      next.cut !== undefined && blocks(next.cut, envelope.from, envelope.to)
        ? model.partitions.blocked === "delay"
        : deliveriesOf(model, next, envelope).some(({ isIgnored }) => !isIgnored)
    )
  return [
    ...others,
    ...ignored.filter(([, envelope]) => mayBeHeeded(envelope)).map(([at, envelope]): Transition<P, H> => ({
      event: { _tag: "Ignore", envelope },
      after: () => ({ ...system, network: system.network.toSpliced(at, 1) })
    }))
  ]
}

/** Returns nothing if the receiver is not a node, is down, or is on the other side of a partition. */
const deliveriesOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  { cut, nodes }: System<P, H>,
  envelope: Envelope<P["message"]>
): ReadonlyArray<Outcome<P>> => {
  const local = nodes[model.nodes.indexOf(envelope.to)]
  if (local?.up !== true || (cut !== undefined && blocks(cut, envelope.from, envelope.to))) return []
  return Steps.deliveries(Steps.steppingOf(model, envelope.to), local, envelope.from, envelope.message)
}

// ---- clients

const ofClients = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Transition<P, H>> =>
  system.clients.flatMap((_, client) =>
    asksOf(model, system, client).flatMap((ask) => ofRequest(model, system, client, ask))
  )

/** Returns what a client may ask now. */
export const asksOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  client: number
): ReadonlyArray<Ask<P>> => {
  const { open, state } = system.clients[client]!
  return open === undefined ? model.clients[client]!.asks(state) : []
}

export const ofRequest = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  client: number,
  { node, request }: Ask<P>
): ReadonlyArray<Transition<P, H>> => {
  const { asked, state } = system.clients[client]!
  const slot = model.nodes.indexOf(node)
  const local = system.nodes[slot]
  if (local?.up !== true) return []
  const id = requestId(client, asked)
  return Steps.requests(Steps.steppingOf(model, node), local, id, request).map((made, outcome) =>
    stepOf(model, { _tag: "Request", client, node, request, outcome }, slot, made, () => ({
      ...system,
      clients: system.clients.with(client, { state, asked: asked + 1, open: { node, request, id } }),
      history: hooksOf(model.history).onRequest(system.history, client, request, node)
    }))
  )
}

// ---- nodes

export const restartsOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  slot: number
): ReadonlyArray<Transition<P, H>> => {
  const [node, local] = [model.nodes[slot]!, system.nodes[slot]!]
  if (local.up || system.used.restarts >= model.faults.restarts) return []
  const back = () => ({ ...system, used: spend(system.used, "restarts") })
  return Steps.starts(Steps.steppingOf(model, node), local)
    .map((made, outcome) => stepOf(model, { _tag: "Restart", node, outcome }, slot, made, back))
}

/** `at` is a position in the `timers` of the node, followed by its `endOfBatch`. */
export const ofTimer = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  slot: number,
  at: number
): ReadonlyArray<Transition<P, H>> => {
  const [node, local] = [model.nodes[slot]!, system.nodes[slot]!]
  const { used } = system
  const waits = at < local.timers.length
  if (waits && system.isStable && local.deadlines![at]![0] > 0) return []
  const timer = waits ? local.timers[at] : local.endOfBatch![at - local.timers.length]
  const budget = waits ? TimerBudget.positionOf(model.faults.timers, timer) : -1
  const timers = budget < 0 ? used.timers : TimerBudget.spend(model.faults.timers, used.timers, budget)
  if (timers === undefined) return []
  const counted = () => budget < 0 ? system : { ...system, used: { ...used, timers } }
  return Steps.firings(Steps.steppingOf(model, node), local, timer).flatMap((made, outcome) =>
    isIdle(local, made) ? [] : [stepOf(model, { _tag: "Fire", node, timer, outcome }, slot, made, counted)]
  )
}

/** Returns the ends of the unfinished writes of a node. */
export const ofDisk = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  slot: number
): ReadonlyArray<Transition<P, H>> => {
  const [node, local] = [model.nodes[slot]!, system.nodes[slot]!]
  return Array.from({ length: Steps.frames(local) }, (_, at) => at + 1).flatMap((frames) =>
    Steps.flushes(Steps.steppingOf(model, node), local, frames)
      .map((made, outcome) => stepOf(model, { _tag: "Durable", node, frames, outcome }, slot, made, () => system))
  )
}

/** Whether a node has only set its timer again and sent nothing. That is not a step. */
const isIdle = <P extends Vocabulary>(before: Local<P>, { leaves, local, replies }: Outcome<P>): boolean =>
  leaves.length + replies.length === 0 && local.unfinished?.length === before.unfinished?.length
  && parts.every((part) => local[part] === before[part] || encode(local[part]) === encode(before[part]))

/** The parts of a running node, with the large ones last. */
const parts = ["timers", "endOfBatch", "deadlines", "requests", "unfinished", "written", "durable", "state"] as const

export const crashesOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  slot: number
): ReadonlyArray<Transition<P, H>> => {
  const node = model.nodes[slot]!
  const local = system.nodes[slot]!
  if (!local.up || system.used.crashes >= model.faults.crashes) return []
  const crashing = { ...system, used: spend(system.used, "crashes") }
  return Steps.crashes(Steps.steppingOf(model, node), local).map((down, left) => ({
    event: { _tag: "Crash", node, left },
    after: () => crash(model, crashing, slot, down)
  }))
}

// ---- network and time

export const ofWorld = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Transition<P, H>> => {
  const { faults, partitions } = model
  const { cut, isStable, used } = system
  const found: Array<Transition<P, H>> = []
  if (cut !== undefined && used.heals < faults.heals) {
    found.push({ event: { _tag: "Heal" }, after: () => ({ ...system, cut: undefined, used: spend(used, "heals") }) })
  }
  if (cut === undefined && !isStable && used.partitions < faults.partitions) {
    for (const [number, next] of partitions.cuts.entries()) {
      const crosses = ({ from, to }: Envelope<P["message"]>) => blocks(next, from, to)
      const network = partitions.blocked !== "delay" ? system.network.filter((e) => !crosses(e)) : system.network
      found.push({
        event: { _tag: "Partition", cut: number },
        after: () => ({ ...system, network, cut: next, used: spend(used, "partitions") })
      })
    }
  }
  if (model.time.kind !== "partiallySynchronous") return found
  if (!isStable) {
    if (cut === undefined) {
      found.push({
        event: { _tag: "Stabilise" },
        after: () => ({ ...system, isStable: true, nodes: system.nodes.map(Armed.stabilised) })
      })
    }
    return found
  }
  const ticked = tick(model, system)
  if (ticked !== undefined) found.push({ event: { _tag: "Tick" }, after: () => ticked })
  return found
}

/** Returns nothing if an event is due now. A message that is due and has no effect disappears with the tick. */
const tick = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): System<P, H> | undefined => {
  const nodes = system.nodes.map((local, slot) =>
    Armed.ticked(
      local,
      (timer) =>
        Steps.firings(Steps.steppingOf(model, model.nodes[slot]!), local, timer).some((made) => isIdle(local, made))
    )
  )
  if (nodes.some((node) => node === undefined)) return undefined
  const isDue = ({ left }: Envelope<P["message"]>) => left === 0
  const isMinded = (e: Envelope<P["message"]>) => deliveriesOf(model, system, e).some(({ isIgnored }) => !isIgnored)
  if (system.network.some((e) => isDue(e) && isMinded(e))) return undefined
  const rest = system.network.filter((e) => !isDue(e)).map((e) => ({ ...e, left: e.left! - 1 }))
  if (nodes.every((node, slot) => encode(node) === encode(system.nodes[slot])) && rest.length === 0) return undefined
  return { ...system, nodes: nodes.map((node) => node!), network: rest }
}
