/** What the owner of a partition knows of the sends to it that have not been handled. `WaitingSends` asks for it. */
import { Buffer } from "node:buffer"
import type { Partition } from "../Feature.js"
import { maxDeclines } from "../partition/Declines.js"
import { callIdOf } from "../partition/Epoch.js"
import type { Address } from "../rows/rowKeys.js"

/** One send: its session and its number, and the key of its receiver. */
export type Question = readonly [session: string, sequence: number, to: string]

export interface Explanation {
  readonly paused: ReadonlyArray<Address>
  /** By `session/number`. `seconds` is the time since the send was first declined here. */
  readonly reasons: Readonly<Record<string, { readonly reason: string; readonly seconds: number }>>
}

export const answerKey = (session: string, sequence: number): string => `${session}/${sequence}`

/** A send that is declined at its turn passes through the mailbox at each repetition. For this time the decline is its reason. */
const recentMillis = 3_000

const explain = ({ actors, epoch }: Partition, [session, sequence, to]: Question) => {
  const { declines, env: { store, tasks }, owned, partition } = epoch
  const id = callIdOf({ session, partition, sequence })
  const [now, decline, actor] = [tasks.now(), declines.get(id), actors.get(to)]
  const entry = owned?.sessions.get(session)?.entries.get(String(sequence))
  const running = actor?.current?.delivery?.call
  const reason = entry?.isHandled === true
    ? "it has been handled, and waits for its commit or for the answer to arrive"
    : decline !== undefined && (entry === undefined || now - decline.lastAt < recentMillis)
    ? decline.detail
    : entry === undefined || actor === undefined
    ? declines.isFull
      ? `${store.node} keeps the reasons of only ${maxDeclines} declined sends in a partition`
      : `it has not arrived at ${store.node}`
    : running !== undefined && callIdOf(running) === id
    ? `${actor.name} is handling it`
    : `it is in the mailbox of ${actor.name}`
  return { reason, seconds: (now - (decline?.firstAt ?? now)) / 1_000 }
}

/** Both lists have at most `limit` items, so that the answer can be made to fit into a message. */
export const explanationOf = (
  partition: Partition,
  questions: ReadonlyArray<Question>,
  limit: number
): Explanation => ({
  paused: Array.from(partition.epoch.pauses.actors.values(), ({ id, type }) => ({ type, id })).slice(0, limit),
  reasons: Object.fromEntries(
    questions.slice(0, limit).map((one) => [answerKey(one[0], one[1]), explain(partition, one)])
  )
})

/** Encodes as many questions as fit into `maxBytes`. */
export const encodeQuestions = (questions: ReadonlyArray<Question>, maxBytes: number): string => {
  const json = JSON.stringify(questions)
  return questions.length === 0 || Buffer.byteLength(json) <= maxBytes
    ? json
    : encodeQuestions(questions.slice(0, questions.length >> 1), maxBytes)
}
