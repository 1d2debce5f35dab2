/**
 * A failure detector. One of its nodes stops forever, while the others crash, restart, pause and are disconnected.
 *
 * The checks after the faults are the guarantees of every class of detectors: all nodes suspect the stopped node and no
 * other, and all agree on a leader. The checks at any time are: suspicions and their ends alternate, the knowledge
 * about a node never goes back, and no node has an opinion about itself or about unknown nodes.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { NodeContext } from "../../../core/Protocol.js"
import type { Detector, DetectorWords, Event } from "../../../protocols/failure-detector/Detector.js"
import * as Heartbeat from "../../../protocols/failure-detector/Heartbeat.js"
import { leaderOf } from "../../../protocols/failure-detector/Omega.js"
import * as Patience from "../../../protocols/failure-detector/Patience.js"
import * as Swim from "../../../protocols/failure-detector/Swim.js"
import type { Client, ClientApi, Member, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Planted } from "../checked/DetectorBugs.js"
import { bugs } from "../checked/DetectorBugs.js"
import type { Mortal } from "./Mortal.js"
import { mortal } from "./Mortal.js"

/**
 * The simulated detector. `seen` is a pair that grows with the knowledge about a node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Subject<P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>
  extends Pick<Detector<"Completeness", P>, "protocol" | "opinion">
{
  readonly name: string
  readonly parameters: Parameters
  readonly seen: (state: P["state"], node: NodeId) => readonly [life: number, news: number] | undefined
  readonly digest: (message: P["message"]) => number
}

/**
 * A heartbeat every 100 ms, on a network with a latency of at most 5 ms. Faults raise the timeout of the adaptive
 * detector to at most 1 s.
 */
const config: Heartbeat.Config = {
  interval: 100,
  ticks: 5,
  patience: Patience.growing(Patience.fixed(250), 1_000),
  ask: { before: 100, relays: 2 }
}

/**
 * The heartbeat detectors, by their rule for suspicions.
 *
 * @since 0.1.0
 * @category constants
 */
export const patiences = {
  adaptive: config.patience,
  timeout: Patience.fixed(250),
  "phi-accrual": Patience.accrual({ interval: 100, phi: 8, pause: 100, floor: 10, window: 20 })
} as const

/**
 * The parameters of `failure-detector`, as they are stored on a tape. `bug` is one of `DetectorBugs`. An unknown name
 * causes a `RangeError`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  /** Defaults to `adaptive`. */
  readonly detector?: keyof typeof patiences
  readonly bug?: string
}

/**
 * Returns the scenario `failure-detector`, which uses heartbeats.
 *
 * @since 0.1.0
 * @category constructors
 */
export const heartbeat = ({ bug, detector, nodes }: Shape): Scenario<Mortal<Heartbeat.Words>> => {
  const own = detector === undefined ? config : { ...config, patience: patiences[detector] }
  const planted: Planted = bug === undefined ? Heartbeat.withPatience(own) : plant(bug, own)
  return make(nodes, {
    ...planted,
    name: "failure-detector",
    parameters: { nodes, ...(detector === undefined ? {} : { detector }), ...(bug === undefined ? {} : { bug }) },
    seen: ({ peers }, node) => {
      const peer = peers.get(node)
      return peer === undefined ? undefined : [peer.incarnation, peer.sequence]
    },
    digest: (message) => message._tag === "Ask" ? 0 : message.incarnation * 31 + message.sequence
  })
}

const plant = (name: string, own: Heartbeat.Config): Planted => {
  const found = Object.entries(bugs).find(([bug]) => bug === name)
  if (found === undefined) throw new RangeError(`no bug of failure detectors is called ${JSON.stringify(name)}`)
  return found[1].plant(own)
}

const news = { alive: 0, accused: 1, down: 2 } as const

/**
 * Returns the scenario `swim`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const swim = ({ nodes }: { readonly nodes: number }): Scenario<Mortal<Swim.Words>> =>
  make(nodes, {
    ...Swim.swim({ interval: 50, ticks: 5 }),
    name: "swim",
    parameters: { nodes },
    seen: ({ members }, node) => {
      const member = members.get(node)
      return member === undefined ? undefined : [member.incarnation, news[member.status]]
    },
    digest: ({ round, rumours }) => round * 31 + rumours.length
  })

/**
 * Returns a scenario for any detector.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>(
  count: number,
  subject: Subject<P>
): Scenario<Mortal<P>> => {
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const protocol = mortal(subject.protocol)
  return {
    name: subject.name,
    parameters: subject.parameters,
    nodes,
    protocol: () => protocol,
    session: () => session(nodes, subject),
    leads: ({ inner }) => inner !== undefined && leader(subject, inner) === inner.self.id,
    digest: subject.digest
  }
}

const leader = <P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>(
  { opinion }: Subject<P>,
  state: P["state"]
): NodeId => leaderOf(state.self.nodes, (node) => opinion(state, node), state.self.id)

/** The observations that all checks of a run share. */
interface Seen {
  hasHealed: boolean
  /** Whether the second half of the calm phase has begun. False suspicions must have ended by then. */
  isQuiet: boolean
  stopped: NodeId | undefined
  found: { readonly property: string; readonly detail: string } | undefined
}

const session = <P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>(
  nodes: ReadonlyArray<NodeId>,
  subject: Subject<P>
): Session<Mortal<P>> => {
  const { opinion } = subject
  const seen: Seen = { hasHealed: false, isQuiet: false, stopped: undefined, found: undefined }
  const edges = new Map(nodes.map((node) => [node, new Set<NodeId>()]))
  let told = 0
  const onEvent = (observer: NodeId, { _tag, node }: Event): void => {
    told++
    const suspected = edges.get(observer)!
    const isSuspect = _tag === "Suspect"
    if (suspected.has(node) === isSuspect) {
      seen.found ??= { property: "EdgesAlternate", detail: `${observer} says ${_tag} of ${node} twice` }
    } else if (isSuspect && seen.isQuiet && node !== seen.stopped) {
      seen.found ??= {
        property: "EventualAccuracy",
        detail: `${observer} suspects ${node} long after the faults ended`
      }
    }
    if (isSuspect) suspected.add(node)
    else suspected.delete(node)
  }
  const alive = (members: ReadonlyArray<Member<Mortal<P>>>): ReadonlyArray<P["state"]> =>
    members.flatMap(({ state }) => state?.inner === undefined ? [] : [state.inner])
  return {
    clients: [(api) => new Killer(api, seen)],
    operations: () => told,
    onHeal: () => seen.hasHealed = true,
    onEvent,
    always: (members, changed, before) => {
      const { id, state } = members[changed]!
      if (state === undefined) edges.get(id)!.clear() // a restarted node has no suspicions
      else if (state.inner !== undefined) seen.found ??= judge(subject, nodes, before.state?.inner, state.inner)
      return seen.found
    },
    eventually: [{
      property: "Completeness",
      within: 3_000,
      missing: (members) => {
        const { stopped } = seen
        if (stopped === undefined) return "nobody has stopped"
        const blind = alive(members).find((state) => opinion(state, stopped) !== "suspected")
        return blind === undefined ? undefined : `${blind.self.id} does not suspect ${stopped}, which has stopped`
      }
    }],
    atEnd: (members) => {
      const states = alive(members)
      const found = seen.found === undefined ? [] : [seen.found]
      for (const state of states) {
        const wrong = nodes.find((node) => node !== seen.stopped && opinion(state, node) === "suspected")
        if (wrong !== undefined) {
          found.push({ property: "EventualAccuracy", detail: `${state.self.id} suspects ${wrong}` })
        }
      }
      const leaders = new Set(states.map((state) => leader(subject, state)))
      if (leaders.size > 1) {
        found.push({
          property: "OneLeaderInTheEnd",
          detail: `the nodes follow different leaders: ${[...leaders].join(", ")}`
        })
      }
      return found
    }
  }
}

/** The checks after every step. */
const judge = <P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>(
  { opinion, seen }: Subject<P>,
  nodes: ReadonlyArray<NodeId>,
  before: P["state"] | undefined,
  after: P["state"]
): Seen["found"] => {
  const { id } = after.self
  const strange = [id, stranger].find((node) => opinion(after, node) !== "unknown")
  if (strange !== undefined) {
    return {
      property: "StrangersAreUnknown",
      detail: `${id} has an opinion about ${strange}, which it does not watch: ${opinion(after, strange)}`
    }
  }
  if (before === undefined) return undefined
  for (const node of nodes) {
    const old = seen(before, node)
    const now = seen(after, node)
    if (old === undefined || now === undefined) continue
    if (now[0] < old[0] || (now[0] === old[0] && now[1] < old[1])) {
      return {
        property: "NewsNeverGoBack",
        detail: `${id} replaced ${old.join(".")}, its last news of ${node}, by the older ${now.join(".")}`
      }
    }
  }
  return undefined
}

const stranger = NodeIds.make("stranger")

/** Stops one node at a random time, at the latest when the faults have ended. */
class Killer<P extends DetectorWords> implements Client<Mortal<P>> {
  private patience: number
  private readonly victim: NodeId

  constructor(private readonly api: ClientApi<Mortal<P>>, private readonly seen: Seen) {
    this.victim = api.nodes[api.choose(api.nodes.length, "victim")]!
    this.patience = api.choose(100, "patience")
  }

  onWake(): void {
    const { api, seen } = this
    if (api.isClosing()) {
      seen.isQuiet = true
      return
    }
    if (seen.stopped !== undefined || (--this.patience > 0 && !seen.hasHealed)) return api.sleep(100)
    api.ask(this.victim, "stop", 300)
  }

  onReply(reply: "stopped" | undefined): void {
    if (reply !== undefined) this.seen.stopped = this.victim
    this.api.sleep(100)
  }
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Mortal<Heartbeat.Words>> | string => {
  const { bug, detector, nodes, ...rest } = given
  const wrong = wrongWith(nodes, rest, "failure-detector")
  if (wrong !== undefined) return wrong
  if (bug !== undefined && !Object.hasOwn(bugs, bug)) return `bug: unknown name ${JSON.stringify(bug)}`
  if (detector !== undefined && !Object.hasOwn(patiences, detector)) {
    return `detector: must be one of ${Object.keys(patiences).join(", ")}, got ${JSON.stringify(detector)}`
  }
  return heartbeat(given as unknown as Shape) // every parameter was checked above
}

/**
 * Returns the scenario `swim` for the parameters of a tape, or a line that names the error.
 *
 * @since 0.1.0
 * @category constructors
 */
export const swimFromParameters = ({ nodes, ...rest }: Parameters): Scenario<Mortal<Swim.Words>> | string =>
  wrongWith(nodes, rest, "swim") ?? swim({ nodes: nodes as number }) // checked before

const wrongWith = (nodes: unknown, rest: Parameters, name: string): string | undefined => {
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return `${unknown}: is not a parameter of ${name}`
  return Number.isInteger(nodes) && (nodes as number) >= 2 && (nodes as number) <= 100
    ? undefined
    : `nodes: must be an integer from 2 to 100, got ${JSON.stringify(nodes)}`
}
