/** One client at an actor: its entry, if it has set a value, and what it has been sent. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import type { Json } from "../../../../actor/declare/internal/json.js"
import { parseJson } from "../../../../cluster/http/json.js"
import type { PresenceEntry } from "../../../actors/internal/rows/records.js"
import type { Reader } from "../feeds/readers.js"
import type { Own, Update } from "../feeds/types.js"
import { maxValueBytes } from "../rpc/group.js"
import { refusal } from "../server/failures.js"
import type { Followed } from "../server/Follower.js"
import type { Failure } from "../server/types.js"
import { type Listing, nothing } from "./Listing.js"

/** A client sends 20 updates a second. One that sends five times as many, beyond a burst of 2,000, is flooding. */
const updateMillis = 10
const burstMillis = 2_000 * updateMillis

/** The time in which a client whose token has expired can fetch another and connect, before the others see it leave. */
const renewalMillis = 5_000

/** A token that `authenticate` refuses may be stale, or revoked. So its entry waits only briefly. */
const refusedMillis = 1_000

const tooLarge = refusal("TooLarge", `a value of presence has at most ${maxValueBytes} bytes`)

export interface Identity {
  readonly user: string
  readonly connection: string
}

export class Seat implements Followed, Reader<Failure> {
  /** Why it has ended. */
  problem: Failure | undefined = undefined
  /** The list that the client should have. It is undefined until the room has seen this seat. */
  revision: Listing | undefined = undefined
  entry: PresenceEntry | undefined = undefined
  /** Whether the entry has a place. Otherwise it asks for one again from `retryAt` on. */
  isListed = false
  retryAt = 0
  /** How long the entry outlasts the stream. The client's next stream replaces it earlier. */
  graceMillis = 0
  private version = -1
  /** The latest value, which has not been checked yet. */
  private offered: string | undefined = undefined
  private own: Own | undefined = undefined
  private sentOwn: Own | undefined = undefined
  private sent = nothing
  /** When the leaky bucket of its updates will be empty. */
  private emptyAt = 0
  private listener: (() => void) | undefined = undefined

  constructor(
    readonly key: string,
    private readonly identity: Identity,
    private readonly codec: Json,
    private readonly room: { readonly now: () => number; wake(): void },
    /** Milliseconds until the user's `expiresAt`. */
    private readonly lifetime: () => number
  ) {}

  /** Only the latest value of each turn of the room is decoded. Returns false if the client floods. */
  offer(version: number, json: string | undefined): boolean {
    if (json !== undefined && Buffer.byteLength(json) > maxValueBytes) this.end(tooLarge)
    else if (version > this.version) {
      this.version = version
      this.offered = json
      this.room.wake()
    }
    const now = this.room.now()
    this.emptyAt = Math.max(this.emptyAt, now) + updateMillis
    return this.emptyAt - now <= burstMillis
  }

  /** Makes the latest value that of the entry. Other clients get only what the Schema has encoded again. */
  accept(): void {
    const { codec, identity, offered, version } = this
    if (offered === undefined) return
    this.offered = undefined
    const encoded = Result.flatMap(
      Result.flatMap(parseJson(offered), codec.decode),
      (value) => Result.try({ try: () => codec.encode(value), catch: () => "it cannot be encoded again" })
    )
    if (Result.isFailure(encoded)) return this.end(refusal("Invalid", `presence: ${encoded.failure}`))
    const json = Result.getOrThrow(encoded)
    if (Buffer.byteLength(json) > maxValueBytes) return this.end(tooLarge)
    this.entry = { ...identity, version, json }
  }

  /** `problem` says why the list lacks entries. */
  show(listing: Listing, problem: Failure | undefined): void {
    const { own, revision, version } = this
    if (own?.version !== version || own.problem !== problem) this.own = { _tag: "Own", version, problem }
    this.revision = listing
    if (listing !== revision || this.own !== own) this.signal()
  }

  end(problem: Failure): void {
    this.problem ??= problem
    this.entry = this.offered = undefined
    this.signal()
  }

  /** The stream has ended. Its client gets nothing more, even if the entry stays. */
  onEnd(failure: Failure | undefined): void {
    if (failure?._tag !== "GatewayRefused" || failure.reason !== "Unauthenticated" || !this.isListed) return
    this.graceMillis = this.lifetime() < refusedMillis ? renewalMillis : refusedMillis
  }

  listen(listener: () => void): void {
    this.listener = listener
  }

  unlisten(): void {
    this.listener = undefined
  }

  readonly poll = (): ReadonlyArray<Update> => {
    const { own, revision, sent } = this
    const updates: Array<Update> = []
    if (revision === undefined) return updates
    if (revision.versions !== sent) updates.push(revision.changesSince(sent))
    if (own !== this.sentOwn) updates.push(own!)
    this.sent = revision.versions
    this.sentOwn = own
    return updates
  }

  /** All updates are in memory, so a pump asks only why the seat has ended. */
  readonly next = (): Effect.Effect<never, Failure> => Effect.fail(this.problem!)

  private signal(): void {
    const { listener } = this
    this.listener = undefined
    listener?.()
  }
}
