/**
 * PBFT with the key-value store and the clients of all algorithms, and with up to f Byzantine replicas. Each client
 * uses one honest replica. PBFT's invariants are checked after every step, and the observations of the clients must be
 * linearizable.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { symbolic } from "../../../protocols/pbft/Authenticator.js"
import * as Config from "../../../protocols/pbft/Config.js"
import { digesting } from "../../../protocols/pbft/Digesting.js"
import { leads } from "../../../protocols/pbft/Node.js"
import * as Pbft from "../../../protocols/pbft/Pbft.js"
import { published } from "../../../protocols/pbft/Rules.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import type { Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Plant, Words } from "../checked/PbftBugs.js"
import { bugs, planted } from "../checked/PbftBugs.js"
import { Monitor } from "../invariants/pbft/Monitor.js"
import { ImageMonitor } from "./ImageMonitor.js"
import * as KeyValueClients from "./KeyValueClients.js"
import { lies } from "./PbftLies.js"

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
  /** The number of sequence numbers between two checkpoints. Defaults to 8. */
  readonly checkpointEvery?: number
  /** The maximum number of orders in one batch. Defaults to 4. */
  readonly maxBatch?: number
  /** The maximum size of the orders that one step executes. With 1 it executes one batch. By default all. */
  readonly maxAppliedBytes?: number
  /** How long an order may wait before its replica starts a view change, in milliseconds. Defaults to 300. */
  readonly patience?: number
  /** The option of the protocol with this name. Above 1, the default, replicas repeat messages less often on slow links. */
  readonly maxStatusGap?: number
  /**
   * The number of replicas that may be Byzantine. Defaults to the maximum that n replicas tolerate; with three replicas
   * it defaults to 1, which is one too many.
   */
  readonly faulty?: number
  /**
   * The milliseconds within which the application makes the image of a checkpoint. Defaults to 0: the protocol makes it
   * itself.
   */
  readonly imaging?: number
  /** A bug of `PbftBugs` to plant. An unknown name causes a `RangeError`. */
  readonly bug?: string
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options extends Shape, Plant {}

/**
 * Returns the scenario `pbft`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (options: Options): Scenario<Words> => {
  const { machine: store = machine, rules = published, wrap } = options.bug === undefined
    ? options
    : planted(options.bug)
  const millis = options.imaging ?? 0
  const nodes = Array.from({ length: options.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const most = options.faulty ?? (nodes.length === 3 ? 1 : Math.floor((nodes.length - 1) / 3))
  const patience = options.patience ?? defaultPatience
  const config = Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine: store,
    authenticator: symbolic(nodes[0]!),
    nodes,
    faults: most,
    patience,
    statusInterval: Math.max(10, patience / 5),
    maxStatusGap: options.maxStatusGap ?? 1,
    maxBatch: options.maxBatch ?? 4,
    maxInflight: 4,
    maxWaiting: 64,
    checkpointEvery: options.checkpointEvery ?? 8,
    maxAppliedBytes: options.maxAppliedBytes ?? Number.MAX_SAFE_INTEGER,
    snapshotsBy: millis === 0 ? "protocol" : "application",
    imageChunk: 200,
    maxSessions: 16,
    rules
  })
  const isLeading = (state: Words["state"]) => leads(config, state)
  return {
    name: "pbft",
    parameters: KeyValueClients.parametersOf(options, least),
    nodes,
    protocol: (id) => {
      // all replicas share one cache of digests, because digests are functions of values that they share here
      const authenticator = symbolic(id)
      const bare = Pbft.protocol({ ...config, authenticator })
      const protocol = millis === 0 ? bare : imaging(digesting(bare, store, authenticator), store, millis)
      return wrap?.(protocol) ?? protocol
    },
    session: () => session(options, config),
    leads: isLeading,
    liars: { most, alter: lies(config) },
    digest: (message) => digest(message)
  }
}

const session = (
  options: Options,
  config: Config.Config<KeyValue.Store, KeyValue.Command, KeyValue.Result>
): Session<Words> => {
  let monitor: Monitor | undefined
  let liars: ReadonlySet<NodeId> = new Set()
  /** The number of polls after the last view change. */
  let polls = 0
  const images = new ImageMonitor(machine)
  const clients = KeyValueClients.session<Words>({
    clients: options.clients,
    keys: options.keys,
    isAtHome: true,
    further: config.snapshotsBy === "protocol"
      ? undefined
      : ({ id, state }, before) => liars.has(id) ? undefined : checkImages(images, id, state, before.state),
    monitor: (members) => {
      liars = new Set(members.filter(({ isLiar }) => isLiar === true).map(({ id }) => id))
      return monitor = new Monitor(config, liars)
    }
  })
  return {
    ...clients,
    onEvent: (node, event) => {
      if (event._tag === "ViewLeft" && !liars.has(node)) polls = 0
      monitor?.told(node, event)
      clients.onEvent?.(node, event)
    },
    eventually: [
      ...clients.eventually ?? [],
      ...((options.patience ?? defaultPatience) < timely ? [] : [{
        property: "ViewLastsAfterHeal",
        within: 3_000,
        missing: () => ++polls > lasting ? undefined : "views are left again and again"
      }])
    ]
  }
}

/** A stable checkpoint has the state that a correct replica had after its sequence. */
const checkImages = (
  monitor: ImageMonitor<KeyValue.Store, KeyValue.Result>,
  id: NodeId,
  state: Words["state"] | undefined,
  before: Words["state"] | undefined
) => {
  for (const { image, sequence } of state?.images ?? []) {
    if (image === undefined) continue
    const { sessions, state: machine } = image
    monitor.check(id, { applied: sequence, machine, sessions, durable: { snapshot: undefined } }, undefined)
  }
  return monitor.check(id, state && taken(state), before && taken(before))
}

const taken = ({ durable: { checkpoint, image }, executed, machine, sessions }: Words["state"]) => ({
  applied: executed,
  machine,
  sessions,
  durable: { snapshot: image && { index: checkpoint.sequence, data: image } }
})

const defaultPatience = 300

/**
 * The milliseconds within which an order is executed after the faults have ended. With a shorter patience, replicas
 * start view changes although nothing is wrong.
 */
const timely = 50

/** The number of polls, one every 20 ms, during which a stable view must not be left. */
const lasting = 50

const least = {
  nodes: 1,
  clients: 0,
  keys: 1,
  checkpointEvery: 1,
  maxBatch: 1,
  maxAppliedBytes: 1,
  patience: 1,
  maxStatusGap: 1,
  faulty: 0,
  imaging: 0
} as const

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Words> | string => {
  const refused = KeyValueClients.refusal("pbft", given, least, bugs)
  if (refused !== undefined) return refused
  try {
    return make(given as unknown as Shape) // every parameter was checked
  } catch (error) {
    return `nodes: ${error instanceof Error ? error.message : String(error)}`
  }
}

const digest = (message: Words["message"]): number => {
  switch (message._tag) {
    case "Prepare":
    case "Commit":
      return message.view * 31 + message.sequence * 7 + message._tag.length
    case "PrePrepare":
      return message.proposal.view * 37 + message.proposal.sequence * 5 + message.batch.length
    case "Status":
      return message.view * 41 + message.reached
    case "Order":
      return message.order.id
    case "Reply":
      return message.id
    default:
      return message._tag.length
  }
}
