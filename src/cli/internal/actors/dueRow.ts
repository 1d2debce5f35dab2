/** A line of `synod actors due`. */
import type { DuePage, QueueItem } from "../../../cluster/contract/actors/data.js"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import { type Cell, nameOf, safe, time, word } from "./text.js"

export type Due = DuePage["items"][number] | QueueItem & { readonly kind: "item" }

/** An entry that cannot be discarded shows the command that stops it in place of its key. */
export const dueRow = (one: Due): ReadonlyArray<Cell> => {
  const { execution } = one
  const owner = execution && [execution.workflow, execution.key ?? execution.executionId]
  const terminate = owner && printedCommand("workflows terminate", owner, { yes: true })
  if (one.kind === "item") {
    const { itemId: id, itemKey: key, json, queue } = one
    const withdraw = printedCommand("ask", ["WorkflowQueue", queue, "Withdraw", safe(JSON.stringify({ key, id }))])
    return [terminate ?? withdraw, `queue ${word(queue)}`, null, `item ${word(id)} ${json ?? ""}`]
  }

  const at = one.due === null ? null : time(one.due)
  if (one.task !== undefined) return [one.key, nameOf(one), at, one.json]
  if (owner === undefined) return [one.key, nameOf(one), at, `${one.tag} ${one.json ?? ""}`]
  return [
    terminate,
    `execution ${owner.map(word).join(" ")}`,
    at,
    one.kind === "job" ? "its next steps" : `its timer ${one.tag}`
  ]
}
