/**
 * The echo algorithm (Chang, IEEE TSE 8(4), 1982), as in the TLA+ module Echo: an initiator floods an undirected graph,
 * and the answers build a spanning tree.
 *
 * Guarantee: a child knows its parent, and a parent that has finished knows all its children. At the end the initiator
 * is the ancestor of all nodes.
 * Message flow: a node sends `m` to its neighbours when the wave first reaches it, and `c` to its parent when it has
 * heard from all neighbours. Counts, as TLC: 75 states of 116 generated at depth 16 for 3 nodes.
 */
import type { Action, ActionModel, Assignment } from "../../model/ActionModel.js"
import { assign } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"
import { atoms } from "./Quorums.js"

interface Node {
  readonly at: "new" | "hearing" | "heard" | "done"
  readonly parent: string | undefined
  readonly children: ReadonlySet<string>
  readonly received: number
}

export type Variables = {
  readonly [node: `node.${string}`]: Node
  /** The messages `m` and `c` in flight from the first node to the second. */
  readonly [channel: `channel.${string}.${string}`]: ReadonlySet<"m" | "c">
}

/** The planted bugs by name. */
const mutants = {
  "answer-early": "a node answers its parent before it has heard from all neighbours",
  "forget-child": "a parent does not note the child that answers"
} as const

export type Mutant = keyof typeof mutants

/** Builds the model for a complete graph with this number of nodes. The first one is the initiator. */
export const echo = (nodes: number, mutant?: Mutant): ActionModel<Variables> => {
  const all = atoms("n", nodes)
  const initiator = all[0]!
  const slots = all.map((n) => `node.${n}` as const)
  const isDone = (v: Variables): boolean => slots.every((n) => v[n]!.at === "done")
  return makeActions<Variables>({
    name: "echo",
    initial: [Object.fromEntries(all.flatMap((n) => [
      [`node.${n}`, { at: "new", parent: undefined, children: new Set<string>(), received: 0 }],
      ...others(all, n).map((m) => [`channel.${n}.${m}`, new Set<"m" | "c">()])
    ]))],
    actions: [
      ...all.flatMap((self) => actionsOf(all, self, mutant)),
      // a run that has ended stutters
      { name: "Terminating", reads: slots, step: (v: Variables) => isDone(v) ? [{}] : [] }
    ],
    symmetry: [others(all, initiator)],
    properties: [
      {
        name: "parents and children agree",
        kind: "always",
        reads: slots,
        holds: (v) =>
          all.every((m) =>
            others(all, m).every((n) => {
              const isChild = v[`node.${m}`]!.children.has(n)
              const isParent = v[`node.${n}`]!.parent === m
              return (!isChild || isParent) && (!isParent || v[`node.${m}`]!.at !== "done" || isChild)
            })
          )
      },
      {
        name: "a tree at the end",
        kind: "always",
        reads: slots,
        holds: (v) => !isDone(v) || all.every((n) => ancestry(v, n, nodes) === initiator)
      },
      { name: "everybody is done", kind: "sometimes", reads: slots, holds: isDone }
    ]
  })
}

/** What a node does. */
const actionsOf = (all: ReadonlyArray<string>, self: string, mutant?: Mutant): ReadonlyArray<Action<Variables>> => {
  const initiator = all[0]!
  const node = `node.${self}` as const
  const neighbours = others(all, self)
  const needed = mutant === "answer-early" ? neighbours.length - 1 : neighbours.length
  const out = neighbours.map((n) => `channel.${self}.${n}` as const)
  const set = (v: Variables, change: Partial<Node>): Assignment<Variables> => assign(node, { ...v[node]!, ...change })
  return [
    {
      name: `begin(${self})`,
      reads: [node, ...out],
      step: (v: Variables) =>
        v[node]!.at === "new"
          ? [{ ...set(v, { at: "hearing" }), ...(self === initiator ? flood(v, self, neighbours) : {}) }]
          : []
    },
    ...neighbours.flatMap((from) =>
      (["m", "c"] as const).map((kind) => {
        const channel = `channel.${from}.${self}` as const
        return {
          name: `receive(${kind}, ${from}, ${self})`,
          reads: [node, channel, ...out],
          step: (v: Variables) => {
            const { at, children, received } = v[node]!
            if (at !== "hearing" || received >= needed || !v[channel]!.has(kind)) return []
            const isFirst = self !== initiator && received === 0
            const rest = new Set(v[channel])
            rest.delete(kind)
            const isChild = kind === "c" && mutant !== "forget-child"
            return [{
              ...(isFirst ? flood(v, self, neighbours.filter((n) => n !== from)) : {}),
              [channel]: rest,
              ...set(v, {
                received: received + 1,
                ...(isFirst ? { parent: from } : {}),
                ...(isChild ? { children: new Set(children).add(from) } : {})
              })
            }]
          }
        }
      })
    ),
    {
      name: `complete(${self})`,
      reads: [node],
      step: (v: Variables) => v[node]!.at === "hearing" && v[node]!.received >= needed ? [set(v, { at: "heard" })] : []
    },
    {
      name: `answer(${self})`,
      reads: [node, ...out],
      step: (v: Variables) => {
        const { at, parent } = v[node]!
        if (at !== "heard") return []
        return [{
          ...(self === initiator || parent === undefined ? {} : send(v, self, parent, "c")),
          ...set(v, { at: "done" })
        }]
      }
    }
  ]
}

const others = (all: ReadonlyArray<string>, self: string): ReadonlyArray<string> => all.filter((n) => n !== self)

const send = (v: Variables, from: string, to: string, kind: "m" | "c"): Assignment<Variables> =>
  assign(`channel.${from}.${to}`, new Set(v[`channel.${from}.${to}`]).add(kind))

const flood = (v: Variables, from: string, to: ReadonlyArray<string>): Assignment<Variables> =>
  Object.assign({}, ...to.map((n) => send(v, from, n, "m")))

/** Returns the node that is reached from a node by following parents, for at most this number of steps. */
const ancestry = (v: Variables, node: string, steps: number): string => {
  const { parent } = v[`node.${node}`]!
  return parent === undefined || steps === 0 ? node : ancestry(v, parent, steps - 1)
}

/** The entry for the catalogue. */
export const echoEntry = actionEntry(
  {
    name: "echo",
    summary: "a wave over a full mesh that builds a spanning tree",
    elsewhere: "TLA+ Echo",
    parameters: { nodes: whole("number of nodes", 3, 2, 5) },
    mutants
  },
  ({ nodes }, mutant) => echo(nodes, mutant)
)
