/** A line of `synod actors due`. */
import type { DuePage, QueueItem } from "../../../cluster/contract/actors/data.js"
import { shellWord } from "../../../cluster/input/shellWord.js"
import { type Cell, nameOf, safe, time, word } from "./text.js"

export type Due = DuePage["items"][number] | QueueItem & { readonly kind: "item" }

/** An entry that cannot be discarded shows the command that stops it in place of its key. */
export const dueRow = (one: Due): ReadonlyArray<Cell> => {
  const { execution } = one
  const owner = execution && [execution.workflow, execution.key ?? execution.executionId].map(shellWord).join(" ")
  const terminate = `workflows terminate ${owner}`
  if (one.kind === "item") {
    const { itemId: id, itemKey: key, json, queue } = one
    const withdraw = `ask WorkflowQueue ${shellWord(queue)} Withdraw ${shellWord(safe(JSON.stringify({ key, id })))}`
    return [owner === undefined ? withdraw : terminate, `queue ${word(queue)}`, null, `item ${word(id)} ${json ?? ""}`]
  }

  const at = one.due === null ? null : time(one.due)
  if (one.task !== undefined) return [one.key, nameOf(one), at, one.json]
  if (owner === undefined) return [one.key, nameOf(one), at, `${one.tag} ${one.json ?? ""}`]
  return [terminate, `execution ${owner}`, at, one.kind === "job" ? "its next steps" : `its timer ${one.tag}`]
}
