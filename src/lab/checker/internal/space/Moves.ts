/**
 * Computes what events do to nodes and clients, and caches it. A handler runs once for each pair of local state and
 * event. After that, only integers are used.
 */
import { encode } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId, Vocabulary } from "../../../../core/Protocol.js"
import { requestId } from "../../../../core/Protocol.js"
import { unmarked } from "../../../model/internal/Flight.js"
import { envelopeOf } from "../../../model/internal/Follow.js"
import { type Losses, lossesOf } from "../../../model/internal/Losses.js"
import { mostPermuted } from "../../../model/internal/orders.js"
import { asksProgress } from "../../../model/internal/progress.js"
import type { Outcome, Stepping } from "../../../model/internal/Steps.js"
import * as Steps from "../../../model/internal/Steps.js"
import * as TimerBudget from "../../../model/internal/TimerBudget.js"
import type { Envelope, Local, SystemModel } from "../../../model/SystemModel.js"
import type { Ask, ClientLocal } from "../../../model/Workload.js"
import { Refusal } from "../Refusal.js"
import { PairTable } from "../tables/PairTable.js"
import type { Audit, Part, Site } from "./Audit.js"
import { rehearse } from "./DeclaredReads.js"
import { checked, withGuardedContext } from "./handlers.js"
import type { Note } from "./Histories.js"
import { Stories } from "./Histories.js"
import { assertUnchanged, Interner, SlotKeys } from "./Interner.js"
import { timerClass, type Waiver, waiverOf } from "./Labels.js"
import { refuseResult, shown, truthOf } from "./ModelError.js"
import type { Purity } from "./Purity.js"
import { Rounding } from "./Rounding.js"
import { boundsWrites, hasFewWrites } from "./writes.js"

/** One outcome of an event at a node. */
export interface Move {
  readonly local: number
  /** The index of the outcome among the combinations of the handler's choices. */
  readonly outcome: number
  readonly sends: ReadonlyArray<number>
  readonly replies: ReadonlyArray<number>
  /** The notes for the history. */
  readonly hook: number
  /** Whether the node only consumes a message. */
  readonly isIgnored: boolean
  /** Only in models with claims about progress. */
  readonly waiver: Waiver | undefined
}

/** The events of one kind in a local state, with their outcomes. */
type Choices<A> = ReadonlyArray<A & { readonly moves: ReadonlyArray<Move> }>

/** The cached results of one node, by local state. */
export interface NodeMemo<P extends Vocabulary> {
  readonly id: NodeId
  readonly slot: number
  readonly stepping: Stepping<P>
  readonly locals: Interner<Local<P>>
  readonly keys: SlotKeys
  readonly deliveries: PairTable
  /** The pairs of a state and a message that the node can ignore, if that can be a step. */
  readonly ignored: PairTable
  readonly requests: PairTable
  readonly timers: Array<Choices<TimerOf> | undefined>
  readonly flushes: Array<Choices<{ readonly frames: number }> | undefined>
  readonly crashed: Array<ReadonlyArray<number> | undefined>
  readonly restarted: Array<ReadonlyArray<Move> | undefined>
  readonly isIdle: Array<boolean | undefined>
  readonly isInside: Array<boolean | undefined>
}

interface TimerOf {
  readonly timer: unknown
  /** The budget that counts this timer, or `none`. Timers of 0 ms are not counted. */
  readonly budget: number
  /** After GST: whether the timer may fire yet. */
  readonly isRipe: boolean
  /** Whether the timer can fire without any effect. */
  readonly mayIdle: boolean
}

/** The cached results of one client, by its state. */
interface ClientMemo<P extends Vocabulary> {
  readonly locals: Interner<ClientLocal<P>>
  readonly keys: SlotKeys
  readonly asks: Array<ReadonlyArray<Asking<P>> | undefined>
  readonly answers: PairTable
  readonly lost: Array<Answered | undefined>
  /** The numbers of the requests that got a reply, from 1. */
  readonly answered: Set<number>
}

/** A request of a client: the client's state after it, and what identifies the request to the node. */
export interface Asking<P extends Vocabulary> {
  readonly ask: Ask<P>
  readonly slot: number
  readonly question: number
  readonly client: number
}

/** A client's state after a reply, and the notes for the history. */
interface Answered {
  readonly client: number
  readonly hook: number
}

/** A reply of a node, and the state in which it was given. */
interface Answer<P extends Vocabulary> {
  readonly id: RequestId
  readonly reply: P["reply"]
  readonly state: P["state"]
}

/** The functions of the model. The arguments are the node or client, its state, and the input. */
interface Sites<P extends Vocabulary> {
  readonly deliver: Site<ReadonlyArray<Move>>
  readonly request: Site<ReadonlyArray<Move>>
  readonly fire: Site<Choices<TimerOf>>
  readonly flush: Site<Choices<{ readonly frames: number }>>
  readonly start: Site<ReadonlyArray<Move>>
  readonly crash: Site<ReadonlyArray<number>>
  readonly isInside: Site<boolean>
  readonly asks: Site<ReadonlyArray<Asking<P>>>
  readonly answer: Site<Answered>
  readonly lose: Site<Answered>
}

const partOf = (store: Interner<unknown> | undefined, component: number | undefined): ReadonlyArray<Part> =>
  store === undefined ? [] : [[store, component!]]

/** Stands for no component or no position. */
export const none = -1

/** The result of a delivery that is not a step. */
const noMoves: ReadonlyArray<Move> = []

export class Moves<P extends Vocabulary, H> {
  readonly nodes: ReadonlyArray<NodeMemo<P>>
  /** The index of each node. */
  readonly index = new Map<NodeId, number>()
  readonly envelopes: Interner<Envelope<P["message"]>>
  /** By envelope: the index of the receiver, or `none`. */
  readonly receivers: Array<number> = []
  /** By envelope: the index of the sender. */
  readonly senders: Array<number> = []
  /** By envelope: the same one with `mayBeLost`, if a crash has marked it in some state. */
  readonly marked: Array<number | undefined> = []
  readonly losses: Losses
  readonly asksProgress: boolean
  readonly boundsWrites: boolean
  /** Only under partial synchrony. */
  readonly rounding: Rounding | undefined
  /** By envelope: whether a node sent it to itself. */
  readonly isOwn: Array<boolean> = []
  /** Whether any node has sent a message to itself. */
  hasOwn = false
  /** Whether a message has stayed in the network, although its receiver would have consumed it. */
  keepsIgnored = false
  /** The receivers of messages and requests that are not nodes of the model. */
  readonly strangers = new Set<NodeId>()
  readonly clients: ReadonlyArray<ClientMemo<P>>
  readonly stories: Stories<P, H>
  readonly questions: Interner<{ readonly id: RequestId; readonly request: P["request"] }>
  readonly answers: Interner<Answer<P>>
  private readonly sites: Sites<P>
  private readonly answered: Array<Answered> = []
  private readonly lists: Array<ReadonlyArray<Move>> = []

  constructor(readonly model: SystemModel<P, H>, private readonly purity: Purity, readonly audit: Audit) {
    this.losses = lossesOf(model)
    this.asksProgress = asksProgress(model)
    this.boundsWrites = boundsWrites(model)
    this.rounding = model.time.kind === "partiallySynchronous" ? new Rounding(model.nodes, model.time) : undefined
    this.envelopes = new Interner(purity.isOn, audit, true)
    this.questions = new Interner(false, audit, true)
    this.answers = new Interner(false, audit, true)
    this.stories = new Stories(model, this.envelopes, purity, audit)
    this.sites = this.track()
    this.nodes = model.nodes.map((id, slot) => {
      this.index.set(id, slot)
      const locals = new Interner<Local<P>>(purity.isOn, audit, true)
      const stepping = Steps.steppingOf(model, id)
      const onLostWrite = () =>
        audit.assumed.add(`${stepping.protocol.name} needs no \`durable\`, although it persists records`)
      const onSetTimer: Stepping<P>["onSetTimer"] = (timer, min, max) => this.rounding?.note(id, timer, min, max)
      const onUntriedOrder = () =>
        audit.assumed.add(`the order of more than ${mostPermuted} messages or timers in one round does not matter`)
      const hooks = { onLostWrite, onSetTimer, onUntriedOrder, encode: (value: unknown) => audit.encoder.text(value) }
      const mayBeEmpty = () => locals.values.some(({ state, up }) => up && state === undefined)
      return {
        id,
        slot,
        stepping: { ...stepping, protocol: checked(stepping.protocol, audit, mayBeEmpty), ...hooks },
        locals,
        keys: new SlotKeys(locals, slot),
        deliveries: new PairTable(),
        ignored: new PairTable(),
        requests: new PairTable(),
        timers: [],
        flushes: [],
        crashed: [],
        restarted: [],
        isIdle: [],
        isInside: []
      }
    })
    this.clients = model.clients.map((_, client) => {
      const locals = new Interner<ClientLocal<P>>(purity.isOn, audit, true)
      const slot = model.nodes.length + 3 + client
      return {
        locals,
        keys: new SlotKeys(locals, slot),
        asks: [],
        answers: new PairTable(),
        lost: [],
        answered: new Set()
      }
    })
  }

  /** Returns the functions of the model, as the audit repeats them. */
  private track(): Sites<P> {
    const { audit } = this
    const ofNode = <A>(
      handler: string,
      run: (node: NodeMemo<P>, local: number, input: number, client: number) => A,
      essence: (result: A) => unknown,
      inputs?: Interner<unknown>
    ) =>
      audit.site<A>({
        place: ([slot]) => locationOf(handler, this.nodes[slot!]!),
        parts: ([slot, local, input]) => [[this.nodes[slot!]!.locals, local!], ...partOf(inputs, input)],
        run: ([slot, local, input, client]) => run(this.nodes[slot!]!, local!, input!, client!),
        essence
      })
    const ofClient = <A>(
      name: string,
      run: (client: number, local: number, input: number) => A,
      inputs?: Interner<unknown>
    ) =>
      audit.site<A>({
        place: ([client]) => `${name} of client ${client}`,
        parts: ([client, local, input]) => [[this.clients[client!]!.locals, local!], ...partOf(inputs, input)],
        run: ([client, local, input]) => run(client!, local!, input!)
      })
    const moves = (list: ReadonlyArray<Move>) => list.map((move) => this.essenceOf(move)).toSorted()
    const choices = (list: Choices<object>) => list.map((choice) => ({ ...choice, moves: moves(choice.moves) }))
    return {
      deliver: ofNode("onMessage", this.deliver.bind(this), moves, this.envelopes),
      request: ofNode("onRequest", this.request.bind(this), moves, this.questions),
      fire: ofNode<Choices<TimerOf>>("onTimer", this.fire.bind(this), choices),
      flush: ofNode<Choices<{ readonly frames: number }>>("onDurable", this.flush.bind(this), choices),
      start: ofNode("start", this.start.bind(this), moves),
      crash: ofNode("durable.fold", this.crash.bind(this), (downs) => downs),
      isInside: ofNode("nodeBoundary", this.bound.bind(this), (answer) => answer),
      asks: ofClient("asks", this.asks.bind(this)),
      answer: ofClient("onReply", this.answer.bind(this), this.answers),
      lose: ofClient("onLost", this.lose.bind(this))
    }
  }

  /** Returns a move without the order of its messages that the network does not keep. */
  essenceOf({ hook, local, replies, sends }: Move): string {
    const rank = (envelope: number) => this.model.network.kind === "ordered" ? this.receivers[envelope]! : envelope
    return `${local}/${sends.toSorted((a, b) => rank(a) - rank(b))}/${replies}/${this.stories.essenceOf(hook)}`
  }

  assertUnchanged(): void {
    const { clients, envelopes, model, nodes, stories } = this
    for (const { id, locals } of nodes) assertUnchanged(locals, () => `the state of node ${id} of ${model.name}`)
    assertUnchanged(envelopes, () => `a message of ${model.name}`)
    assertUnchanged(stories.histories, () => `the history of ${model.name}`)
    for (const [client, { locals }] of clients.entries()) {
      assertUnchanged(locals, () => `the state of client ${client} of ${model.name}`)
    }
  }

  envelope(envelope: Envelope<P["message"]>): number {
    const number = this.envelopes.intern(envelope)
    if (this.receivers[number] === undefined) {
      if (typeof envelope.to !== "string") {
        const reason = `sends to ${shown(envelope.to)}, but a receiver is the id of one node`
        throw new Refusal("invalid", envelope.from, `node ${envelope.from} of ${this.model.name} ${reason}`)
      }
      this.receivers[number] = this.index.get(envelope.to) ?? none
      if (this.receivers[number] === none) this.strangers.add(envelope.to)
      this.isOwn[number] = envelope.from === envelope.to
      this.hasOwn ||= envelope.from === envelope.to
      this.senders[number] = this.index.get(envelope.from)!
      if (envelope.mayBeLost === true) this.marked[this.envelope(unmarked(envelope))] = number
    }
    return number
  }

  move(
    node: NodeMemo<P>,
    first: ReadonlyArray<Note<P>>,
    { leaves, local, replies, restarted = [] }: Outcome<P>,
    outcome: number,
    need: "forced" | "optional" = "forced"
  ): Move {
    const sends: Array<number> = []
    const notes = [...first]
    for (const { id } of replies) {
      if (typeof id === "number") continue
      const reason = `replies to ${shown(id)}, but the first argument of a reply is the id of a request`
      throw new Refusal("invalid", node.id, `node ${node.id} of ${this.model.name} ${reason}`)
    }
    for (const leaving of leaves) {
      if (leaving._tag === "Emit") notes.push({ _tag: "Emit", node: node.id, event: leaving.event })
      else {
        const envelope = this.envelope(envelopeOf(this.model, node.id, leaving.to, leaving.message))
        sends.push(envelope)
        notes.push({ _tag: "Send", envelope, durable: this.stories.seesDisks ? local.durable : undefined })
      }
    }
    return {
      local: node.locals.intern(local),
      outcome,
      sends,
      replies: replies.map(({ id, reply }) => this.answers.intern({ id, reply, state: local.state })),
      hook: this.stories.hook(notes),
      isIgnored: false,
      waiver: this.asksProgress
        ? waiverOf(need === "optional", restarted.map((timer) => timerClass(node.id, timer)))
        : undefined
    }
  }

  // ---- nodes

  deliveryOf(node: NodeMemo<P>, local: number, envelope: number): ReadonlyArray<Move> {
    const known = node.deliveries.get(local, envelope)
    if (known >= 0) {
      const list = this.lists[known]!
      if (this.purity.isOn && this.purity.isDue()) {
        this.purity.compare(() => locationOf("onMessage", node), list, this.deliver(node, local, envelope))
      }
      return list
    }
    if (!node.locals.values[local]!.up) return noMoves // the message waits until the node is up
    const made = this.sites.deliver.call([node.slot, local, envelope])
    const list = made.length === 0 ? noMoves : made
    node.deliveries.set(local, envelope, this.lists.push(list) - 1)
    return list
  }

  private deliver(node: NodeMemo<P>, local: number, envelope: number): ReadonlyArray<Move> {
    const { from, mayBeLost, message } = this.envelopes.values[envelope]!
    const before = node.locals.values[local]!
    const sent = mayBeLost === true ? this.envelope(unmarked(this.envelopes.values[envelope]!)) : envelope
    const need = mayBeLost === true ? "optional" : "forced"
    return this.purity
      .call(
        () => locationOf("onMessage", node),
        [before, message],
        () => Steps.deliveries(node.stepping, before, from, message)
      )
      .flatMap((outcome, i) => {
        if (!outcome.isIgnored) return [this.move(node, [{ _tag: "Deliver", envelope: sent }], outcome, i, need)]
        this.stories.skip(sent)
        if (this.model.network.kind === "ordered") {
          return [{ local, outcome: i, sends: [], replies: [], hook: 0, isIgnored: true, waiver: undefined }]
        }
        // the message stays, which saves states and hides no state of a node
        if (this.model.network.kind === "set" && !this.isOwn[envelope]!) return []
        this.keepsIgnored = true
        if (this.losses.byIgnoring !== "never") node.ignored.set(local, envelope, 1)
        return []
      })
  }

  /** Calls a handler of a node on its local state. */
  private call(
    handler: string,
    node: NodeMemo<P>,
    before: Local<P>,
    run: () => ReadonlyArray<Outcome<P>>
  ): ReadonlyArray<Outcome<P>> {
    return this.purity.call(() => locationOf(handler, node), before, run)
  }

  timersOf(node: NodeMemo<P>, local: number): Choices<TimerOf> {
    const known = node.timers[local]
    if (known === undefined) return node.timers[local] = this.sites.fire.call([node.slot, local])
    if (this.purity.isOn && this.purity.isDue()) {
      this.purity.compare(() => locationOf("onTimer", node), known, this.fire(node, local))
    }
    return known
  }

  private fire(node: NodeMemo<P>, local: number): Choices<TimerOf> {
    const before = node.locals.values[local]!
    const isIdle = ({ leaves, local: after, replies }: Outcome<P>): boolean =>
      leaves.length + replies.length === 0 && node.locals.intern(after) === local
    const firings = [...before.timers, ...before.endOfBatch ?? []].map((timer) => ({
      timer,
      outcomes: this.call("onTimer", node, before, () => Steps.firings(node.stepping, before, timer))
    }))
    // a firing that changes nothing is not a step, but it can set other timers again forever
    const postponed = firings.flatMap(({ outcomes }) => outcomes.filter(isIdle).flatMap((one) => one.restarted ?? []))
    return firings.map(({ outcomes, timer }, at) => {
      const mayIdle = outcomes.some(isIdle)
      const isPostponed = postponed.length > 0 && postponed.includes(encode(timer))
      const need = mayIdle || isPostponed ? "optional" : "forced"
      return {
        timer,
        budget: at < before.timers.length ? TimerBudget.positionOf(this.model.faults.timers, timer) : none,
        isRipe: (before.deadlines?.[at]?.[0] ?? 0) <= 0,
        mayIdle,
        moves: outcomes.flatMap((outcome, i) => isIdle(outcome) ? [] : [this.move(node, [], outcome, i, need)])
      }
    })
  }

  flushesOf(node: NodeMemo<P>, local: number): Choices<{ readonly frames: number }> {
    return node.flushes[local] ??= this.sites.flush.call([node.slot, local])
  }

  private flush(node: NodeMemo<P>, local: number): Choices<{ readonly frames: number }> {
    const before = node.locals.values[local]!
    return Array.from({ length: Steps.frames(before) }, (_, i) => ({
      frames: i + 1,
      moves: this.call("onDurable", node, before, () => Steps.flushes(node.stepping, before, i + 1))
        .map((outcome, o) => this.move(node, [], outcome, o))
    }))
  }

  crashOf(node: NodeMemo<P>, local: number): ReadonlyArray<number> {
    return node.crashed[local] ??= this.sites.crash.call([node.slot, local])
  }

  private crash(node: NodeMemo<P>, local: number): ReadonlyArray<number> {
    return Steps.crashes(node.stepping, node.locals.values[local]!)
      .map((down) => node.locals.intern(down))
  }

  restartOf(node: NodeMemo<P>, local: number): ReadonlyArray<Move> {
    return node.restarted[local] ??= this.sites.start.call([node.slot, local])
  }

  private start(node: NodeMemo<P>, local: number): ReadonlyArray<Move> {
    const before = node.locals.values[local]!
    if (this.audit.isRunning) {
      const protocol = withGuardedContext(node.stepping.protocol, this.audit)
      rehearse(() => Steps.starts({ ...node.stepping, protocol }, before))
    }
    return this.call("start", node, before, () => Steps.starts(node.stepping, before))
      .map((outcome, i) => this.move(node, [], outcome, i))
  }

  /** Whether a node is up, has no timers and has no unfinished writes. */
  isIdle(node: NodeMemo<P>, local: number): boolean {
    return node.isIdle[local] ??= node.locals.values[local]!.up && this.timersOf(node, local).length === 0 &&
      (!node.stepping.isDelayed || this.flushesOf(node, local).length === 0)
  }

  /** Whether the local state is inside the model's `nodeBoundary`. */
  isInside(slot: number, local: number): boolean {
    return this.nodes[slot]!.isInside[local] ??= this.sites.isInside.call([slot, local])
  }

  private bound(node: NodeMemo<P>, local: number): boolean {
    if (this.boundsWrites && !hasFewWrites(node.locals.values[local]!)) return false
    return truthOf(
      () => locationOf("nodeBoundary", node),
      () => this.model.nodeBoundary === undefined || this.model.nodeBoundary(node.locals.values[local]!, node.id)
    )
  }

  // ---- clients

  asksOf(client: number, local: number): ReadonlyArray<Asking<P>> {
    return this.clients[client]!.asks[local] ??= this.sites.asks.call([client, local])
  }

  private asks(client: number, local: number): ReadonlyArray<Asking<P>> {
    const memo = this.clients[client]!
    const before = memo.locals.values[local]!
    if (before.open !== undefined) return []
    const { asked, state } = before
    const asks = this.purity.call(
      () => `asks of client ${client}`,
      state,
      () => this.model.clients[client]!.asks(state)
    )
    if (!Array.isArray(asks as unknown)) refuseResult(`asks of client ${client}`, "a list of requests", asks)
    return asks.flatMap((ask) => {
      const slot = this.index.get(ask.node)
      if (slot === undefined) {
        this.strangers.add(ask.node)
        return []
      }
      const id = requestId(client, asked)
      const { node, request } = ask
      const after: ClientLocal<P> = { state, asked: asked + 1, open: { node, request, id } }
      return [{ ask, slot, question: this.questions.intern({ id, request }), client: memo.locals.intern(after) }]
    })
  }

  requestOf(node: NodeMemo<P>, local: number, client: number, { question }: Asking<P>): ReadonlyArray<Move> {
    const known = node.requests.get(local, question)
    if (known >= 0) return this.lists[known]!
    const made = this.sites.request.call([node.slot, local, question, client])
    node.requests.set(local, question, this.lists.push(made) - 1)
    return made
  }

  private request(node: NodeMemo<P>, local: number, question: number, client: number): ReadonlyArray<Move> {
    const { id, request } = this.questions.values[question]!
    const note: Note<P> = { _tag: "Request", client, request, node: node.id }
    const before = node.locals.values[local]!
    return this.call("onRequest", node, before, () => Steps.requests(node.stepping, before, id, request))
      .map((outcome, i) => this.move(node, [note], outcome, i))
  }

  /** The client that a reply is for. */
  clientOf(answer: number): number {
    return Math.floor(this.answers.values[answer]!.id / 0x100000000) // `requestId` stores the client in these bits
  }

  /** Returns the client after a reply, or undefined if it does not wait for this reply. */
  answerOf(client: number, local: number, answer: number): Answered | undefined {
    const memo = this.clients[client]!
    const known = memo.answers.get(local, answer)
    if (known >= 0) return this.answered[known]
    if (memo.locals.values[local]!.open?.id !== this.answers.values[answer]!.id) return undefined
    const made = this.sites.answer.call([client, local, answer])
    memo.answers.set(local, answer, this.answered.push(made) - 1)
    return made
  }

  private answer(client: number, local: number, answer: number): Answered {
    const memo = this.clients[client]!
    const { reply, state } = this.answers.values[answer]!
    const { asked, state: before } = memo.locals.values[local]!
    const open = memo.locals.values[local]!.open!
    memo.answered.add(asked)
    const after = this.purity.call(
      () => `onReply of client ${client}`,
      [before, reply],
      () => this.model.clients[client]!.onReply(before, reply, open)
    )
    if (after === undefined && this.model.clients[client]!.initial !== undefined) {
      this.audit.assumed.add(`onReply of client ${client} returns undefined on purpose`)
    }
    return {
      client: memo.locals.intern({ state: after, asked, open: undefined }),
      hook: this.stories.hook([{ _tag: "Reply", client, reply, request: open.request, state }])
    }
  }

  /** Returns the client after the crash of a node, or undefined if it did not wait for this node. */
  lostOf(client: number, local: number, node: NodeId): Answered | undefined {
    const memo = this.clients[client]!
    if (memo.locals.values[local]!.open?.node !== node) return undefined
    return memo.lost[local] ??= this.sites.lose.call([client, local])
  }

  private lose(client: number, local: number): Answered {
    const memo = this.clients[client]!
    const { asked, state } = memo.locals.values[local]!
    const open = memo.locals.values[local]!.open!
    const after = () =>
      this.purity.call(() => `onLost of client ${client}`, state, () => this.model.clients[client]!.onLost(state, open))
    return {
      client: memo.locals.intern({
        state: after(),
        asked,
        open: undefined
      }),
      hook: this.stories.hook([{ _tag: "Lost", client, request: open.request }])
    }
  }
}

const locationOf = <P extends Vocabulary>(handler: string, { id, stepping }: NodeMemo<P>): string =>
  `${handler} of ${stepping.protocol.name} at ${id}`
