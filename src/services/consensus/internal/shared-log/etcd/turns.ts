/**
 * The queue of clients whose appends keep losing the race for the head.
 *
 * An append needs a head that stays the same for a round trip, so a near client would always beat a distant one. A
 * client that has lost for a while writes a key in `keys.turns`. Other appends fail while such a key exists, and the
 * client with the oldest key appends next. That append removes the key when it succeeds.
 *
 * A key says how long its client needs. The others remove it when it has been the oldest for that long, because its
 * client may have crashed. The order of entries never depends on the queue.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { bufferOf } from "../../../../../network/codec/slab.js"
import * as Durations from "../../../../../time/Durations.js"
import type { LogError } from "../../../SharedLogError.js"
import { type EtcdClient, unavailable } from "./client.js"
import type { Keys } from "./keys.js"
import { type Comparison, isEmpty, type KeyValue, type Operation, put, remove, scan } from "./requests.js"
import { type View, viewed } from "./view.js"

/** How long an append competes before it joins the queue. */
const patienceMillis = 50

/** A turn lasts this number of round trips of its client, and the margin. It needs two. */
const roundTrips = 4
const marginMillis = 250

/** The pause between two looks at the queue. */
const pollMillis = 5

const removal = (key: string): Operation => remove(key, `${key}\0`)

/** When the next try of an append may start. */
export interface Turn {
  readonly head: string | undefined
  /** Whether this client is the first of the queue. Otherwise the queue is empty. */
  readonly isOwn: boolean
}

export class Turns {
  /** Holds if nobody is in the queue. */
  readonly isFree: Comparison
  /** Lists the queue. */
  readonly look: Operation
  /** Takes this client out of the queue. */
  readonly leave: Operation
  private readonly key: string
  /** The first of the queue, by the revision that created its key, and since when this client has seen it there. */
  private first = { revision: 0, since: 0 }

  constructor(private readonly client: EtcdClient, private readonly view: View, keys: Keys, own: string) {
    this.key = keys.turns + own
    this.isFree = isEmpty(keys.turns)
    this.look = scan(keys.turns, keys.turns, 0)
    this.leave = removal(this.key)
  }

  /**
   * Waits for the next try of an append that began at `begun`. Its last try took `tryMillis`, and found this head and
   * this queue.
   */
  await(
    head: string | undefined,
    queue: ReadonlyArray<KeyValue>,
    begun: number,
    tryMillis: number
  ): Effect.Effect<Turn, LogError> {
    const { client, key } = this
    const first = oldestOf(queue)
    if (first?.key === key) return Effect.succeed({ head, isOwn: true })
    const joins = client.now() - begun >= patienceMillis && !queue.some((one) => one.key === key)
    if (first === undefined && !joins) return Effect.succeed({ head, isOwn: false })
    const writes = [
      ...(first !== undefined && this.isOverdue(first) ? [removal(first.key)] : []),
      ...(joins ? [put(key, String(Math.ceil(roundTrips * tryMillis + marginMillis)))] : [])
    ]
    return Effect.gen({ self: this }, function*() {
      if (writes.length === 0) yield* Durations.sleep(pollMillis)
      const { check, operations } = this.view.look()
      const answer = yield* Effect.catchTag(
        client.txn({ success: [...operations(), ...writes, this.look] }),
        "Unanswered",
        (error) => Effect.fail(unavailable(error))
      )
      const now = yield* check(answer)
      return yield* this.await(now.head, answer.found[viewed + writes.length]?.pairs ?? [], begun, tryMillis)
    })
  }

  private isOverdue({ createRevision: revision, value }: KeyValue): boolean {
    const { now, timeoutMillis } = this.client
    if (revision !== this.first.revision) this.first = { revision, since: now() }
    // a client whose request takes more than a third of its timeout gives it up
    return !(now() - this.first.since < Math.min(Number(bufferOf(value).toString()), 2 * timeoutMillis / 3))
  }
}

const oldestOf = (queue: ReadonlyArray<KeyValue>): KeyValue | undefined =>
  queue.toSorted((a, b) => a.createRevision - b.createRevision)[0]
