/**
 * Small protocols from a seed, with a claim of each kind. A node passes through phases, and a table gives its reaction
 * to each input. Only a change of the phase adds messages, so each model is finite without a boundary.
 */
import * as Choice from "synod/core/Choice"
import type { NodeId } from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as Formula from "synod/lab/model/Formula"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Transitions from "synod/lab/model/Transitions"
import { a, b, c } from "../model/models.js"

export type Words = Protocol.Types<{
  state: { readonly phase: number; readonly bit: boolean }
  message: "x" | "y"
  timer: "t"
  event: number
  record: number
  durable: number
}>

/** The highest phase that each node has reached. */
type Reached = { readonly [node: string]: number }
export type Model = SystemModel.SystemModel<Words, Reached>
export type Settings = Partial<Omit<Model, "faults">> & { readonly faults?: Partial<SystemModel.Used> }
type Claim = Model["properties"][number]

interface Reaction {
  readonly advances: boolean
  readonly flips: boolean
  readonly message: Words["message"] | undefined
  readonly toAll: boolean
  readonly timer: "set" | "cancel" | undefined
}

const lastPhase = 2

export const pick = <A>(choice: Choice.Choice, items: ReadonlyArray<A>): A => items[choice.below(items.length, "item")]!

export interface Generated {
  readonly choice: Choice.Choice
  readonly nodes: ReadonlyArray<NodeId>
  /** Whether all nodes have the same table. */
  readonly isSymmetric: boolean
  readonly protocol: (node: NodeId) => Protocol.Protocol<Words>
  /** They say nothing of the phase of the last node, unless the protocol is symmetric. */
  readonly claims: ReadonlyArray<Claim>
  readonly model: (settings: Settings) => Model
}

/** Returns the history of a random run. */
const endOfRun = (model: Model, choice: Choice.Choice): Reached => {
  let system = Transitions.initial(model)[0]!
  for (let step = 0; step < 15; step++) {
    const next = Transitions.successors(model, system)
    if (next.length > 0) system = pick(choice, next).after
  }
  return system.history
}

/** If `last` is given, it returns the protocol of the last node, and no claim counts crashes. */
export const generate = (
  seed: number,
  last?: (others: ReadonlyArray<NodeId>) => Protocol.Protocol<Words>
): Generated => {
  const choice = Choice.random(seed)
  const oneIn = (n: number) => choice.below(n, "chance") === 0
  const nodes = oneIn(5) ? [a, b, c] : [a, b]
  const isSymmetric = oneIn(4) && last === undefined
  const millis = pick(choice, [10, 15, 20, 25])
  const reaction = (): Reaction => ({
    advances: !oneIn(3),
    flips: oneIn(6),
    message: pick(choice, ["x", "x", "y", undefined]),
    toAll: oneIn(2),
    timer: pick(choice, ["set", "set", "cancel", undefined, undefined, undefined])
  })
  // `undefined` ignores the input, and two reactions are a choice of the node
  const reactions = () => Array.from({ length: oneIn(8) ? 2 : 1 }, () => oneIn(4) ? undefined : reaction())
  const table = () => ({
    start: reaction(),
    persists: oneIn(2),
    phases: Array.from({ length: lastPhase + 1 }, () => ({ x: reactions(), y: reactions(), t: reactions() }))
  })
  const shared = table()
  const tables = new Map(nodes.map((node) => [node, isSymmetric ? shared : table()]))

  const protocol = (id: NodeId): Protocol.Protocol<Words> => {
    const { persists, phases, start } = tables.get(id)!
    const others = nodes.filter((node) => node !== id)
    if (last !== undefined && id === nodes.at(-1)) return last(others)
    const react = (
      state: Words["state"],
      input: "x" | "y" | "t",
      from: NodeId | undefined,
      out: Protocol.Outbox<Words>
    ) => {
      const options = phases[state.phase]![input]
      const chosen = options[options.length === 1 ? 0 : out.choose(options.length, "reaction")]
      if (chosen === undefined) return state
      const advances = chosen.advances && state.phase < lastPhase
      const phase = advances ? state.phase + 1 : state.phase
      if (advances && persists) out.persist(phase)
      if (advances) out.emit(phase)
      const receivers = advances && chosen.toAll ? others : from === undefined ? [] : [from]
      if (chosen.message !== undefined) { for (const to of receivers) out.send(to, chosen.message) }
      if (chosen.timer === "set") out.setTimer("t", millis)
      if (chosen.timer === "cancel") out.cancelTimer("t")
      return { phase, bit: state.bit !== chosen.flips }
    }
    return {
      name: "generated",
      durable: { empty: 0, fold: (_, phase) => phase },
      start: (_, phase, out) => {
        if (start.message !== undefined) { for (const to of others) out.send(to, start.message) }
        if (start.timer === "set") out.setTimer("t", millis)
        return { phase, bit: false }
      },
      onMessage: (state, from, message, out) => react(state, message, from, out),
      onTimer: (state, _, out) => react(state, "t", undefined, out)
    }
  }

  const judged = isSymmetric ? nodes : nodes.slice(0, -1)
  const base = {
    name: `protocol ${seed}`,
    nodes,
    protocol,
    network: NetworkModel.unordered(),
    durability: "atomic",
    strict: false,
    history: {
      initial: {},
      onDeliver: (history) => history,
      onSend: (history) => history,
      onEmit: (history, node, phase) => ({ ...history, [node]: Math.max(history[node] ?? 0, phase) })
    },
    properties: []
  } satisfies Settings
  const reached = endOfRun(SystemModel.make<Words, Reached>(base), choice)
  /** A fact that stays true, so that it does not matter which states a time model shows. Some run makes it true. */
  const fact = (most: number) => {
    const phase = Math.min(most, Math.max(1, reached[pick(choice, judged)] ?? 0))
    const count = (history: Reached) => judged.filter((node) => (history[node] ?? 0) >= phase).length
    return (history: Reached) => count(history) >= Math.max(1, count(reached))
  }
  const first = fact(1)
  const second = fact(lastPhase)
  type System = SystemModel.System<Words, Reached>
  const excuse = pick<(system: System) => boolean>(choice, [
    () => false,
    ({ nodes: locals }) => judged.some((_, slot) => !locals[slot]!.up),
    ({ used }) => last === undefined && used.crashes > 0
  ])
  const goal = (system: System) => second(system.history) || excuse(system)
  const begun = ({ history }: System) => first(history)
  const claims: ReadonlyArray<Claim> = [
    { name: "always", kind: "always", reads: "history", holds: ({ history }) => !first(history) || second(history) },
    { name: "sometimes", kind: "sometimes", reads: "history", holds: ({ history }) => second(history) },
    {
      name: "alwaysStep",
      kind: "alwaysStep",
      holds: ({ after, before }) => begun(before) || !begun(after) || second(after.history)
    },
    { name: "noDeadlock", kind: "noDeadlock", done: goal },
    { name: "eventually", kind: "eventually", holds: goal },
    { name: "infinitelyOften", kind: "infinitelyOften", holds: goal },
    {
      name: "eventuallyAlways",
      kind: "eventuallyAlways",
      holds: (system) => goal(system) && judged.every((_, slot) => system.nodes[slot]!.state?.bit !== true)
    },
    { name: "leadsTo", kind: "leadsTo", from: begun, to: goal },
    { name: "ltl", kind: "ltl", formula: Formula.eventually(Formula.always(Formula.state(goal))) }
  ]

  const model = (settings: Settings): Model =>
    SystemModel.make<Words, Reached>({
      ...base,
      properties: claims,
      symmetry: isSymmetric ? { classes: [nodes] } : undefined,
      ...settings
    })
  return { choice, nodes, isSymmetric, protocol, claims, model }
}
