/** Replicas of PBFT without a clock. The test decides which messages arrive. Writes are durable at once. */
import type { NodeId } from "synod/core/NodeId"
import * as NodeIds from "synod/core/NodeId"
import type { Protocol } from "synod/core/Protocol"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import type { Words } from "synod/lab/catalogue/checked/PbftBugs"
import type * as KeyValue from "synod/protocols/key-value/KeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import { symbolic } from "synod/protocols/pbft/Authenticator"
import * as Config from "synod/protocols/pbft/Config"
import * as Pbft from "synod/protocols/pbft/Pbft"

type Options = Config.Options<KeyValue.Store, KeyValue.Command, KeyValue.Result>

export const names = (count: number): ReadonlyArray<NodeId> =>
  Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))

export const configOf = (self: NodeId, options: Partial<Options> & { readonly nodes: ReadonlyArray<NodeId> }) =>
  Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine,
    authenticator: symbolic(self),
    checkpointEvery: 4,
    maxBatch: 4,
    ...options
  })

interface Place {
  readonly id: NodeId
  readonly protocol: Protocol<Words>
  state: Words["state"]
}

export interface Letter {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Words["message"]
}

/** The connections between replicas, by position, because a replica may occur twice. */
export type Hears = (from: number, to: number, letter: Letter) => boolean

export class Cluster {
  readonly events: Array<{ readonly node: NodeId; readonly event: Words["event"] }> = []
  readonly replies: Array<{ readonly node: NodeId; readonly reply: Words["reply"] }> = []
  /** The latest timer of each replica, in milliseconds. */
  readonly timers: Array<{ [timer: string]: number }> = []
  readonly places: Array<Place> = []
  private letters: Array<Letter & { readonly place: number }> = []
  private asked = 0

  /** `ids` has the id of each position. A repeated id is a replica with a twin. */
  constructor(
    ids: ReadonlyArray<NodeId>,
    options: Partial<Options> = {},
    make: (config: ReturnType<typeof configOf>) => Protocol<Words> = Pbft.protocol
  ) {
    const nodes = [...new Set(ids)]
    for (const id of ids) {
      const protocol = make(configOf(id, { nodes, ...options }))
      const place: Place = { id, protocol, state: undefined as unknown as Words["state"] }
      this.places.push(place)
      this.timers.push({})
      this.step(this.places.length - 1, (_, out) => protocol.start({ id, nodes }, protocol.durable!.empty, out))
    }
  }

  /** Copies the cluster, so that both can continue separately. */
  fork(): Cluster {
    const copy = new Cluster([])
    for (const place of this.places) copy.places.push({ ...place })
    for (const timers of this.timers) copy.timers.push({ ...timers })
    copy.letters = [...this.letters]
    copy.asked = this.asked
    return copy
  }

  at(place: number): Words["state"] {
    return this.places[place]!.state
  }

  /** The replica crashes, and starts from its disk. */
  restart(place: number): void {
    const { id, protocol } = this.places[place]!
    const nodes = [...new Set(this.places.map((one) => one.id))]
    this.step(place, ({ durable }, out) => protocol.start({ id, nodes }, durable, out))
  }

  request(place: number, request: Words["request"]): void {
    const id = requestId(1, ++this.asked)
    this.step(place, (state, out) => this.places[place]!.protocol.onRequest!(state, id, request, out))
  }

  fire(place: number, timer: Words["timer"]): void {
    delete this.timers[place]![timer]
    this.step(place, (state, out) => this.places[place]!.protocol.onTimer!(state, timer, out))
  }

  /** Delivers a message from any sender. */
  say(from: NodeId, place: number, message: Words["message"]): void {
    this.step(place, (state, out) => this.places[place]!.protocol.onMessage(state, from, message, out))
  }

  /** Delivers messages until none is left. Messages over missing connections are lost. */
  settle(hears: Hears = () => true): void {
    for (let left = 100_000; this.letters.length > 0; left--) {
      if (left === 0) throw new Error("they never rest")
      const { place, ...letter } = this.letters.shift()!
      for (const [to, { id }] of this.places.entries()) {
        if (id === letter.to && hears(place, to, letter)) this.say(letter.from, to, letter.message)
      }
    }
  }

  private step(
    place: number,
    act: (state: Words["state"], out: Recorder<Words>) => Words["state"]
  ): void {
    const { id, protocol } = this.places[place]!
    const out = new Recorder<Words>(() => 0)
    this.places[place]!.state = act(this.at(place), out)
    const hasWritten = out.records.length > 0
    let isBatchOver = false
    for (const effect of out.effects) {
      if (effect._tag === "Send") this.letters.push({ place, from: id, to: effect.to, message: effect.message })
      else if (effect._tag === "Emit") this.events.push({ node: id, event: effect.event })
      else if (effect._tag === "Reply") this.replies.push({ node: id, reply: effect.reply })
      else if (effect._tag === "CancelTimer") delete this.timers[place]![effect.timer]
      else if (effect.max === 0) isBatchOver = true
      else this.timers[place]![effect.timer] = effect.min
    }
    if (hasWritten) this.step(place, (state, next) => protocol.onDurable!(state, state.durable, next))
    if (isBatchOver) this.fire(place, "propose")
  }
}

export const put = (value: string, session = 0, sequence = 1): Words["request"] => ({
  _tag: "Propose",
  session,
  sequence,
  lowest: sequence,
  command: { _tag: "Put", key: "k", value }
})
