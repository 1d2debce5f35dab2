/**
 * Writes what the plain actors of one run do into its chronicle: each message that they handle, with its sender, the
 * change of state and the answer; their crashes and restarts; and the calls from outside. `hooks.ts` calls it.
 *
 * A step is one note. If its handler waits while something else happens, it continues in another note.
 */
import * as Cause from "effect/Cause"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { ActorTerminated, AskTimeout } from "../../../../actor/ActorError.js"
import type { DeadLetterReason } from "../../../../actor/DeadLetters.js"
import type { Address } from "../../../../actor/DeathWatch.js"
import { ownerOf } from "../../../../actor/internal/actorFiber.js"
import type { Cell, System } from "../../../../actor/internal/Cell.js"
import { Declared } from "../../../../actor/internal/DeclaredFailures.js"
import { Ask, Note } from "../../../../actor/internal/Envelope.js"
import { type AnyFiber, RemoteAsker } from "../../../../actor/internal/fiber.js"
import { textOf } from "../../../../actor/internal/remote/addressCodec.js"
import { Refusal } from "../../../../actor/internal/remote/Arrivals.js"
import type { Frame, Payload } from "../../../../actor/internal/remote/frames.js"
import type { Link } from "../../../../actor/internal/remote/Link.js"
import type { Written } from "../../../../actor/internal/remote/messageCodec.js"
import { RemoteRef } from "../../../../actor/internal/remote/RemoteRef.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { Crash } from "../../../../node/internal/Incarnation.js"
import { VirtualRef } from "../../../../virtual/internal/VirtualRef.js"
import type { Chronicle } from "../../../story/Chronicle.js"
import type { Arrow, Mark, PlainNote } from "../../../story/marks.js"
import { plain, show, type Snapshot, snapshotOf } from "../../../story/values.js"
import { Callers } from "./Callers.js"
import type { Line, Look, Narrator, Rank } from "./Narrator.js"
import { type Cargo, Post, type Send } from "./Post.js"
import { Protocols } from "./Protocols.js"
import {
  answerOf,
  changesOf,
  errorOf,
  isVirtual,
  losses,
  maxDetails,
  messageOf,
  on,
  type Place,
  placeOf,
  type Receiver
} from "./words.js"

interface Actor {
  readonly cell: Cell
  readonly place: Place
  /** Whether Synod has started it for itself. The values of such an actor are not shown. */
  readonly isInternal: boolean
  step?: Step | undefined
  /** Its last line. It can add to it as long as no time passes and nobody else acts. */
  latest?: { readonly line: Line; readonly time: number; events: number } | undefined
  /** The asks that it has begun to handle, and has not answered or forwarded. */
  readonly owed: Map<Ask, Send | undefined>
  /** The details of its restart, until its `initial` has returned a state. */
  restart?: Array<string> | undefined
  lastCrash?: Cause.Cause<unknown> | undefined
}

/** A handler that has begun. */
interface Step {
  readonly message: Tagged
  readonly text: string
  readonly send: Send | undefined
  readonly before: Snapshot | undefined
}

/** What the details of a note may weigh in the chronicle. */
const bytes = 500

/** The most parts of a state that are compared. After `maxParts` in one run it is fewer, so that a long run ends. */
const stateParts = { usual: 5_000, late: 200 }
const maxParts = 2_000_000

/** The most names of actors, and the most open asks of one actor, that it remembers. */
const maxRemembered = 20_000

export class Observer implements Narrator {
  /** Whether anything was sent to an actor of the user. */
  hasSteps = false
  /** Whether the story has a crash, so that it needs no line of the log about one. */
  hasCrashes = false
  readonly protocols = new Protocols(this, () => this.here().node)
  readonly post = new Post()
  /** The channels of protocols. Their frames are Synod's own, or are told with their steps. */
  readonly channels = new Set<string>()
  private readonly actors = new WeakMap<object, Actor>()
  private readonly callers = new Callers()
  /** The lanes of the actors that have handled a message. */
  private readonly lanes = new Set<string>()
  private readonly busy = new Set<Actor>()
  /** The calls that have no result yet. */
  private readonly calls = new Map<Ask, Send>()
  /** The actor whose code is on the stack. Effect may run another fiber on top of it. */
  private running: { readonly actor: Actor; readonly fiber: AnyFiber | undefined } | undefined
  /** Counts the notes, and all else that the story tells. */
  private events = 0
  private parts = 0

  constructor(
    private readonly chronicle: Chronicle,
    private readonly here: () => { readonly time: number; readonly node: string | undefined },
    private readonly options: { readonly internals: boolean }
  ) {}

  // ---- lives

  /** Returns whether the actor is to be observed. */
  onSpawn(cell: Cell): boolean {
    const isProtocol = cell.definition.messages.includes(Crash)
    if (isProtocol) this.channels.add(decodeURIComponent(cell.name.split(":").at(-2)!))
    const isInternal = isProtocol || cell.definition.messages.length === 0
    if (isInternal && !this.options.internals) return false
    this.actors.set(cell, { cell, place: placeOf(cell), isInternal, owed: new Map() })
    return true
  }

  knows(cell: Cell): boolean {
    return this.actors.has(cell)
  }

  /** Runs `initial`. It returns an Effect if the state comes later. */
  start<A>(cell: Cell, initial: () => A | undefined): A | undefined {
    const actor = this.actors.get(cell)
    if (actor === undefined) return initial()
    if (cell.instance > 1 || this.lanes.has(actor.place.lane)) {
      const text = cell.instance > 1 ? "RESTARTS" : "starts anew"
      actor.lastCrash = undefined
      actor.restart = this.lineOf(actor, text, { kind: "restart" }, "unusual").details
    }
    const rest = this.run(actor, initial)
    if (rest === undefined) this.showRestart(actor)
    return rest
  }

  private showRestart(actor: Actor): void {
    if (!actor.isInternal) actor.restart?.push(`its state is ${show(actor.cell.state)}`)
    actor.restart = undefined
  }

  /** Called when a handler or `initial` has crashed or is interrupted. The runtime may report one cause twice. */
  onFailure(cell: Cell, cause: Cause.Cause<unknown>): void {
    const actor = this.actors.get(cell)!
    if (Cause.hasInterruptsOnly(cause)) return this.abandonStep(actor, "its handler is interrupted")
    const isTold = actor.step === undefined && actor.lastCrash !== undefined &&
      Cause.squash(actor.lastCrash) === Cause.squash(cause)
    actor.lastCrash = cause
    actor.restart = undefined
    if (isTold) return
    this.hasCrashes = true
    const where = actor.step === undefined ? "outside of a handler" : `in ${actor.step.text}`
    this.endStep(actor)
    this.lineOf(actor, `CRASHES ${where}: ${errorOf(cause)}`, { kind: "crash", error: messageOf(cause) }, "unusual")
    actor.latest = undefined
  }

  onTerminated(cell: Cell): void {
    const actor = this.actors.get(cell)
    if (actor === undefined || cell.system.closing || !this.lanes.has(actor.place.lane)) return
    this.lineOf(actor, "terminates", { kind: "drop" })
  }

  /** Called for anything else that the story tells, such as a fault. */
  onOther(): void {
    this.events++
  }

  onNodeEnd(node: string): void {
    const name = plain(node, 60)
    for (const actor of this.busy) if (actor.place.node === name) this.abandonStep(actor, "its node goes down")
    for (const send of this.post.forget(name)) this.lose(send, `it was on node ${name}`)
  }

  /** Adds a line of the log to the step that has logged it. Returns whether the story has the line. */
  onLog(text: string): boolean {
    // Effect and the actor system both log a crash
    if (this.hasCrashes && /^actor (crashed|failed)\b/.test(text)) return true
    const isUnhandled = text.startsWith("Fiber terminated with an unhandled error")
    if (isUnhandled && [...this.busy].some(({ cell }) => cell.fiber === Fiber.getCurrent())) return true
    const actor = this.present()
    if (actor !== undefined) add(this.continued(actor), `logs: ${text}`)
    return actor !== undefined
  }

  /** Marks what has not ended with the run. */
  conclude(): void {
    for (const send of this.post.open) {
      send.remark("NOT HANDLED before the run ends")
      if (send.origin.unhandled.length < maxDetails) send.origin.unhandled.push(placeOf(send.to).lane)
    }
    for (const [ask, send] of this.calls) if (ask.pending && !this.post.open.has(send)) send.remark("NO ANSWER")
    for (const actor of this.busy) this.abandonStep(actor, "the run ends")
    this.post.open.clear()
    this.calls.clear()
  }

  // ---- steps

  /** Takes an entry from the mailbox. `real` returns an Effect if the handler has not ended. */
  handle<A>(cell: Cell, entry: Tagged, real: () => A | undefined): A | undefined {
    const actor = this.actors.get(cell)!
    const rest = this.run(actor, real)
    if (rest === undefined) this.endStep(actor)
    if (entry instanceof Ask && !entry.isWanted() && !actor.owed.has(entry)) {
      const send = this.post.take(cell, entry.message, ({ ask }) => ask === entry)
      if (send !== undefined) this.lose(send, "its caller has stopped waiting")
    }
    return rest
  }

  onHandler(cell: Cell, message: Tagged): void {
    const actor = this.actors.get(cell)!
    if (!this.isShown(message)) return
    const { current } = cell
    const ask = current instanceof Ask && current.message === message ? current : undefined
    const isNote = current instanceof Note && current.message === message
    const send = isNote ? undefined : this.post.take(cell, message, (one) => one.ask === ask)
    if (ask !== undefined && !actor.owed.has(ask)) this.owe(actor, ask, send)
    if (this.lanes.size < maxRemembered) this.lanes.add(actor.place.lane)
    this.hasSteps ||= !actor.isInternal
    this.showRestart(actor)

    const text = actor.isInternal ? plain(message._tag) : show(message)
    const origin = isNote ? " from its timer, watch or pipe" : originOf(send, actor.place)
    const arrow = send && arrowOf(send)
    this.lineOf(actor, `handles ${text}${origin}`, { kind: isNote ? "timer" : "deliver", arrow })
    actor.step = { message, text, send, before: this.snapshot(actor) }
    this.busy.add(actor)
  }

  /** Takes the result of the Effect of a handler. */
  settle(cell: Cell, value: unknown, real: () => void): void {
    const actor = this.actors.get(cell)!
    const isDropped = value instanceof Declared && !(cell.current instanceof Ask)
    this.run(actor, real)
    this.endStep(actor, isDropped ? `fails with ${show(value.error)}` : undefined)
  }

  private endStep(actor: Actor, remark?: string): void {
    const { cell, step } = actor
    if (step === undefined) return
    const after = this.snapshot(actor)
    const changes = step.before === undefined || after === undefined ? [] : changesOf(step.before, after)
    const stashed = cell.extras?.stash.at(-1)
    const isStashed = (stashed instanceof Ask || stashed instanceof Note ? stashed.message : stashed) === step.message
    if (isStashed && step.send !== undefined) this.post.add(cell, step.message, step.send)
    const ends = [...isStashed ? ["stashes it"] : [], ...remark === undefined ? [] : [remark]]
    if (changes.length + ends.length > 0) {
      const line = this.continued(actor)
      for (const end of ends) line.details.push(end)
      line.mark.changes = changes
    }
    actor.step = undefined
    this.busy.delete(actor)
    actor.latest = undefined
  }

  /** Marks the last line of a step whose handler does not return. */
  private abandonStep(actor: Actor, reason: string): void {
    if (actor.step === undefined) return
    actor.latest = actor.latest && { line: actor.latest.line, time: this.here().time, events: this.events }
    this.endStep(actor, `UNFINISHED: ${reason}`)
  }

  private snapshot({ cell, isInternal }: Actor): Snapshot | undefined {
    return isInternal ? undefined : this.snapshotOf(cell.state)
  }

  snapshotOf(state: unknown): Snapshot {
    const snapshot = snapshotOf(state, this.parts < maxParts ? stateParts.usual : stateParts.late)
    this.parts += snapshot.size
    return snapshot
  }

  // ---- messages

  onOffer(to: Receiver, message: Tagged): Send | undefined {
    const send = this.send(to, message, undefined)
    if (send !== undefined) send.isOffered = true
    return send
  }

  onTell(to: Receiver, message: Tagged): void {
    if (!this.takeOffered(to, message)) this.send(to, message, undefined)
  }

  /** Returns whether the message has been recorded on its way to this call. */
  private takeOffered(to: Receiver, message: Tagged): boolean {
    const offered = this.post.waiting(to, message).findLast(({ isOffered }) => isOffered === true)
    if (offered !== undefined) offered.isOffered = false
    return offered !== undefined
  }

  /** Called when a message for a virtual actor begins to wait for its host. */
  onHold(to: VirtualRef, entry: Tagged): void {
    if (entry instanceof Ask) this.onAsk(to, entry)
    else this.send(to, entry, undefined)
  }

  /** Called when a virtual ref passes a message on, perhaps long after it was sent. A `tell` or an `ask` may follow. */
  onDelivery(ref: VirtualRef, to: Receiver, entry: Tagged): Send | undefined {
    const ask = entry instanceof Ask ? entry : undefined
    const message = ask?.message ?? entry
    const held = this.post.take(ref, message, (one) => one.ask === ask)
    if (held === undefined) return ask === undefined ? this.onOffer(to, message) : undefined
    held.to = to
    held.isOffered = true
    if (to instanceof RemoteRef) delete held.ask
    this.post.add(to, message, held)
    return held
  }

  onAsk(to: Receiver, ask: Ask): void {
    if (this.takeOffered(to, ask.message)) return
    const sender = this.present()
    const send = this.send(to, ask.message, ask)
    // such an asker stands for another node, or for the ask that was forwarded
    if (send === undefined || ask.asker instanceof RemoteAsker) return
    if (this.calls.size < maxRemembered) this.calls.set(ask, send)
    beforeEnd(ask, (exit) => {
      this.calls.delete(ask)
      this.onResult(sender, send, exit)
    })
  }

  /** Records a message that is sent, or the arrival of its copy. */
  private send(to: Receiver, message: Tagged, ask: Ask | undefined): Send | undefined {
    if (!this.isShown(message) || this.actors.get(to)?.isInternal === true) return undefined
    const original = this.post.originalOf(message)
    if (original === "unknown") return undefined
    const send = original === undefined ? this.sendFromHere(to, message, ask) : this.post.passOn(original, to, message)
    if (ask !== undefined && !(to instanceof RemoteRef)) send.ask = ask
    this.post.add(to, message, send)
    return send
  }

  private sendFromHere(to: Receiver, message: Tagged, ask: Ask | undefined): Send {
    this.hasSteps = true
    const actor = this.present()
    const text = show(message)
    const { lane } = placeOf(to)
    if (actor === undefined) {
      const call = ask && { request: plain(message._tag, 40) }
      const words = ask === undefined ? `sends ${text} to ${lane}` : `asks ${lane} for ${text}`
      const place = this.caller()
      const { details, mark } = this.note(place, `${on(place)}${words}`, { kind: "request", call })
      return { message, text, to, origin: mark, asker: undefined, remark: (remark) => details.push(remark) }
    }

    const forwarded = ask?.asker instanceof RemoteAsker
      ? [...actor.owed].find(([one]) => one.message === message && one.isForwarded)
      : undefined
    if (forwarded !== undefined) actor.owed.delete(forwarded[0])
    const first = forwarded?.[1]
    const words = ask === undefined || forwarded !== undefined
      ? `${forwarded === undefined ? "sends" : "forwards"} ${text} to ${lane}`
      : `asks ${lane} for ${text}`
    const line = this.continued(actor)
    const remark = add(line, words)
    return { message, text, to, origin: line.mark, asker: first && (first.asker ?? first.origin.lane), remark, first }
  }

  private owe(actor: Actor, ask: Ask, send: Send | undefined): void {
    actor.owed.set(ask, send)
    if (actor.owed.size > maxRemembered) actor.owed.delete(actor.owed.keys().next().value!)
    beforeEnd(ask, (exit) => {
      actor.owed.delete(ask)
      const isAnswer = exit._tag === "Success" || !isUnanswered(actor.cell.address, exit.cause)
      if (isAnswer && !ask.isForwarded) this.onAnswer(actor, ask, send, exit)
    })
  }

  private onAnswer(actor: Actor, ask: Ask, send: Send | undefined, exit: Exit.Exit<unknown, unknown>): void {
    const result = exit._tag === "Success" ? answerOf(ask.message, exit.value) : `the error ${errorOf(exit.cause)}`
    const asker = send?.asker ?? send?.origin.lane
    const isCurrent = actor.step?.message === ask.message && actor.step.send === send
    const request = `${send?.text ?? show(ask.message)}${asker === undefined ? "" : ` of ${asker}`}`
    const line = this.continued(actor)
    if (result === undefined) add(line, isCurrent ? "answers" : `answers ${request}`)
    else add(line, isCurrent ? `answers ${result}` : `answers ${request} with ${result}`)
    for (let one = send; one !== undefined; one = one.first) one.answer = line.mark
  }

  private onResult(sender: Actor | undefined, send: Send, exit: Exit.Exit<unknown, unknown>): void {
    const { answer, message, origin } = send
    const reply = exit._tag === "Success" ? answerOf(message, exit.value) : "error"
    const text = exit._tag === "Success"
      ? `gets ${reply === undefined ? "the answer to" : `${reply} for`} ${send.text}`
      : `gets an error for ${send.text}: ${errorOf(exit.cause)}`
    // a timeout may come after an answer that is lost or late
    const isAnswered = exit._tag === "Success" || !isUnanswered(send.to.address, exit.cause)
    const arrow = isAnswered && answer !== undefined ? { from: answer.lane, origin: answer.id, content: "" } : undefined
    const line = isAnswered
      ? this.note(origin, text, { kind: "ignore", arrow })
      : this.note(origin, text, { kind: "drop" }, "unusual")
    if (origin.call !== undefined) origin.call.end = { id: line.mark.id, reply: reply ?? "done" }
    if (sender !== undefined) sender.latest = { line, time: this.here().time, events: this.events }
  }

  onDeadLetter(system: System, to: { readonly address: Address }, given: unknown, reason: DeadLetterReason): void {
    const message = given as Tagged // or an encoded one, which has a tag too
    const actor = this.actors.get(to)
    if (reason === "poison" || system.closing || actor?.isInternal === true) return
    if (reason === "answered-twice") {
      if (actor !== undefined) add(this.continued(actor), `answers ${show(message)} AGAIN, which has no effect`)
      return
    }
    const receiver = actor?.cell ?? (to instanceof RemoteRef || to instanceof VirtualRef ? to : undefined)
    const send = receiver && this.post.take(receiver, message, () => true)
    if (send !== undefined) this.lose(send, losses[reason])
  }

  /** Called when a frame arrives for an actor or a session that has ended. */
  onRefusal(frame: Frame | Payload): void {
    for (const send of this.post.cargoOf(frame)) this.lose(send, "the actor or the session with its node has ended")
  }

  /** Called when a node has decoded a message, or has failed to. */
  onDecoded(link: Link, cell: Cell, written: Written, start: number, copy: object): void {
    const send = this.post.arrive(link, cell, written, start, copy)
    if (send !== undefined && copy instanceof Refusal) this.lose(send, losses.undecodable)
  }

  /** Called when the network loses a frame. */
  onLoss({ isAnswer, sends }: Cargo): void {
    for (const send of sends) {
      if (!isAnswer) this.lose(send, "the network loses it")
      else {
        const { answer, origin, text } = send
        const arrow = answer && { from: answer.lane, origin: answer.id, content: "", isLost: true }
        this.note(origin, `NEVER GETS the answer to ${text}: the network loses it`, { kind: "drop", arrow }, "unusual")
      }
    }
  }

  private lose(send: Send, reason: string): void {
    this.post.open.delete(send)
    const place = placeOf(send.to)
    const arrow = { ...arrowOf(send), isLost: true }
    this.note(place, `NEVER GETS ${send.text}${originOf(send, place)}: ${reason}`, { kind: "drop", arrow }, "unusual")
  }

  /** Streams, topics and threads have messages of their own. */
  private isShown({ _tag }: Tagged): boolean {
    return typeof _tag === "string" && !_tag.startsWith("synod/")
  }

  // ---- who runs, and where it is written

  private run<A>(actor: Actor, code: () => A): A {
    const outer = this.running
    this.running = { actor, fiber: Fiber.getCurrent() }
    try {
      return code()
    } finally {
      this.running = outer
    }
  }

  /** Returns the actor whose handler runs now, or a fiber that it has forked. */
  private present(): Actor | undefined {
    const fiber = Fiber.getCurrent()
    if (this.running !== undefined && this.running.fiber === fiber) return this.running.actor
    const cell = fiber && ownerOf(fiber)
    return cell && this.actors.get(cell)
  }

  caller(): Place {
    const { node } = this.here()
    return { lane: this.callers.nameOf(Fiber.getCurrent()), node: node && plain(node, 60), role: "caller" }
  }

  /** Returns the line to which an actor adds what it does now. */
  private continued(actor: Actor): Line {
    const { latest } = actor
    if (latest?.events === this.events && latest.time === this.here().time) return latest.line
    if (actor.step !== undefined && latest?.line.details.length === 0) add(latest.line, "waits")
    const text = actor.step === undefined ? "acts in the background" : `continues with ${actor.step.text}`
    return this.lineOf(actor, text, { kind: "ignore" })
  }

  private lineOf(actor: Actor, text: string, look: Look, rank: Rank = "usual"): Line {
    const line = this.note(actor.place, text, look, rank)
    actor.latest = { line, time: this.here().time, events: this.events }
    return line
  }

  /** Adds a note to the chronicle. `text` continues the name of its lane. */
  note({ lane, node, role }: Place, text: string, look: Look, rank: Rank = "usual"): Line {
    const mark: Mark = { id: ++this.events, lane, node, role, unhandled: [], ...look }
    const deeds: Array<string> = []
    const isUnusual = rank === "unusual"
    const note: PlainNote = { _tag: "Note", time: 0, kind: "call", who: lane, text, deeds, isUnusual, bytes, mark }
    this.chronicle.add(note)
    // a step goes on after a note that it has caused, such as the result of a call
    const latest = this.present()?.latest
    if (latest?.events === this.events - 1) latest.events = this.events
    return { mark, details: deeds }
  }
}

/** Adds a detail to a line, if it has room. Returns a function that adds a remark to that detail. */
const add = ({ details }: Line, text: string): (remark: string) => void => {
  if (details.length === maxDetails) details.push("and more")
  if (details.length > maxDetails) return () => {}
  const index = details.push(plain(text, 300)) - 1
  return (remark) => {
    details[index] += ` (${remark})`
  }
}

const beforeEnd = (ask: Ask, hook: (exit: Exit.Exit<unknown, unknown>) => void): void => {
  const { resume } = ask
  ask.resume = (exit) => {
    hook(exit)
    resume(exit)
  }
}

/** Whether the runtime has ended an ask to this actor. A handler may also fail with the error of an ask of its own. */
const isUnanswered = (asked: Address, cause: Cause.Cause<unknown>): boolean => {
  const error = Cause.squash(cause)
  if (!(error instanceof ActorTerminated || error instanceof AskTimeout)) return false
  return isVirtual(asked) ? error.address.path === asked.path : textOf(error.address) === textOf(asked)
}

const originOf = (send: Send | undefined, { lane }: Place): string => {
  if (send === undefined) return ""
  const sender = send.origin.lane === lane ? "itself" : send.origin.lane
  return send.asker === undefined ? ` from ${sender}` : ` from ${send.asker}, forwarded by ${sender}`
}

const arrowOf = ({ origin, text }: Send): Arrow => ({
  from: origin.lane,
  origin: origin.id,
  content: origin.call === undefined ? text : ""
})
