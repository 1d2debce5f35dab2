/**
 * The scheduler of a run after its faults. Nodes restart and partitions heal, as far as the model allows that. Messages
 * and writes take no time, and timers keep their delays.
 */
import { encode } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import * as Enabled from "../../../model/internal/Enabled.js"
import { attemptsOf } from "../../../model/internal/ending.js"
import type { Delay } from "../../../model/internal/Steps.js"
import type { SystemWalk } from "./SystemWalk.js"
import { fraction, pick, type Rest } from "./Walk.js"

/** A run that needs more steps after its faults is not judged. */
const maxSteps = 20_000

/** How many delays of the longest timer a run waits for its clients, and for a claim about whole runs. */
const clientDelays = 3
const claimDelays = 12

/** If it `isBrief`, a workload makes only its first last request. That shows a lost write, and says nothing about progress. */
export const settle = <P extends Vocabulary, H>(
  walk: SystemWalk<P, H>,
  owes: () => boolean,
  isBrief: boolean
): Rest => {
  const calm = new Calm(walk)
  const { ending } = walk.model
  const regular = Array.from({ length: walk.regular }, (_, client) => client)
  if (ending === undefined) calm.clients = calm.inTurn(regular)
  calm.wait((longest) => clientDelays * longest, () => calm.isAnswered() && !owes())
  if (owes()) {
    calm.clients = calm.inTurn(regular)
    const rest = calm.untilRepeated(owes)
    if (rest._tag !== "Done") return rest
  }
  if (ending === undefined) return { _tag: "Done" }

  const now = () => {
    const { history, nodes } = walk.system
    return [history, walk.model.nodes.filter((_, slot) => nodes[slot]!.up)] as const
  }
  for (const { clients, isFirst, patience } of attemptsOf(ending, walk.regular, now)) {
    if (!isFirst) calm.wait(patience, () => false)
    // one after the other, because a protocol may refuse requests that compete
    for (const client of calm.inTurn(clients)) {
      calm.clients = [client]
      if (isBrief) calm.requestsLeft = 1
      calm.wait(patience, () => calm.isAnswered())
      if (isBrief) return { _tag: "Done" }
    }
  }
  for (const claim of ending.claims) {
    const obstacle = claim.obstacle(...now())
    if (obstacle === undefined) continue
    return calm.isCutShort() ? { _tag: "Undecided" } : { _tag: "Unmet", claim: claim.name, obstacle }
  }
  return { _tag: "Done" }
}

class Calm<P extends Vocabulary, H> {
  /** The clients that may ask. */
  clients: ReadonlyArray<number> = []
  requestsLeft = Infinity
  private now = 0
  private steps = 0
  /** When each timer is due. A timer that is set again has another `Delay`. */
  private readonly deadlines = new Map<Delay<P>, number>()
  private readonly refusedBefore: number
  /** The longest delay of a timer so far. */
  private longest = 0
  /** The node whose messages arrive last. The others may lack what it knows, and would otherwise learn it first. */
  private readonly slowest: NodeId | undefined

  constructor(private readonly walk: SystemWalk<P, H>) {
    this.slowest = pick(walk.choice, walk.model.nodes)
    this.refusedBefore = walk.refused
    for (const envelope of walk.overdue.toReversed()) walk.fresh.unshift(envelope)
  }

  /** Returns these clients in the order in which they ask. If there is one for each node, that of the slowest is last. */
  inTurn(clients: ReadonlyArray<number>): ReadonlyArray<number> {
    const first = this.walk.model.nodes.indexOf(this.slowest!) + 1
    return clients.map((_, at) => clients[(first + at) % clients.length]!)
  }

  isAnswered(): boolean {
    return this.clients.every((client) => this.walk.system.clients[client]!.open === undefined)
  }

  /** Whether a limit or a partition of the model may have kept the nodes from going on. */
  isCutShort(): boolean {
    return this.steps >= maxSteps || this.walk.refused > this.refusedBefore || this.walk.system.cut !== undefined
  }

  /** Lets each message in the network arrive once more. */
  private resend(): void {
    const { fresh, system } = this.walk
    fresh.length = 0
    for (const envelope of system.network) fresh.push(envelope)
  }

  /** Runs for a time that follows from the longest delay of a timer, or until `isOver`. Returns false if nothing more can happen. */
  wait(time: (longest: number) => number, isOver: () => boolean): boolean {
    for (const began = this.now; this.now <= began + time(this.longest);) {
      for (this.steps++; this.steps < maxSteps && this.takeUrgent();) this.steps++
      if (this.steps >= maxSteps || isOver()) break
      if (!this.passTime()) return false
    }
    return true
  }

  /** Runs until no claim is owed, or until a state returns although each message has had its chance. */
  untilRepeated(owes: () => boolean): Rest {
    const { walk } = this
    const seen = new Set<string>()
    for (let delays = 0; delays < claimDelays && this.steps < maxSteps; delays++) {
      if (seen.size > 0) this.resend()
      const mayGoOn = this.wait((longest) => longest, () => !owes())
      if (!owes()) return { _tag: "Done" }
      const key = encode({ ...walk.system, network: walk.system.network.length })
      if (seen.has(key) || (!mayGoOn && seen.size > 0)) return { _tag: "Stuck" }
      seen.add(key)
    }
    return { _tag: "Undecided" }
  }

  /** Takes a step that needs no time. Returns false if no such step is possible. */
  private takeUrgent(): boolean {
    const { walk } = this
    const { fresh, model, system } = walk
    if (model.time.kind !== "synchronous") {
      for (const [slot, { unfinished, up }] of system.nodes.entries()) {
        if (!up && walk.take(Enabled.restartsOf(model, system, slot))) return true
        if (unfinished !== undefined && walk.take(Enabled.ofDisk(model, system, slot).slice(-1))) return true
      }
      if (system.cut !== undefined && this.takeOfWorld("Heal")) return true
      if (model.time.kind === "partiallySynchronous" && !system.isStable && this.takeOfWorld("Stabilise")) return true
      while (fresh.length > 0) {
        const early = fresh.findIndex(({ from, to }) => from !== this.slowest && to !== this.slowest)
        const envelope = fresh.splice(Math.max(early, 0), 1)[0]!
        if (!walk.mayBeLost(envelope) && walk.deliver(envelope)) return true
      }
      for (const [slot, { endOfBatch = [], timers }] of system.nodes.entries()) {
        if (endOfBatch.some((_, at) => walk.take(Enabled.ofTimer(model, system, slot, timers.length + at)))) return true
      }
    }
    const hasAsked = this.requestsLeft > 0 && this.clients.some((client) => walk.ask(client))
    if (hasAsked) this.requestsLeft--
    return hasAsked
  }

  private takeOfWorld(tag: "Heal" | "Stabilise" | "Tick"): boolean {
    const { walk } = this
    return walk.take(Enabled.ofWorld(walk.model, walk.system).filter(({ event }) => event._tag === tag))
  }

  /** Fires the timer that is due next. Returns false if no timer is set. */
  private passTime(): boolean {
    const { walk } = this
    const { model, system } = walk
    if (model.time.kind === "asynchronous") return this.fireNext()
    this.longest = 10 // in rounds or ticks
    if (model.time.kind === "synchronous") {
      this.now++
      const isCalm = ({ event }: Enabled.Transition<P, H>) =>
        event._tag === "Round" && event.parts.every(({ _tag }) => _tag === "Step" || _tag === "Restart")
      return walk.take(Enabled.all(model, system).filter(isCalm))
    }
    const ripe = system.nodes.flatMap(({ timers }, slot) =>
      timers.flatMap((_, at) => Enabled.ofTimer(model, system, slot, at))
    )
    for (const delays of walk.delays) {
      for (const { max } of delays.values()) this.longest = Math.max(this.longest, max / model.time.tick)
    }
    return walk.take(ripe) || (this.now++, this.takeOfWorld("Tick"))
  }

  private fireNext(): boolean {
    const { deadlines, walk } = this
    let next: { readonly slot: number; readonly at: number; readonly delay: Delay<P>; readonly due: number } | undefined
    for (const [slot, { timers }] of walk.system.nodes.entries()) {
      for (const [at, timer] of timers.entries()) {
        const delay = walk.delays[slot]!.get(encode(timer))!
        const { max, min } = delay
        const due = deadlines.getOrInsertComputed(delay, () => this.now + min + fraction(walk.choice) * (max - min))
        this.longest = Math.max(this.longest, max)
        if (next === undefined || due < next.due) next = { slot, at, delay, due }
      }
    }
    if (next === undefined) return false
    this.now = next.due
    deadlines.delete(next.delay) // if it has no effect, it stays set
    walk.take(walk.firings(next.slot, next.at))
    return true
  }
}
