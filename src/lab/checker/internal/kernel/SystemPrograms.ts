/**
 * The events of a system of nodes as programs for the kernel. They make the same edges in the same order as
 * `SystemSpace.expand` and `Successor`, which are the slow twin. Time must be asynchronous, and a boundary may concern
 * only single nodes.
 *
 * A question reads one part, and is shared by all programs that need it. So the number of answers grows with the
 * number of components, and not with the number of their combinations.
 */
import type { Vocabulary } from "../../../../core/Protocol.js"
import { mostCopies } from "../../../model/internal/Flight.js"
import { fairnessOf } from "../space/Labels.js"
import { mayMiss } from "../space/LostMessages.js"
import type { Asking, Move, Moves } from "../space/Moves.js"
import { none } from "../space/Moves.js"
import { maxParts } from "../space/Space.js"
import type { Fault, Successor } from "../space/Successor.js"
import type { Setup } from "./Kernel.js"
import type { Program, Question } from "./Programs.js"
import { ask, begin, beyond, each, end, fault, Programs } from "./Programs.js"

export const systemPrograms =
  <P extends Vocabulary, H>(moves: Moves<P, H>, next: Successor<P, H>, judgesEnds: boolean): Setup => (kernel) => {
    const programs = new Programs(kernel)
    const events = new SystemPrograms(moves, next, programs, judgesEnds)
    const root = programs.question(next.conditionsAt, (program, conditions) => events.all(program, conditions))
    programs.start(next.head, [ask, root])
    return undefined
  }

/** After any error in a question, the slow twin expands this state and all later ones. */
const handOver = (task: string): never => {
  throw new Error(`the kernel cannot ${task}`)
}

/** Questions by a number. */
type Shared = Array<Question | undefined>

class SystemPrograms<P extends Vocabulary, H> {
  private readonly isOrdered: boolean
  private readonly hooks: Shared = []
  private readonly replies: Shared = []
  private readonly appends: Shared = []
  private readonly shifts: Shared = []
  private readonly lasts: Shared = []
  private readonly crashes: Array<Program | undefined> = []
  /** By the number of the partition plus 1. */
  private readonly deliveries: ReadonlyArray<Shared>
  private readonly clients: ReadonlyArray<Shared>

  constructor(
    private readonly moves: Moves<P, H>,
    private readonly next: Successor<P, H>,
    private readonly programs: Programs,
    private readonly judgesEnds: boolean
  ) {
    const { network, partitions } = moves.model
    this.isOrdered = network.kind === "ordered"
    this.deliveries = Array.from({ length: partitions.cuts.length + 1 }, () => [])
    this.clients = this.deliveries.map(() => [])
  }

  /** All events under these conditions. */
  all(program: Program, conditions: number): void {
    const { moves, next, programs } = this
    const { cut } = next.conditions.values[conditions]!
    program.push(each, programs.question(next.head, (inner, part) => this.message(inner, conditions, part)))
    for (const client of moves.clients.keys()) {
      program.push(ask, this.clients[cut + 1]![client] ??= this.asks(client, cut))
    }
    for (const slot of moves.nodes.keys()) {
      program.push(ask, programs.question(slot, (inner, local) => this.node(inner, conditions, slot, local)))
    }
    this.world(program, conditions)
    if (moves.losses.byCrash && next.conditions.values[conditions]!.used.crashes > 0) {
      program.push(each, programs.question(next.head, (inner, part) => this.losses(inner, conditions, part)))
    }
  }

  // ---- events

  /** The events of a message, or of the first one in a queue. */
  private message(program: Program, conditions: number, part: number): void {
    const { isOrdered, moves, next, programs } = this
    const now = next.conditions.values[conditions]!
    const envelope = isOrdered ? next.channels.shift(part).envelope : part
    if (envelope === none) return
    if (moves.receivers[envelope] !== none && !next.isBlocked(now.cut, envelope)) {
      program.push(ask, this.deliveries[now.cut + 1]![envelope] ??= this.delivery(envelope, now.cut))
    }
    if (moves.isOwn[envelope]!) return
    if (next.mayDrop(now)) {
      this.beginFault(program)
      this.take(program, envelope)
      if (moves.model.faults.drops > 0) this.spend(program, conditions, "drops")
      program.push(end)
    }
    if (!next.mayRepeat(now)) return
    this.beginFault(program)
    if (isOrdered) this.write(program, this.channelOf(envelope), part, next.channels.repeat(part))
    else programs.insert(program, next.envelopeKeys, envelope)
    this.spend(program, conditions, "duplicates")
    program.push(end)
  }

  /** The losses of a message, or at the ends of a queue, through a crash. */
  private losses(program: Program, conditions: number, part: number): void {
    const { isOrdered, moves, next, programs } = this
    const envelope = isOrdered ? next.channels.shift(part).envelope : part
    if (envelope === none) return
    const whileDown = (slot: number, side: "shift" | "pop"): Question =>
      programs.question(slot, (inner, local) => {
        if (moves.nodes[slot]!.locals.values[local]!.up) return
        this.beginFault(inner)
        if (isOrdered) this.write(inner, this.channelOf(envelope), part, next.channels[side](part).rest)
        else this.take(inner, envelope)
        inner.push(end)
      })
    program.push(ask, whileDown(moves.senders[envelope]!, "pop"))
    const receiver = moves.receivers[envelope]!
    if (receiver !== none && mayMiss(moves, next.conditions.values[conditions]!)) {
      program.push(ask, whileDown(receiver, "shift"))
    }
  }

  private delivery(envelope: number, cut: number): Question {
    const { moves, next, programs } = this
    const { kind, remembersLast } = moves.model.network
    const slot = moves.receivers[envelope]!
    const node = moves.nodes[slot]!
    return programs.question(slot, (program, local) => {
      const made = moves.deliveryOf(node, local, envelope)
      if (node.ignored.get(local, envelope) >= 0) handOver("look ahead for an ignored message")
      for (const move of made) {
        program.push(begin)
        if (kind !== "set" || moves.isOwn[envelope]!) this.take(program, envelope)
        if (remembersLast && !move.isIgnored) {
          program.push(
            ask,
            this.lasts[envelope] ??= this.change(next.lastAt, () => envelope)
          )
        }
        this.finish(program, cut, slot, local, move)
      }
    })
  }

  private asks(client: number, cut: number): Question {
    const { moves, next, programs } = this
    const request = (before: number, asking: Asking<P>): Question =>
      programs.question(asking.slot, (program, local) => {
        const node = moves.nodes[asking.slot]!
        if (!node.locals.values[local]!.up) return
        for (const move of moves.requestOf(node, local, client, asking)) {
          program.push(begin)
          this.write(program, next.clientsAt + client, before, asking.client)
          this.finish(program, cut, asking.slot, local, move)
        }
      })
    return programs.question(next.clientsAt + client, (program, before) => {
      for (const asking of moves.asksOf(client, before)) program.push(ask, request(before, asking))
    })
  }

  private node(program: Program, conditions: number, slot: number, local: number): void {
    const { moves, next } = this
    const { faults } = moves.model
    const { cut, used } = next.conditions.values[conditions]!
    const node = moves.nodes[slot]!
    const { up } = node.locals.values[local]!
    const mayStayDown = !up && fairnessOf(moves.model).restarts === "none"
    const take = (made: ReadonlyArray<Move>, after: number): void => {
      for (const move of made) {
        if (mayStayDown) this.beginFault(program)
        else program.push(begin)
        this.write(program, next.conditionsAt, conditions, after)
        this.finish(program, cut, slot, local, move)
      }
    }
    if (!up) {
      if (used.restarts < faults.restarts) take(moves.restartOf(node, local), next.afterFault(conditions, "restarts"))
      return
    }
    for (const { budget, moves: made } of moves.timersOf(node, local)) {
      const after = budget === none ? conditions : next.afterTimer(conditions, budget)
      if (after !== none) take(made, after)
    }
    if (node.stepping.isDelayed) { for (const flush of moves.flushesOf(node, local)) take(flush.moves, conditions) }
    if (used.crashes >= faults.crashes) return
    for (const down of moves.crashOf(node, local)) {
      this.beginFault(program)
      this.spend(program, conditions, "crashes")
      this.write(program, slot, local, down)
      for (const word of this.crashes[slot] ??= this.crash(slot)) program.push(word)
      program.push(this.endOf(slot, local, down))
    }
  }

  /** What the crash of a node does to the clients and the network. */
  private crash(slot: number): Program {
    const { moves, next, programs } = this
    const program = moves.clients.flatMap((_, client) => [
      ask,
      programs.question(next.clientsAt + client, (inner, before) => {
        const lost = moves.lostOf(client, before, moves.nodes[slot]!.id)
        if (lost === undefined) return
        this.tell(inner, lost.hook)
        this.write(inner, next.clientsAt + client, before, lost.client)
      })
    ])
    this.keep(program, (envelope) => !(moves.isOwn[envelope]! && moves.receivers[envelope] === slot))
    return program
  }

  private world(program: Program, conditions: number): void {
    const { moves: { model: { faults, partitions } }, next } = this
    const now = next.conditions.values[conditions]!
    const change = (cut: number, kind: Fault): void => {
      const after = next.afterFault(next.conditions.intern({ ...now, cut }), kind)
      if (kind === "heals" && fairnessOf(this.moves.model).heals !== "none") program.push(begin)
      else this.beginFault(program)
      this.write(program, next.conditionsAt, conditions, after)
      if (cut !== none && partitions.blocked !== "delay") {
        this.keep(program, (envelope) => !next.isBlocked(cut, envelope))
      }
      program.push(end)
    }
    if (now.cut !== none && now.used.heals < faults.heals) change(none, "heals")
    if (now.cut !== none || now.used.partitions >= faults.partitions) return
    for (const cut of partitions.cuts.keys()) change(cut, "partitions")
  }

  // ---- their effects

  private beginFault(program: Program): void {
    if (this.judgesEnds) program.push(fault)
    program.push(begin)
  }

  /** Applies the outcome of an event to a node, and reports the edge. */
  private finish(program: Program, cut: number, slot: number, before: number, move: Move): void {
    const { moves, next, programs } = this
    if (move.waiver?.isOptional === true) handOver("see whether an optional step has left its state")
    this.write(program, slot, before, move.local)
    this.tell(program, move.hook)
    for (const envelope of move.sends) {
      if (moves.model.partitions.blocked !== "delay" && next.isBlocked(cut, envelope)) continue
      const copies = mostCopies(moves.model, moves.isOwn[envelope]!)
      if (!this.isOrdered) programs.insert(program, next.envelopeKeys, envelope, copies)
      else if (moves.receivers[envelope] !== none) program.push(ask, this.appends[envelope] ??= this.append(envelope))
    }
    for (const answer of move.replies) {
      if (moves.clientOf(answer) < moves.clients.length) program.push(ask, this.replies[answer] ??= this.reply(answer))
    }
    program.push(this.endOf(slot, before, move.local))
  }

  private endOf(slot: number, before: number, after: number): number {
    const { moves } = this
    return before === after || !this.next.hasBoundary || moves.isInside(slot, after) ? end : beyond
  }

  private tell(program: Program, hook: number): void {
    if (hook !== 0) program.push(ask, this.hooks[hook] ??= this.story(hook))
  }

  private story(hook: number): Question {
    return this.change(this.next.historyAt, (history) => this.moves.stories.after(history, hook))
  }

  private append(envelope: number): Question {
    return this.change(this.channelOf(envelope), (queue) => this.next.channels.append(queue, envelope))
  }

  private reply(answer: number): Question {
    const client = this.moves.clientOf(answer)
    const slot = this.next.clientsAt + client
    return this.programs.question(slot, (program, before) => {
      const answered = this.moves.answerOf(client, before, answer)
      if (answered === undefined) return
      this.tell(program, answered.hook)
      this.write(program, slot, before, answered.client)
    })
  }

  /** Takes a message from the network. */
  private take(program: Program, envelope: number): void {
    const { next } = this
    if (!this.isOrdered) return this.programs.remove(program, next.envelopeKeys, envelope, 1)
    const slot = this.channelOf(envelope)
    program.push(ask, this.shifts[slot] ??= this.change(slot, (queue) => next.channels.shift(queue).rest))
  }

  /** Removes the messages that `isKept` rejects. No instruction before it may change the network. */
  private keep(program: Program, isKept: (envelope: number) => boolean): void {
    const { next: { channels, envelopeKeys, head }, programs } = this
    const filter = (inner: Program, part: number): void => {
      if (this.isOrdered) {
        const { envelope } = channels.shift(part)
        if (envelope !== none) this.write(inner, this.channelOf(envelope), part, channels.filter(part, isKept))
      } else if (!isKept(part)) programs.remove(inner, envelopeKeys, part, maxParts)
    }
    program.push(each, programs.question(head, filter))
  }

  private spend(program: Program, conditions: number, kind: Fault): void {
    this.write(program, this.next.conditionsAt, conditions, this.next.afterFault(conditions, kind))
  }

  /** Returns a question that replaces a part. */
  private change(slot: number, to: (component: number) => number): Question {
    return this.programs.question(slot, (program, before) => this.write(program, slot, before, to(before)))
  }

  private write(program: Program, slot: number, before: number, after: number): void {
    this.programs.write(program, slot, this.next.keys[slot]!, before, after)
  }

  /** Returns the index of the queue of a message. */
  private channelOf(envelope: number): number {
    return this.next.head + this.next.channels.channelOf(envelope)
  }
}
