/**
 * Observes a simulated run: what each node handled, in order, how messages travelled, and when clients called and got
 * replies.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Client, ClientApi, Scenario, Session } from "../../simulation/Scenario.js"
import type { Happening, Watcher } from "../../simulation/Watcher.js"
import type { Band, Kind, Message, Operation, Step } from "../Trace.js"
import * as Value from "../Value.js"
import { describeCut } from "./cuts.js"
import { clientName } from "./witness.js"

/** A step of the simulated run. A run has thousands of steps, and a trace shows some of them. */
export interface Sighting {
  readonly kind: Kind
  /** In virtual microseconds. */
  readonly at: number
  readonly lane: string | undefined
  readonly description: string
  /** The message, request or timer of the step. */
  readonly content: unknown
  /** For each lane, the state after the step. `undefined` if the node is down. */
  readonly states: ReadonlyArray<unknown>
  readonly answers?: Step["answers"]
}

/** A message as it was sent, before its content is converted for display. */
export interface Passage extends Omit<Message, "content" | "ended" | "fate"> {
  readonly content: unknown
  ended: number | undefined
  fate: Message["fate"]
}

type Open<A> = { -readonly [K in keyof A]: A[K] }

interface Received {
  readonly client: string
  readonly open: Open<Operation> | undefined
}

const stranger: Received = { client: "a client", open: undefined }

export class Spectator<P extends Vocabulary> implements Watcher {
  readonly sightings: Array<Sighting>
  readonly passages: Array<Passage> = []
  readonly bands: Array<Open<Band>> = []
  /** The requests of clients, if the session keeps no history of them. */
  readonly operations: Array<Open<Operation>> = []
  /** For each event of the session's history, the step before it. */
  readonly stepOf: Array<number> = []
  session: Session<P> | undefined
  private now: () => number = () => 0
  private states: ReadonlyArray<unknown>
  private readonly flying = new Map<unknown, Array<Passage>>()
  /** The requests that nodes have received, by the node and the id. A client may have given one up before its step. */
  private readonly received = new Map<string, Received>()
  private readonly lanes: ReadonlyArray<NodeId>

  constructor(private readonly inner: Scenario<P>) {
    this.lanes = inner.nodes
    this.states = inner.nodes.map(() => undefined)
    this.sightings = [{
      kind: "start",
      at: 0,
      lane: undefined,
      description: "start",
      content: undefined,
      states: this.states
    }]
  }

  /** The latest step. */
  get step(): number {
    return this.sightings.length - 1
  }

  readonly begins = (now: () => number): void => {
    this.now = now
  }

  readonly happens = (happening: Happening): void => {
    switch (happening._tag) {
      case "Lost":
        return this.lose(happening.from, happening.to, happening.message)
      case "Duplicated":
        return this.fly(happening.from, happening.to, happening.message, true)
      case "Partition": {
        const label = `partition ${describeCut(happening.unheard)}`
        this.rejoin(this.see("partition", undefined, label))
        this.bands.push({ kind: "partition", label, from: this.step, until: undefined })
        return
      }
      case "Rejoin":
        return this.rejoin(this.see("heal", undefined, "the partition heals"))
      case "Heal":
        return this.rejoin(this.see("heal", undefined, "all faults end"))
      case "Pause":
        return void this.see("fault", happening.node, `${happening.node} is paused`)
      case "Slow":
        return void this.see("fault", happening.node, `${happening.node} becomes slow`)
      case "ClockJump":
        return void this.see("fault", happening.node, `the clock of ${happening.node} jumps ahead`)
      case "BadLink":
        return void this.see("fault", happening.to, `the link ${happening.from} -> ${happening.to} becomes bad`)
    }
  }

  /** Returns the scenario with observation added. It behaves like the original. */
  scenario(): Scenario<P> {
    const { inner } = this
    return {
      ...inner,
      protocol: (id) => this.protocol(id, inner.protocol(id)),
      session: () => this.watch(inner.session())
    }
  }

  /** Records the events that the session saw since the last step. Call it once more at the end. */
  catchUp(): void {
    const size = this.session?.seen?.size() ?? 0
    while (this.stepOf.length < size) this.stepOf.push(this.step)
  }

  private see(kind: Kind, lane: NodeId | undefined, description: string, content?: unknown, state?: unknown): number {
    this.catchUp()
    if (lane !== undefined && state !== undefined) this.states = this.states.with(this.lanes.indexOf(lane), state)
    this.sightings.push({ kind, at: this.now(), lane, description, content, states: this.states })
    return this.step
  }

  private protocol(id: NodeId, inner: Protocol<P>): Protocol<P> {
    const { onDurable, onRequest, onTimer } = inner
    let hasBooted = false
    return {
      ...inner,
      start: (self, durable, out) => {
        const state = inner.start(self, durable, out)
        if (hasBooted) this.restarted(id, this.see("restart", id, `restart ${id}`, undefined, state))
        else this.amend(id, state) // the first start is part of step 0
        hasBooted = true
        return state
      },
      onMessage: (before, from, message, out) => {
        this.land(from, id, message, this.see("deliver", id, `deliver ${from} -> ${id}`, message), "delivered")
        return this.amend(id, inner.onMessage(before, from, message, out))
      },
      ...(onTimer === undefined ? {} : {
        onTimer: (before, timer, out) => {
          this.see("timer", id, `timer of ${id}:`, timer)
          return this.amend(id, onTimer(before, timer, out))
        }
      }),
      ...(onRequest === undefined ? {} : {
        onRequest: (before, request, asked, out) => {
          const { client, open } = this.received.get(`${id} ${request}`) ?? stranger
          const step = this.see("request", id, `request of ${client} at ${id}:`, asked)
          // as in the history of a model, an operation begins when its node handles it
          if (open !== undefined) open.invoked = step
          return this.amend(id, onRequest(before, request, asked, out))
        }
      }),
      ...(onDurable === undefined ? {} : {
        onDurable: (before, durable, out) => {
          const state = onDurable(before, durable, out)
          const last = this.sightings[this.step]!
          // the effects that waited for the write were released before this handler ran
          if (last.kind === "durable" && last.lane === id && last.at === this.now()) this.amend(id, state)
          else this.see("durable", id, `durable write of ${id}`, undefined, state)
          return state
        }
      })
    }
  }

  /** Gives the latest step its result, and returns it. A step is seen before that, because its handler may throw. */
  private amend(id: NodeId, state: P["state"]): P["state"] {
    this.states = this.states.with(this.lanes.indexOf(id), state)
    this.sightings[this.step] = { ...this.sightings[this.step]!, states: this.states }
    return state
  }

  private watch(session: Session<P>): Session<P> {
    this.session = session
    return {
      ...session,
      clients: session.clients.map((make, i) => session.seen === undefined ? this.client(make, clientName(i)) : make),
      always: (members, changed, before) => {
        const { id, state } = members[changed]!
        if (state === undefined && before.state !== undefined) this.crashed(id)
        return session.always(members, changed, before)
      },
      onSend: (from, to, message) => {
        this.release(from.id)
        this.fly(from.id, to, message, false)
        session.onSend?.(from, to, message)
      },
      onRequest: (node, id, request, client) => {
        const open = this.operations.findLast((operation) => operation.client === clientName(client))
        this.received.set(`${node} ${id}`, { client: clientName(client), open })
        session.onRequest?.(node, id, request, client)
      },
      onReply: (node, id, reply) => {
        this.release(node)
        this.answer(this.received.get(`${node} ${id}`) ?? stranger, Value.of(reply))
        session.onReply?.(node, id, reply)
      }
    }
  }

  /** Adds a step for what leaves a node, unless the latest step is its own. */
  private release(id: NodeId): void {
    const last = this.sightings[this.step]!
    const isOwn = last.lane === undefined ? last.kind === "start" : last.lane === id && last.at === this.now()
    if (!isOwn) this.see("durable", id, `${id} releases what waited for the disk`)
  }

  /** Records an answer when it leaves its node. A wrong one ends the run before its client has it. */
  private answer({ client, open }: Received, reply: Value.Value): void {
    const last = this.sightings[this.step]!
    this.sightings[this.step] = { ...last, answers: [...last.answers ?? [], { client, reply }] }
    if (open === undefined) return
    open.reply = Value.gist(reply)
    open.returned = this.step
  }

  private client(make: (api: ClientApi<P>) => Client<P>, name: string): (api: ClientApi<P>) => Client<P> {
    return (api) =>
      make({
        ...api,
        ask: (node, request, timeout) => {
          this.operations.push({
            client: name,
            request: `${Value.gist(Value.of(request))} at ${node}`,
            reply: undefined,
            invoked: this.step,
            returned: undefined,
            isViolation: false
          })
          api.ask(node, request, timeout)
        }
      })
  }

  private crashed(id: NodeId): void {
    this.states = this.states.with(this.lanes.indexOf(id), undefined)
    this.bands.push({
      kind: "crash",
      label: `${id} is down`,
      lane: id,
      from: this.see("crash", id, `crash ${id}`),
      until: undefined
    })
  }

  private restarted(id: NodeId, step: number): void {
    const band = this.bands.findLast(({ kind, lane }) => kind === "crash" && lane === id)
    if (band !== undefined) band.until ??= step
  }

  private rejoin(step: number): void {
    const band = this.bands.findLast(({ kind }) => kind === "partition")
    if (band !== undefined) band.until ??= step
  }

  private fly(from: NodeId, to: NodeId, content: unknown, isCopy: boolean): void {
    const { step } = this
    const passage: Passage = { from, to, content, origin: step, sent: step, ended: undefined, fate: "inFlight", isCopy }
    this.passages.push(passage)
    const open = this.flying.get(content)
    if (open === undefined) this.flying.set(content, [passage])
    else open.push(passage)
  }

  private land(from: NodeId, to: NodeId, content: unknown, step: number, fate: Message["fate"]): void {
    const open = this.flying.get(content)
    const i = open?.findIndex((passage) => passage.from === from && passage.to === to) ?? -1
    if (open === undefined || i === -1) return
    const [passage] = open.splice(i, 1)
    if (open.length === 0) this.flying.delete(content)
    passage!.ended = step
    passage!.fate = fate
  }

  /** A message that is lost immediately ends in the step that sent it. */
  private lose(from: NodeId, to: NodeId, content: unknown): void {
    const passage = this.flying.get(content)?.find((one) => one.from === from && one.to === to)
    if (passage === undefined) return
    const isAtOnce = passage.sent === this.step
    this.land(
      from,
      to,
      content,
      isAtOnce ? this.step : this.see("drop", undefined, `lost ${from} -> ${to}`, content),
      "lost"
    )
  }
}
