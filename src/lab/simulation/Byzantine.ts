/**
 * Byzantine nodes, as transformers of protocols. A Byzantine node runs the honest code, and changes the messages that
 * it sends, separately for each receiver.
 *
 * Model: channels are authenticated, so a Byzantine node sends only in its own name. The scenario limits the number of
 * such nodes, and `mostLies` the number of lies of each. Every lie is one choice with the label `byzantine`, and 0 is
 * the truth. So a tape of zeros is an honest run, and shrinking removes the lies one by one.
 *
 * Non-goal: signatures. If a message contains statements that other nodes have signed, its `alter` function must not
 * change them. `lab/model/Adversary` is an exhaustive adversary.
 *
 * Source: Lamport, Shostak, Pease, The Byzantine generals problem (1982).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Vocabulary } from "../../core/Protocol.js"
import type { Leaf } from "./internal/leaves.js"
import { fieldsOf, mapLeaves, similar } from "./internal/leaves.js"

/**
 * The ways in which a Byzantine node can misbehave.
 *
 * - `silent`: it omits a message to one receiver.
 * - `equivocating`: it sends some receivers different messages than the others, and stays consistent for each.
 * - `forging`: it sends a message that honest code would not send at this point, made from messages that it has sent or
 *   received.
 * - `replaying`: it sends an earlier message again.
 * - `delaying`: it sends a message up to 500 ms later.
 * - `corrupt`: it sends a message with invalid values of the right types.
 *
 * @since 0.1.0
 * @category constants
 */
export const behaviours = ["silent", "equivocating", "forging", "replaying", "delaying", "corrupt"] as const

/**
 * @since 0.1.0
 * @category models
 */
export type Behaviour = (typeof behaviours)[number]

/**
 * Chooses a number below `n`. 0 is the benign choice.
 *
 * @since 0.1.0
 * @category models
 */
export type Choose = (n: number, label: string) => number

/**
 * Returns a changed message. Only the parts for which the sender itself is responsible may differ. If messages are
 * signed, it signs the new one in its own name.
 *
 * @since 0.1.0
 * @category models
 */
export type Alter<M> = (message: M, choose: Choose, self: NodeId) => M

/**
 * A message that a Byzantine node has sent although honest code would not, or has withheld.
 *
 * @since 0.8.0
 * @category models
 */
export interface Lie {
  readonly behaviour: Behaviour
  readonly to: NodeId
  readonly message: unknown
  /** The message of the honest code, if the node has changed it. */
  readonly truth?: unknown
}

/** The maximum number of lies of a node between two restarts. */
const mostLies = 200

/** The number of sent and received messages that a Byzantine node remembers. */
const memory = 8

/** The timer of the Byzantine node itself, in addition to those of the honest code. */
const hold = { _tag: "Byzantine" } as const

/** The state of a Byzantine node in addition to the honest state. A restart resets it. */
interface Liar<P extends Vocabulary> {
  readonly inner: P["state"]
  readonly self: NodeContext
  readonly lies: number
  /** The receivers of changed messages, with the choices that changed the first message to each. */
  readonly stories: ReadonlyMap<NodeId, ReadonlyArray<number>>
  readonly said: ReadonlyArray<P["message"]>
  readonly heard: ReadonlyArray<P["message"]>
  readonly held: ReadonlyArray<readonly [to: NodeId, message: P["message"]]>
}

/**
 * Returns the protocol as a Byzantine node runs it. Its lies are chosen by `choose`, or by the outbox if this is
 * undefined, and are passed to `onLie`. The state is not that of the honest protocol, and properties do not apply to it.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import { Byzantine } from "synod/lab"
 *
 * // for the `protocol` of one node in a scenario
 * const twoFaced = <P extends Protocol.Vocabulary>(honest: Protocol.Protocol<P>) =>
 *   Byzantine.lying(honest, new Set(["equivocating"]))
 * ```
 *
 * @since 0.1.0
 * @category combinators
 */
export const lying = <P extends Vocabulary>(
  honest: Protocol<P>,
  habits: ReadonlySet<Behaviour>,
  alter: Alter<P["message"]> = altered,
  choose?: Choose | undefined,
  onLie: (lie: Lie) => void = () => {}
): Protocol<P> => {
  type ProtocolTypes = {
    readonly state: Liar<P>
    readonly message: P["message"]
    readonly timer: P["timer"] | typeof hold
    readonly request: P["request"]
    readonly reply: P["reply"]
    readonly event: P["event"]
    readonly record: P["record"]
    readonly durable: P["durable"]
  }
  const step = (
    liar: Liar<P>,
    out: Outbox<ProtocolTypes>,
    act: (state: P["state"], out: Outbox<P>) => P["state"]
  ): Liar<P> => {
    const draw: Choose = choose ?? ((n, label) => out.choose(n, label))
    // it sets only timers that `out` knows
    const tongue = new Tongue<P>(liar, habits, alter, draw, onLie, out as unknown as Outbox<P>)
    const inner = act(liar.inner, tongue)
    tongue.volunteer()
    if (tongue.held.length > 0 && liar.held.length === 0) out.setTimer(hold, 1, 500)
    return { ...liar, inner, lies: tongue.lies, stories: tongue.stories, said: tongue.said, held: tongue.held }
  }
  const { onDurable, onRequest, onTimer } = honest
  const liar: Protocol<ProtocolTypes> = {
    name: `lying ${honest.name}`,
    ...(honest.durable === undefined ? {} : { durable: { empty: honest.durable.empty, fold: honest.durable.fold } }),
    start: (self, durable, out) => {
      const unborn: Liar<P> = { inner: undefined, self, lies: 0, stories: new Map(), said: [], heard: [], held: [] }
      return step(unborn, out, (_, own) => honest.start(self, durable, own))
    },
    onMessage: (state, from, message, out) => {
      const heard = [...state.heard, message].slice(-memory)
      return step({ ...state, heard }, out, (inner, own) => honest.onMessage(inner, from, message, own))
    },
    onTimer: (state, timer, out) => {
      if (timer !== hold) {
        return onTimer === undefined
          ? state
          : step(state, out, (inner, own) => onTimer(inner, timer, own))
      }
      for (const [to, message] of state.held) out.send(to, message)
      return { ...state, held: [] }
    },
    ...(onRequest === undefined ? {} : {
      onRequest: (state, id, request, out) => step(state, out, (inner, own) => onRequest(inner, id, request, own))
    }),
    ...(onDurable === undefined ? {} : {
      onDurable: (state, durable, out) => step(state, out, (inner, own) => onDurable(inner, durable, own))
    })
  }
  // drivers do not look into its states and timers; its messages, records and requests are those of P
  return liar as unknown as Protocol<P>
}

/** The outbox of the honest code inside a Byzantine node. */
class Tongue<P extends Vocabulary> implements Outbox<P> {
  readonly now: Outbox<P>["now"]
  lies: number
  stories: Liar<P>["stories"]
  said: ReadonlyArray<P["message"]>
  held: ReadonlyArray<readonly [to: NodeId, message: P["message"]]>

  constructor(
    private readonly liar: Liar<P>,
    private readonly habits: ReadonlySet<Behaviour>,
    private readonly alter: Alter<P["message"]>,
    private readonly draw: Choose,
    private readonly onLie: (lie: Lie) => void,
    private readonly out: Outbox<P>
  ) {
    this.lies = liar.lies
    this.stories = liar.stories
    this.said = liar.said
    this.held = liar.held
    this.now = {
      send: (to, message) => this.say(to, message, (original) => out.now.send(to, original)),
      reply: (id, reply) => out.now.reply(id, reply),
      emit: (event) => out.now.emit(event)
    }
  }

  send(to: NodeId, message: P["message"]): void {
    this.say(to, message, (original) => this.out.send(to, original))
  }

  persist(record: P["record"]): void {
    this.out.persist(record)
  }

  setTimer(timer: P["timer"], min: number, max?: number): void {
    this.out.setTimer(timer, min, max)
  }

  cancelTimer(timer: P["timer"]): void {
    this.out.cancelTimer(timer)
  }

  reply(id: Parameters<Outbox<P>["reply"]>[0], reply: P["reply"]): void {
    this.out.reply(id, reply)
  }

  emit(event: P["event"]): void {
    this.out.emit(event)
  }

  choose(n: number, label: string): number {
    return this.out.choose(n, label)
  }

  /** Sends additional messages after an honest step. */
  volunteer(): void {
    const { alter, draw, liar: { heard, self }, out } = this
    const others = self.nodes.filter((id) => id !== self.id)
    const known = [...this.said, ...heard]
    if (others.length === 0 || known.length === 0) return
    const one = <A>(items: ReadonlyArray<A>, label: string): A => items[draw(items.length, label)]!
    const tell = (behaviour: Behaviour, to: NodeId, message: P["message"]): void => {
      this.onLie({ behaviour, to, message })
      out.send(to, message)
    }
    if (this.said.length > 0 && this.lie("replaying")) tell("replaying", one(others, "to"), one(this.said, "again"))
    if (this.lie("forging")) tell("forging", one(others, "to"), alter(one(known, "of"), draw, self.id))
  }

  private say(to: NodeId, message: P["message"], send: (message: P["message"]) => void): void {
    if (to === this.liar.self.id) return send(message)
    this.said = [...this.said, message].slice(-memory)
    if (this.lie("silent")) return this.onLie({ behaviour: "silent", to, message })
    const original = this.story(to, message)
    const sent = this.lie("corrupt") ? spoilt(original, this.draw) : original
    if (sent !== message) {
      this.onLie({ behaviour: sent === original ? "equivocating" : "corrupt", to, message: sent, truth: message })
    }
    if (!this.lie("delaying")) return send(sent)
    this.onLie({ behaviour: "delaying", to, message: sent })
    this.held = [...this.held, [to, sent]]
  }

  /** Returns the message for this receiver, changed if the node equivocates. */
  private story(to: NodeId, message: P["message"]): P["message"] {
    const self = this.liar.self.id
    const told = this.stories.get(to)
    if (told !== undefined) {
      let next = 0
      return this.alter(message, (n) => (told[next++] ?? 0) % n, self)
    }
    if (!this.lie("equivocating")) return message
    const drawn: Array<number> = []
    const original = this.alter(message, (n, label) => {
      const value = this.draw(n, label)
      drawn.push(value)
      return value
    }, self)
    this.stories = new Map(this.stories).set(to, drawn)
    return original
  }

  private lie(habit: Behaviour): boolean {
    if (!this.habits.has(habit) || this.lies >= mostLies || this.draw(2, "byzantine") === 0) return false
    this.lies++
    return true
  }
}

/**
 * Returns the message with a small change to one of its numbers, booleans or strings, except tags. A message without
 * any of them is returned unchanged.
 *
 * @since 0.1.0
 * @category combinators
 */
export const altered: Alter<unknown> = (message, choose) => edit(message, choose, (leaf) => similar(leaf, choose))

/**
 * Returns the message with one value replaced by an extreme value of its type, such as a very large number or an empty
 * string.
 */
const spoilt = (message: unknown, choose: Choose): unknown =>
  edit(message, choose, (leaf) =>
    typeof leaf === "number"
      ? [0, -1, Number.MAX_SAFE_INTEGER][choose(3, "change")]!
      : typeof leaf === "boolean"
      ? !leaf
      : "")

const edit = (message: unknown, choose: Choose, change: (leaf: Leaf) => Leaf): unknown => {
  const count = fieldsOf(message).length
  if (count === 0) return message
  const chosen = choose(count, "leaf")
  let index = 0
  return mapLeaves(message, ({ leaf }) => index++ === chosen ? change(leaf) : leaf)
}
