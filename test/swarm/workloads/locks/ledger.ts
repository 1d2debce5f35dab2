/** A machine that holders write to. It notes each write that has passed one of a later holder that excludes it. */
import * as Schema from "effect/Schema"
import * as ReplicatedStateMachine from "../../../../src/services/consensus/ReplicatedStateMachine.js"

const Write = Schema.Struct({ name: Schema.String, token: Schema.BigInt, share: Schema.Number })

export class Ledger extends ReplicatedStateMachine.Tag<Ledger>()("Ledger", {
  command: Write,
  result: Schema.Void,
  /** `latest` has the latest holder of each name and share. */
  state: Schema.Struct({ latest: Schema.Array(Write), late: Schema.Array(Write) }),
  initial: { latest: [], late: [] },
  apply: ({ late, latest }, write) => {
    const later = latest.filter(({ name, token }) => name === write.name && token > write.token)
    const others = latest.filter(({ name, share }) => name !== write.name || share !== write.share)
    const isLate = later.some(({ share }) => share + write.share > 1 || Math.max(share, write.share) === 1)
    const isLatest = later.every(({ share }) => share !== write.share)
    return [{ latest: isLatest ? [...others, write] : latest, late: isLate ? [write] : late }, undefined]
  }
}) {}
