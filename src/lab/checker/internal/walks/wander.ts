/**
 * The scheduler of a run with faults. It delivers messages and fires timers in any order, whatever their delays.
 *
 * Each run draws its own rates, so that some runs lack the events that would mask a bug (swarm testing). Most messages
 * arrive soon, so that the protocol gets far. Meanwhile some links are held for a while, which lets one node fall
 * behind: in an asynchronous model that needs no fault.
 */
import type { Choice } from "../../../../core/Choice.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import * as Enabled from "../../../model/internal/Enabled.js"
import type { Envelope } from "../../../model/SystemModel.js"
import { kindOf, type SystemWalk } from "./SystemWalk.js"
import { fraction, pick, weighted } from "./Walk.js"

/** The weights of the kinds of steps, where that of a delivery is 1, and the probabilities for each delivery. */
const ratesOf = (choice: Choice) => {
  const one = (...values: ReadonlyArray<number>) => pick(choice, values)!
  return {
    request: one(0.03, 0.1, 0.3),
    disk: one(0.3, 3, 30, 30),
    crash: one(0, 0.01, 0.03, 0.1),
    restart: one(0.1, 1, 30),
    world: one(0.01, 0.05),
    holds: one(0, 0.03, 0.06, 0.12),
    late: one(0, 0.02, 0.1),
    inOrder: one(0, 0.5, 0.9),
    loss: one(0, 0.05, 0.2, 0.4),
    heldKinds: one(0, 0.15, 0.3),
    duplicate: one(0, 0.05),
    /** Whether the messages of a held link are given up, instead of arriving afterwards. */
    losesHeld: one(0, 1) === 1,
    /** Whether one node has a disk that hardly finishes a write. */
    hasSlowDisk: one(0, 0, 0, 1) === 1,
    /** Whether the run begins with a crash. It mostly goes on from a rare situation, which a node may then forget. */
    crashesFirst: one(0, 0, 1) === 1
  }
}

/** The weights of which each run gives one to each kind of timer. */
const timerWeights = [0.003, 0.01, 0.03, 0.1]

/** A run ends after this many attempts in a row at steps that are not possible. */
const patience = 60

/** Returns which links are held, by the positions of the sender and the receiver. */
const holdsOf = (choice: Choice, nodes: number): (from: number, to: number) => boolean => {
  const one = choice.below(nodes, "walk")
  const other = choice.below(nodes, "walk")
  const sides = Array.from({ length: nodes }, () => choice.below(2, "walk"))
  return pick<(from: number, to: number) => boolean>(choice, [
    () => false,
    (from, to) => from === one || to === one,
    (from, to) => sides[from] !== sides[to],
    (from, to) => from === one || to === one,
    (from) => from === one,
    (_, to) => to === one,
    (from, to) => (from === one && to === other) || (from === other && to === one)
  ])!
}

export const wander = <P extends Vocabulary, H>(walk: SystemWalk<P, H>, length: number): void => {
  const { choice, fresh, model } = walk
  const rates = ratesOf(choice)
  const timerRates = new Map<string, number>()
  const slots = [...model.nodes.keys()]
  let isHeld = rates.holds > 0 ? holdsOf(choice, slots.length) : () => false
  const heldKinds = new Map<string, boolean>()
  const happens = (probability: number) => probability > 0 && fraction(choice) < probability
  const isOpen = (envelope: Envelope<P["message"]>) => {
    const { from, message, to } = envelope
    if (!walk.mayArrive(envelope)) return false
    if (from === to) return true
    return !isHeld(model.nodes.indexOf(from), model.nodes.indexOf(to))
      && !heldKinds.getOrInsertComputed(kindOf(message), () => happens(rates.heldKinds))
  }
  const atSomeNode = (source: typeof Enabled.ofDisk<P, H>) =>
    walk.take(slots.flatMap((slot) => source(model, walk.system, slot)))

  const deliver = (open: ReadonlyArray<Envelope<P["message"]>>): boolean => {
    const envelope = happens(rates.inOrder) ? open[0]! : pick(choice, open)!
    fresh.splice(fresh.indexOf(envelope), 1)
    if (happens(rates.loss) && envelope.from !== envelope.to) {
      walk.giveUp(envelope)
      return false
    }
    if (model.faults.duplicates > 0 && happens(rates.duplicate)) walk.spoil(envelope, "Duplicate")
    return walk.deliver(envelope)
  }
  const deliverLate = (): boolean => {
    const envelope = pick(choice, walk.system.network)
    return envelope !== undefined && isOpen(envelope) && walk.deliver(envelope)
  }
  const changeHolds = (): boolean => {
    for (const envelope of rates.losesHeld ? fresh.splice(0) : []) {
      if (isOpen(envelope)) fresh.push(envelope)
      else walk.giveUp(envelope)
    }
    isHeld = holdsOf(choice, slots.length)
    if (happens(0.5)) heldKinds.clear()
    return false
  }
  /** A crash mostly hits a node that has much to forget: it has an unfinished write, or has just taken a step. */
  const crash = () => {
    const writing = slots.filter((slot) => walk.system.nodes[slot]!.unfinished !== undefined)
    const aimed = happens(0.5) ? pick(choice, writing) ?? walk.stepped : undefined
    return walk.take(Enabled.crashesOf(model, walk.system, aimed ?? pick(choice, slots)!))
  }
  const changeWorld = () =>
    walk.take([...Enabled.ofWorld(model, walk.system), ...Enabled.ofCrashed(model, walk.system)])

  const slowDisk = rates.hasSlowDisk ? pick(choice, slots) : undefined
  let end = walk.events.length + length
  if (rates.crashesFirst && walk.events.length > 0 && model.time.kind !== "synchronous" && crash()) {
    end += length // what was forgotten shows only in later requests
    if (happens(0.5)) atSomeNode(Enabled.restartsOf)
  }
  for (let failures = 0; walk.events.length < end && failures < patience; failures++) {
    const { isStable, nodes, used } = walk.system
    const weights: Array<number> = []
    const steps: Array<() => boolean> = []
    const offer = (weight: number, step: () => boolean) => {
      weights.push(weight)
      steps.push(step)
    }
    offer(rates.request, () => walk.regular > 0 && walk.ask(choice.below(walk.regular, "walk")))
    if (model.time.kind === "synchronous") offer(1, () => walk.take(Enabled.all(model, walk.system)))
    else {
      const open = fresh.filter(isOpen)
      if (open.length > 0) offer(1, () => deliver(open))
      offer(rates.late, deliverLate)
      offer(rates.holds, changeHolds)
      offer(isStable ? 1 : rates.world, changeWorld)
      if (used.crashes < model.faults.crashes) offer(rates.crash, crash)
      if (used.restarts < model.faults.restarts && nodes.some(({ up }) => !up)) {
        offer(rates.restart, () => atSomeNode(Enabled.restartsOf))
      }
      for (const [slot, { endOfBatch = [], timers, unfinished }] of nodes.entries()) {
        const fire = (at: number) => () => walk.take(Enabled.ofTimer(model, walk.system, slot, at))
        for (const [at, timer] of timers.entries()) {
          offer(timerRates.getOrInsertComputed(kindOf(timer), () => pick(choice, timerWeights)!), fire(at))
        }
        for (const at of endOfBatch.keys()) offer(1, fire(timers.length + at))
        if (unfinished === undefined) continue
        offer(slot === slowDisk ? 0.02 : rates.disk, () => walk.take(Enabled.ofDisk(model, walk.system, slot)))
      }
    }
    if (steps[weighted(choice, weights)]?.() === true) failures = 0
  }
  if (rates.losesHeld) { for (const envelope of fresh.splice(0)) walk.giveUp(envelope) }
}
