/**
 * Simulates a model of nodes: the protocol and the clients of a `SystemModel`, on virtual time and under the faults of
 * the simulator.
 *
 * A simulation sees the nodes and the history of the model. Claims about anything else, such as the messages in flight,
 * are left to the checker, and `unjudged` names them. The others are judged after each step that changes a node, and in
 * the end. Claims about whole runs must hold when the faults have ended.
 *
 * @since 0.2.0
 */
import { fingerprint } from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../core/Protocol.js"
import type { Property } from "../model/Property.js"
import type { Local, System, SystemModel } from "../model/SystemModel.js"
import { noFaults, protocolOf } from "../model/SystemModel.js"
import type { Ask, Client as ModelClient } from "../model/Workload.js"
import type { Client, ClientApi, Member, Scenario, Session } from "./Scenario.js"

/**
 * A scenario, and the claims of the model that a simulation cannot judge.
 *
 * @since 0.2.0
 * @category models
 */
export interface ModelScenario<P extends Vocabulary> extends Scenario<P> {
  readonly unjudged: ReadonlyArray<string>
}

/** How long a client waits for an answer, and at most before its next request, in milliseconds. */
const patience = 1_000
const longestPause = 400

/**
 * Returns the scenario of a model.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import type { SystemModel } from "synod/lab"
 * import { ModelScenario, Simulation } from "synod/lab"
 *
 * // simulates a model that is too large for the checker
 * const simulate = <P extends Protocol.Vocabulary, H>(model: SystemModel.SystemModel<P, H>) =>
 *   Simulation.runSeeds(ModelScenario.ofSystem(model), 1, 1_000, { faults: "all", duration: 5_000, calm: 5_000 })
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const ofSystem = <P extends Vocabulary, H>(model: SystemModel<P, H>): ModelScenario<P> => {
  const first = new Run(model)
  const start = model.nodes.map((id) => ({ id, state: undefined, durable: protocolOf(model, id).durable?.empty }))
  const judged = model.properties.filter((property) => isSeen(property, first.system(start)))
  let run = first
  return {
    name: model.name,
    nodes: model.nodes,
    unjudged: model.properties.filter((property) => !judged.includes(property)).map(({ name }) => name),
    session: () => {
      run = new Run(model, judged)
      return run.session()
    },
    protocol: (id) => watched(protocolOf(model, id), id, run),
    digest: (message) => parseInt(fingerprint(message).slice(0, 8), 16) | 0
  }
}

/** Whether a simulation can judge a claim: by its kind, and by what it reads of the first state. */
const isSeen = <S, R>(property: Property<S, R>, state: S): boolean => {
  try {
    return predicatesOf(property).map((holds) => holds(state)).length > 0
  } catch (error) {
    if (error instanceof Unseen) return false
    throw error
  }
}

const predicatesOf = <S, R>(property: Property<S, R>): ReadonlyArray<(state: S) => boolean> => {
  switch (property.kind) {
    case "always":
    case "eventually":
    case "eventuallyAlways":
      return [property.holds]
    case "leadsTo":
      return [property.from, property.to]
    default:
      return []
  }
}

class Unseen extends Error {}

const unseen = (part: string): never => {
  throw new Unseen(`a simulation does not see the ${part} of the model`)
}

/** Tells the history of the run which messages arrive. */
const watched = <P extends Vocabulary, H>(protocol: Protocol<P>, id: NodeId, run: Run<P, H>): Protocol<P> => ({
  ...protocol,
  onMessage: (state, from, message, out) => {
    run.history = run.model.history.onDeliver(run.history, { from, to: id, message })
    return protocol.onMessage(state, from, message, out)
  }
})

class Run<P extends Vocabulary, H> {
  history: H
  private answered = 0
  /** For each claim about whole runs: whether it is still open. */
  private readonly open: Array<boolean>

  constructor(readonly model: SystemModel<P, H>, private readonly properties = model.properties) {
    this.history = model.history.initial
    this.open = properties.map(({ kind }) => kind === "eventually")
  }

  /** Returns the system as claims see it. Reading a part that a simulation does not know throws `Unseen`. */
  system(members: ReadonlyArray<Member<P>>): System<P, H> {
    const { history } = this
    return {
      nodes: members.map(({ durable, state }): Local<P> => ({ up: state !== undefined, state, timers: [], durable })),
      history,
      used: noFaults,
      get network() {
        return unseen("messages in flight")
      },
      get clients() {
        return unseen("clients")
      },
      get cut() {
        return unseen("partition")
      },
      get isStable() {
        return unseen("time")
      },
      get last() {
        return unseen("last message")
      }
    }
  }

  session(): Session<P> {
    const { model, open, properties } = this
    const { history: hooks } = model
    return {
      clients: model.clients.map((client, i) => (api: ClientApi<P>) => new Asker(api, client, i, this)),
      operations: () => this.answered,
      onSend: ({ durable, id: from }, to, message) => {
        const envelope = { from, to, message }
        this.history = hooks.onSendFrom === undefined
          ? hooks.onSend(this.history, envelope)
          : hooks.onSendFrom(this.history, envelope, durable)
      },
      onEvent: (node, event) => {
        if (hooks.onEmit !== undefined) this.history = hooks.onEmit(this.history, node, event)
      },
      always: (members) => this.judge(members),
      atEnd: (members) => {
        const broken = this.judge(members)
        const left = properties.filter((_, at) => open[at]).map(({ kind, name }) => ({
          property: name,
          detail: kind === "leadsTo" ? "`to` did not become true after `from`" : "is false at the end"
        }))
        return broken === undefined ? left : [broken, ...left]
      }
    }
  }

  /** Returns a claim about states that is false, and notes which claims about the whole run are open. */
  private judge(members: ReadonlyArray<Member<P>>): { readonly property: string; readonly detail: string } | undefined {
    const { open, properties } = this
    const system = this.system(members)
    for (const [at, property] of properties.entries()) {
      if (property.kind === "always" && !property.holds(system)) return { property: property.name, detail: "is false" }
      if (property.kind === "eventually" && property.holds(system)) open[at] = false
      if (property.kind === "eventuallyAlways") open[at] = !property.holds(system)
      if (property.kind === "leadsTo") open[at] = !property.to(system) && (open[at]! || property.from(system))
    }
    return undefined
  }

  replied(client: number, { request }: Ask<P>, reply: P["reply"], state: P["state"] | undefined): void {
    this.answered++
    const { onReply } = this.model.history
    if (onReply !== undefined) this.history = onReply(this.history, client, reply, request, state)
  }
}

/** A client of the model, which pauses between its requests so that faults come between them. */
class Asker<P extends Vocabulary, H> implements Client<P> {
  private state: unknown
  private ask: Ask<P> | undefined
  private hasPaused = false

  constructor(
    private readonly api: ClientApi<P>,
    private readonly client: ModelClient<P>,
    private readonly index: number,
    private readonly run: Run<P, H>
  ) {
    this.state = client.initial
  }

  onWake(): void {
    const { api, client, run: { model: { history: { onRequest } } } } = this
    const asks = client.asks(this.state)
    if (asks.length === 0 || api.isClosing()) return
    if (!this.hasPaused) {
      this.hasPaused = true
      return api.sleep(1 + api.choose(longestPause, "pause"))
    }
    this.hasPaused = false
    const ask = asks[api.choose(asks.length, "ask")]!
    this.ask = ask
    if (onRequest !== undefined) this.run.history = onRequest(this.run.history, this.index, ask.request, ask.node)
    api.ask(ask.node, ask.request, patience)
  }

  onReply(reply: P["reply"] | undefined, state: P["state"] | undefined): void {
    const { ask, client, index, run } = this
    if (ask === undefined) return
    if (reply === undefined) {
      this.state = client.onLost(this.state, ask)
      run.history = run.model.history.onLost?.(run.history, index, ask.request) ?? run.history
    } else {
      this.state = client.onReply(this.state, reply, ask)
      run.replied(index, ask, reply, state)
    }
    this.onWake()
  }
}
