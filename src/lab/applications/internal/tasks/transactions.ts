/** Translates between the transactions of production and those of the model, which have no hashes and no names of attempts. */
import type { Features } from "../../../../durable/actors/internal/features.js"
import { nameOfParts } from "../../../../durable/actors/internal/keys/marks.js"
import type { Delivery, Epoch, Row } from "../../../../durable/actors/internal/partition/Epoch.js"
import { isRead, originOfRead } from "../../../../durable/actors/internal/rows/origins.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { actorKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { type ClientOf, type Part, transactionType } from "../../../../durable/actors/internal/rows/transactions.js"
import { ChainItem } from "../../../../durable/actors/internal/transactions/chain/ChainItem.js"
import { entriesIn } from "../../../../durable/actors/internal/transactions/Ledger.js"
import { type Call, endOfKey, pack, type StepEnd, textOfBytes } from "./Task.js"

const callOf = (parts: ReadonlyArray<Part>): Call => ({
  to: { type: transactionType, id: "" },
  message: ["transaction", ""],
  parts: parts.map(({ id, isHot, message, type }) => ({ to: { type, id }, message: pack(message), isHot })),
  isAsk: true,
  caller: parts[0]!.caller,
  ...isRead(parts[0]!.origin) && { isReadOnly: true }
})

export const callOfBegin = ({ isAnonymous, key: { isDerived, text }, parts }: records.BodyOf<"Begin">): Call => {
  const call = callOf(parts)
  if (isAnonymous) return call
  return { ...call, key: { text: isDerived ? endOfKey(text) : text, isDerived } }
}

/** The rules have compared the parts with those of the key's first transaction. This adds the hashes that say so. */
export const withHashes = (outcome: records.Outcome, request: records.Body): records.Outcome => {
  if (request._tag !== "Begin") return outcome
  if (outcome._tag === "Expired") return { ...outcome, parts: nameOfParts(request) }
  return outcome._tag === "Transacted" ? { ...outcome, fingerprints: request.fingerprints } : outcome
}

export const startedBy = (
  { onAbort, onCommit, onFailure, parts }: ClientOf<"Actor">
): StepEnd["transactions"][number] => ({
  call: callOf(parts),
  outcomes: {
    onCommit: pack(onCommit),
    onAbort: pack(onAbort),
    onFailure: onFailure.map(([tag, message]) => [tag, pack(message)])
  }
})

/** A task runs each part as the only one, so its step is an ordinary one. The rules keep it back until the verdict. */
export const partItemOf = (
  { transactions }: Features,
  epoch: Epoch,
  delivery: Delivery,
  { caller, id, message, type }: Pick<Part, "caller" | "id" | "message" | "type">,
  isReadOnly = false
): ChainItem => {
  const address = { type, id, actor: actorKey(type, id) }
  const origin = isReadOnly ? originOfRead("sender") : undefined
  const part = { ...address, position: 0, isHot: false, message, caller, origin, trace: undefined }
  const prepare = { id: "task", record: "", home: 0, parts: [part], prepared: [], hasWrites: false }
  const call = { ...delivery.call, body: records.body.encode({ _tag: "Prepare", ...prepare }) }
  return new ChainItem(transactions, epoch, { ...delivery, call }, prepare)
}

export const transactionsIn = (writes: ReadonlyArray<Row>): Pick<StepEnd, "transactions" | "vote"> => {
  const changes = writes.flatMap(entriesIn).map(({ change }) => change)
  const [result] = changes.flatMap((change) => change._tag === "Verdict" ? change.note!.result : [])
  return {
    transactions: changes.flatMap((change) =>
      change._tag === "Record" && change.note?.client._tag === "Actor" ? startedBy(change.note.client) : []
    ),
    vote: result?._tag === "Committed"
      ? { isYes: true, outcome: textOfBytes(result.answers[0]!), hasWrites: result.hasWrites }
      : result && { isYes: false, outcome: textOfBytes(result.reason.outcome), tag: result.reason.tag }
  }
}
