/** What is the same for a lock in memory and for a stored one: its limit, and what operators learn of it. */
import type { Actor } from "../activation/types.js"
import type { Environment } from "../partition/Environment.js"
import type { Draft } from "../rows/transactions.js"
import { describeActor, type Outbox, transactionAccounts } from "../step/Outbox.js"
import type { Refused } from "../step/Result.js"

export interface AnyLock {
  readonly id: string
  readonly draft: Draft
}

/** An actor is logged as a bottleneck if this many calls and parts wait for it when its lock ends. */
const convoyLength = 16

export const describeLock = ({ draft, id }: AnyLock): string =>
  `the transaction ${id} has locked it for ${draft.step.tag}, and has gone on to ${describeActor(draft.next)}`

/** A lock brings its transaction nearer to its end, so locks always have some room. Later ones get enough for the largest transaction. */
export const shortageOfLocks = (
  { settings }: Environment,
  outbox: Outbox,
  bytes: number,
  isFirst: boolean
): Refused | undefined => {
  const room = Math.max(settings.maxOutboxBytes / 4, isFirst ? 0 : 4 * settings.maxStepBytes)
  if (outbox.usedBy(transactionAccounts.locks) < room) return undefined
  const shortage = outbox.shortage(() => [{ accounts: [transactionAccounts.locks], bytes }])
  return shortage && { _tag: "Refused", reason: "OutboxFull", detail: shortage.detail }
}

export const noteEnd = (actor: Actor, { draft, id: attempt }: AnyLock, isCommitted: boolean): void => {
  const { epoch: { env: { journal, tasks, time } }, id, mailbox, name, type } = actor
  journal?.add({
    _tag: "Note",
    time: time.now(),
    kind: "call",
    who: { type: type.name, id },
    text: `${isCommitted ? "applies" : "drops"} its step of ${draft.step.tag}, whose transaction has ` +
      (isCommitted ? "committed" : "aborted"),
    isUnusual: !isCommitted,
    verdict: { attempt, isCommitted }
  })
  if (mailbox.calls < convoyLength) return
  const remedy = draft.isHot
    ? "Only one hot actor of a transaction can go last. Use self.send for the messages to the others, if those cannot fail"
    : `If it is the only busy actor of its transactions, let \`hot\` of ${type.name} return true for it. Otherwise ` +
      "use self.send for its message, if that cannot fail"
  tasks.warn(
    `convoy ${type.name}`,
    `transactions queue for the lock of ${name}: ${mailbox.calls} wait. The last one has held it for ` +
      `${Math.round(time.now() - draft.since)} ms, while it went on to ${describeActor(draft.next)}. ${remedy}`
  )
}
