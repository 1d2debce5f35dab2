/**
 * The production protocol between two actor systems. Node a watches an actor of b and tells it messages. The actor may
 * terminate, and its mailbox takes messages at any pace. Frames are lost, either node gives up on the other, and either
 * node restarts.
 *
 * A node repeats and sends a heartbeat whenever the links are empty, and a few times while they are not, as on slow
 * links. After each step, the numbers of sessions are replaced by their ranks. So sessions that are renewed forever
 * are a cycle, which the checker finds.
 */
import * as NodeIds from "../../src/core/NodeId.js"
import { requestId } from "../../src/core/Protocol.js"
import { Recorder } from "../../src/core/Recorder.js"
import type { Action, ActionModel, Property } from "../../src/lab/model/ActionModel.js"
import { actionEntry, type Entry, whole } from "../../src/lab/model/Entry.js"
import { each } from "../../src/lab/model/Fairness.js"
import { creditOf } from "../../src/protocols/actor-session/Credits.js"
import { protocol, type Session } from "../../src/protocols/actor-session/Session.js"
import type { Event, Message, Out, Request, SessionTypes, State } from "../../src/protocols/actor-session/Types.js"
import { mutants, planted } from "./ActorSessionBugs.js"

interface Plain {
  readonly data: "beat" | "message"
  readonly target: "actor"
  readonly reason: "stopped"
}

type Name = "a" | "b"
const names = ["a", "b"] as const
const nodes = names.map((name) => NodeIds.make(name))
const otherOf = (name: Name): Name => name === "a" ? "b" : "a"

type Fault = "drops" | "losses" | "restarts" | "delays"

type Variables = {
  readonly sides: Readonly<Record<Name, State<Plain>>>
  /** The frames on their way to each node. */
  readonly links: Readonly<Record<Name, ReadonlyArray<Message<Plain>>>>
  /** How often each fault may still happen. */
  readonly faults: Readonly<Record<Fault, number>>
  /** What the program at a still has to do. */
  readonly toWatch: number
  readonly toTell: number
  /** The watches of a's process that have begun, less their notifications. */
  readonly pending: number
  readonly isRunning: boolean
  /** Whether the actor has a watcher. */
  readonly isWatched: boolean
  /** The messages of b's session that wait for the mailbox. */
  readonly waiting: number
  readonly hasClosed: boolean
}

const config = { leastWindow: 2 }
const id = 1
const lane = 1
/** A full link drops frames. */
const linkCapacity = 6

/** Performs a step of a node, and then what its driver does about the events. */
const step = (
  session: Session<Plain>,
  before: Variables,
  name: Name,
  run: (state: State<Plain>, out: Out<Plain>) => State<Plain>
): Variables => {
  const out = new Recorder<SessionTypes<Plain>>(() => 0)
  const other = otherOf(name)
  const state = run(before.sides[name], out)
  const sent = out.effects.flatMap((effect) => effect._tag === "Send" ? [effect.message] : [])
  const links = { ...before.links, [other]: [...before.links[other], ...sent].slice(0, linkCapacity) }
  return out.effects.reduce(
    (v, effect) => effect._tag === "Emit" ? observe(session, v, name, effect.event) : v,
    { ...before, sides: { ...before.sides, [name]: state }, links }
  )
}

const request = (session: Session<Plain>, v: Variables, name: Name, wish: Request<Plain>): Variables =>
  step(session, v, name, (state, out) => session.onRequest(state, requestId(0, 0), wish, out))

const terminate: Request<Plain> = { _tag: "Terminate", id, reason: "stopped" }

const observe = (session: Session<Plain>, v: Variables, name: Name, event: Event<Plain>): Variables => {
  switch (event._tag) {
    case "Closed":
      return { ...v, hasClosed: true, waiting: name === "b" ? 0 : v.waiting }
    case "Told":
      return { ...v, waiting: v.waiting + event.count }
    case "Watched":
      return v.isRunning ? { ...v, isWatched: true } : request(session, v, name, terminate)
    case "Unwatched":
      return { ...v, isWatched: false }
    case "Notified":
      return { ...v, pending: v.pending - 1 }
    default:
      return v
  }
}

/** Replaces the numbers of a node by their ranks. The protocol only compares them, and takes new ones. */
const renumber = (v: Variables, name: Name): Variables => {
  const other = otherOf(name)
  const { links, sides } = v
  const { theirs } = sides[other]
  const used = new Set([sides[name].own, theirs])
  for (const { session } of links[other]) used.add(session)
  for (const { frame, to } of links[name]) used.add(to).add(frame._tag === "Over" ? frame.session : 0)
  const rank = (number: number): number => number <= 0 ? number : [...used].filter((n) => n > 0 && n <= number).length
  return {
    ...v,
    sides: {
      ...sides,
      [name]: { ...sides[name], own: rank(sides[name].own) },
      [other]: { ...sides[other], theirs: rank(theirs) }
    },
    links: {
      ...links,
      [other]: links[other].map((message) => ({ ...message, session: rank(message.session) })),
      [name]: links[name].map(({ frame, session, to }) => ({
        session,
        to: rank(to),
        frame: frame._tag === "Over" ? { ...frame, session: rank(frame.session) } : frame
      }))
    }
  }
}

const reads = [
  "sides",
  "links",
  "faults",
  "toWatch",
  "toTell",
  "pending",
  "isRunning",
  "isWatched",
  "waiting",
  "hasClosed"
] as const

const action = (name: string, next: (v: Variables) => ReadonlyArray<Variables>): Action<Variables> => ({
  name,
  reads,
  step: (v) => next(v).map((after) => names.reduce(renumber, after))
})

const fault = (kind: Fault, name: string, next: (v: Variables) => ReadonlyArray<Variables>): Action<Variables> =>
  action(name, (v) => v.faults[kind] === 0 ? [] : next({ ...v, faults: { ...v.faults, [kind]: v.faults[kind] - 1 } }))

const start = (session: Session<Plain>, name: Name, last: number): State<Plain> =>
  session.start({ id: NodeIds.make(name), nodes }, last, new Recorder<SessionTypes<Plain>>(() => 0))

const actionsOfNode = (session: Session<Plain>, name: Name): ReadonlyArray<Action<Variables>> => {
  const tick = (v: Variables): Variables => {
    const repeated = request(session, v, name, { _tag: "Repeat" })
    return v.sides[name].theirs === 0 ? repeated : request(session, repeated, name, { _tag: "Send", data: "beat" })
  }
  const isQuiet = ({ links }: Variables): boolean => links.a.length + links.b.length === 0
  return [
    action(`${name} receives`, (v) => {
      const [message, ...rest] = v.links[name]
      if (message === undefined) return []
      const from = v.sides[name].peer
      const taken = { ...v, links: { ...v.links, [name]: rest } }
      return [step(session, taken, name, (state, out) => session.onMessage(state, from, message, out))]
    }),
    action(`${name} repeats`, (v) => isQuiet(v) ? [tick(v)] : []),
    fault("delays", `${name} repeats early`, (v) => isQuiet(v) ? [] : [tick(v)]),
    fault(
      "drops",
      `a frame to ${name} is lost`,
      (v) => v.links[name].length === 0 ? [] : [{ ...v, links: { ...v.links, [name]: v.links[name].slice(1) } }]
    ),
    fault("losses", `${name} gives up`, (v) => [request(session, v, name, { _tag: "Lose" })]),
    fault("restarts", `${name} restarts`, (v) => [{
      ...v,
      sides: { ...v.sides, [name]: start(session, name, v.sides[name].own) },
      ...name === "a" ? { pending: 0 } : { isRunning: false, isWatched: false, waiting: 0 }
    }])
  ]
}

const actionsOfPrograms = (session: Session<Plain>): ReadonlyArray<Action<Variables>> => [
  action("a watches", (v) =>
    v.toWatch === 0
      ? []
      : [request(session, { ...v, toWatch: 0, pending: 1 }, "a", { _tag: "Watch", id, target: "actor" })]),
  action("a tells", (v) =>
    v.toTell === 0 || creditOf(config, v.sides.a, lane) <= 0
      ? []
      : [request(session, { ...v, toTell: v.toTell - 1 }, "a", { _tag: "Tell", lane, count: 1, data: "message" })]),
  action("the mailbox admits", (v) =>
    v.waiting === 0 ? [] : [
      request(session, { ...v, waiting: v.waiting - 1 }, "b", {
        _tag: "Admit",
        lane,
        count: 1,
        window: config.leastWindow
      })
    ]),
  action("the actor terminates", (v) => {
    if (!v.isRunning || v.toWatch + v.pending === 0) return []
    const ended = { ...v, isRunning: false, isWatched: false }
    return [v.isWatched ? request(session, ended, "b", terminate) : ended]
  })
]

const propertiesOf = (initial: Variables): ReadonlyArray<Property<Variables>> => [
  { name: "a watch fires at most once", kind: "always", holds: ({ pending }) => pending >= 0 },
  { name: "at most a window waits", kind: "always", holds: ({ waiting }) => waiting <= config.leastWindow },
  {
    name: "a session ends only with a node that is lost or restarts",
    kind: "always",
    holds: ({ faults, hasClosed }) =>
      !hasClosed || faults.losses < initial.faults.losses || faults.restarts < initial.faults.restarts
  },
  {
    name: "both sides agree on a session",
    kind: "eventuallyAlways",
    holds: ({ sides: { a, b } }) => a.theirs === b.own && b.theirs === a.own
  },
  {
    name: "each watch has fired or is alive",
    kind: "eventuallyAlways",
    holds: ({ isWatched, pending, toWatch }) => toWatch === 0 && (pending === 0 || isWatched)
  },
  {
    name: "all is told, and no lane remains",
    kind: "eventuallyAlways",
    holds: ({ sides: { a, b }, toTell }) => toTell + a.lanes.size + b.backlogs.size === 0
  }
]

/** For the catalogue. */
export const actorSessionEntry: Entry = actionEntry({
  name: "actor-session",
  summary: "the handshake, the watches and the credits between two actor systems",
  elsewhere: "the code that runs in production",
  parameters: {
    watches: whole("number of watches", 1, 0, 1),
    messages: whole("number of messages; the window is 2", 0, 0, 6),
    drops: whole("maximum number of lost frames", 1, 0, 4),
    losses: whole("how often a node gives up on the other", 1, 0, 4),
    restarts: whole("maximum number of restarts", 0, 0, 3),
    delays: whole("how often a node repeats while frames are under way", 0, 0, 4)
  },
  mutants,
  bounds: {
    "renew-in-turn": { watches: 0, drops: 0, delays: 2 },
    "notify-again": { drops: 0, losses: 0, delays: 1 },
    "never-probe": { watches: 0, messages: 3, losses: 0 },
    "credit-on-arrival": { watches: 0, messages: 3, drops: 0, losses: 0 }
  }
}, (values, mutant): ActionModel<Variables> => {
  const { delays, drops, losses, messages, restarts, watches } = values
  const session = planted(protocol<Plain>(config), mutant)
  const initial: Variables = {
    sides: { a: start(session, "a", 0), b: start(session, "b", 0) },
    links: { a: [], b: [] },
    faults: { delays, drops, losses, restarts },
    toWatch: watches,
    toTell: messages,
    pending: 0,
    isRunning: true,
    isWatched: false,
    waiting: 0,
    hasClosed: false
  }
  return {
    name: "actor session",
    strict: false, // a budget of 0 turns its action off
    initial: [initial],
    actions: [...names.flatMap((name) => actionsOfNode(session, name)), ...actionsOfPrograms(session)],
    properties: propertiesOf(initial),
    fairness: [
      ...each("weak", ["a receives", "b receives", "a watches", "a tells", "the mailbox admits"]),
      ...each("strong", ["a repeats", "b repeats"])
    ]
  }
})
