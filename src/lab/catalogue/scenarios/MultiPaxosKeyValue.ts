/**
 * Multi-Paxos with a key-value store and its clients. The invariants of Multi-Paxos are checked after every step, and
 * the observations of the clients at the end.
 *
 * @since 0.1.0
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { admitting } from "../../../protocols/multi-paxos/Admission.js"
import * as Config from "../../../protocols/multi-paxos/Config.js"
import * as MultiPaxos from "../../../protocols/multi-paxos/MultiPaxos.js"
import { published } from "../../../protocols/multi-paxos/Rules.js"
import type * as Types from "../../../protocols/multi-paxos/Types.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import type { ClientApi, Member, Parameters, Scenario } from "../../simulation/Scenario.js"
import type { Plant } from "../checked/MultiPaxosBugs.js"
import { bugs } from "../checked/MultiPaxosBugs.js"
import { Monitor } from "../invariants/multi-paxos/Monitor.js"
import { ImageMonitor } from "./ImageMonitor.js"
import * as KeyValueClients from "./KeyValueClients.js"
import { LossMonitor } from "./MultiPaxosLossMonitor.js"
import { Operator } from "./Operator.js"

/**
 * The vocabulary of Multi-Paxos with the key-value store.
 *
 * @since 0.1.0
 * @category models
 */
export type Vocabulary = Types.MultiPaxos<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * The parameters of the scenario, as they are stored on a tape.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  readonly clients?: number
  readonly keys?: number
  /**
   * The number of applied entries between two snapshots, and the number of entries kept behind one. Defaults to 24 and
   * 6.
   */
  readonly snapshotEvery?: number
  readonly snapshotTail?: number
  /** The maximum number of entries in one message. Defaults to 8. */
  readonly maxEntriesPerMessage?: number
  /** The maximum size of the entries that one step applies. With 1 it applies one entry. By default it applies all. */
  readonly maxAppliedBytes?: number
  /** The size of an electing quorum. The size of a deciding quorum follows from it. Defaults to a majority for both. */
  readonly elect?: number
  /** The number of additional nodes. They belong to no configuration until an operator adds them. Defaults to 0. */
  readonly joiners?: number
  /** The number of clients that change the membership and the leader. Defaults to 0. */
  readonly operators?: number
  /**
   * 1 if a disk may be lost. Nodes are then admitted as in production, and properties that no longer hold are not
   * checked. Defaults to 0.
   */
  readonly losable?: number
  /**
   * The milliseconds within which the application creates the image of a snapshot. Defaults to 0: the protocol creates
   * it itself.
   */
  readonly imaging?: number
  /** A bug of `MultiPaxosBugs` to plant. An unknown name causes a `RangeError`. */
  readonly bug?: string
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options extends Shape, Plant {}

/**
 * Returns the scenario `multi-paxos`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (options: Options): Scenario<Vocabulary> => {
  const plant = options.bug === undefined ? options : planted(options.bug)
  const { rules, wrap } = plant
  const millis = options.imaging ?? plant.imaging ?? 0
  const first = options.nodes
  const nodes = Array.from({ length: first + (options.joiners ?? 0) }, (_, i) => NodeIds.make(`n${i + 1}`))
  const { elect } = options
  const isLosable = options.losable === 1
  const config = Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine,
    quorums: elect === undefined ? undefined : { elect, commit: first + 1 - elect },
    maxEntriesPerMessage: options.maxEntriesPerMessage ?? 8,
    maxInflight: 4,
    maxUndecided: 64,
    snapshotEvery: options.snapshotEvery ?? 24,
    snapshotTail: options.snapshotTail ?? 6,
    maxAppliedBytes: options.maxAppliedBytes ?? Number.MAX_SAFE_INTEGER,
    snapshotsBy: millis === 0 ? "protocol" : "application",
    snapshotChunk: 200,
    maxSessions: 16,
    isAdmitting: isLosable,
    rules: { ...published, ...rules }
  })
  const bare = isLosable ? admitting(config, MultiPaxos.protocol(config)) : MultiPaxos.protocol(config)
  const whole = millis === 0 ? bare : imaging(bare, machine, millis)
  const protocol: Protocol<Vocabulary> = {
    ...whole,
    start: ({ id }, durable, out) => whole.start({ id, nodes: nodes.slice(0, first) }, durable, out)
  }
  const wrapped = wrap?.(protocol) ?? protocol
  return {
    name: "multi-paxos",
    parameters: KeyValueClients.parametersOf(options, least),
    nodes,
    protocol: () => wrapped,
    session: () => {
      const images = new ImageMonitor(machine)
      return KeyValueClients.session<Vocabulary>({
        ...options,
        further: millis === 0 ? undefined : ({ id, state }, before) => images.check(id, state, before.state),
        others: Array.from(
          { length: options.operators ?? 0 },
          (_, i) => (api: ClientApi<Vocabulary>, done: () => void) => new Operator(api, i, done)
        ),
        leads,
        taking,
        monitor: () => isLosable ? new LossMonitor() : new Monitor()
      })
    },
    leads,
    digest
  }
}

const planted = (name: string): Plant => {
  const found = bugs.find((bug) => bug.name === name)
  if (found === undefined) throw new RangeError(`no bug of Multi-Paxos is called ${JSON.stringify(name)}`)
  return found.plant
}

const leads = ({ role }: Vocabulary["state"]): boolean => role._tag === "Leader"

/** Returns the members of the leader's configuration. */
const taking = (members: ReadonlyArray<Member<Vocabulary>>): ReadonlyArray<Member<Vocabulary>> => {
  const nodes = members.find(({ state }) => state !== undefined && leads(state))?.state?.nodes
  return members.filter(({ id }) => nodes === undefined || nodes.includes(id))
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Vocabulary> | string => {
  const refused = KeyValueClients.refusal("multi-paxos", given, least, bugs, { losable: 1 })
  if (refused !== undefined) return refused
  const shape = given as unknown as Shape // every parameter was checked
  return (shape.elect ?? 1) > shape.nodes ? `elect: must be at most ${shape.nodes}, the nodes` : make(shape)
}

const least = {
  nodes: 1,
  clients: 0,
  keys: 1,
  snapshotEvery: 1,
  snapshotTail: 0,
  maxEntriesPerMessage: 1,
  maxAppliedBytes: 1,
  elect: 1,
  joiners: 0,
  operators: 0,
  losable: 0,
  imaging: 0
} as const

const digest = (message: Vocabulary["message"]): number => {
  switch (message._tag) {
    case "Accept":
      return message.ballot * 31 + message.prevIndex * 7 + message.entries.length * 3 + message.decided
    case "Accepted":
      return message.ballot * 37 + message.match * 3 + message.position
    case "Forward":
    case "Forwarded":
      return message.id
    case "Beat":
    case "Alive":
      return message.beat
    case "Refused":
      return message.promised
    case "Hello":
    case "Known":
      return message.disk
    default:
      return message.ballot * 43 + message._tag.length
  }
}
