/**
 * Keeps members apart that have the same cluster name and differ in something else that must be equal: the algorithm,
 * the kind of store, or the backup with which their data began.
 *
 * Each member declares its identity on a channel without messages. It joins that channel first, so the declaration
 * arrives before any message. Members that differ exchange no messages, and one that differs from a majority ends.
 * A member without data takes the backup of the member that admits it. If it begins a cluster instead, it has none.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as ScopedRef from "effect/ScopedRef"
import * as NodeId from "../core/NodeId.js"
import * as Microtask from "../fibers/Microtask.js"
import * as ObservedLog from "../fibers/ObservedLog.js"
import * as Codec from "../network/Codec.js"
import type { Endpoint, NetworkService } from "../network/Network.js"
import { DiskMessage } from "../node/internal/identity/formats.js"
import { RecoveryFailed } from "../node/NodeError.js"
import { Probe, ProbeAnswer } from "../services/consensus/internal/replica/liveMajority.js"
import type { Status } from "../services/consensus/ReplicatedStateMachine.js"
import { StoredIdentity } from "../services/key-value/internal/identityFile.js"
import type { StorageCorrupt, StorageFailed } from "../storage/StorageError.js"
import type { NodeConfig } from "./config.js"
import type { DataFolder } from "./dataFolder.js"

const Declared = Schema.Struct({ ...StoredIdentity.fields, algorithm: Schema.optional(Schema.String) })

type Declared = typeof Declared.Type

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Declared))

/** Returns how another member differs from this one, as the end of a sentence about it. */
const differenceOf = (own: Declared, other: Declared): string | undefined => {
  for (const option of ["algorithm", "store"] as const) {
    if (other[option] !== undefined && other[option] !== own[option]) {
      return `started with --${option} ${other[option]}, and this member with --${option} ${own[option]}`
    }
  }
  if (own.isBlank === true || other.isBlank === true) return undefined
  const [ours, theirs] = [own.backup, other.backup]
  if (ours?.sha256 !== theirs?.sha256) return `${beginningOf(other)}, and this member was ${beginningOf(own)}`
  if (ours === undefined || theirs === undefined) return undefined
  if (ours.members.join() !== theirs.members.join()) {
    return `restored with --peers ${theirs.members.join()}, and this member with --peers ${ours.members.join()}`
  }
  return ours.skippedTo !== undefined && theirs.skippedTo !== undefined && ours.skippedTo !== theirs.skippedTo
    ? "part of another restore of this backup; each restore needs its own --cluster"
    : undefined
}

const beginningOf = ({ backup }: Declared): string =>
  backup === undefined
    ? "not restored from a backup"
    : `restored from the backup ${backup.sha256.slice(0, 12)} at revision ${backup.revision}`

/** The fields of the messages of Raft and Multi-Paxos that concern the admission of a member without data. */
interface Message {
  readonly _tag?: string
  readonly wish?: string
}

/** Whether the message asks or says if the cluster is new. The comparison of disks precedes that. */
const isGreeting = (message: Message): boolean =>
  message._tag === "Known" || (message._tag === "Hello" && message.wish === "begin") || message instanceof DiskMessage

const isAdmission = (message: Message): boolean =>
  isGreeting(message) || message._tag === "Hello" || message._tag === "Welcome"

/** A member without data answers it with a greeting. All members in its options may have left the cluster. */
const isHeartbeat = ({ _tag }: Message): boolean => _tag === "Heartbeat" || _tag === "Beat"

/** Whether only a member that takes part in a cluster sends the message. */
const isWork = (message: Message): boolean => message._tag !== undefined && !isAdmission(message)

export interface Config extends Pick<NodeConfig, "algorithm" | "id" | "store"> {
  /** The names of the configured members. */
  readonly nodes: ReadonlyArray<string>
  readonly folder: DataFolder
}

const lookMillis = 1_000

/** A declaration may still be on its way, and the members of a new cluster need time to greet each other. */
const confirmingLooks = 2

export class Identity {
  /** That of the channel of the declarations. */
  private endpoint: Pick<Endpoint<never>, "peer" | "reachable"> | undefined
  private readonly declarations = new Map<string, { readonly text: string; readonly declared: Declared }>()
  private hasGreeted = false

  constructor(
    private readonly config: Config,
    private stored: StoredIdentity,
    private readonly changes: Queue.Queue<Partial<StoredIdentity>>
  ) {}

  get backup(): StoredIdentity["backup"] {
    return this.stored.backup
  }

  /** The cluster has skipped to this revision. */
  skipped(skippedTo: number): void {
    const { backup } = this.stored
    if (backup !== undefined && backup.skippedTo !== skippedTo) this.change({ backup: { ...backup, skippedTo } })
  }

  private get own(): Declared {
    return { ...this.stored, algorithm: this.config.algorithm, store: this.config.store }
  }

  /** Takes effect at once. If a crash loses the change, the member makes it again. */
  private change(change: Partial<StoredIdentity>): void {
    this.stored = { ...this.stored, ...change }
    Queue.offerUnsafe(this.changes, {})
  }

  private of(node: NodeId.NodeId): Declared {
    const text = this.endpoint?.peer?.(node)?.declaration
    if (text === undefined) return {}
    const known = this.declarations.get(node)
    if (known?.text === text) return known.declared
    const declared = Option.getOrElse(decode(text), (): Declared => ({ algorithm: "(unknown to this release)" }))
    this.declarations.set(node, { text, declared })
    return declared
  }

  /** A new cluster needs an answer of each member, also of one that will end because of its store. */
  private greets(other: Declared): boolean {
    return differenceOf(this.own, { ...other, store: undefined }) === undefined
  }

  private passes(other: Declared, message: Message, isForNewcomer: boolean): boolean {
    const { own } = this
    if (differenceOf(own, other) !== undefined) return isGreeting(message) && this.greets(other)
    if (isForNewcomer && isHeartbeat(message)) return true
    const isUnsettled = (own.isBlank === true || other.isBlank === true) && (own.backup ?? other.backup) !== undefined
    return !isUnsettled || isAdmission(message) || message instanceof Probe || message instanceof ProbeAnswer
  }

  private sends(to: NodeId.NodeId, message: Message): boolean {
    if (this.stored.isBlank === true && isWork(message)) this.change({ isBlank: undefined })
    if (to === this.config.id) return true
    this.hasGreeted ||= message._tag === "Hello"
    const other = this.of(to)
    return this.passes(other, message, other.isBlank === true)
  }

  private receives(from: NodeId.NodeId, message: Message): boolean {
    if (from === this.config.id) return true
    const other = this.of(from)
    if (!this.passes(other, message, this.stored.isBlank === true && this.hasGreeted)) return false
    if (this.stored.isBlank === true && message._tag === "Welcome" && other.backup !== undefined) {
      // the backup is on the disk before any of its data; the next greeting gets another welcome
      Queue.offerUnsafe(this.changes, { isBlank: undefined, backup: other.backup })
      return false
    }
    if (this.stored.store === undefined && other.store !== undefined && isWork(message)) {
      this.change({ store: other.store })
    }
    return true
  }

  /** The network without the members that differ. */
  filter(network: NetworkService): NetworkService {
    return {
      ...network,
      join: (options) =>
        Effect.map(
          network.join({
            ...options,
            receive: (from, message) => {
              if (this.receives(from, message as Message)) options.receive(from, message) // none is null
            }
          }),
          (endpoint) => ({
            ...endpoint,
            send: (to, message) => {
              if (this.sends(to, message as Message)) endpoint.send(to, message) // none is null
            },
            reachable: (to) => endpoint.reachable(to) && this.differenceAt(to) === undefined,
            canGreet: (to) => endpoint.reachable(to) && this.greets(this.of(to))
          })
        )
    }
  }

  /** Declares the identity. Until the Scope closes, each change is stored and declared. */
  declare(network: NetworkService): Effect.Effect<void, never, Scope.Scope> {
    const { folder, id } = this.config
    return Effect.gen({ self: this }, function*() {
      const joined = yield* ScopedRef.make<unknown>(() => undefined)
      const join = Effect.suspend(() => {
        const plain = Codec.fromSchema(Schema.Boolean)
        const codec = { ...plain, declaration: JSON.stringify(this.own), under: () => plain.decode }
        const options = { node: NodeId.make(id), channel: "synod/identity", codec, receive: () => {} }
        // the network hosts this node, and the channel is free
        return Effect.map(Effect.orDie(network.join(options)), (endpoint) => this.endpoint = endpoint)
      })
      const declare = Effect.andThen(ScopedRef.set(joined, Effect.void), ScopedRef.set(joined, join))
      const save = (change: Partial<StoredIdentity>, isRetry = false): Effect.Effect<unknown> =>
        Effect.suspend(() => folder.writeIdentity({ ...this.stored, ...change })).pipe(
          Effect.map(() => this.stored = { ...this.stored, ...change }),
          Effect.catch((error) => {
            const report = Effect.andThen(ObservedLog.error(`${id}: ${error.message}; it keeps trying`), declare)
            return Effect.andThen(isRetry ? Effect.void : report, Effect.delay(save(change, true), lookMillis))
          })
        )
      yield* declare
      const next = Effect.flatMap(Queue.take(this.changes), (change) => Effect.andThen(save(change), declare))
      yield* Microtask.forkScoped(Microtask.forever(next))
    })
  }

  private differenceAt(node: NodeId.NodeId): string | undefined {
    return node === this.config.id ? undefined : differenceOf(this.own, this.of(node))
  }

  /** The voters, or the configured peers of a node that is no member yet. */
  private voters({ members }: Status): ReadonlyArray<NodeId.NodeId> {
    return members.length > 0
      ? members.filter(({ role }) => role !== "learner").map(({ node }) => node)
      : this.config.nodes.filter((node) => node !== this.config.id).map(NodeId.make)
  }

  /** The connected voters that differ, with a sentence for each group that differs alike. */
  private groups(status: Status): ReadonlyArray<{ readonly size: number; readonly sentence: string }> {
    const connected = this.voters(status).filter((node) => this.endpoint?.reachable(node) === true)
    return [...new Set(connected.flatMap((node) => this.differenceAt(node) ?? []))].map((difference) => {
      const nodes = connected.filter((node) => this.differenceAt(node) === difference)
      return { size: nodes.length, sentence: `${nodes.join(", ")} ${nodes.length > 1 ? "were" : "was"} ${difference}` }
    })
  }

  /** Adds the differences to the reason why the member cannot serve. */
  explain(status: Status): Status {
    if (status.problem === undefined) return status
    const sentences = [
      status.problem,
      ...this.groups(status).map(({ sentence }) => sentence),
      ...this.unrestored(status)
    ]
    return { ...status, problem: sentences.join("; ") }
  }

  /** Members without data wait for a leader, which too few restored members cannot elect. */
  private unrestored(status: Status): ReadonlyArray<string> {
    const voters = this.voters(status)
    const all = voters.map((node) => node === this.config.id ? this.own : this.of(node))
    const blank = voters.filter((_, i) => all[i]?.isBlank === true)
    return 2 * blank.length >= voters.length && all.some(({ backup }) => backup !== undefined)
      ? [`${blank.join(", ")} began without the backup of the others: run synod admin restore for each member`]
      : []
  }

  /** Logs each difference once. Ends with the reason when this member differs from a majority of the voters. */
  outvoted(statusOf: Effect.Effect<Status>): Effect.Effect<string> {
    return Effect.gen({ self: this }, function*() {
      let looks = new Map<string, number>()
      for (;;) {
        yield* Effect.sleep(lookMillis)
        const status = yield* statusOf
        const groups = [...this.groups(status), ...this.unrestored(status).map((sentence) => ({ size: 0, sentence }))]
        const before = looks
        looks = new Map(groups.map(({ sentence }) => [sentence, (before.get(sentence) ?? 0) + 1]))
        for (const { sentence, size } of groups) {
          if (looks.get(sentence) !== confirmingLooks) continue
          if (2 * size <= this.voters(status).length) yield* ObservedLog.error(`${this.config.id}: ${sentence}`)
          else {
            return `${this.config.id} does not belong to this cluster: ${sentence}. Start it like the others. If its ` +
              "data do not fit, move its data folder away, and it gets theirs"
          }
        }
      }
    })
  }
}

/** Reads the identity of a member before its journal is opened, and declares it until the Scope closes. */
export const make = (
  config: Config,
  network: NetworkService
): Effect.Effect<Identity, RecoveryFailed | StorageCorrupt | StorageFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const found = yield* config.folder.readIdentity
    if (found?.store !== undefined && found.store !== config.store) {
      const detail = `its cluster has another kind of store; start it with --store ${found.store}`
      return yield* new RecoveryFailed({ node: NodeId.make(config.id), detail, isHalted: true })
    }
    const stored = found ?? { isBlank: true }
    if (found === undefined) yield* config.folder.writeIdentity(stored)
    // each write has all changes that have taken effect, and a welcome is repeated
    const identity = new Identity(
      config,
      stored,
      yield* Microtask.queue<Partial<StoredIdentity>>({ capacity: 16, strategy: "sliding" })
    )
    yield* identity.declare(network)
    return identity
  })
