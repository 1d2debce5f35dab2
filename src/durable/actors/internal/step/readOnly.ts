/** The errors of calls that would change an actor, and come from where they may only read (`calls/openTransactions.ts`). */

const ofLock =
  "because the lock may be lost before it takes effect. An actor needs no lock: move the call out of it, or " +
  "wrap the call in DistributedLock.unfenced"

export const refusalUnderLock = (what: string, lock: string): Error =>
  new Error(`${what} is refused under the lock ${JSON.stringify(lock)}, ${ofLock}`)

/** A handler does not learn which of the two its call comes from. */
export const readOnlyRefusal = (what: string): Error =>
  new Error(
    `${what} is refused inside a SQL transaction, because a rollback would not undo it. Move the call out of the ` +
      `transaction, or use SqlInbox.send, which takes effect with the commit. It is also refused under a lock, ${ofLock}`
  )
