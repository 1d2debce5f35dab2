/**
 * Simulates a model of nodes: the protocol and the clients of a `SystemModel`, on virtual time and under the faults of
 * the simulator.
 *
 * A simulation sees the nodes and the history of the model. Claims about anything else, such as the messages in flight,
 * are left to the checker, and `unjudged` names them: that of the scenario, or that of the report if only a run shows what
 * they read. The others are judged after each whole step, as in the checker, and in the end. Claims about whole runs must hold when the faults have ended.
 *
 * Claims are about honest nodes. A Byzantine node appears to them as a node that is down, the history has none of its
 * steps, and no client waits for it.
 *
 * @since 0.2.0
 */
import { encode, fingerprint } from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import { Recorder } from "../../core/Recorder.js"
import { hooksOf } from "../model/internal/Hooks.js"
import type { Property } from "../model/Property.js"
import { explanationOf } from "../model/Property.js"
import type { Local, System, SystemModel } from "../model/SystemModel.js"
import { isDelayed, noFaults, protocolOf, withLastClients } from "../model/SystemModel.js"
import type { Ask, Client as ModelClient } from "../model/Workload.js"
import type { Strategy } from "./Faults.js"
import type { Assumption, Client, ClientApi, Member, Scenario, Session } from "./Scenario.js"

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

/** A last client waits this long, and at most this often, while another one asks. A protocol may refuse requests that compete. */
const turnMillis = 10
const maxTurns = 50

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
  const starts = start.map((member) => firstStep(model, member))
  const started = start.map((member, i) => ({ ...member, state: starts[i]!.state }))
  const isAskedFirst = (id: NodeId): boolean =>
    model.clients.some((client) =>
      attempt((state) => client.asks(state).some(({ node }) => node === id), client.initial)
    )
  const judged = model.properties.filter((property) =>
    first.sees(property, start) && !first.readsUnseen(property, started)
  )
  let run = first
  return {
    name: model.name,
    nodes: model.nodes,
    declared: {
      ...model,
      adversaries: model.nodes.filter((id) => protocolOf(model, id).name === "adversary"),
      initiators: model.nodes.filter((id, i) => starts[i]!.sends || isAskedFirst(id))
    },
    unjudged: model.properties.filter((property) => !judged.includes(property)).map(({ name }) => name),
    session: () => {
      run = new Run(model, judged)
      return run.session()
    },
    protocol: (id) => watched(protocolOf(model, id), id, run),
    digest: (message) => parseInt(fingerprint(message).slice(0, 8), 16) | 0
  }
}

/** Returns the state in which a node starts, and whether it sends. If its start throws, a run will report that. */
const firstStep = <P extends Vocabulary, H>(model: SystemModel<P, H>, { durable, id }: Member<P>) => {
  const out = new Recorder<P>(() => 0)
  try {
    const state = protocolOf(model, id).start({ id, nodes: model.nodes }, durable, out)
    return { state, sends: out.effects.some(({ _tag }) => _tag === "Send") }
  } catch {
    return { state: undefined, sends: false }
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

/** Tells the history of the run which messages and requests a node handles. */
const watched = <P extends Vocabulary, H>(protocol: Protocol<P>, id: NodeId, run: Run<P, H>): Protocol<P> => ({
  ...protocol,
  onMessage: (state, from, message, out) => {
    const { history } = run
    if (!run.isLiar(id)) run.history = run.model.history.onDeliver(history, { from, to: id, message })
    const next = protocol.onMessage(state, from, message, out)
    if (next === state && out instanceof Recorder && out.isEmpty) run.beforeIgnored = { history }
    return next
  },
  onRequest: (state, request, input, out) => {
    run.begin(run.calls.findIndex((call) => call?.id === request && call.node === id))
    return protocol.onRequest === undefined ? state : protocol.onRequest(state, request, input, out)
  }
})

/** A request that has reached its node, and whose end the history does not know yet. */
interface Call<P extends Vocabulary> extends Ask<P> {
  readonly id: RequestId
  /** Whether the history knows the request. It may wait in the inbox of its node. */
  hasBegun: boolean
}

interface Finding {
  readonly property: string
  readonly detail: string
}

/** Maximum number of characters of a state in a violation. */
const longestState = 400

/** Maximum number of nodes whose states a violation shows. */
const mostStates = 9

class Run<P extends Vocabulary, H> {
  history: H
  /** The history before the present step, if that has only ignored a message. */
  beforeIgnored: { readonly history: H } | undefined
  answered = 0
  isHealed = false
  /** By client. */
  readonly calls: Array<Call<P> | undefined> = []
  /** The number of the model's last clients that wait for an answer. */
  lastAskers = 0
  /** The replies of the current step. The history gets them after its messages and events, as in the checker. */
  private readonly replies: Array<{ readonly client: number; readonly reply: P["reply"] }> = []
  /** For each claim about whole runs: whether it is still open. */
  private readonly open: Array<boolean>
  /** Whether the history and the disks lack a part of a step that the model takes at once. */
  private isBehind = false
  /** Whether the current claim has read one of these. */
  private readsPast = false
  /** A part that the current claim has read, and for which a simulation has at most a substitute. */
  private substitute: string | undefined
  /** The history of the last judgement, unless a node has changed since. */
  private judged: { readonly history: H } | undefined
  /** For each invariant, the last history with which it held. */
  private readonly kept: Array<unknown>
  /** The Byzantine nodes. They are known when all nodes have started. */
  private liars: ReadonlyArray<NodeId> | undefined
  /** Whether the current predicate has read the state of one of them. */
  private readsLiar = false
  private keeps: ReadonlyArray<Assumption> = []
  private strategy: Strategy = "random"
  /** Returns whether `used` is known to count no faults. */
  private isFaultless = (): boolean => false
  /** The claims that have read a part that a simulation does not see. */
  private readonly unjudged = new Set<string>()

  constructor(readonly model: SystemModel<P, H>, private readonly properties = model.properties) {
    this.history = model.history.initial
    this.open = properties.map(({ kind }) => kind === "eventually")
    this.kept = properties.map(() => Symbol())
  }

  /** Whether a simulation can judge a claim: by its kind, and by what it reads of nodes that have not started. */
  sees(property: SystemModel<P, H>["properties"][number], members: ReadonlyArray<Member<P>>): boolean {
    this.substitute = undefined
    return predicatesOf(property).length > 0 && !this.readsUnseen(property, members) && this.substitute === undefined
  }

  readsUnseen(property: SystemModel<P, H>["properties"][number], members: ReadonlyArray<Member<P>>): boolean {
    for (const holds of predicatesOf(property)) {
      try {
        holds(this.system(members))
      } catch (error) {
        if (error instanceof Unseen) return true // a run reports any other error, with its state
      }
    }
    return false
  }

  isLiar(id: NodeId): boolean {
    return this.liars?.includes(id) === true
  }

  /** Returns the system as claims see it. Reading a part that a simulation does not know throws `Unseen`. */
  private system(members: ReadonlyArray<Member<P>>): System<P, H> {
    const { history, isFaultless } = this
    const past = <A>(value: A): A => {
      this.readsPast = true
      return value
    }
    const instead = <A>(part: string, value: A): A => {
      this.substitute = part
      return value
    }
    const unseen = (part: string): never => {
      this.substitute = part
      throw new Unseen(`a simulation does not see the ${part} of the model`)
    }
    const onLiarRead = (): void => {
      this.readsLiar = true
    }
    return {
      nodes: members.map(({ durable, isLiar, state }): Local<P> => ({
        up: state !== undefined,
        get state() {
          if (isLiar === true) onLiarRead()
          return state
        },
        get timers() {
          return instead("timers", [])
        },
        get durable() {
          if (isLiar === true) onLiarRead()
          return past(durable)
        }
      })),
      get history() {
        return past(history)
      },
      get used() {
        if (!isFaultless()) return instead("used", noFaults)
        return {
          ...noFaults,
          get timers() {
            return instead("used.timers", noFaults.timers)
          }
        }
      },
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
    const { calls, model, open, properties } = this
    const { ending, history: hooks } = model
    const attempts = ending?.attempts.flatMap((clients, attempt) => clients.map(() => attempt)) ?? []
    const onSend = ({ durable, id: from, isLiar }: Member<P>, to: NodeId, message: P["message"]): void => {
      if (isLiar === true) return
      const envelope = { from, to, message }
      this.history = hooksOf(hooks).onSendFrom(this.history, envelope, durable)
    }
    return {
      clients: withLastClients(model).clients.map((client, i) => (api: ClientApi<P>) =>
        new Asker(api, client, i, this, attempts[i - model.clients.length])
      ),
      operations: () => this.answered,
      onStart: (keeps, strategy, isFaultless) => {
        this.keeps = keeps
        this.strategy = strategy
        if (strategy !== "random") this.isFaultless = isFaultless
      },
      unjudged: () => [...this.unjudged],
      progress: [...properties.filter(({ kind }) => kind !== "always"), ...ending?.claims ?? []].map(({ name }) =>
        name
      ),
      onSend,
      onSendToSelf: (from, message) => onSend(from, from.id, message),
      onEvent: (node, event) => {
        this.history = hooksOf(hooks).onEmit(this.history, node, event)
      },
      onRequest: (node, id, request, client) => {
        if (!this.isLiar(node)) calls[client] = { node, id, request, hasBegun: false }
      },
      onHeal: () => this.isHealed = true,
      onReply: (node, id, reply) => {
        this.replies.push({ client: calls.findIndex((call) => call?.id === id && call.node === node), reply })
      },
      always: (members, changed, before) => {
        this.judged = undefined
        if (members[changed]!.state !== undefined || before.state === undefined) return undefined
        for (const [client, call] of calls.entries()) if (call?.node === before.id) this.lose(client)
        return undefined
      },
      afterStep: (members, isWriting) => {
        this.liars ??= members.filter(({ isLiar }) => isLiar).map(({ id }) => id)
        this.tellReplies(members)
        this.isBehind = isWriting && !isDelayed(model)
        const { beforeIgnored } = this
        this.beforeIgnored = undefined
        if (this.judged !== undefined && this.judged.history === this.history) return undefined
        const finding = this.judge(members)
        if (finding === undefined || beforeIgnored === undefined || !this.keeps.includes("history")) return finding
        this.history = beforeIgnored.history
        return this.judge(members)
      },
      atEnd: (members) => {
        const broken = this.judge(members)
        const left = properties.filter(({ name }, at) => open[at] && !this.unjudged.has(name)).map((
          { kind, name }
        ) => ({
          property: name,
          detail: this.detailOf(
            kind === "leadsTo" ? "`to` did not become true after `from`" : "is false at the end",
            members
          )
        }))
        const running = members.filter(({ state }) => state !== undefined).map(({ id }) => id)
        const unmet = (ending?.claims ?? []).flatMap(({ name, obstacle }) => {
          const detail = obstacle(this.history, running)
          return detail === undefined ? [] : { property: name, detail: this.detailOf(detail, members) }
        })
        return [...broken === undefined ? [] : [broken], ...left, ...unmet]
      }
    }
  }

  /** Tells the history of the request of a client, unless it knows it. */
  begin(client: number): void {
    const call = this.calls[client]
    if (call === undefined || call.hasBegun) return
    call.hasBegun = true
    this.history = hooksOf(this.model.history).onRequest(this.history, client, call.request, call.node)
  }

  /** Tells the history that the outcome of a request is unknown, if the request has reached a node. */
  lose(client: number): void {
    const call = this.calls[client]
    if (call === undefined) return
    this.begin(client)
    this.calls[client] = undefined
    this.history = hooksOf(this.model.history).onLost(this.history, client, call.request)
  }

  private tellReplies(members: ReadonlyArray<Member<P>>): void {
    for (const { client, reply } of this.replies.splice(0)) {
      const call = this.calls[client]
      if (call === undefined) continue
      this.calls[client] = undefined
      const { state } = members.find(({ id }) => id === call.node)!
      this.history = hooksOf(this.model.history).onReply(this.history, client, reply, call.request, state)
    }
  }

  /** Returns a claim that is false or throws, and notes which claims about the whole run are open. */
  private judge(members: ReadonlyArray<Member<P>>): Finding | undefined {
    const system = this.system(members)
    this.judged = this.isBehind ? undefined : { history: this.history }
    for (const [at, property] of this.properties.entries()) {
      if (property.reads === "history" && property.kind === "always" && this.kept[at] === this.history) continue
      this.readsPast = false
      this.substitute = undefined
      const answer = this.answerOf(at, system, members)
      if (this.isBehind && this.readsPast) continue
      if (this.substitute !== undefined && this.strategy !== "random") {
        this.unjudged.add(property.name)
        continue
      }
      if (typeof answer === "string") {
        const state = shown({ nodes: members.map(({ state }) => state), history: this.history })
        return { property: property.name, detail: `${answer}, in the state ${state}` }
      }
      if (property.kind !== "always") this.open[at] = answer
      else if (!answer) this.kept[at] = this.history
      else {
        const doubt = `, but it reads ${this.substitute}, which only the checker knows`
        const detail = this.detailOf(`is false${this.substitute === undefined ? "" : doubt}`, members)
        const why = explanationOf(property, system)
        return { property: property.name, detail: why === undefined ? detail : `${detail}\n${why}` }
      }
    }
    return undefined
  }

  /** Adds the states of the nodes to a finding. A run of `random` has none, as in its saved tapes. */
  private detailOf(finding: string, members: ReadonlyArray<Member<P>>): string {
    return this.strategy === "random" ? finding : `${finding.replace(/^is /, "it is ")}; ${statesOf(members)}`
  }

  /** Returns whether a claim is unmet after this state, or why it has no answer. */
  private answerOf(at: number, system: System<P, H>, members: ReadonlyArray<Member<P>>): boolean | string {
    const property = this.properties[at]!
    const isOpen = this.open[at]!
    try {
      const answers: ReadonlyArray<unknown> = predicatesOf(property).map((holds, i) => {
        const harmless = property.kind !== "leadsTo" || i === 1 // `from` is harmless when it is false
        return this.ofHonestNodes(holds, system, members, harmless)
      })
      if (answers.some((answer) => answer instanceof Promise)) return "returns a promise instead of true or false"
      if (property.kind === "leadsTo") return !answers[1] && (isOpen || Boolean(answers[0]))
      return !answers[0] && (property.kind !== "eventually" || isOpen)
    } catch (error) {
      return `threw ${String(error)}`
    }
  }

  /**
   * Evaluates a predicate so that the state of a liar cannot count against a claim. A model without crashes need not
   * expect a node that is down. So if the predicate reads a liar and does not give the `harmless` answer, each honest
   * node stands in for the liars in turn. A predicate that always throws is about the liar itself.
   */
  private ofHonestNodes(
    holds: (system: System<P, H>) => boolean,
    system: System<P, H>,
    members: ReadonlyArray<Member<P>>,
    harmless: boolean
  ): boolean {
    if (this.liars?.length === 0) return holds(system)
    this.readsLiar = false
    const first = attempt(holds, system)
    if (!this.readsLiar) return first ?? holds(system)
    if (first === harmless) return first

    const others = members.filter(({ isLiar }) => isLiar !== true).map((honest) =>
      attempt(holds, this.system(members.map((member) => member.isLiar === true ? honest : member)))
    )
    if (others.includes(harmless)) return harmless
    return first ?? others.find((answer) => answer !== undefined) ?? harmless
  }
}

/** Returns the answer of a predicate, or `undefined` if it throws or returns a promise. */
const attempt = <S>(holds: (state: S) => boolean, state: S): boolean | undefined => {
  try {
    const answer: unknown = holds(state)
    return answer instanceof Promise ? undefined : Boolean(answer)
  } catch {
    return undefined
  }
}

const shown = (state: unknown): string => {
  try {
    const text = encode(state)
    return text.length > longestState ? `${text.slice(0, longestState)}...` : text
  } catch {
    return "(not data)"
  }
}

/** Returns the states of the first nodes, for a violation. */
const statesOf = <P extends Vocabulary>(members: ReadonlyArray<Member<P>>): string => {
  const states = members.slice(0, mostStates).map(({ id, isLiar, state }) => {
    if (isLiar === true) return `${id} lies`
    return state === undefined ? `${id} is down` : `${id} has ${shown(state)}`
  })
  return [...states, ...members.length > mostStates ? ["..."] : []].join(", ")
}

/** A client of the model, which pauses between its requests so that faults come between them. */
class Asker<P extends Vocabulary, H> implements Client<P> {
  private state: unknown
  private ask: Ask<P> | undefined
  private hasPaused = false
  /** The pauses in the first half of the calm, and in the second. */
  private calmPauses = 0
  private closingPauses = 0
  private turns = 0

  constructor(
    private readonly api: ClientApi<P>,
    private readonly client: ModelClient<P>,
    private readonly index: number,
    private readonly run: Run<P, H>,
    /** For a client of the model's `ending`: the number of its attempt. */
    private readonly attempt: number | undefined
  ) {
    this.state = client.initial
  }

  onWake(): void {
    const { api, client } = this
    const asks = client.asks(this.state)
    if (asks.length === 0) return
    if (this.attempt === undefined) {
      if (api.isClosing() || (this.run.isHealed && this.run.model.ending !== undefined)) return
    } else if (!this.isDue(this.attempt)) return api.sleep(longestPause)
    else if (this.awaitsTurn(this.attempt)) return api.sleep(turnMillis)
    if (!this.hasPaused && this.attempt === undefined) {
      this.hasPaused = true
      return api.sleep(1 + api.choose(longestPause, "pause"))
    }
    this.hasPaused = false
    const possible = asks.filter(({ node }) => api.mayAsk?.(node) !== false)
    if (possible.length === 0) return api.sleep(longestPause)
    const ask = possible[api.choose(possible.length, "ask")]!
    this.ask = ask
    if (this.attempt !== undefined) this.run.lastAskers++
    api.ask(ask.node, ask.request, this.run.isLiar(ask.node) ? 1 : patience)
  }

  /** Each attempt begins at another node. */
  private awaitsTurn(attempt: number): boolean {
    const { index, run: { lastAskers, model: { clients, nodes } } } = this
    const isFirst = (index - clients.length) % nodes.length === attempt % nodes.length
    return (lastAskers > 0 || (this.turns === 0 && !isFirst)) && this.turns++ < maxTurns
  }

  /** The first attempt begins soon after the faults, the second in the middle of the calm, and the others before its end. */
  private isDue(attempt: number): boolean {
    if (!this.run.isHealed) return false
    if (!this.api.isClosing()) return ++this.calmPauses > 1 && attempt === 0
    return attempt < 2 || ++this.closingPauses > this.calmPauses / 2 + Math.min(attempt - 2, 1)
  }

  onReply(reply: P["reply"] | undefined): void {
    const { ask, client, index, run } = this
    if (ask === undefined) return
    if (this.attempt !== undefined) run.lastAskers--
    if (reply === undefined || run.isLiar(ask.node)) {
      this.state = client.onLost(this.state, ask)
      run.lose(index)
    } else {
      this.state = client.onReply(this.state, reply, ask)
      run.answered++
    }
    this.onWake()
  }
}
