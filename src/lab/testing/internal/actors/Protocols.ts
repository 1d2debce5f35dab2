/**
 * Tells what the protocols of the user do on a `ProtocolNode`: each step with its input, its change of state and its
 * effects, and the requests from outside. The actor that runs a protocol stays hidden. `hooks.ts` calls it.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import type { Outbox, Protocol, RequestId, Vocabulary } from "../../../../core/Protocol.js"
import { Recorder } from "../../../../core/Recorder.js"
import type { Question } from "../../../../node/internal/Incarnation.js"
import type { NodeOptions } from "../../../../node/internal/NodeOptions.js"
import type { Arrow, Mark } from "../../../story/marks.js"
import { atMost, plain, show } from "../../../story/values.js"
import { isOwnProtocol } from "./frames.js"
import type { Narrator } from "./Narrator.js"
import { changesOf, errorOf, maxDetails, messageOf, on, type Place } from "./words.js"

/** A message between two nodes of a protocol. */
export interface Letter {
  readonly channel: string
  readonly from: string
  readonly to: string
  readonly text: string
  /** The step that has sent it. */
  readonly origin: Mark
}

/** One lifetime of a protocol on a node. */
interface Life {
  readonly node: string
  readonly channel: string
  readonly place: Place
  /** The messages that it has sent and the network of `Nodes` has not taken, and those that wait for its handler. */
  readonly outgoing: Array<Letter>
  readonly incoming: Array<Letter>
  readonly requests: Map<RequestId, Call>
}

interface Call {
  readonly text: string
  readonly origin: Mark
  readonly fiber: AnyFiber | undefined
  answer?: Mark
}

/** What a step handles. */
interface Input {
  readonly text: string
  readonly kind: Mark["kind"]
  readonly sender?: string | undefined
  readonly arrow?: Arrow | undefined
  readonly call?: Call | undefined
}

/** The most messages and requests of one lifetime that it follows at once. */
const maxOpen = 1_000

export class Protocols {
  /** The latest lifetimes, by their channel and machine, and by the options of their `ProtocolNode`. */
  private readonly lives = new Map<string, Life>()
  private readonly latest = new WeakMap<object, Life>()
  private readonly calls = new WeakMap<Question<Vocabulary>, Call>()
  /** The request that a driver is about to handle. */
  private asked: Call | undefined

  constructor(private readonly observer: Narrator, private readonly machine: () => string | undefined) {}

  /** Called for each lifetime. Returns a protocol that does the same, and tells its steps. */
  watch<P extends Vocabulary>(options: NodeOptions<P>): Protocol<P> {
    const { channel = "main", node, protocol } = options
    if (isOwnProtocol(options)) return protocol
    const machine = this.machine() ?? node
    const lane = `${plain(options.channel ?? protocol.name, 100)} on ${plain(machine, 60)}`
    const place: Place = { lane, node: plain(machine, 60), role: "actor" }
    const life: Life = { node, channel, place, outgoing: [], incoming: [], requests: new Map() }
    const isRestart = this.lives.has(keyOf(channel, machine))
    this.lives.set(keyOf(channel, machine), life)
    this.latest.set(options, life)
    this.observer.hasSteps = true

    const { onDurable, onRequest, onTimer } = protocol
    return {
      name: protocol.name,
      ...protocol.durable && { durable: protocol.durable },
      start: (self, durable, out) => {
        const state = this.run(life, "its start", () => protocol.start(self, durable, out))
        const { details, mark } = isRestart
          ? this.observer.note(place, "RESTARTS", { kind: "restart" }, "unusual")
          : this.observer.note(place, "starts", { kind: "restart" })
        details.push(`its state is ${show(state)}`)
        for (const effect of this.effectsOf(life, out, mark, undefined)) details.push(effect)
        return state
      },
      onMessage: (state, from, message, out) =>
        this.step(
          life,
          this.take(life, from, message),
          state,
          out,
          () => protocol.onMessage(state, from, message, out)
        ),
      ...onRequest && {
        onRequest: (state, id, request, out) =>
          this.step(
            life,
            this.accept(life, id, request),
            state,
            out,
            () => onRequest.call(protocol, state, id, request, out)
          )
      },
      ...onTimer && {
        onTimer: (state, timer, out) => {
          const input: Input = { text: `the timer ${show(timer)}`, kind: "timer" }
          return this.step(life, input, state, out, () => onTimer.call(protocol, state, timer, out))
        }
      },
      ...onDurable && {
        onDurable: (state, durable, out) => {
          const input: Input = { text: "the end of a write", kind: "durable" }
          return this.step(life, input, state, out, () => onDurable.call(protocol, state, durable, out))
        }
      }
    }
  }

  // ---- requests

  /** Called in the fiber of the caller. */
  onQuestion(options: NodeOptions<Vocabulary>, question: Question<Vocabulary>): void {
    const life = this.latest.get(options)
    if (life === undefined) return
    const caller = this.observer.caller()
    const text = show(question.request)
    const call = { request: plain(text.split(" {")[0]!, 40) }
    const words = `${on(caller)}asks ${life.place.lane} for ${text}`
    const { mark } = this.observer.note(caller, words, { kind: "request", call })
    this.calls.set(question, { text, origin: mark, fiber: Fiber.getCurrent() })
  }

  /** Called before the driver gets a request. */
  onAsk(question: Question<Vocabulary>): void {
    this.asked = this.calls.get(question)
  }

  /** Called when a request ends. `reply` is undefined if it is lost. */
  onAnswer(question: Question<Vocabulary>, reply: unknown): void {
    const call = this.calls.get(question)
    if (call === undefined) return
    this.calls.delete(question)
    const { answer, fiber, origin, text } = call
    if (fiber !== undefined && isInterruption(fiber.pollUnsafe())) {
      this.observer.note(
        origin,
        `NEVER GETS the answer to ${text}: it has stopped waiting`,
        { kind: "drop" },
        "unusual"
      )
      return
    }

    const result = reply === undefined ? "RequestLost" : show(reply)
    const { mark } = reply === undefined
      ? this.observer.note(origin, `gets an error for ${text}: ${result}`, { kind: "drop" }, "unusual")
      : this.observer.note(origin, `gets ${result} for ${text}`, {
        kind: "ignore",
        arrow: answer && arrowOf(answer, "")
      })
    origin.call!.end = { id: mark.id, reply: result } // `onQuestion` has set it
  }

  private accept({ requests }: Life, id: RequestId, request: unknown): Input {
    const call = this.asked
    this.asked = undefined
    if (call !== undefined) requests.set(id, call)
    if (requests.size > maxOpen) requests.delete(requests.keys().next().value!)
    const origin = call?.origin
    return { text: show(request), kind: "deliver", sender: origin?.lane, arrow: origin && arrowOf(origin, ""), call }
  }

  // ---- messages

  /** Called when the network of `Nodes` takes a frame. `from` and `to` are machines, so a twin has primes. */
  depart(from: string, to: string, channel: string, frame: unknown): Letter | undefined {
    const sender = this.lives.get(keyOf(channel, from))
    const receiver = this.lives.get(keyOf(channel, to))?.node ?? to
    const letter = sender && remove(sender.outgoing, sender.node, receiver, show(frame))
    return letter && { ...letter, to }
  }

  onArrival(letter: Letter): void {
    const life = this.lives.get(keyOf(letter.channel, letter.to))
    if (life !== undefined) enqueue(life.incoming, { ...letter, to: life.node })
  }

  onLoss({ channel, from, origin, text, to }: Letter): void {
    const life = this.lives.get(keyOf(channel, to))
    if (life === undefined) return
    const arrow = { ...arrowOf(origin, text), isLost: true }
    const words = `NEVER GETS ${text} from ${from}: the network loses it`
    this.observer.note(life.place, words, { kind: "drop", arrow }, "unusual")
  }

  /** A message to the node itself, or on another network than that of `Nodes`, is still with its sender. */
  private take(life: Life, from: string, message: unknown): Input {
    const text = show(message)
    const sender = from === life.node ? life : this.lives.get(keyOf(life.channel, from))
    const letter = remove(life.incoming, from, life.node, text) ?? remove(sender?.outgoing ?? [], from, life.node, text)
    const arrow = letter && arrowOf(letter.origin, text)
    return { text, kind: "deliver", sender: from === life.node ? "itself" : from, arrow }
  }

  // ---- steps

  private step<P extends Vocabulary, A>(life: Life, input: Input, state: unknown, out: Outbox<P>, handle: () => A): A {
    const { observer } = this
    const { arrow, call, kind, sender, text } = input
    const begin = () =>
      observer.note(life.place, `handles ${text}${sender === undefined ? "" : ` from ${sender}`}`, { kind, arrow })
    // the end of a write is told only if it has a consequence
    const begun = kind === "durable" ? undefined : begin()
    const before = observer.snapshotOf(state)
    const next = this.run(life, text, handle)
    const changes = changesOf(before, observer.snapshotOf(next === undefined ? state : next))
    if (begun === undefined && changes.length === 0 && out instanceof Recorder && out.isEmpty) return next

    const { details, mark } = begun ?? begin()
    mark.changes = changes
    for (const effect of this.effectsOf(life, out, mark, call)) details.push(effect)
    return next
  }

  private run<A>({ place }: Life, input: string, handle: () => A): A {
    try {
      return handle()
    } catch (defect) {
      const cause = Cause.die(defect)
      this.observer.hasCrashes = true
      const look = { kind: "crash", error: messageOf(cause) } as const
      this.observer.note(place, `CRASHES in ${input}: ${errorOf(cause)}`, look, "unusual")
      throw defect
    }
  }

  /** Puts the effects of a step into words, and begins to follow its messages and answers. */
  private effectsOf<P extends Vocabulary>(life: Life, out: Outbox<P>, mark: Mark, current: Call | undefined) {
    const { effects, records } = out as Recorder<P> // the driver has no other outbox
    const words = records.map((record) => `persists ${show(record)}`)
    let lastSent: string | undefined
    for (const effect of effects) {
      const sent = effect._tag === "Send" ? show(effect.message) : undefined
      if (effect._tag === "Send" && sent !== undefined) {
        enqueue(life.outgoing, { channel: life.channel, from: life.node, to: effect.to, text: sent, origin: mark })
        words.push(sent === lastSent ? `${words.pop()}, ${effect.to}` : `sends ${sent} to ${effect.to}`)
      } else if (effect._tag === "Reply") {
        const call = life.requests.get(effect.id)
        life.requests.delete(effect.id)
        if (call !== undefined) call.answer = mark
        const request = call === undefined || call === current ? "" : `${call.text} of ${call.origin.lane} with `
        words.push(`answers ${request}${show(effect.reply)}`)
      } else if (effect._tag === "Emit") words.push(`emits ${show(effect.event)}`)
      else if (effect._tag !== "Send") {
        words.push(`${effect._tag === "SetTimer" ? "sets" : "cancels"} the timer ${show(effect.timer)}`)
      }
      lastSent = sent
    }
    return atMost(words, maxDetails, "effects", (text) => text)
  }
}

const keyOf = (channel: string, machine: string): string => JSON.stringify([channel, machine])

const arrowOf = ({ id, lane }: Mark, content: string): Arrow => ({ from: lane, origin: id, content })

/** The loser of a race may succeed with the Exit of its interruption. */
const isInterruption = (end: unknown): boolean =>
  Exit.isExit(end) && (Exit.isSuccess(end) ? isInterruption(end.value) : Exit.hasInterrupts(end))

const enqueue = (letters: Array<Letter>, letter: Letter): void => {
  if (letters.push(letter) > maxOpen) letters.shift()
}

/** Removes the oldest of the equal messages. */
const remove = (letters: Array<Letter>, from: string, to: string, text: string): Letter | undefined => {
  const index = letters.findIndex((letter) => letter.from === from && letter.to === to && letter.text === text)
  return index < 0 ? undefined : letters.splice(index, 1)[0]
}
