/**
 * Keeps the heartbeats of an idle store out of its log. A round that only raises the beat of a host goes to the memory of
 * all replicas instead (`Beats`). So each replica shows it in its views, whichever node leads.
 *
 * ```
 * replica --Renew, with the index at which its log rests--> each other member
 * replica <--Answer: whether that member rests there too, and has kept the beat--
 * ```
 * Guarantee: if all agree, the view at that index is the latest one (`logRest.ts`). Otherwise the round takes the log.
 * So do the next ones, until one has succeeded and all members have answered a `Ping` in time. A silent member therefore
 * delays one round. Only a write shows that a disk has failed, so the log rests for a limited number of rounds.
 * Model: messages are lost, repeated and reordered.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { fromSchema } from "../../../../network/Codec.js"
import type { Endpoint, NetworkJoinError } from "../../../../network/Network.js"
import type { View, Write } from "../../../../protocols/durable-actors/Rows.js"
import { type Fork, makeFork } from "../../../../services/consensus/internal/replica/background.js"
import { type HasRest, readRest, type Rest } from "../../../../services/consensus/internal/replica/logRest.js"
import * as Durations from "../../../../time/Durations.js"
import { Beats, memberIn, type Renewal } from "./Beats.js"
import { machineName, viewOf } from "./machine.js"
import { type Backend, failure, local } from "./service.js"
import type { ActorStoreError, ActorStoreService } from "./types.js"

type V = Uint8Array
type Round = Effect.Effect<View<V>, ActorStoreError>

const { Int, Struct, TaggedStruct } = Schema

const Message = Schema.Union([
  TaggedStruct("Renew", {
    id: Int,
    index: Int,
    renewal: Struct({ key: Schema.String, logged: Schema.Uint8Array, value: Schema.Uint8Array, beat: Schema.Number })
  }),
  TaggedStruct("Ping", { id: Int }),
  TaggedStruct("Answer", { id: Int, agrees: Schema.Boolean })
])
type Message = typeof Message.Type

/** Shorter than the time between two heartbeats, so that the wait costs no round. */
const patienceMillis = 150
const retryMillis = 100

/** Five minutes with the default `lostAfter`. */
const maxRestingRounds = 600

export const withRenewals = (
  store: ActorStoreService,
  replica: Backend & HasRest
): Effect.Effect<ActorStoreService, NetworkJoinError, Scope.Scope> =>
  Effect.gen(function*() {
    const renewals = new Renewals(
      store,
      replica,
      yield* makeFork,
      yield* Random.nextIntBetween(0, 2 ** 48, { halfOpen: true })
    )
    renewals.endpoint = yield* store.network.join<Message>({
      node: store.node,
      channel: `${machineName}/beats`,
      codec: fromSchema(Message),
      receive: renewals.receive
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => renewals.stop()))
    return { ...store, coordinate: renewals.coordinate }
  })

interface Poll {
  readonly missing: Set<NodeId>
  readonly end: (outcome: "agreed" | "refused" | "silent") => void
}

class Renewals {
  endpoint: Endpoint<Message> | undefined = undefined
  private readonly beats = new Beats()
  private readonly polls = new Map<number, Poll>()
  private isInDoubt = false
  /** The last round has avoided the log. */
  private wasIdle = false
  /** The logged rows at an index. */
  private known: { readonly index: number; readonly view: View<V>; rounds: number } | undefined = undefined

  /** `id` begins at a random number, so that no answer to an earlier lifetime of this node fits. */
  constructor(
    private readonly store: ActorStoreService,
    private readonly replica: Backend & HasRest,
    private readonly fork: Fork,
    private id: number
  ) {}

  readonly coordinate: ActorStoreService["coordinate"] = (writes, claims) =>
    Effect.map(
      writes.length === 1 && claims.length === 0 && writes[0]!.table === "members"
        ? Effect.suspend(() => this.write(writes[0]!))
        : this.store.coordinate(writes, claims),
      this.beats.over
    )

  readonly receive = (from: NodeId, message: Message): void => {
    if (message._tag !== "Answer") {
      const agrees = message._tag === "Ping" || this.keep(message.index, message.renewal)
      return this.endpoint?.send(from, { _tag: "Answer", id: message.id, agrees })
    }
    const poll = this.polls.get(message.id)
    if (poll?.missing.delete(from) !== true) return
    if (!message.agrees) poll.end("refused")
    else if (poll.missing.size === 0) poll.end("agreed")
  }

  stop(): void {
    this.endpoint = undefined
    for (const { end } of this.polls.values()) end("silent")
  }

  private keep(index: number, renewal: Renewal): boolean {
    return this.replica[readRest]?.()?.index === index && this.beats.add(renewal)
  }

  private write(write: Write<V>): Round {
    const { known, replica, store } = this
    if (memberIn(write.value) === undefined) return store.coordinate([write], [])
    const rest = replica[readRest]?.()
    if (rest === undefined) return this.retry(write) ?? store.coordinate([write], [])
    if (!this.reachesAll(rest)) return store.coordinate([write], [])
    if (this.isInDoubt) return this.logInDoubt(write, rest)
    if (known?.index === rest.index) {
      return ++known.rounds < maxRestingRounds ? this.renew(write, rest, known.view) : store.coordinate([write], [])
    }
    const read = Effect.mapError(replica.read((rows) => viewOf(rows, store.partitions), local), failure)
    return Effect.flatMap(read, (view) => {
      if (replica[readRest]?.()?.index !== rest.index) return store.coordinate([write], [])
      this.known = { index: rest.index, view, rounds: 0 }
      return this.renew(write, rest, view)
    })
  }

  private reachesAll({ members }: Rest): boolean {
    const { endpoint, store: { node } } = this
    return endpoint !== undefined && members.includes(node) &&
      members.every((one) => one === node || endpoint.reachable(one))
  }

  private renew(write: Write<V>, rest: Rest, view: View<V>): Round {
    const { index } = rest
    const renewal = renewalOf(write, view)
    if (renewal === undefined || !this.keep(index, renewal)) return this.store.coordinate([write], [])
    return Microtask.callback<View<V>, ActorStoreError>((resume) =>
      this.poll(
        rest,
        { _tag: "Renew", id: this.id++, index, renewal },
        (outcome) => {
          const again = outcome === "refused" ? this.retry(write) : undefined
          this.wasIdle = outcome === "agreed"
          resume(this.wasIdle ? Effect.succeed(view) : again ?? this.logInDoubt(write, rest))
        }
      )
    )
  }

  /**
   * Lets a single entry pass. Replicas compare their states some seconds after a write, through an entry. A heartbeat that
   * followed it into the log would cause the next comparison.
   */
  private retry(write: Write<V>): Round | undefined {
    if (!this.wasIdle) return undefined
    this.wasIdle = false
    return Effect.flatMap(Durations.sleep(retryMillis), () => this.write(write))
  }

  private logInDoubt(write: Write<V>, rest: Rest): Round {
    this.isInDoubt = true
    return Effect.map(this.store.coordinate([write], []), (view) => {
      this.poll(rest, { _tag: "Ping", id: this.id++ }, (outcome) => this.isInDoubt = outcome !== "agreed")
      return view
    })
  }

  private poll({ members }: Rest, message: Message, onEnd: Poll["end"]): void {
    const { endpoint, polls, store } = this
    const others = members.filter((one) => one !== store.node)
    if (endpoint === undefined || others.length === 0) return onEnd(endpoint === undefined ? "silent" : "agreed")
    const end: Poll["end"] = (outcome) => void (polls.delete(message.id) && onEnd(outcome))
    const cancel = this.fork(Effect.map(Durations.sleep(patienceMillis), () => end("silent")))
    polls.set(message.id, {
      missing: new Set(others),
      end: (outcome) => {
        cancel()
        end(outcome)
      }
    })
    for (const other of others) endpoint.send(other, message)
  }
}

const renewalOf = ({ key, value }: Write<V>, { members }: View<V>): Renewal | undefined => {
  const logged = members.find((row) => row[0] === key)?.[1]
  const [before, after] = [memberIn(logged), memberIn(value)]
  if (before === undefined || after === undefined) return undefined
  const isRenewal = after.id === before.id && after.isLeaving === before.isLeaving && after.beat > before.beat
  return isRenewal ? { key, logged: logged!, value: value!, beat: after.beat } : undefined
}
