/**
 * The names of a participant's prepared transactions in PostgreSQL.
 *
 * A name contains the participant and the transaction: `synod:OWNER:PARTICIPANT:COORDINATOR:EPOCH:SEQUENCE`. If a part
 * contains a colon or `%`, it is escaped, and the first word is `synod%`. If the name is too long for PostgreSQL, a
 * hash replaces owner and participant, and the first word is `synod#`.
 *
 * Version 0.1.0 did not escape names, so several participants could have the same one. Such names are still found, and
 * new branches do not use them.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { escape, join, unescape } from "../../../../core/Names.js"
import type { TxId } from "../../../../protocols/two-phase-commit/TxId.js"
import { isTxId, partsOf } from "../../../../protocols/two-phase-commit/TxId.js"

/** Maximum length of a name in PostgreSQL, in bytes. @internal */
export const maxBytes = 199

/** @internal */
export interface BranchNames {
  /** Returns the name of a new branch. It can be too long if the coordinator's name is. */
  readonly of: (tx: TxId) => string
  /** Returns the names that the branch of a transaction may have, that of a new branch first. */
  readonly all: (tx: TxId) => ReadonlyArray<string>
  /** Returns the transaction whose branch has this name, or undefined if it belongs to another participant. */
  readonly txOf: (name: string) => TxId | undefined
}

/** Only its owner can find a name with a hash. @internal */
export const make = (owner: string, participant: string, { mayHash = true } = {}): BranchNames => {
  const hash = createHash("sha256").update(join(":", owner, participant)).digest("base64url").slice(0, 22)
  const unescaped = `synod:${owner}:${participant}:`

  const of = (tx: TxId): string => {
    const { coordinator, epoch, sequence } = partsOf(tx)
    const escaped = join(":", owner, participant, coordinator)
    const isPlain = escaped === `${owner}:${participant}:${coordinator}`
    const name = `${isPlain ? "synod" : "synod%"}:${escaped}:${epoch}:${sequence}`
    if (!mayHash || Buffer.byteLength(name) <= maxBytes) return name
    return `synod#:${hash}:${escape(coordinator, ":")}:${epoch}:${sequence}`
  }

  return {
    of,
    all: (tx) => [...new Set([of(tx), unescaped + tx])],
    txOf: (name) => {
      const [coordinator = "", ...numbers] = name.split(":").slice(-3)
      const tx = [unescape(coordinator, ":"), ...numbers].join(":")
      if (isTxId(tx) && of(tx) === name) return tx
      const rest = name.startsWith(unescaped) ? name.slice(unescaped.length) : ""
      // with a colon, the coordinator's name may start with the end of another participant's name
      return isTxId(rest) && [owner, coordinator].includes(partsOf(rest).coordinator) ? rest : undefined
    }
  }
}
