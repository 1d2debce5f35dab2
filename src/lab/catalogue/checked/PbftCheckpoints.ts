/**
 * The checkpoints of the PBFT of this package, from the file that runs in production, as a finite model: the
 * application makes the images and chooses the digests, and a replica that is behind receives the state from others.
 *
 * Guarantee: a stable checkpoint has the signatures of a quorum, and a correct replica keeps the true state with it.
 * This holds wherever a replica crashes: before its image is made, before the checkpoint is stable, or during a
 * transfer. Model: asynchronous. Two replicas have executed the first batch, and a third one nothing. The fourth one is
 * Byzantine. It signs the true state by either kind of digest, and sends a false one. Only messages about checkpoints
 * are modelled, and only the replica that is behind has a status timer.
 *
 * Checked, with every claim true in every state: without a crash 1,024 distinct states, with one 22,722.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import { Recorder } from "../../../core/Recorder.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { symbolic } from "../../../protocols/pbft/Authenticator.js"
import * as Certificates from "../../../protocols/pbft/Certificates.js"
import * as Config from "../../../protocols/pbft/Config.js"
import { digesting } from "../../../protocols/pbft/Digesting.js"
import { ofTree, statementOf } from "../../../protocols/pbft/Digests.js"
import { emptyDurable, fold } from "../../../protocols/pbft/Durable.js"
import * as Pbft from "../../../protocols/pbft/Pbft.js"
import { published } from "../../../protocols/pbft/Rules.js"
import type { Batch, Durable, Order, Record } from "../../../protocols/pbft/Types.js"
import { imaging } from "../../../protocols/replication/Imaging.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"
import type { Cluster } from "./Pbft.js"
import type { Plant, Words } from "./PbftBugs.js"
import { mutantsOf, planted } from "./PbftBugs.js"

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  /** How many replicas may crash. Each starts again. */
  readonly crashes: number
  readonly plant?: Plant | undefined
}

const nodes = ["n1", "n2", "n3", "n4"].map(NodeIds.make)
const [first, , behind, liar] = nodes as [NodeId, NodeId, NodeId, NodeId]

const { hash: hashOf } = symbolic(liar)

/** What the Byzantine replica claims to be the state. */
const falseState = machine.encode({
  state: machine.apply(machine.initial, { _tag: "Put", key: "k", value: "false" }).state,
  sessions: []
})

/**
 * Builds the model.
 *
 * @since 0.2.0
 * @category constructors
 */
export const pbftCheckpoints = ({ crashes, plant }: Options): SystemModel<Words, undefined> => {
  const configOf = (node: NodeId): Cluster =>
    Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
      machine,
      nodes,
      faults: 1,
      authenticator: symbolic(node),
      snapshotsBy: "application",
      checkpointEvery: 1,
      maxBatch: 1,
      rules: plant?.rules ?? published
    })
  const judge = { ...configOf(first), rules: published }
  const records = executing(configOf(first))
  const truth = hashOf(stateAfter(configOf(first), records))
  const checkpoints = (locals: Locals) => locals.nodes.slice(0, 3).map(({ state }) => state?.durable)
  return makeSystem<Words, undefined>({
    name: "pbft-checkpoints",
    nodes,
    protocol: (node) =>
      node === liar ? lying(configOf(liar), truth) : staged(configOf(node), node === behind ? [] : records),
    network: NetworkModels.unordered(),
    faults: { crashes, restarts: crashes, timers: { progress: 0, status: 2 } },
    history: noHistory,
    properties: [
      {
        name: "a stable checkpoint has a certificate",
        kind: "always",
        reads: "nodes",
        holds: (locals: Locals) =>
          checkpoints(locals).every((durable) =>
            durable === undefined || Certificates.isStable(judge, durable.checkpoint)
          )
      },
      {
        name: "a stable checkpoint has the true state",
        kind: "always",
        reads: "nodes",
        holds: (locals: Locals) =>
          checkpoints(locals).every((durable) => durable?.image === undefined || hashOf(durable.image) === truth)
      },
      {
        name: "the checkpoint is stable everywhere",
        kind: "sometimes",
        reads: "nodes",
        holds: (locals: Locals) => checkpoints(locals).every((durable) => durable?.checkpoint.sequence === 1)
      }
    ]
  })
}

interface Locals {
  readonly nodes: ReadonlyArray<{ readonly state: Words["state"] | undefined }>
}

/** The records of a replica that has executed one batch, which opens a session. */
const executing = (config: Cluster): ReadonlyArray<Record<KeyValue.Command>> => {
  const order = { origin: first, id: requestId(1, 1), operation: { _tag: "OpenSession" } } as const
  const signed: Order<KeyValue.Command> = {
    ...order,
    signature: config.authenticator.sign(Certificates.orderText(config, order))
  }
  const batch: Batch<KeyValue.Command> = [signed]
  const digest = Certificates.batchDigest(config, batch)
  const proposal = { view: 0, sequence: 1, digest, signature: Certificates.sign(config, "PrePrepare", 0, 1, digest) }
  return [{ _tag: "Accepted", proposal, batch }, { _tag: "Executed", sequence: 1, digest }]
}

/** The state of a replica with these records. */
const stateAfter = (config: Cluster, records: ReadonlyArray<Record<KeyValue.Command>>): Uint8Array => {
  const durable = records.reduce((known, record) => fold(known, record), emptyDurable as Durable<KeyValue.Command>)
  const { due } = Pbft.protocol(config).start({ id: first, nodes }, durable, new Recorder<Words>(() => 0))
  return machine.encode(due!.image) // the first batch ends with a checkpoint
}

/** A replica that has written these records before its first start. */
const staged = (config: Cluster, records: ReadonlyArray<Record<KeyValue.Command>>): Protocol<Words> => {
  const { authenticator } = config
  const protocol = imaging(digesting(Pbft.protocol(config), machine, authenticator), machine, 1)
  const heard = (out: Outbox<Words>) => aboutCheckpoints(out, records.length === 0)
  return {
    ...protocol,
    start: (self, durable, out) => {
      const isNew = durable.slots.length === 0 && durable.checkpoint.sequence === 0
      if (isNew) { for (const record of records) out.persist(record) }
      return protocol.start(
        self,
        isNew ? records.reduce((known, record) => fold(known, record), durable) : durable,
        heard(out)
      )
    },
    onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, heard(out)),
    onTimer: (state, timer, out) => protocol.onTimer!(state, timer, heard(out)),
    onRequest: (state, id, request, out) => protocol.onRequest!(state, id, request, heard(out)),
    onDurable: (state, durable, out) => protocol.onDurable!(state, durable, heard(out))
  }
}

const kinds = new Set(["Checkpoint", "Stable", "FetchImage", "Image"])

/** An outbox that drops all other messages, and the status timer unless the replica needs it. */
const aboutCheckpoints = (out: Outbox<Words>, hasStatus: boolean): Outbox<Words> => {
  const send = (to: Pick<Outbox<Words>, "send">): Outbox<Words>["send"] => (node, message) => {
    if (kinds.has(message._tag) && node !== liar) to.send(node, message)
  }
  return {
    now: { send: send(out.now), reply: (id, reply) => out.now.reply(id, reply), emit: (event) => out.now.emit(event) },
    send: send(out),
    reply: (id, reply) => out.reply(id, reply),
    emit: (event) => out.emit(event),
    persist: (record) => out.persist(record),
    setTimer: (timer, min, max) => {
      if (timer !== "status" || hasStatus) out.setTimer(timer, min, max)
    },
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label)
  }
}

/** Signs the true state, as others do, and sends a false one to the replica that is behind. */
const lying = (config: Cluster, truth: string): Protocol<Words> => {
  const protocol: Protocol<Vocabulary & { readonly message: Words["message"]; readonly state: object }> = {
    name: "liar",
    start: (_, __, out) => {
      const digest = [truth, ofTree(truth)][out.choose(2, "what the liar signs")]!
      const signature = config.authenticator.sign(Certificates.textOf(statementOf({ sequence: 1, digest })))
      for (const to of nodes) if (to !== liar) out.send(to, { _tag: "Checkpoint", sequence: 1, digest, signature })
      out.send(behind, { _tag: "Image", sequence: 1, size: falseState.length, offset: 0, data: falseState })
      return {}
    },
    onMessage: (state) => state
  }
  // the model needs only an encoding of a node's state
  return protocol as unknown as Protocol<Words>
}

/** The bugs that the model shows with its defaults. */
const found = ["B20-state-unchecked", "B22-stable-by-few"]

/** The entry for the catalogue. */
export const pbftCheckpointsEntry: Entry = systemEntry(
  {
    name: "pbft-checkpoints",
    summary: "the checkpoints of PBFT, whose images the application makes, with a Byzantine replica",
    elsewhere: "the rules are those of Castro and Liskov",
    parameters: {
      crashes: whole("maximum number of crashes, each followed by a restart", 1, 0, 1)
    },
    mutants: mutantsOf(found),
    bounds: { "B20-state-unchecked": { crashes: 0 } }
  },
  (values, mutant) => pbftCheckpoints({ ...values, plant: mutant === undefined ? undefined : planted(mutant) })
)
