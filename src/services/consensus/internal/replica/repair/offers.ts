/**
 * Asks other members for their latest snapshots, and answers them. A snapshot of a large state only names its pages or
 * its folder, which the usual transfer then fetches (`arrivals.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { Codec } from "../../../../../network/Codec.js"
import { decodeSync, encodeSync } from "../../../../../network/Codec.js"
import type { Endpoint } from "../../../../../network/Network.js"
import type { Incoming } from "../../../../../protocols/replication/Images.js"
import { digestOf, receive } from "../../../../../protocols/replication/Images.js"
import type { Arrived } from "../../../../../protocols/replication/Types.js"
import type { Limits } from "../limits.js"
import type { Adopter, Snapshot, SnapshotRecord } from "./adoption.js"
import { SnapshotOffered, SnapshotWanted } from "./messages.js"

/** The time without an answer after which a part is requested again, and the number of such requests. */
const patienceMillis = 250
const attempts = 8

export interface Port {
  /** The state of this node, unless it is damaged. `undefined` while the node restarts. */
  readonly state: () => Adopter<unknown> | "damaged" | undefined
  readonly links: () => Pick<Endpoint<never>, "peer" | "reachable" | "send"> | undefined
  readonly takeSnapshot: () => void
  readonly records: Codec<SnapshotRecord>
  readonly limits: Pick<Limits, "chunkBytes" | "snapshotBytes">
}

/** Why a member gives no snapshot. */
export type Refusal = "not connected" | "no answer" | "damaged too" | "behind"

type Answer = SnapshotOffered["offer"]

export class Offers {
  private readonly answers = new Map<NodeId, (answer: Answer) => void>()
  /** The last index for which a member had this node take a snapshot. */
  private taken = -1

  constructor(private readonly port: Port) {}

  /** Takes a message of another member. Returns false if it is not about a repair. */
  received(from: NodeId, message: unknown): boolean {
    if (message instanceof SnapshotWanted) this.answer(from, message)
    else if (message instanceof SnapshotOffered) this.answers.get(from)?.(message.offer)
    else return false
    return true
  }

  /** Called when a lifetime of the node has ended. */
  forget(): void {
    this.taken = -1
  }

  private answer(to: NodeId, { least, offset }: SnapshotWanted): void {
    const { limits, records, takeSnapshot } = this.port
    const state = this.port.state()
    if (state === undefined) return
    if (state === "damaged") return this.send(to, new SnapshotOffered("damaged"))
    const { snapshot } = state.durable
    if ((snapshot?.index ?? 0) < least && this.taken < least && least <= state.applied) {
      this.taken = state.applied
      takeSnapshot()
    }
    if (snapshot === undefined || snapshot.index < least) return this.send(to, new SnapshotOffered("none"))
    const { data } = snapshot
    const head = encodeSync(records, { _tag: "Snapshot", snapshot: { ...snapshot, data: new Uint8Array() }, floor: 0 })
    const part = data.subarray(offset, offset + limits.chunkBytes)
    this.send(to, new SnapshotOffered({ head, size: data.length, digest: digestOf(data), offset, data: part }))
  }

  private send(to: NodeId, message: unknown): void {
    this.port.links()?.send(to, message as never) // these messages are not in the type of the endpoint
  }

  /** Gets the latest snapshot of a member, if it reaches the log index `least`. */
  snapshotOf(from: NodeId, least: number): Effect.Effect<Arrived<Snapshot> | Refusal> {
    return Effect.gen({ self: this }, function*() {
      const { limits, links, records } = this.port
      const layout = links()?.peer?.(from)?.declaration
      if (links()?.reachable(from) !== true) return "not connected"
      const settings = { machine: {}, maxSnapshotBytes: limits.snapshotBytes, snapshotsBy: "application" } as const
      const draft: { arrived: Arrived<Snapshot> | undefined; incoming: Incoming | undefined } = {
        arrived: undefined,
        incoming: undefined
      }
      while (draft.arrived === undefined) {
        const part = yield* this.ask(from, new SnapshotWanted(least, draft.incoming?.received ?? 0))
        if (typeof part !== "object") return refusalOf(part)
        const { snapshot } = decodeSync(records, part.head)
        if (snapshot.index < least) return "behind" // it answers an earlier request
        const chunk = { ...part, index: snapshot.index, layout }
        if (receive<Snapshot>(settings, draft, from, chunk, snapshot, () => {}) === undefined) return "no answer"
      }
      return draft.arrived
    })
  }

  /** Returns the next answer of a member, or `undefined` if none arrives in time. */
  private ask(to: NodeId, request: SnapshotWanted): Effect.Effect<Answer | undefined> {
    return Microtask.callback<Answer>((resume) => {
      this.answers.set(to, (answer) => resume(Effect.succeed(answer)))
      this.send(to, request)
    }).pipe(
      Effect.timeout(patienceMillis),
      Effect.retry({ times: attempts - 1 }),
      Effect.orElseSucceed(() => undefined),
      Effect.ensuring(Effect.sync(() => void this.answers.delete(to)))
    )
  }
}

const refusalOf = (answer: "damaged" | "none" | undefined): Refusal =>
  answer === undefined ? "no answer" : answer === "none" ? "behind" : "damaged too"
