/** A line of `synod actors due`. */
import type { DuePage, QueueItem } from "../../../cluster/contract/actors/data.js"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import { type Cell, nameOf, safe, time, word } from "./text.js"

export type Due = DuePage["items"][number] | QueueItem & { readonly kind: "item" }

/** Only the job of a task can be discarded. Its shard deletes a delayed one by its keys, or else by its number. */
const taskRow = (one: DuePage["items"][number], at: string | null): ReadonlyArray<Cell> => {
  const { key, serialKey = "" } = one.task ?? {}
  const shard = [one.type, one.id]
  if (one.waiting !== undefined) {
    const waiting = `${one.waiting} waiting, which \`${printedCommand("rows", [...shard, "tasks"])}\` lists`
    return [printedCommand("purge", shard, { yes: true }), nameOf(one), null, waiting]
  }
  if (one.kind === "job") return [one.key, nameOf(one), at, one.json]
  const tag = key === undefined ? "Drop" : "Cancel"
  const fields = key === undefined ? { seq: JSON.parse(one.json ?? "{}").seq } : { key, serialKey }
  const stop = printedCommand("ask", [...shard, `${one.type}.${tag}`, safe(JSON.stringify(fields))])
  return [stop, nameOf(one), at, one.json]
}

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
  if (one.task !== undefined) return taskRow(one, at)
  if (owner === undefined) return [one.key, nameOf(one), at, `${one.tag} ${one.json ?? ""}`]
  return [
    terminate,
    `execution ${owner.map(word).join(" ")}`,
    at,
    one.kind === "job" ? "its next steps" : `its timer ${one.tag}`
  ]
}
