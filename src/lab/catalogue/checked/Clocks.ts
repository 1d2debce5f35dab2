/**
 * Logical clocks and what they must tell. Each node sends a message to all others once, and the model records for each
 * event which others can have influenced it.
 *
 * The recorded order consists of sets of events, and is independent of any clock. Hybrid clocks need a physical clock,
 * which a model of actions provides: true time, and readings close to it.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types } from "../../../core/Protocol.js"
import * as Hybrid from "../../../protocols/clock/Hybrid.js"
import * as Lamport from "../../../protocols/clock/Lamport.js"
import type { Clock, Words } from "../../../protocols/clock/Stamped.js"
import { stamped } from "../../../protocols/clock/Stamped.js"
import * as Vector from "../../../protocols/clock/Vector.js"
import type { ActionModel, Assignment } from "../../model/ActionModel.js"
import * as ActionModels from "../../model/ActionModel.js"
import { assign } from "../../model/ActionModel.js"
import type { Entry } from "../../model/Entry.js"
import { actionEntry, systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { HistoryModel, SystemModel, SystemProperty } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import { atoms } from "../published/Quorums.js"

/** A node that is asked sends its name to all others. Every event is emitted. */
type Chat = Types<{ state: ReadonlyArray<NodeId>; message: NodeId; request: "speak"; reply: "spoken"; event: string }>

const chat: Protocol<Chat> = {
  name: "chat",
  start: ({ id, nodes }) => [id, ...nodes.filter((node) => node !== id)],
  onRequest: (state, id, _, out) => {
    const [self, ...others] = state
    out.emit(`${self} speaks`)
    for (const node of others) out.send(node, self!)
    out.reply(id, "spoken")
    return state
  },
  onMessage: (state, from, _, out) => {
    out.emit(`${state[0]} hears ${from}`)
    return state
  }
}

/**
 * `told` has the time of each event, and the events that can have influenced it. `known` has the same for the next
 * event of a node, and `carried` for the messages of each sender.
 */
interface Past<T> {
  readonly told: { readonly [event: string]: { readonly at: T; readonly past: ReadonlySet<string> } }
  readonly known: { readonly [node: string]: ReadonlySet<string> }
  readonly carried: { readonly [speaker: string]: ReadonlySet<string> }
}

const nothing: ReadonlySet<string> = new Set()

const pasts = <T>(): HistoryModel<Words<Chat, T>["message"], Past<T>, Words<Chat, T>["event"]> => ({
  initial: { told: {}, known: {}, carried: {} },
  onDeliver: (history, { from, to }) => {
    const { carried, known } = history
    return { ...history, known: { ...known, [to]: new Set([...known[to] ?? nothing, ...carried[from] ?? nothing]) } }
  },
  onEmit: ({ carried, known, told }, node, { at, of }) => {
    const past = known[node] ?? nothing
    return { carried, told: { ...told, [of]: { at, past } }, known: { ...known, [node]: new Set(past).add(of) } }
  },
  onSend: (history, { from }) => ({
    ...history,
    carried: { ...history.carried, [from]: history.known[from] ?? nothing }
  })
})

const parameters = {
  nodes: whole("number of nodes", 3, 2, 4),
  speakers: whole("number of nodes that send messages", 3, 1, 4)
}

type Given = { readonly [name in keyof typeof parameters]: number }

const mutants = { "deaf-clock": "a node ignores the times in messages" }

const know = "what could know is later"
const tell = "what is later could know"

/** `isEarlier` compares two times. The claims are that times tell the causal order, in both directions. */
const clocked =
  <T>(name: string, clock: Clock<T>, isEarlier: (one: T, other: T) => boolean) =>
  ({ nodes: count, speakers }: Given, mutant?: string): SystemModel<Words<Chat, T>, Past<T>> => {
    const nodes = atoms("n", count).map(NodeIds.make)
    /**
     * A claim about any two events. It receives whether the first can have influenced the second, and whether the
     * second has a later time.
     */
    const ofPairs = (
      name: string,
      judge: (isKnown: boolean, isLater: boolean) => boolean
    ): SystemProperty<Words<Chat, T>, Past<T>> => ({
      name,
      kind: "always",
      reads: "history",
      holds: ({ history: { told } }) => {
        const events = Object.entries(told)
        return events.every(([one, { at }]) =>
          events.every(([other, { at: then, past }]) => one === other || judge(past.has(one), isEarlier(at, then)))
        )
      }
    })
    return makeSystem<Words<Chat, T>, Past<T>>({
      name,
      nodes,
      protocol: stamped(chat, mutant === undefined ? clock : { ...clock, hear: (time) => time }),
      network: NetworkModels.unordered(),
      clients: nodes.slice(0, speakers).map((node) => Workload.script<Words<Chat, T>>([node], ["speak"])),
      history: pasts<T>(),
      properties: [
        ofPairs(know, (isKnown, isLater) => !isKnown || isLater),
        ofPairs(tell, (isKnown, isLater) => isKnown || !isLater)
      ]
    })
  }

/**
 * Builds the model of Lamport's clock. Its second claim does not hold: an event with a later time may be independent of
 * the earlier one.
 */
export const lamport = clocked("lamport-clock", Lamport.clock, (one, other) => one < other)

/**
 * Builds the model of vector clocks. Both claims hold: one time is before another exactly if the first event may have
 * influenced the second.
 */
export const vector = clocked("vector-clock", Vector.clock, (one, other) => Vector.compare(one, other) === "before")

const elsewhere = "the code that runs in production"

const lamportEntry = systemEntry(
  { name: "lamport-clock", summary: "Lamport's clock against what events could know", elsewhere, parameters, mutants },
  (values, mutant) => {
    const model = lamport(values, mutant)
    return { ...model, properties: model.properties.filter(({ name }) => name === know) }
  }
)

const vectorEntry = systemEntry(
  { name: "vector-clock", summary: "vector clocks against what events could know", elsewhere, parameters, mutants },
  vector
)

/** The clock of a node, and the time of the last message that it received. */
interface Node {
  readonly time: Hybrid.Time
  readonly heard: Hybrid.Time
}

type Variables = {
  readonly now: number
  /** The latest message of each node, which may arrive at any time, any number of times. */
  readonly [message: `message.${string}`]: Hybrid.Time
  readonly [node: `node.${string}`]: Node
}

const hybridMutants = {
  "follow-the-wall": "a timestamp is the wall clock's time, also after the clock went back",
  "deaf-clock": mutants["deaf-clock"],
  "trust-all": "a time is accepted even if it is far ahead"
} as const

const hybridParameters = {
  nodes: whole("number of nodes; each sends one message, which all others may receive", 2, 2, 3),
  skew: whole("maximum difference between a physical clock and the true time", 1, 1, 3),
  steps: whole("number of steps of the true time", 2, 0, 9),
  broken: whole("number of nodes with a clock that is far ahead", 0, 0, 1)
}

/** A physical clock shows any time within `skew` of the true time, independently for each event. */
const hybrid = (
  { broken, nodes, skew, steps }: { readonly [name in keyof typeof hybridParameters]: number },
  mutant: keyof typeof hybridMutants | undefined
): ActionModel<Variables> => {
  const names = atoms("n", nodes)
  const begin = 2 * skew // so that no clock shows 0
  /** The maximum difference between correct clocks. Messages from a broken clock are accepted up to this limit. */
  const trusted = 2 * skew
  const furthest = broken === 0 ? skew : skew + trusted
  const readings = (now: number, name: string): ReadonlyArray<number> =>
    names.indexOf(name) < broken
      ? [now + furthest + 1]
      : Array.from({ length: 2 * skew + 1 }, (_, i) => now - skew + i)
  const tick = (time: Hybrid.Time, wall: number): Hybrid.Time =>
    mutant === "follow-the-wall" ? { wall, count: 0 } : Hybrid.tick(time, wall)
  const hear = (time: Hybrid.Time, other: Hybrid.Time, wall: number): Hybrid.Time | undefined =>
    mutant === "deaf-clock" || mutant === "follow-the-wall"
      ? tick(time, wall)
      : Hybrid.hear(time, other, wall, mutant === "trust-all" ? Infinity : trusted)
  return ActionModels.make<Variables>({
    name: "hybrid-clock",
    initial: [{
      now: begin,
      ...Object.fromEntries(names.flatMap((name) => [
        [`node.${name}`, { time: Hybrid.empty, heard: Hybrid.empty }],
        [`message.${name}`, Hybrid.empty]
      ]))
    }],
    actions: [
      { name: "time goes on", reads: ["now"], step: ({ now }) => now < begin + steps ? [{ now: now + 1 }] : [] },
      ...names.flatMap((self) => {
        const node = `node.${self}` as const
        const message = `message.${self}` as const
        return [
          {
            name: `send(${self})`,
            reads: ["now", node, message] as const,
            step: (v: Variables): ReadonlyArray<Assignment<Variables>> =>
              v[message]!.wall > 0 ? [] : readings(v.now, self).map((wall) => {
                const time = tick(v[node]!.time, wall)
                return { ...assign(node, { ...v[node]!, time }), ...assign(message, time) }
              })
          },
          ...names.filter((from) => from !== self).map((from) => ({
            name: `hear(${self}, ${from})`,
            reads: ["now", node, `message.${from}`] as const,
            step: (v: Variables): ReadonlyArray<Assignment<Variables>> => {
              const heard = v[`message.${from}`]!
              if (Hybrid.compare(heard, v[node]!.heard) <= 0) return []
              return readings(v.now, self).flatMap((wall) => {
                const time = hear(v[node]!.time, heard, wall)
                return time === undefined ? [] : [assign(node, { time, heard })]
              })
            }
          }))
        ]
      })
    ],
    properties: [
      {
        name: "later than what was heard",
        kind: "always",
        holds: (v) =>
          names.every((name) => {
            const { heard, time } = v[`node.${name}`]!
            return heard.wall === 0 || Hybrid.compare(heard, time) < 0
          })
      },
      {
        name: "near true time",
        kind: "always",
        holds: (v) => names.slice(broken).every((name) => v[`node.${name}`]!.time.wall <= v.now + furthest)
      },
      {
        name: "time does not go back",
        kind: "alwaysStep",
        holds: ({ after, before }) =>
          names.every((name) => Hybrid.compare(before[`node.${name}`]!.time, after[`node.${name}`]!.time) <= 0)
      }
    ]
  })
}

const hybridEntry = actionEntry(
  {
    name: "hybrid-clock",
    summary: "hybrid logical clocks, with physical clocks that jump",
    elsewhere,
    parameters: hybridParameters,
    mutants: hybridMutants,
    bounds: { "trust-all": { broken: 1 } }
  },
  hybrid
)

/** The entries for the catalogue. */
export const clockEntries: ReadonlyArray<Entry> = [lamportEntry, vectorEntry, hybridEntry]
