/**
 * Replicated data without consensus, with the production protocols: several nodes change the data, and send the changes
 * over a network that reorders and repeats messages.
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import * as Counter from "../../../protocols/crdt/Counter.js"
import type { Dots } from "../../../protocols/crdt/Dots.js"
import * as LastWriter from "../../../protocols/crdt/LastWriter.js"
import type { Lattice } from "../../../protocols/crdt/Lattice.js"
import * as ObservedRemoveSet from "../../../protocols/crdt/ObservedRemoveSet.js"
import type { Words } from "../../../protocols/crdt/Replica.js"
import * as Replica from "../../../protocols/crdt/Replica.js"
import type { Entry, ValuesOf } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import { atoms } from "../published/Quorums.js"

const parameters = {
  nodes: whole("number of nodes", 3, 2, 4),
  duplicates: whole("maximum number of duplicated messages", 1, 0, 3)
}

interface Shape<S, C> extends Replica.Options<S, C> {
  readonly name: string
  /** What each of the first nodes is asked to change, in order. */
  readonly changes: ReadonlyArray<ReadonlyArray<C>>
  /** What a user sees of the data. */
  readonly read: (value: S) => unknown
  /** What all must see in the end. */
  readonly isRight: (seen: unknown) => boolean
}

const replicas = <S, C>(
  { changes, isRight, name, read, ...options }: Shape<S, C>,
  { duplicates, nodes: count }: ValuesOf<typeof parameters>
): SystemModel<Words<S, C>, undefined> => {
  const nodes = atoms("n", count).map(NodeIds.make)
  const protocol: Protocol<Words<S, C>> = Replica.protocol(options)
  const own = nodes.map((_, at) => changes[at] ?? [])
  /** A message that says nothing new stays where it is, forever. */
  const knows = (value: S, message: S): boolean => encode(options.lattice.join(value, message)) === encode(value)
  return makeSystem<Words<S, C>, undefined>({
    name,
    nodes,
    protocol,
    network: NetworkModels.unordered(),
    faults: { duplicates },
    clients: nodes.map((node, at) => Workload.script<Words<S, C>>([node], own[at]!)),
    history: noHistory,
    properties: [{
      name: "who heard of all changes sees the same, and what is right",
      kind: "always",
      holds: ({ clients, network, nodes: locals }) => {
        const isQuiet = clients.every(({ asked }, at) => asked === own[at]!.length) &&
          network.every(({ message, to }) => knows(locals[nodes.indexOf(to)]!.state.value, message))
        const seen = locals.map(({ state }) => read(state.value))
        return !isQuiet || (isRight(seen[0]) && new Set(seen.map(encode)).size === 1)
      }
    }]
  })
}

const elsewhere = "the code that runs in production"

const oneNumber: Lattice<Counter.Counter> = {
  empty: Counter.lattice.empty,
  join: (one, other) => Counter.value(other) > Counter.value(one) ? other : one
}

const counter = systemEntry(
  {
    name: "replicated-counter",
    summary: "a replicated counter that every node changes",
    elsewhere,
    parameters,
    mutants: { "one-number": "a merge keeps the greater counter as a whole, not the greater count of each node" }
  },
  (values, mutant) =>
    replicas({
      name: "replicated-counter",
      lattice: mutant === undefined ? Counter.lattice : oneNumber,
      change: Counter.add,
      changes: [[2, -1], [3]],
      read: Counter.value,
      isRight: (seen) => seen === 4
    }, values)
)

type Basket = readonly [put: boolean, what: string]

const forgetful = <A>({ empty, join }: Lattice<Dots<A>>): Lattice<Dots<A>> => ({
  empty,
  join: (one, other) => {
    const { live, seen } = join(one, other)
    return { live, seen: new Map([...seen].filter(([node]) => live.has(node))) }
  }
})

const set = systemEntry(
  {
    name: "observed-remove-set",
    summary: "a replicated set that every node changes",
    elsewhere,
    parameters,
    mutants: { "forget-what-is-gone": "a removed member leaves no trace" }
  },
  (values, mutant) => {
    const lattice = ObservedRemoveSet.lattice<string>()
    const change = (of: Dots<string>, node: NodeId, [put, what]: Basket): Dots<string> =>
      put ? ObservedRemoveSet.add(of, node, what) : ObservedRemoveSet.remove(of, what)
    return replicas<Dots<string>, Basket>({
      name: "observed-remove-set",
      lattice: mutant === undefined ? lattice : forgetful(lattice),
      change,
      changes: [[[true, "milk"], [false, "milk"]], [[true, "milk"], [true, "tea"]]],
      read: ObservedRemoveSet.members,
      isRight: (seen) => seen instanceof Set && seen.has("tea")
    }, values)
  }
)

const openTie = <A>({ empty, join }: Lattice<LastWriter.Register<A>>): Lattice<LastWriter.Register<A>> => ({
  empty,
  join: (one, other) => one !== undefined && one.time === other?.time ? one : join(one, other)
})

const lastWriter = systemEntry(
  {
    name: "last-writer-wins",
    summary: "a replicated register that keeps the latest write",
    elsewhere,
    parameters,
    mutants: { "open-tie": "of two writes with equal times a node keeps the one that arrived first" }
  },
  (values, mutant) => {
    const lattice = LastWriter.register<string>()
    return replicas<LastWriter.Register<string>, string>({
      name: "last-writer-wins",
      lattice: mutant === undefined ? lattice : openTie(lattice),
      change: (register, node, value) => LastWriter.write(register, node, 1, value), // all clocks stand still
      changes: [["red"], ["green"], ["blue"]],
      read: (register) => register?.value,
      isRight: (seen) => seen !== undefined
    }, values)
  }
)

/** The entries for the catalogue. */
export const replicaEntries: ReadonlyArray<Entry> = [counter, set, lastWriter]
