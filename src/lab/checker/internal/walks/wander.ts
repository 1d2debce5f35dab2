/**
 * The scheduler of a run with faults. It delivers messages and fires timers in any order, with the weights of the run's
 * strategy. Some links are held for a while, which lets one node fall behind: in an asynchronous model that needs no fault.
 */
import type { Vocabulary } from "../../../../core/Protocol.js"
import * as Enabled from "../../../model/internal/Enabled.js"
import type { Envelope } from "../../../model/SystemModel.js"
import { drawHolds, drawStrategy, type Strategy } from "./strategy.js"
import { kindOf, type SystemWalk } from "./SystemWalk.js"
import { fraction, pick, weighted } from "./Walk.js"

/** A run ends after this many attempts in a row at steps that are not possible. */
const patience = 60

/** The weight of what the strategy rules out. A request may never be answered, and a disk must not stop the run. */
const rarely = 0.02

export const wander = <P extends Vocabulary, H>(walk: SystemWalk<P, H>, length: number): void =>
  new Wanderer(walk).run(length)

class Wanderer<P extends Vocabulary, H> {
  private readonly strategy: Strategy
  private readonly slots: ReadonlyArray<number>
  private readonly slowDisk: number | undefined
  private readonly timerWeights = new Map<string, number>()
  private readonly heldKinds = new Map<string, boolean>()
  private isHeld: (from: number, to: number) => boolean = () => false
  private requests = 0
  /** The broadcast of each message that waits with it. */
  private readonly stalled = new Map<Envelope<P["message"]>, ReadonlyArray<Envelope<P["message"]>>>()
  /** The possible next steps. Each returns whether it was taken. */
  private readonly steps: Array<() => boolean> = []
  private readonly weights: Array<number> = []

  constructor(private readonly walk: SystemWalk<P, H>) {
    const { choice, model } = walk
    this.strategy = drawStrategy(choice, model.ending !== undefined)
    this.slots = [...model.nodes.keys()]
    this.slowDisk = this.strategy.hasSlowDisk ? pick(choice, this.slots) : undefined
    if (this.strategy.holds > 0) this.isHeld = drawHolds(choice, this.slots.length)
  }

  run(length: number): void {
    const { steps, strategy, walk, walk: { choice, events, fresh, model }, weights } = this
    let end = events.length + (events.length === 0 ? strategy.stretch : 1) * length
    if (strategy.crashesFirst && events.length > 0 && this.crash()) {
      end += length // what was forgotten shows only in later requests
      if (this.happens(0.5)) this.restart()
    }
    for (let failures = 0; events.length < end && failures < patience; failures++) {
      const open = walk.system.clients.reduce((count, { open }) => count + Number(open !== undefined), 0)
      // the last requests of a workload show what these have left
      if (model.ending !== undefined && open === 0 && this.nextClient() < 0) break
      steps.length = weights.length = 0
      this.offerRequest(open)
      if (model.time.kind === "synchronous") this.offer(1, () => walk.take(Enabled.all(model, walk.system)))
      else this.offerOthers(failures)
      if (steps[weighted(choice, weights)]?.() !== true) continue
      failures = 0
      this.disturbBroadcast()
      this.crashAfterAnswer()
    }
    if (strategy.losesHeld) { for (const envelope of fresh.splice(0)) walk.giveUp(envelope) }
  }

  private disturbBroadcast(): void {
    const { strategy, walk, walk: { choice, fresh, last, sent } } = this
    if (walk.model.time.kind !== "asynchronous" || sent.length < 2 || new Set(sent.map(({ to }) => to)).size < 2) return
    if (this.happens(strategy.stalls)) { for (const envelope of sent) this.stalled.set(envelope, sent) }
    if (!this.happens(strategy.skips)) return
    const missed = pick(choice, sent)!
    fresh.splice(fresh.lastIndexOf(missed), 1)
    walk.giveUp(missed)
    walk.last = last // a crash may follow this step
  }

  private crashAfterAnswer(): void {
    const { strategy: { crashAfter }, walk, walk: { last, model, system } } = this
    if (crashAfter === undefined || last === undefined || model.time.kind === "synchronous") return
    const { leaves, replies } = last.made
    const hasCrashed = replies.length > 0 && this.happens(crashAfter.reply)
      ? this.crash()
      : leaves.length > 0 && this.happens(crashAfter.message) && walk.take(Enabled.crashesOf(model, system, last.slot))
    if (hasCrashed && this.happens(0.7)) this.restart()
  }

  private happens(probability: number): boolean {
    return probability > 0 && fraction(this.walk.choice) < probability
  }

  private offer(weight: number, step: () => boolean): void {
    this.weights.push(weight)
    this.steps.push(step)
  }

  private offerRequest(open: number): void {
    const { strategy: { clients, isUniform, request, requests }, walk: { model, regular } } = this
    const idle = Math.min(clients, regular) - open
    if (regular === 0 || (model.ending !== undefined && this.requests >= requests)) return
    this.offer(request * (idle <= 0 ? rarely : isUniform ? idle : 1), this.ask)
  }

  /** After attempts that have failed, timers weigh more. Otherwise a run that needs one would end. */
  private offerOthers(failures: number): void {
    const { strategy, walk, walk: { fresh, model, system, system: { isStable, nodes, used } } } = this
    const ofMessages = fresh.map(this.weightOf)
    const total = ofMessages.reduce((sum, weight) => sum + weight, 0)
    this.offer(strategy.isUniform ? total : Math.min(total, 1), () => this.deliver(ofMessages))
    this.offer(strategy.late, this.deliverLate)
    this.offer(strategy.holds, this.changeHolds)
    this.offer(isStable ? 1 : strategy.world, this.changeWorld)
    if (used.crashes < model.faults.crashes && strategy.crashAfter === undefined) {
      this.offer(strategy.crash, this.crash)
    }
    if (used.restarts < model.faults.restarts && nodes.some(({ up }) => !up)) this.offer(strategy.restart, this.restart)
    for (const [slot, { endOfBatch = [], timers, unfinished }] of nodes.entries()) {
      const fire = (at: number) => () => walk.take(walk.firings(slot, at))
      for (const [at, timer] of timers.entries()) {
        const weight = this.timerWeights.getOrInsertComputed(kindOf(timer), () => pick(walk.choice, strategy.timers)!)
        this.offer(weight * Math.max(1, failures - 4), fire(at))
      }
      for (const at of endOfBatch.keys()) this.offer(1, fire(timers.length + at))
      if (unfinished === undefined) continue
      this.offer(slot === this.slowDisk ? rarely : strategy.disk, () => walk.take(Enabled.ofDisk(model, system, slot)))
    }
  }

  /** Returns the first client of a workload that may ask, or -1. They are alike, and runs then meet the same situations. */
  private nextClient(): number {
    const { model, regular, system } = this.walk
    if (this.requests >= this.strategy.requests) return -1
    return system.clients.findIndex((_, at) => at < regular && Enabled.asksOf(model, system, at).length > 0)
  }

  private readonly ask = (): boolean => {
    const { walk, walk: { choice, events, model, regular } } = this
    const client = model.ending === undefined ? choice.below(regular, "walk") : this.nextClient()
    const last = this.happens(this.strategy.sameNode) ? events.findLast((event) => event._tag === "Request") : undefined
    const hasAsked = client >= 0 && walk.ask(client, last?.node)
    if (hasAsked) this.requests++
    return hasAsked
  }

  private readonly weightOf = (envelope: Envelope<P["message"]>): number => {
    const { strategy, walk, walk: { model: { nodes } } } = this
    const { from, message, to } = envelope
    if (!walk.mayArrive(envelope)) return 0
    const isHeld = from !== to && (
      this.isHeld(nodes.indexOf(from), nodes.indexOf(to)) ||
      (strategy.heldKinds > 0 && this.heldKinds.getOrInsertComputed(kindOf(message), this.drawHeldKind))
    )
    return isHeld ? strategy.held : this.stalled.has(envelope) ? rarely : 1
  }

  private readonly drawHeldKind = (): boolean => this.happens(this.strategy.heldKinds)

  private deliver(weights: ReadonlyArray<number>): boolean {
    const { strategy, walk, walk: { choice, fresh, model } } = this
    const oldest = this.happens(strategy.inOrder) ? weights.indexOf(1) : -1
    const envelope = fresh.splice(oldest < 0 ? weighted(choice, weights) : oldest, 1)[0]!
    for (const other of this.stalled.get(envelope) ?? []) this.stalled.delete(other)
    if (envelope.from === envelope.to) return walk.deliver(envelope)
    if (this.happens(strategy.loss)) {
      walk.giveUp(envelope)
      return false
    }
    if (this.happens(strategy.duplicate)) {
      if (model.network.kind === "set") fresh.unshift(envelope)
      else if (model.faults.duplicates > 0) walk.spoil(envelope, "Duplicate")
    }
    return walk.deliver(envelope)
  }

  private readonly deliverLate = (): boolean => {
    const envelope = pick(this.walk.choice, this.walk.system.network)
    return envelope !== undefined && this.weightOf(envelope) === 1 && this.walk.deliver(envelope)
  }

  private readonly changeHolds = (): boolean => {
    const { walk, walk: { choice, fresh } } = this
    for (const envelope of this.strategy.losesHeld ? fresh.splice(0) : []) {
      if (this.weightOf(envelope) === 1) fresh.push(envelope)
      else walk.giveUp(envelope)
    }
    this.isHeld = drawHolds(choice, this.slots.length)
    if (this.happens(0.5)) this.heldKinds.clear()
    return false
  }

  /** A crash mostly hits a node that has much to forget: it has an unfinished write, or has just taken a step. */
  private readonly crash = (): boolean => {
    const { slots, walk, walk: { choice, model, system } } = this
    if (model.time.kind === "synchronous") return false
    const writing = slots.filter((slot) => system.nodes[slot]!.unfinished !== undefined)
    const victim = pick(choice, [pick(choice, writing), walk.last?.slot, undefined]) ?? pick(choice, slots)!
    return walk.take(Enabled.crashesOf(model, system, victim))
  }

  private readonly restart = (): boolean => {
    const { model, system } = this.walk
    return this.walk.take(this.slots.flatMap((slot) => Enabled.restartsOf(model, system, slot)))
  }

  private readonly changeWorld = (): boolean => {
    const { model, system } = this.walk
    return this.walk.take([...Enabled.ofWorld(model, system), ...Enabled.ofCrashed(model, system)])
  }
}
