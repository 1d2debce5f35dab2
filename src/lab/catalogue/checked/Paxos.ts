/**
 * The single-decree Paxos of this package, from the file that runs in production, as a finite model. Every node is
 * proposer, acceptor and learner.
 *
 * Guarantee: every invariant of `lab/catalogue/invariants/paxos/Invariants` in every reachable state, and all nodes decide the same
 * proposal.
 * Model: asynchronous. The network is the set of all messages ever sent, so each may be lost, delayed, repeated and
 * overtaken. Writes are delayed or atomic. Crashes and restarts have budgets. The model is finite because the timer
 * that starts another ballot, and the proposals of the clients, have budgets.
 *
 * Checked, with every claim true in every state: 3 nodes, 2 proposers with one proposal each, each message delivered at
 * most once: 2,102,847 distinct states, depth 25 (32 CPU seconds). 3 nodes, 1 proposer, a crash with restart, messages
 * delivered any number of times: 5,183 states, depth 20.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import * as Quorum from "../../../core/Quorum.js"
import * as Paxos from "../../../protocols/paxos/Paxos.js"
import type { Rules } from "../../../protocols/paxos/Rules.js"
import { published } from "../../../protocols/paxos/Rules.js"
import type * as Types from "../../../protocols/paxos/Types.js"
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel, SystemProperty, Used } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import type { Cast } from "../invariants/paxos/Invariants.js"
import * as Invariants from "../invariants/paxos/Invariants.js"

/**
 * Paxos for strings.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types.Paxos<string>

/**
 * The planted parts: rules, or a wrapper around every node's protocol.
 *
 * @since 0.1.0
 * @category models
 */
export interface Plant {
  readonly rules?: Partial<Rules>
  readonly wrap?: (protocol: Protocol<Words>) => Protocol<Words>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly nodes: number
  /** The number of clients that propose. The first one uses the first node, and so on. */
  readonly proposers: number
  /** The number of values that each client proposes, one after the other. Defaults to 1. */
  readonly values?: number | undefined
  /** The number of timers that may fire, each of which starts another ballot. Defaults to 0. */
  readonly retries?: number | undefined
  readonly faults?: Partial<Pick<Used, "crashes" | "restarts">> | undefined
  /** Whether the last node may return with an older or an empty disk (P11). Defaults to false. */
  readonly isForgetful?: boolean | undefined
  /** Defaults to atomic. */
  readonly durability?: "atomic" | "delayed" | undefined
  readonly plant?: Plant | undefined
}

/**
 * Builds the model.
 *
 * @since 0.1.0
 * @category constructors
 */
export const paxos = (options: Options): SystemModel<Words, Cast> => {
  const { durability = "atomic", faults = {}, plant = {}, proposers, retries = 0, values = 1 } = options
  const nodes = Array.from({ length: options.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const protocol = Paxos.protocol<string>({ nodes, rules: { ...published, ...plant.rules } })
  return makeSystem<Words, Cast>({
    name: "single-decree-paxos",
    nodes,
    protocol: plant.wrap?.(protocol) ?? protocol,
    network: NetworkModels.set(),
    durability,
    faults: { ...faults, timers: retries },
    forgetful: options.isForgetful ? nodes.slice(-1) : [],
    clients: nodes.slice(0, proposers).map((node, i) =>
      Workload.script<Words>(
        [node],
        Array.from({ length: values }, (_, j) => ({ _tag: "Propose", value: `${i + 1}.${j + 1}` }))
      )
    ),
    history: {
      initial: Invariants.nothingCast,
      onDeliver: (cast) => cast,
      onSend: (cast) => cast,
      // the sender's disk has what it has written
      onSendFrom: (cast, { from, message }, durable) =>
        Invariants.note(cast, from, message, durable as Types.Durable<string>)
    },
    properties: properties(nodes)
  })
}

const properties = (nodes: ReadonlyArray<NodeId>): ReadonlyArray<SystemProperty<Words, Cast>> => {
  const commit = Quorum.majority(nodes)
  return [
    ...Invariants.all.map(({ name, violated }): SystemProperty<Words, Cast> => ({
      name,
      kind: "always",
      holds: ({ history, nodes: locals }) =>
        violated(locals.map(({ durable }, i) => ({ id: nodes[i]!, durable })), history, commit) === undefined
    })),
    {
      name: "Agreement",
      kind: "always",
      reads: "nodes",
      holds: ({ nodes: locals }) =>
        new Set(locals.flatMap(({ durable: { decided } }) => decided === undefined ? [] : [encode(decided)])).size <= 1
    },
    {
      name: "everybody decides",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes: locals }) => locals.every(({ durable: { decided } }) => decided !== undefined)
    }
  ]
}

const parameters = {
  nodes: whole("number of nodes", 3, 1, 5),
  proposers: whole("number of nodes whose clients propose values", 2, 1, 5),
  values: whole("number of values that each of them proposes", 1, 1, 3),
  retries: whole("maximum number of timeouts, each of which begins a new ballot", 0, 0, 4),
  crashes: whole("maximum number of crashes", 0, 0, 3),
  restarts: whole("maximum number of restarts", 0, 0, 3),
  forgetful: word("whether the last node may restart with an older disk, which violates the model", ["off", "on"]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"])
} satisfies { readonly [name: string]: Parameter }

type Given = ValuesOf<typeof parameters>

type Message = Words["message"]

/** An outbox in which one kind of message does not wait for the disk. */
const ungated = (out: Outbox<Words>, tag: Message["_tag"]): Outbox<Words> => ({
  now: out.now,
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label),
  send: (to, message) => message._tag === tag ? out.now.send(to, message) : out.send(to, message)
})

const hasty = (tag: Message["_tag"]): Plant => ({
  wrap: (protocol) => ({
    ...protocol,
    onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, ungated(out, tag))
  })
})

/** Known bugs of Paxos implementations, with the parameters that each needs in addition to the defaults. */
const bugs: {
  readonly [name: string]: readonly [bug: string, plant: Plant, bounds?: Partial<Given>]
} = {
  "P1-fresh-second-ballot": ["the second phase uses a ballot that no acceptor promised", {
    rules: { second: (prepared) => prepared + 64 }
  }],
  "P2-no-promise-quorum": ["one promise begins the second phase", { rules: { isPromised: () => true } }],
  "P3-no-value-rule": ["a proposer proposes its own value and ignores what was accepted", {
    rules: { value: (_, own) => own }
  }],
  "P4-accept-promises-nothing": ["accepting in a later ballot does not raise the promise", {
    rules: {
      fold: (durable, record) =>
        record._tag === "Accept" ? { ...durable, accepted: record.vote } : published.fold(durable, record)
    }
  }],
  "P5-one-variable": ["a promise overwrites the ballot of the accepted value", {
    rules: {
      fold: (durable, record) => {
        const after = published.fold(durable, record)
        return record._tag === "Promise" && after.accepted !== undefined
          ? { ...after, accepted: { ...after.accepted, ballot: record.ballot } }
          : after
      }
    }
  }],
  "P6-tally-across-ballots": [
    "votes for a value are added up over ballots",
    { rules: { isAnswer: (phase, answered) => answered <= phase, atFirst: () => [] } },
    { proposers: 1, retries: 1 }
  ],
  "P6-tally-by-answers": [
    "an acceptor that answers twice counts twice",
    { rules: { count: (heard, from) => [...heard, from], isChosen: (_, accepted) => accepted.length >= 2 } },
    { proposers: 1 }
  ],
  "P8-shared-ballots": ["two proposers use one ballot", {
    rules: { next: (begun, seen) => published.next(begun, seen, 0) }
  }],
  "P9-reused-round": [
    "a proposer always begins with the first round, also after a restart",
    { rules: { next: (_begun, _seen, place) => published.next(0, 0, place) } },
    { proposers: 1, values: 2, crashes: 1, restarts: 1 }
  ],
  "P10-hasty-promise": ["a promise leaves before it is on the disk", hasty("Promise"), {
    proposers: 1,
    durability: "delayed"
  }],
  "P10-hasty-accepted": ["an acceptance leaves before it is on the disk", hasty("Accepted"), {
    proposers: 1,
    durability: "delayed"
  }]
}

/** The entry for the catalogue. */
export const paxosEntry: Entry = {
  name: "single-decree-paxos",
  summary: "single-decree Paxos, the code that runs in production: every node proposes, accepts and learns",
  elsewhere: "the rules are Lamport's",
  parameters,
  mutants: Object.fromEntries(Object.entries(bugs).map(([name, [bug]]) => [name, bug])),
  bounds: Object.fromEntries(
    Object.entries(bugs).flatMap(([name, [, , bounds]]) => bounds === undefined ? [] : [[name, bounds as Values]])
  ),
  build: (values, mutant, reader) => {
    const given = values as Given // the catalogue has checked them
    return reader.system(paxos({
      nodes: given.nodes,
      proposers: given.proposers,
      values: given.values,
      retries: given.retries,
      faults: {
        crashes: given.crashes,
        restarts: given.restarts
      },
      isForgetful: given.forgetful === "on",
      durability: given.durability === "delayed" ? "delayed" : "atomic",
      plant: mutant === undefined ? undefined : bugs[mutant]?.[1]
    }))
  }
}
